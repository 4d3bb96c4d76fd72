package datashard

import (
	"context"
	"slices"

	"parley/internal/feature/fitting"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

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

func (l *Loader) load(ctx context.Context, id param.ShardID, spare *batch.RowBuffer) (*batch.CSR, error) {
	if err := l.checkTransform(); err != nil {
		return nil, err
	}
	if int64(id) >= int64(len(l.manifest.Shards)) {
		return nil, param.Errorf(param.Invalid, "%s: load data shard %d: there are %d", l.source.Path, id, len(l.manifest.Shards))
	}
	n := int(id) / l.shardsPerBlock
	if l.bypassCache && l.shardsPerBlock == 1 && spare != nil {
		return l.loadBlock(ctx, n, spare, true)
	}
	block, err := l.cachedBlock(ctx, n)
	if err != nil || l.shardsPerBlock == 1 {
		return block, err
	}
	s := l.manifest.Shards[id]
	rows := slice(block, int(s.FirstRow-block.FirstRow), int(s.Rows))
	if l.bypassCache { // copy, since a slice would keep the whole block alive after its eviction
		rows = spare.Copy(rows)
	}
	return rows, nil
}

// checkTransform rejects data with columns for a model that has no transform.
func (l *Loader) checkTransform() error {
	if l.transform == nil && !l.schema.format.sparse {
		return param.Errorf(param.Invalid, "%s: is %s, but the model was trained on sparse rows and has no transform for it: use the format of the training data", l.source.Path, l.schema.format.name)
	}
	return nil
}

// slice returns rows of a block. Only the offsets are copied.
func slice(block *batch.CSR, first, rows int) *batch.CSR {
	from, to := block.Offsets[first], block.Offsets[first+rows]
	s := &batch.CSR{FirstRow: block.FirstRow + int64(first), Labels: block.Labels[first : first+rows : first+rows],
		Columns: block.Columns[from:to:to], Values: block.Values[from:to:to], Offsets: make([]uint32, rows+1)}
	for i, offset := range block.Offsets[first : first+rows+1] {
		s.Offsets[i] = offset - from
	}
	if block.Weights != nil {
		s.Weights = block.Weights[first : first+rows : first+rows]
	}
	if block.Exposure != nil {
		s.Exposure = block.Exposure[first : first+rows : first+rows]
	}
	return s
}

// shards returns the shards of a block.
func (l *Loader) shards(n int) []plan.Shard {
	return l.manifest.Shards[n*l.shardsPerBlock : min((n+1)*l.shardsPerBlock, len(l.manifest.Shards))]
}

// maxBlockBytes bounds the text of a block, so that its nonzeros can be counted in 32 bits.
const maxBlockBytes = 8 << 30

// cachedBlock returns a block from the memory cache, into which it loads it if necessary.
func (l *Loader) cachedBlock(ctx context.Context, n int) (*batch.CSR, error) {
	return l.cache.get(ctx, n, func() (*batch.CSR, error) { return l.loadBlock(ctx, n, new(batch.RowBuffer), true) })
}

// loadBlock reads a block into dst from the disk cache. On a miss it parses the block, and caches it if keep is set.
func (l *Loader) loadBlock(ctx context.Context, n int, dst *batch.RowBuffer, keep bool) (*batch.CSR, error) {
	first, rows := rowSpan(l.shards(n))
	setAside := l.manifest.BadIn(first, rows)
	if l.disk != nil {
		if block, err := l.disk.Get(l.blockName(setAside), uint64(n), first, rows, dst); err == nil && block != nil {
			return block, nil // cache errors count as misses
		}
	}
	block, err := l.parseValid(ctx, l.shards(n), &dst.Rows)
	if err == nil && keep {
		l.keepBlock(n, block, setAside)
	}
	return block, err
}

// parseValid is parseBlock, but fails on a bad row that is not quarantined.
func (l *Loader) parseValid(ctx context.Context, shards []plan.Shard, dst *batch.CSR) (*batch.CSR, error) {
	block, bad, err := l.parseBlock(ctx, shards, nil, dst)
	for _, b := range bad {
		if !l.manifest.IsBad(b.Row) {
			return nil, param.Errorf(param.Invalid, "%s", describe(b))
		}
	}
	return block, err
}

// keepBlock writes a block to the disk cache. bad lists its quarantined rows. A failure only costs another parse.
func (l *Loader) keepBlock(n int, block *batch.CSR, bad []int64) {
	if l.disk != nil {
		_ = l.disk.Put(l.blockName(bad), uint64(n), block) // the cache counts its failures
	}
}

// parseBlock parses consecutive shards into model rows, in the memory of dst, and describes the bad
// ones. fit, if not nil, sees the rows before features are made of them.
func (l *Loader) parseBlock(ctx context.Context, shards []plan.Shard, fit *fitting.Fit, dst *batch.CSR) (*batch.CSR, []plan.BadRow, error) {
	r := l.readers.Get().(*rowParser)
	defer l.readers.Put(r)
	block := dst
	if cap(dst.Columns) == 0 { // copying the rows once is cheaper than growing new slices
		block = &r.block
	}
	block.Reset()
	var size int64
	var all []plan.BadRow
	first, rows := rowSpan(shards)
	err := l.locator.runs(ctx, first, rows, &r.buffer, func(run rowRun) (err error) {
		size += int64(len(run.text))
		if size > maxBlockBytes {
			return param.Errorf(param.Invalid, "%s:%d: the data shard with this row has more than the limit of %d bytes", run.file.path, run.line, int64(maxBlockBytes))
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

// appendRun appends the model rows of a run to block, and the descriptions of its bad rows to bad.
func (r *rowParser) appendRun(block *batch.CSR, bad []plan.BadRow, run rowRun, fit *fitting.Fit) ([]plan.BadRow, error) {
	before, appendRows := block.Rows(), r.appendModelRows
	if r.schema.source.Spec.Group != "" {
		appendRows = r.appendGroupedRows
	}
	if err := appendRows(block, run, fit); err != nil {
		return nil, err
	}
	if err := run.checkRows(block.Rows() - before); err != nil {
		return nil, err
	}
	for _, b := range r.bad {
		bad = append(bad, run.badRow(&r.at, b))
	}
	return bad, nil
}

// appendModelRows parses a run, and appends its feature rows to block. It leaves the run's bad rows in r.bad.
func (r *rowParser) appendModelRows(block *batch.CSR, run rowRun, fit *fitting.Fit) error {
	switch {
	case r.schema.format.sparse && block.Rows() == 0:
		r.sparseRows(block, run, fit)
		return nil
	case r.schema.format.sparse:
		r.sparseRows(&r.more, run, fit)
		block.Add(&r.more, func(int) bool { return true })
		return nil
	}
	if err := r.cells(run, r.applier.Want()); err != nil {
		return err
	}
	r.applier.Apply(block, &r.table)
	r.bad = r.table.Bad
	return nil
}

// sparseRows sets rows to the model rows of a run of a sparse format.
func (r *rowParser) sparseRows(rows *batch.CSR, run rowRun, fit *fitting.Fit) {
	rows.Reset()
	r.at.Reset()
	r.bad = r.bad[:0]
	r.sparse(rows, run.text)
	if fit != nil {
		fit.AddSparse(rows, &r.bad, r.locateRows(run))
		fit.AddSparseLabels(rows, &r.bad, r.locateRows(run), r.labelTexts(run.text))
	}
	if r.applier != nil {
		r.applier.ApplySparse(rows, &r.bad)
	}
	if r.applier != nil && !r.schema.source.Unlabeled {
		r.applier.RecodeSparse(rows, &r.bad, r.labelTexts(run.text))
	}
}

// locateRows says where the rows of a run are.
func (r *rowParser) locateRows(run rowRun) fitting.BatchOrigin {
	return fitting.BatchOrigin{Row: run.first, File: run.index, Line: func(i int) int64 { return run.line + int64(r.at.Lines[i]) - 1 }}
}

// compact reallocates slices that have much unused capacity.
func compact(c *batch.CSR) {
	c.Labels, c.Offsets = compacted(c.Labels), compacted(c.Offsets)
	c.Columns, c.Values = compacted(c.Columns), compacted(c.Values)
}

func compacted[T any](s []T) []T {
	if cap(s)-len(s) > len(s)/16 {
		return slices.Clone(s)
	}
	return s
}
