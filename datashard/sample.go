package datashard

import (
	"context"
	"fmt"
	"iter"
	"runtime"
	"slices"

	"parley/internal/batch"
	"parley/internal/job"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/scaling"
)

// SampleRows and sampleNonzeros bound a sample. Feature scales need not be exact: they affect convergence and the
// automatic penalty, but not which models can be represented.
const SampleRows, sampleNonzeros = 1 << 17, 1 << 23

// SampleOf returns about sampleRows of the training rows. e is nil unless their weights are counts.
func (l *Loader) SampleOf(ctx context.Context, data *job.Data, e *plan.Expansion, sampleRows int) (*scaling.Sample, error) {
	m := l.manifest
	s := &scaling.Sample{Rows: &batch.CSR{Offsets: []uint32{0}}, Columns: m.Columns, Labels: m.LabelValues(), Raw: m.Sparse && data.Text == nil}
	if t := l.transform; t != nil {
		s.Numbers = t.RawNumbers()
		t.OneHot(func(first, end uint32) {
			s.Categories = append(s.Categories, scaling.ColumnSpan{First: first, End: end})
		})
	}
	s.Expanded = e != nil
	if s.Expanded {
		return s, l.sampleExpanded(ctx, s.Rows, e, sampleRows)
	}
	weighing := 0
	for rows, err := range l.loadEach(ctx, plan.SampleOrder(m)) {
		if err != nil {
			return nil, err
		}
		if cap(s.Rows.Values) == 0 { // growing by appending would take five times the memory
			n := min(min(m.Rows, int64(sampleRows))*int64(len(rows.Values))/int64(max(1, rows.Rows())), sampleNonzeros) * 9 / 8
			s.Rows.Columns, s.Rows.Values = make([]uint32, 0, n), make([]float32, 0, n)
		}
		for i := range rows.Rows() {
			if row := rows.FirstRow + int64(i); !m.IsBad(row) && isTraining(rows, i, data) {
				weighing += sampleRow(s.Rows, rows, i)
			}
		}
		if weighing >= sampleRows || len(s.Rows.Values) >= sampleNonzeros {
			break
		}
	}
	return s, nil
}

// isTraining reports whether row i of a shard is among those that are not held out.
func isTraining(rows *batch.CSR, i int, data *job.Data) bool {
	if rows.Folds != nil {
		return rows.Folds[i] < plan.FoldHeldOut
	}
	return !plan.HeldOut(rows.FirstRow+int64(i), data.Holdout, data.Fold)
}

// loadEach yields the rows of shards in their order. It loads a few at a time, on several cores. The rows
// are valid until the next ones. Those that are mostly for other trainers are not cached.
func (l *Loader) loadEach(ctx context.Context, shards []plan.Shard) iter.Seq2[*batch.CSR, error] {
	const mostAtOnce, rowWork = 8, 100
	return func(yield func(*batch.CSR, error) bool) {
		var rows [mostAtOnce]*batch.CSR
		var spare [mostAtOnce]batch.RowBuffer
		var errs [mostAtOnce]error
		for some := range slices.Chunk(shards, min(mostAtOnce, 2*runtime.GOMAXPROCS(0))) {
			parallel.Do(len(some), len(some)*int(some[0].Rows)*rowWork, func(i int) { rows[i], errs[i] = l.loadOnce(ctx, some[i].ID, &spare[i]) })
			for i := range some {
				if !yield(rows[i], errs[i]) {
					return
				}
			}
		}
	}
}

func (l *Loader) loadOnce(ctx context.Context, id param.ShardID, spare *batch.RowBuffer) (*batch.CSR, error) {
	if !l.shared || l.shardsPerBlock > 1 {
		return l.Load(ctx, id, spare)
	}
	rows, err := l.loadBlock(ctx, int(id), spare, false)
	if err != nil {
		return nil, err
	}
	return l.withFolds(ctx, id, withoutOutliers(rows, l.manifest))
}

// sampleRow appends row i, without its values if its weight is 0. It returns 1 if it has a weight.
func sampleRow(to, rows *batch.CSR, i int) (weighs int) {
	if lo, hi := rows.Offsets[i], rows.Offsets[i+1]; batch.Weight(rows.Weights, i) > 0 {
		to.AddRow(rows, i, rows.Columns[lo:hi], rows.Values[lo:hi])
		return 1
	}
	to.AddRow(rows, i, nil, nil)
	return 0
}

// IsTime reports whether a column is derived from a datetime.
func (l *Loader) IsTime(column uint32) (time bool) {
	if t := l.transform; t != nil {
		_, time = t.FeatureAt(column)
	}
	return time
}

// FeatureName returns what the feature of a column is called in messages.
func (l *Loader) FeatureName(column uint32) string {
	if l.transform != nil {
		if name, _ := l.transform.FeatureAt(column); name != "" {
			return "column " + name
		}
	}
	switch m := l.manifest; {
	case m.Hashed || l.source.Spec.Hash != nil:
		return fmt.Sprintf("hashed column %d", column)
	case m.ZeroBased:
		return fmt.Sprintf("feature %d", column)
	}
	return fmt.Sprintf("feature %d", column+1)
}
