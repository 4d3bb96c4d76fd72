package feature

import (
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/rows/batch"
)

// findCounts fills in.counts if the sample weights are counts of identical rows. The statistics of labels, categories,
// means and bins then come out as if each row were repeated that often.
func (f *Fit) findCounts(in *batchParser, first BatchOrigin) {
	if !f.plan.spec.Counted || in.binding.weight < 0 {
		return
	}
	in.counts = buffer.Resize(in.counts, in.b.Rows)
	for row, w := range in.number(in.binding.weight).values[:in.b.Rows] {
		in.counts[row] = max(1, batch.Count(w))
		if f.held != nil && f.plan.spec.holdsOutAtRandom() { // the holdout may take some of the row's repetitions
			in.counts[row] = f.trainedCount(first.position(row), in.counts[row])
		}
	}
}

// countSingle is count with each row weighted by in.counts.
func (in *batchParser) countSingle(column int) *valueCounts {
	if in.counts == nil {
		return in.count(column)
	}
	in.counter.good.setWeighted(in.number(column), in.goodCounts())
	return &in.counter.good
}

// goodCounts returns the counts, with 0 for bad rows.
func (in *batchParser) goodCounts() frequencies {
	for row, bad := range in.bad {
		in.counts[row] *= int64(1 - bit(bad))
	}
	return in.counts
}

// countSinglePrepared is countPrepared with each row weighted by in.counts.
func (in *batchParser) countSinglePrepared(prepared []float64) (values []stats.ValueCount, missing int64) {
	if in.counts == nil {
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
