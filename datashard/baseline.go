package datashard

import (
	"context"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"

	"parley/internal/diagnostics/drift"
	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/rows/batch"
)

// This file reads samples of the rows together with the parsed values of the model's input columns (Batch.Inputs),
// before these become features. Its main use is the drift baseline: histograms of the training data, which a model
// stores so that new data can be compared with it. One trainer calls Baseline after the preprocessing has been fitted.
// Reports on a trained model call ReadSample. The sample from which features are scaled is in sample.go.
//
// A sample consists of pieces, each of which is some consecutive rows. Rows are stored and read in blocks of many, so a
// short piece costs about as much as a block. Sparse rows, such as libsvm, have numbered features instead of input
// columns.

// SamplePieces is the maximum number of batches in ReadSample. More pieces represent sorted data better, but each reads
// a block of its own.
const SamplePieces = 256

// ReadSample reads about the given number of rows in parallel. It cuts the data into up to SamplePieces equal parts, so
// that sorted data is represented, and takes a piece from a pseudorandom but fixed position in each. each is called
// concurrently with the piece's number, its batch, and the indices of the valid rows. The batch has Inputs, and if raw
// is set also Raw, the unparsed cells of the same columns.
func (l *Loader) ReadSample(ctx context.Context, rows int64, raw bool,
	each func(piece int, b *Batch, good []int)) error {
	return l.readSample(ctx, rows, 1, func(r *BatchReader) { r.raw = raw }, each)
}

// readSample is ReadSample with readers that setUp has adjusted, and pieces of at least pieceRows rows.
func (l *Loader) readSample(ctx context.Context, rows, pieceRows int64, setUp func(*BatchReader),
	each func(piece int, b *Batch, good []int)) error {
	m := l.manifest
	// If all rows are read, a piece has about 1,024 of them, as a shard does, or more.
	pieces := min(SamplePieces, (m.Rows+1023)/1024)
	if rows < m.Rows {
		pieces = min(SamplePieces, rows/pieceRows)
	}
	var readers sync.Pool
	calls := runtime.GOMAXPROCS(0)
	// If other trainers hold the rows, some calls wait for them while the rest parse. The bounds trade that overlap
	// against the memory of a reader for each call.
	if l.distributed {
		calls += max(3, min(l.options.Trainers(), 12))
	}
	return parallel.TryAtOnce(ctx, int(pieces), calls, func(ctx context.Context, i int) (err error) {
		r, _ := readers.Get().(*BatchReader)
		if r == nil {
			if r, err = l.NewBatchReader(); err != nil {
				return err
			}
			// A sample needs no pass-through columns (Source.Keep), but always needs Batch.Inputs.
			r.keep = nil
			r.batch.Cells.Columns = nil
			r.observeInputs()
			setUp(r)
		}
		defer readers.Put(r)
		first, end := int64(i)*m.Rows/pieces, int64(i+1)*m.Rows/pieces
		n := min(end-first, (rows+pieces-1)/pieces)
		// The piece begins at a position that a hash of its number gives, so that the sample is always the same.
		first += int64(linalg.Mix(uint64(i)+1) % uint64(end-first-n+1))
		b, err := r.Read(ctx, first, n)
		if err != nil {
			return err
		}
		// A row is bad if parsing it has just failed (BadRow), or if the manifest lists it as quarantined (IsBad).
		var good []int // the rows of the batch that are not bad
		for row := range int(n) {
			if b.BadRow(row) == nil && !m.IsBad(first+int64(row)) {
				good = append(good, row)
			}
		}
		each(i, b, good)
		return nil
	})
}

// RowWidth returns about how many values a row has, judging by the first rows. It is at least 1.
func (l *Loader) RowWidth(ctx context.Context) (int64, error) {
	r, err := l.NewBatchReader()
	if err != nil {
		return 0, err
	}
	const probeRows = 256 // the width only sizes samples, so a rough mean is enough
	n := min(probeRows, l.manifest.Rows)
	b, err := r.Read(ctx, 0, n)
	if err != nil {
		return 0, err
	}
	width := int64(len(b.Features.Values)) / n
	if t := l.Transform(); t != nil {
		width = max(width, int64(t.Features()))
	}
	return max(width, 1), nil
}

