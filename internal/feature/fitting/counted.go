package fitting

import (
	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/rows/batch"
)

// findCounts fills in.Counts if the sample weights are counts of identical rows. The statistics of labels, categories,
// means and bins then come out as if each row were repeated that often.
func (f *Fit) findCounts(in *batchCounter, first BatchOrigin) {
	if !f.plan.spec.Counted || in.Binding.WeightAt < 0 {
		return
	}
	in.Counts = buffer.Resize(in.Counts, in.Batch.Rows)
	for row, w := range in.Numbers(in.Binding.WeightAt).Values[:in.Batch.Rows] {
		in.Counts[row] = max(1, batch.Count(w))
		if f.held != nil && f.plan.spec.holdsOutAtRandom() { // the holdout may take some of the row's repetitions
			in.Counts[row] = f.plan.spec.trainedCount(first.position(row), in.Counts[row])
		}
	}
}

// countSingle is count with each row weighted by in.Counts.
func (in *batchCounter) countSingle(column int) *valueCounts {
	if in.Counts == nil {
		return in.count(column)
	}
	in.counter.good.setWeighted(in.Numbers(column), in.goodCounts())
	return &in.counter.good
}

// goodCounts returns the counts, with 0 for bad rows.
func (in *batchCounter) goodCounts() feature.RowCounts {
	for row, bad := range in.Bad {
		in.Counts[row] *= int64(1 - bit(bad))
	}
	return in.Counts
}

// countSinglePrepared is countPrepared with each row weighted by in.Counts.
func (in *batchCounter) countSinglePrepared(prepared []float64) (values []stats.ValueCount, missing int64) {
	if in.Counts == nil {
		return in.countPrepared(prepared)
	}
	for row, n := range in.goodCounts() {
		if x := prepared[row]; x != x {
			missing += n
		} else if n > 0 && x-x == 0 {
			values = append(values, stats.ValueCount{Value: x, Rows: n})
		}
	}
	return values, missing
}
