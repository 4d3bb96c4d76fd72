package datashard

import (
	"context"
	"iter"
	"runtime"
	"slices"

	"parley/datashard/expansion"
	"parley/internal/job"
	"parley/internal/linalg/parallel"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/internal/process/panics"
	"parley/internal/rows/batch"
)

// This file draws the sample of the training rows from which one trainer computes the scales of the features, before
// training begins. It also has loadEach, which reads many shards once, in order and on all cores.
//
// node/agent calls SampleOf. The transform is the fitted preprocessing, and is nil if sparse rows, such as libsvm, are
// used unchanged. Weights are counts if a row stands for that many equal rows; a plan.Expansion then says how the rows
// are repeated. l.distributed says that several trainers share the rows. If l.parsesOnPeers, the trainers that hold the
// sampled rows also parse them. l.shardsPerBlock shards are parsed and cached together.

// These constants bound a sample, and so its time and memory. Feature scales need not be exact: they affect convergence
// and the automatic penalty, but not which models can be represented.
const (
	// SampleRows is the usual number of rows in a sample.
	SampleRows = 1 << 17
	// sampleNonzeros is the most values in a sample, which take 64 MiB.
	sampleNonzeros = 1 << 23
)

// SampleOf returns about sampleRows of the training rows. data says which rows are held out. e is nil unless their
// weights are counts.
func (l *Loader) SampleOf(ctx context.Context, data *job.Data, e *plan.Expansion,
	sampleRows int) (*scaling.Sample, error) {
	m := l.manifest
	// Raw says that every column may need scaling. Otherwise only Numbers do, the numeric columns that the transform
	// does not standardize. Dense marks a table of many numeric columns, and Categories are the one-hot features.
	s := &scaling.Sample{Rows: &batch.CSR{Offsets: []uint32{0}}, Columns: m.Columns, Labels: m.LabelValues(),
		Raw: m.Sparse && data.Text == nil}
	if t := l.transform; t != nil {
		s.Numbers = t.Layout().RawNumbers()
		s.Dense = l.isDense()
		t.Layout().OneHot(func(first, end uint32) {
			s.Categories = append(s.Categories, scaling.ColumnSpan{First: first, End: end})
		})
	}
	// If weights are counts, the sample is drawn from the repeated rows, on which the job trains.
	s.Expanded = e != nil
	s.HeldOut.Offsets = []uint32{0}
	if s.Expanded {
		return s, expansion.Sample(ctx, l, s.Rows, e, sampleRows, sampleNonzeros)
	}
	positive := 0 // the sampled rows with a positive weight
	for rows, err := range l.loadSample(ctx, int64(sampleRows)) {
		if err != nil {
			return nil, err
		}
		if cap(s.Rows.Values) == 0 { // growing by appending would take five times the memory
			// Extrapolate the number of values from these first rows, and add an eighth as a margin.
			expected := min(m.Rows, int64(sampleRows)) * int64(len(rows.Values)) / int64(max(1, rows.Rows()))
			n := min(expected, sampleNonzeros) * 9 / 8
			s.Rows.Columns, s.Rows.Values = make([]uint32, 0, n), make([]float32, 0, n)
		}
		for i := range rows.Rows() {
			switch {
			// Rows that are quarantined as malformed are skipped.
			case m.IsBad(rows.FirstRow + int64(i)):
			case isTraining(rows, i, data):
				// AddSampled appends the row, and returns 1 if its weight is positive.
				positive += s.Rows.AddSampled(rows, i)
				s.Positions = append(s.Positions, rows.FirstRow+int64(i))
			case data.Earlier != "" && len(s.HeldOut.Values) < sampleNonzeros/8:
				// Earlier is set in a warm start (model.init). Some held-out rows are then kept too, to find out
				// whether the earlier model has learned from them.
				s.HeldOut.AddSampled(rows, i)
				s.HeldOutPositions = append(s.HeldOutPositions, rows.FirstRow+int64(i))
			}
		}
		if positive >= sampleRows || len(s.Rows.Values) >= sampleNonzeros {
			break
		}
	}
	return s, nil
}

