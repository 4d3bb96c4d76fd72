package metric

import (
	"math"

	"parley/internal/linalg"
)

// Bins is the number of bins of equal width that probabilities are cut into.
const Bins = 10

// CalibrationBin counts the rows whose probability is in one of the bins: above i/10 and up
// to (i+1)/10 for bin i, as in scikit-learn's calibration_curve.
type CalibrationBin struct {
	Rows      int64   `json:"rows"`
	Positives int64   `json:"positives"`
	Sum       float64 `json:"sum"` // of the probabilities
}

// calibrate counts rows by the probability of their margin, a log-odds.
func (s *Summary) calibrate(margins []float64, positive []bool, weights []float32) {
	part := make([]CalibrationBin, Bins)
	for i, odds := range linalg.SmallerOdds(margins) {
		p := [2]float64{1, odds}[math.Float64bits(margins[i])>>63] / (1 + odds) // the sigmoid, without a branch on the sign
		b, n := &part[BinOf(p)], s.times(weights, i)
		b.Rows += n
		b.Sum += float64(float64(n) * p)
		if positive[i] {
			b.Positives += n
			p--
		}
		s.Excess += weigh(p, weights, i)
	}
	s.mergeBins(part)
}

// edges are between the bins.
var edges = [Bins - 1]float64{0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9}

// BinOf returns the bin of a probability, the first one for NaN.
func BinOf(p float64) int {
	if math.IsNaN(p) {
		return 0
	}
	// Truncating is faster than comparing with all edges, whose branches cannot be predicted. It errs only on an edge,
	// which belongs to the lower bin, and just below one, where the product may be rounded up.
	bin := int(max(0, min(p*Bins, Bins-1)))
	if bin > 0 && p <= edges[bin-1] {
		bin--
	}
	return bin
}

func (s *Summary) mergeBins(part []CalibrationBin) {
	if len(part) == 0 {
		return
	}
	if s.Calibration == nil {
		s.Calibration = make([]CalibrationBin, Bins)
	}
	for i, b := range part {
		s.Calibration[i].Rows += b.Rows
		s.Calibration[i].Positives += b.Positives
		s.Calibration[i].Sum += b.Sum
	}
}

// calibrationError returns the expected calibration error times the rows (Naeini, Cooper, Hauskrecht,
// "Obtaining well calibrated probabilities using Bayesian binning", 2015, equation 3).
func (s *Summary) calibrationError() (sum float64) {
	for _, b := range s.Calibration {
		d := float64(b.Positives) - b.Sum
		sum += max(d, -d)
	}
	return sum
}
