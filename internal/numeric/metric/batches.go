package metric

import (
	"math"

	"parley/internal/linalg"
)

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

// Reported has the sums of the further numbers that a model's loss returns, by their names.
type Reported map[string]WeightedSum

// WeightedSum gives the mean Sum / Weight.
type WeightedSum struct{ Sum, Weight float64 }

// AddReported adds the further numbers of a batch, which are means over its rows. It leaves out those that are not finite.
func (s *Summary) AddReported(rows int, numbers map[string]float64) {
	for name, x := range numbers {
		if linalg.FiniteScalar(x) {
			s.Reported.add(name, WeightedSum{float64(x * float64(rows)), float64(rows)})
		}
	}
}

func (r *Reported) add(name string, more WeightedSum) {
	if *r == nil {
		*r = Reported{}
	}
	known := (*r)[name]
	(*r)[name] = WeightedSum{known.Sum + more.Sum, known.Weight + more.Weight}
}
