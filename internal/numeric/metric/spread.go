package metric

import (
	"math"

	"parley/internal/linalg"
)

// Spread has the sums from which the standard error of a mean loss follows. With the weight w and the loss l of a row,
// they are Σ w², Σ w²·l and Σ w²·l².
type Spread struct{ Weights, Losses, Squares float64 }

func (s *Spread) add(o Spread) {
	*s = Spread{s.Weights + o.Weights, s.Losses + o.Losses, s.Squares + o.Squares}
}

// spreadOf returns the Spread of rows that all have one loss.
func spreadOf(squaredWeights, loss float64) Spread {
	return Spread{squaredWeights, float64(squaredWeights * loss), float64(squaredWeights * loss * loss)}
}

// addSpread adds a row to s.Spread. A weight that is a count stands for so many rows of weight 1.
func (s *Summary) addSpread(weight, loss float64) {
	if !s.ByCount {
		weight = float64(weight * weight)
	}
	s.Spread.add(spreadOf(weight, loss))
}

// LossError returns the standard error of the mean loss of independent rows, or 0 if it is not known. The loss of Counts
// and Multiclass is half their deviance.
//
// A classifier that has made hardly any error has nearly equal losses, although the next error may outweigh them all.
// Its standard error is therefore at least what one error adds that it has given the probability 1/Rows.
func (s *Summary) LossError() float64 {
	const fewErrors = 5
	if s.Spread.Weights == 0 || s.Custom.Rows > 0 || s.Kind == Projection || s.Kind == Completion {
		return 0
	}
	mean, rows := s.Loss/s.Weight, float64(s.Rows)
	if s.Kind == Counts || s.Kind == Multiclass {
		mean = s.Deviance / 2 / s.Weight
	}
	squares := s.Spread.Squares - float64(mean*(2*s.Spread.Losses-float64(mean*s.Spread.Weights)))
	sampled := math.Sqrt(max(0, squares)) / s.Weight
	if accuracy, ok := s.Metrics()["accuracy"]; ok && math.Round((1-accuracy)*rows) < fewErrors {
		return max(sampled, linalg.Log(rows)/rows)
	}
	return sampled
}
