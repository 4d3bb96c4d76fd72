package datashard

import (
	"context"
	"iter"
	"math"
	"runtime"
	"slices"
	"sync/atomic"

	"parley/datashard/expansion"
	"parley/internal/feature/fitting"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// This file loads the rows that workers train on, as sparse rows of features. Shards are parsed and cached in blocks of
// l.shardsPerBlock. A block is looked for in the memory cache, then in the disk cache, and only then parsed.
//
// A bad row is one that cannot be parsed. Those that the fit has found and the job tolerates are quarantined: the
// manifest lists them, and they are loaded as empty rows. Any other bad row is an error.
//
// The rows are a batch.CSR: row i has the entries of Columns and Values from Offsets[i] up to Offsets[i+1]. The
// transform is the fitted preprocessing, which makes features of columns; sparse formats, such as libsvm, may need
// none. A row's fold says whether data.split holds it out. l.bypassCache says that the memory cache would not pay,
// usually because the data is far larger, and l.distributed that several trainers share the rows.

// Load returns the rows of a shard. They are shared, must not be changed, and stay valid after eviction from the cache.
// Quarantined rows are present, without values. If spare is not nil, uncached rows may be put there, and are valid
// until it is used again.
//
// The error is Corrupt if the file has changed since the scan, and Invalid for an unknown shard or a bad row that is
// not quarantined. Concurrent callers share one parse and its error, unless that is a cancellation.
func (l *Loader) Load(ctx context.Context, id param.ShardID, spare *batch.RowBuffer) (*batch.CSR, error) {
	rows, err := l.load(ctx, id, spare)
	if err != nil {
		return nil, err
	}
	return l.withFolds(ctx, id, withoutOutliers(rows, l.manifest))
}

// LoadRun is Load for any consecutive rows, without the caches. It ignores run.ID, and spare must not be nil.
func (l *Loader) LoadRun(ctx context.Context, run plan.Shard, spare *batch.RowBuffer) (*batch.CSR, error) {
	rows, err := l.parseValid(ctx, []plan.Shard{run}, &spare.Rows)
	if err != nil {
		return nil, err
	}
	if l.manifest.Folds != nil {
		rows.Folds, err = l.readFolds(ctx, run)
	}
	return withoutOutliers(rows, l.manifest), err
}

// load is Load without the folds and without the removal of outliers, which the caches do not hold.
func (l *Loader) load(ctx context.Context, id param.ShardID, spare *batch.RowBuffer) (*batch.CSR, error) {
	if err := l.checkTransform(); err != nil {
		return nil, err
	}
	if int64(id) >= int64(len(l.manifest.Shards)) {
		return nil, param.Errorf(param.Invalid, "%s: load data shard %d: there are %d", l.source.Path, id,
			len(l.manifest.Shards))
	}
	n := int(id) / l.shardsPerBlock // the block of the shard
	// A block that is just this shard goes straight into the caller's buffer. Larger blocks pass through the memory
	// cache even with bypassCache, since their other shards would otherwise parse them again.
	if l.bypassCache && l.shardsPerBlock == 1 && spare != nil {
		return l.loadBlock(ctx, n, spare, true)
	}
	block, err := l.cachedBlock(ctx, n)
	if err != nil || l.shardsPerBlock == 1 {
		return block, err
	}
	s := l.manifest.Shards[id]
	rows := sliceRows(block, int(s.FirstRow-block.FirstRow), int(s.Rows))
	if l.bypassCache { // copy, since a slice would keep the whole block alive after its eviction
		rows = spare.Copy(rows)
	}
	return rows, nil
}

// checkTransform rejects data with columns for a model that has no transform.
func (l *Loader) checkTransform() error {
	if l.transform == nil && !l.schema.format.Sparse {
		return param.Errorf(param.Invalid, "%s: is %s, but the model was trained on sparse rows and has no transform "+
			"for it: use the format of the training data", l.source.Path, l.schema.format.Name)
	}
	return nil
}

// sliceRows returns some consecutive rows of a block; first counts from the block's first row. Only the offsets are
// copied.
func sliceRows(block *batch.CSR, first, rows int) *batch.CSR {
	from, to := block.Offsets[first], block.Offsets[first+rows]
	s := &batch.CSR{FirstRow: block.FirstRow + int64(first), Labels: block.Labels[first : first+rows : first+rows],
		Columns: block.Columns[from:to:to], Values: block.Values[from:to:to], Offsets: make([]uint32, rows+1)}
	for i, offset := range block.Offsets[first : first+rows+1] {
		s.Offsets[i] = offset - from
	}
	if block.Weights != nil {
		s.Weights = block.Weights[first : first+rows : first+rows]
	}
	// An exposure is the amount, such as a duration, over which the label of a row was counted.
	if block.Exposure != nil {
		s.Exposure = block.Exposure[first : first+rows : first+rows]
	}
	return s
}

// blockShards returns the shards of a block.
func (l *Loader) blockShards(n int) []plan.Shard {
	return l.manifest.Shards[n*l.shardsPerBlock : min((n+1)*l.shardsPerBlock, len(l.manifest.Shards))]
}

// maxBlockBytes bounds the text of a block, so that its nonzeros can be counted in 32 bits.
const maxBlockBytes = 8 << 30

// cachedBlock returns a block from the memory cache, into which it loads it if necessary.
func (l *Loader) cachedBlock(ctx context.Context, n int) (*batch.CSR, error) {
	return l.memoryCache.Get(ctx, n, func() (*batch.CSR, error) {
		return l.loadBlock(ctx, n, new(batch.RowBuffer), true)
	})
}

// loadBlock reads a block into dst from the disk cache. On a miss it parses the block, and caches it if keep is set.
func (l *Loader) loadBlock(ctx context.Context, n int, dst *batch.RowBuffer, keep bool) (*batch.CSR, error) {
	first, rows := rowSpan(l.blockShards(n))
	quarantined := l.manifest.BadIn(first, rows)
	if l.diskCache != nil {
		// The quarantined rows are part of the key, since a job that does not quarantine them would take the empty rows
		// for valid.
		block, err := l.diskCache.Get(l.blockCacheKey(quarantined), uint64(n), first, rows, dst)
		if err == nil && block != nil {
			return block, nil // cache errors count as misses
		}
	}
	block, err := l.parseValid(ctx, l.blockShards(n), &dst.Rows)
	if err == nil && keep {
		l.keepBlock(n, block, quarantined)
	}
	return block, err
}

// parseValid is parseBlock, but fails on a bad row that is not quarantined.
func (l *Loader) parseValid(ctx context.Context, shards []plan.Shard, dst *batch.CSR) (*batch.CSR, error) {
	block, bad, err := l.parseBlock(ctx, shards, nil, dst)
	for _, b := range bad {
		if !l.manifest.IsBad(b.Row) {
			return nil, param.Errorf(param.Invalid, "%s", badRowMessage(b))
		}
	}
	return block, err
}

// keepBlock writes a block to the disk cache. bad lists its quarantined rows. A failure only costs another parse.
func (l *Loader) keepBlock(n int, block *batch.CSR, bad []int64) {
	if l.diskCache != nil {
		_ = l.diskCache.Put(l.blockCacheKey(bad), uint64(n), block) // the cache counts its failures
	}
}

// parseBlock parses consecutive shards into model rows, in the memory of dst, and describes the bad
// ones. fit, if not nil, sees the rows before features are made of them.
func (l *Loader) parseBlock(ctx context.Context, shards []plan.Shard, fit *fitting.Fit,
	dst *batch.CSR) (*batch.CSR, []plan.BadRow, error) {
	r := l.parsers.Get().(*rowParser)
	defer l.parsers.Put(r)
	block := dst
	// If dst has no memory yet, the rows are parsed into the pooled parser's own buffer, and copied to dst at the end.
	if cap(dst.Columns) == 0 { // copying the rows once is cheaper than growing new slices
		block = &r.block
	}
	block.Reset()
	var size int64
	var all []plan.BadRow
	first, rows := rowSpan(shards)
	// The locator fetches the raw bytes of the rows, in runs of consecutive rows of one file.
	err := l.locator.eachRun(ctx, first, rows, &r.buffer, func(run rowRun) (err error) {
		size += int64(len(run.data))
		if size > maxBlockBytes {
			return param.Errorf(param.Invalid, "%s:%d: the data shard with this row has more than the limit "+
				"of %d bytes", run.file.Path, run.line, int64(maxBlockBytes))
		}
		all, err = r.appendRun(block, all, run, fit)
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	block.FirstRow = first
	if block != dst {
		*dst = *new(batch.RowBuffer).Copy(block)
	}
	return dst, all, nil
}

// withoutOutliers returns the rows with 0 in place of each value whose magnitude is at least plan.AbsurdValue, if the
// manifest says that the data has such values. It changes a copy, since the rows may be cached.
func withoutOutliers(rows *batch.CSR, m *plan.Manifest) *batch.CSR {
	// Absurd is the text of the warning about such values. The squares of a few of them would overflow float32.
	if m == nil || m.Absurd() == "" {
		return rows
	}
	absurd := func(v float32) bool { return math.Abs(float64(v)) >= plan.AbsurdValue }
	if !slices.ContainsFunc(rows.Values, absurd) {
		return rows
	}
	clean := *rows
	clean.Values = slices.Clone(rows.Values)
	for i, v := range clean.Values {
		if absurd(v) {
			clean.Values[i] = 0
		}
	}
	return &clean
}

// ParseAhead parses shards into the caches, where Load finds them. It uses the cores that would otherwise wait for the
// sample. It returns when stop is set, when the rows take maxBytes, or at an error, which that Load meets again and
// reports. node/agent calls it before training, while one trainer reads the sample from which the features are scaled.
func (l *Loader) ParseAhead(ctx context.Context, shards []plan.Shard, maxBytes int64, stop *atomic.Bool) {
	// The samples for the scales and for the drift baseline take a core each. In a cluster they often wait for other
	// trainers, so no core is set aside there.
	const samplingCores = 2
	cores := runtime.GOMAXPROCS(0)
	blocks := len(shards) / l.shardsPerBlock
	if !l.distributed {
		cores = max(0, cores-samplingCores)
	}
	// Without either cache, the parsed rows would not be kept.
	if l.checkTransform() != nil || l.diskCache == nil && l.bypassCache {
		return
	}
	var bytes atomic.Int64
	// Each core takes consecutive blocks. The large estimate of the work makes Do use all the cores.
	parallel.Do(cores, math.MaxInt32, func(core int) {
		for i := core * blocks / cores; i < (core+1)*blocks/cores; i++ {
			if ctx.Err() != nil || stop.Load() || bytes.Load() >= maxBytes {
				return
			}

			n := int(shards[i*l.shardsPerBlock].ID) / l.shardsPerBlock

			block, err := l.cachedBlock(ctx, n)

			if err != nil {
				return
			}
			bytes.Add(block.Bytes())
			runtime.Gosched() // requests for the sample go first
		}
	})
}

// LoadAll yields the rows of all shards in their order. They are valid until the next ones.
func (l *Loader) LoadAll(ctx context.Context) iter.Seq2[*batch.CSR, error] {
	return l.loadEach(ctx, l.manifest.Shards)
}

// Expand reads all rows, whose weights are counts of equal observations, and plans how they are repeated: see package
// expansion. It returns nil if all counts are 0.
func (l *Loader) Expand(ctx context.Context) (*plan.Expansion, error) {
	return expansion.Plan(ctx, l, l.source.Spec.Holdout, l.source.Spec.Fold)
}

// Expanded returns the repeated rows, as the result of Expand in the manifest plans them.
func (l *Loader) Expanded() *expansion.Rows {
	return expansion.NewRows(l, l.options.CacheBytes)
}