// loadSample yields all rows, ordered so that the caller can stop once it has a sample of the given size. By default it
// yields whole shards, which suffice for feature scales and stay cached for training. With Source.ShortRuns it yields
// many short runs from all over the data, which quantiles need if the data is sorted.
func (l *Loader) loadSample(ctx context.Context, size int64) iter.Seq2[*batch.CSR, error] {
	// Rows are stored in blocks of many, and a run reads a whole block however short it is. So there are at most
	// mostRuns, and at most about one in every leastSpacing rows.
	const mostRuns = 4096
	const leastSpacing = 256
	// Runs are loaded in a few large groups, since each group reads most blocks. One would take too much memory.
	const groups = 4
	m := l.manifest
	// width estimates the values in a row, so that size can be limited to the rows that fit into sampleNonzeros.
	width := max(1, m.Nonzeros/max(1, m.Rows))
	if l.transform != nil {
		width = max(width, int64(l.transform.Features()))
	}
	size = min(size, sampleNonzeros/width)
	if !l.source.ShortRuns || m.Rows <= size {
		// SampleOrder has all shards in a random order, which is the same for every seed.
		return l.loadEach(ctx, plan.SampleOrder(m))
	}
	// The runs are just long enough for the permitted number of them to fill the sample.
	length := 1 + size/min(mostRuns, 1+m.Rows/leastSpacing)
	return l.loadRuns(ctx, spreadRuns(m.Rows, length, int(1+size/length/groups)))
}

// isTraining reports whether row i of a shard is among those that are not held out.
func isTraining(rows *batch.CSR, i int, data *job.Data) bool {
	// Under data.split each row has a fold, and those of training rows are the lowest. Otherwise a hash of the row's
	// position decides.
	if rows.Folds != nil {
		return rows.Folds[i] < plan.FoldHeldOut
	}
	return !plan.HeldOut(rows.FirstRow+int64(i), data.Holdout, data.Fold)
}

// loadEach yields the rows of shards in their order. It loads a few at a time, on several cores. The rows
// are valid until the next ones. Those that are mostly for other trainers are not cached.
func (l *Loader) loadEach(ctx context.Context, shards []plan.Shard) iter.Seq2[*batch.CSR, error] {
	// Load two shards for each core that can parse them. Beyond a few, their raw rows must fit into groupBytes.
	const few = 8
	const groupBytes = 16 << 20
	group := 2 * runtime.GOMAXPROCS(0)
	if l.parsesOnPeers() {
		group = max(group, 2*l.options.Trainers())
	}
	// So many shards of the mean size fit into groupBytes.
	fit := groupBytes * int64(len(l.manifest.Shards)) / max(1, l.TextBytes())
	group = min(group, maxConcurrentLoads, max(min(few, 2*runtime.GOMAXPROCS(0)), int(fit)))
	return func(yield func(*batch.CSR, error) bool) {
		var rows [maxConcurrentLoads]*batch.CSR
		var spare [maxConcurrentLoads]batch.RowBuffer
		var errs [maxConcurrentLoads]error
		for some := range slices.Chunk(shards, group) {
			one := func(i int) { rows[i], errs[i] = l.loadForOnePass(ctx, some[i], &spare[i]) }
			if l.parsesOnPeers() { // even a single core requests the whole group at once, and so waits only once
				var requests panics.WaitGroup
				for i := range some {
					requests.Go(func() { one(i) })
				}
				requests.Wait()
			} else {
				parallel.Do(len(some), len(some)*int(some[0].Rows)*rowWork, one)
			}
			for i := range some {
				if !yield(rows[i], errs[i]) {
					return
				}
			}
		}
	}
}

const (
	// maxConcurrentLoads bounds the shards that a sample loads at once, and its requests in flight, whatever the size
	// of the cluster. Each of them holds a buffer.
	maxConcurrentLoads = 64
	// rowWork is a rough cost of parsing a row, in the units of parallel.Do, which leaves small tasks on one core.
	rowWork = 100
)

// loadForOnePass is Load for loadEach. It avoids filling the caches with rows that this trainer will not train on in
// this form: those that become coded blocks, and those that are mostly for other trainers.
func (l *Loader) loadForOnePass(ctx context.Context, s plan.Shard, spare *batch.RowBuffer) (*batch.CSR, error) {
	// ExpectsBlocks says that training will probably read coded blocks instead of shards. LoadRun bypasses the caches.
	if !l.distributed && l.ExpectsBlocks() {
		return l.LoadRun(ctx, s, spare)
	}
	// Load fills the caches. A single trainer will need these rows again, and small shards share the parsing of a
	// block.
	if !l.distributed || l.shardsPerBlock > 1 {
		return l.Load(ctx, s.ID, spare)
	}
	// The trainer that holds the rows may parse them. If it does not, they are parsed here, and not cached. A block is
	// then one shard. parseSlots is a semaphore that allows one parser for each core.
	rows, err := l.parseOnPeer(ctx, s, spare)
	if rows == nil && err == nil {
		l.parseSlots <- struct{}{}
		defer func() { <-l.parseSlots }()
		rows, err = l.loadBlock(ctx, int(s.ID), spare, false)
	}
	if err != nil {
		return nil, err
	}
	// As Load would, this sets absurdly large values to 0, and adds each row's fold under data.split.
	return l.withFolds(ctx, s.ID, withoutOutliers(rows, l.manifest))
}
