package fitting

import (
	"parley/internal/feature/profile"
	"parley/internal/linalg/buffer"
	"parley/internal/rows/batch"
)

// findCounts fills in.Counts if the sample weights are counts of identical rows. The statistics of labels, categories,
// means and bins then come out as if each row were repeated that often.
func (f *Fit) findCounts(in *profile.Counter, first BatchOrigin) {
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
