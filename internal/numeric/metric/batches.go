package metric

import "math"

// AddBatch adds a batch of which only the mean loss is known, as with a user's own model. The loss of a row may depend on
// the other rows of its batch, so the batches and not the rows count as independent for LossError. A
// batch whose loss is NaN has none, and so has no weight in the mean.
func (s *Summary) AddBatch(rows int, meanLoss float64) {
	s.become(Batches)
	s.Rows += int64(rows)
	if math.IsNaN(meanLoss) {
		return
	}
	weight := float64(rows)
	s.Weight += weight
	s.Loss += float64(weight * meanLoss)
	s.Spread.add(spreadOf(float64(weight*weight), meanLoss))
}