// These constants size the sample for the drift baseline. More rows give smoother histograms, and take longer to read.
const (
	// baselineValues is about how many values the sample has, so that it costs the same for any width of the rows.
	baselineValues = 1 << 20
	// baselineLeastRows keeps the histograms of a wide table from being mere noise.
	baselineLeastRows = 1 << 10
	// baselineMostRows bounds the sample of a narrow table, for which more rows would add little.
	baselineMostRows = 1 << 16
	// baselinePieceRows is the fewest rows of a piece of the sample. Each piece reads a whole block, however few it
	// takes.
	baselinePieceRows = 16
	// baselineMostValues lowers the rows of a very wide table below baselineLeastRows, since a value takes some 30
	// bytes. A quarter of baselineLeastRows are read in any case, even if they have more values than this.
	baselineMostValues = 1 << 23
)

// Baseline returns the histograms of the training data, as the JSON of a drift.Baseline. It is nil for hashed sparse
// rows, whose features have no names.
func (l *Loader) Baseline(ctx context.Context) ([]byte, error) {
	m := l.manifest
	// The columns are hashes either in the files' own format (m.Hashed), or because of data.hash.
	if m.Sparse && (m.Hashed || l.source.Spec.Hash != nil) {
		return nil, nil
	}
	// The fit has counted the categories of some columns in all rows, and left these histograms in m.Baseline. The
	// sample leaves those columns out.
	counted, err := drift.Decode(m.Baseline)
	if err != nil {
		return nil, param.Errorf(param.Invalid, "%s: the manifest's baseline: %w", l.source.Path, err)
	}
	width, err := l.RowWidth(ctx)
	if err != nil {
		return nil, err
	}
	rows := min(max(baselineValues/width, baselineLeastRows), baselineMostRows)
	rows = min(rows, max(baselineMostValues/width, baselineLeastRows/4))
	share, err := l.countSamplingRate(ctx, rows)
	if err != nil {
		return nil, err
	}
	var adding sync.Mutex // the order of the rows does not matter
	builder := drift.NewBuilder(counted)
	// An input with a Dictionary is one whose categories the model lists. Skip saves looking them up.
	skipCounted := func(r *BatchReader) {
		for i := range r.batch.Inputs {
			if in := &r.batch.Inputs[i]; in.Dictionary && builder.HasCounted(in.Name) {
				r.featureParser.applier.Skip(in)
			}
		}
	}
	err = l.readSample(ctx, rows, baselinePieceRows, skipCounted, func(_ int, b *Batch, good []int) {
		// Unrelated to the variable counted, m.Counted says that a row's weight is the number of equal rows that it
		// stands for. The histograms take no weights, so such rows are repeated.
		if m.Counted {
			good = repeatByCount(b, good, share)
		}
		adding.Lock()
		defer adding.Unlock()
		builder.Add(b.Inputs, good)
		if m.Sparse {
			builder.AddSparse(&b.Features, good)
		}
	})
	if err != nil {
		return nil, err
	}
	columnName := func(column uint32) string { // of sparse rows: its word, or its id as the files write it
		switch {
		case int(column) < len(m.Names):
			return m.Names[column]
		case !m.ZeroBased:
			column++
		}
		return strconv.FormatUint(uint64(column), 10)
	}
	// The histograms are complete, and no sample, if all rows were read and each counted with its full weight.
	isComplete := rows >= m.Rows && share == 1
	return builder.Baseline(isComplete, columnName).Encode(), nil
}

// countSamplingRate returns the rate that keeps a ReadSample of size rows within that size after its rows are repeated
// by their counts. It is 1 unless the weights are counts.
func (l *Loader) countSamplingRate(ctx context.Context, size int64) (float64, error) {
	if !l.manifest.Counted {
		return 1, nil
	}
	var total atomic.Int64
	err := l.ReadSample(ctx, size, false, func(_ int, b *Batch, good []int) {
		for _, row := range good {
			total.Add(batch.Count(batch.Weight(b.Features.Weights, row)))
		}
	})
	return min(1, float64(size)/float64(total.Load())), err
}

// repeatByCount returns the indices of rows, each repeated about share times its count, by systematic sampling.
func repeatByCount(b *Batch, rows []int, share float64) (repeated []int) {
	due := 0.5 // the fraction of a row that is owed; starting at a half rounds to the nearest count
	for _, row := range rows {
		for due += float64(share * float64(batch.Count(batch.Weight(b.Features.Weights, row)))); due >= 1; due-- {
			repeated = append(repeated, row)
		}
	}
	return repeated
}
