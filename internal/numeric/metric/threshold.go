package metric

import (
	"math"
	"strconv"

	"parley/internal/linalg"
)

// Cut is a decision threshold of a binary classifier with its results. Rows are predicted positive if their
// prediction is above it, as 32-bit floats.
type Cut struct {
	Threshold         float64
	Precision, Recall float64
}

// F1 returns the harmonic mean of precision and recall.
func (c Cut) F1() float64 {
	if c.Recall == 0 {
		return 0
	}
	return 2 * c.Precision * c.Recall / (c.Precision + c.Recall)
}

// prediction returns what a model predicts for the rows in entry i of Scores: a probability, corrected for
// NegativeRate, or a margin. Where only the top bits of scores are kept, it is the middle of their range.
func (s *Summary) prediction(i int) float32 {
	b := s.Scores.Images[i] << (32 - s.Bits)
	if s.Bits < 32 {
		b |= 1 << (31 - s.Bits)
	}
	if b>>31 == 1 {
		b &^= 1 << 31
	} else {
		b = ^b
	}
	margin := math.Float32frombits(b)
	if s.Kind == MarginClassification {
		return margin
	}
	return float32(linalg.Sigmoid(float64(margin) - linalg.Log(s.negativeWeight())))
}

// negativeWeight returns how many rows of the population a negative row stands for.
func (s *Summary) negativeWeight() float64 {
	if s.NegativeRate == 0 {
		return 1
	}
	return 1 / s.NegativeRate
}

// Decide counts the true and false positives and negatives of a binary classifier anew, at a threshold.
func (s *Summary) Decide(threshold float64) {
	positives, negatives := s.TruePositive+s.FalseNegative, s.TrueNegative+s.FalsePositive
	s.TruePositive, s.FalsePositive = 0, negatives
	for _, rows := range s.Scores.Negatives { // rows of unseen classes have no score, and stay errors
		s.FalsePositive -= rows
	}
	for i := len(s.Scores.Images) - 1; i >= 0 && s.prediction(i) > float32(threshold); i-- {
		s.TruePositive += s.Scores.Positives[i]
		s.FalsePositive += s.Scores.Negatives[i]
	}
	s.FalseNegative, s.TrueNegative = positives-s.TruePositive, negatives-s.FalsePositive
}

// BestCut returns the best threshold in the order that better defines, and the highest one in a tie. ok is false if
// there are no positive rows, or all rows have the probability 0.
func (s *Summary) BestCut(better func(a, b Cut) bool) (best Cut, ok bool) {
	positives := float64(s.TruePositive + s.FalseNegative)
	var right, wrong int64
	var low, high float32 // the predictions around the best threshold
	for i := len(s.Scores.Images) - 1; i >= 0 && positives > 0; i-- {
		right, wrong = right+s.Scores.Positives[i], wrong+s.Scores.Negatives[i]
		above, below := s.prediction(i), float32(0)
		if i > 0 {
			below = s.prediction(i - 1)
		} else if s.Kind == MarginClassification {
			below = above - max(1, above, -above)
		}
		c := Cut{Precision: float64(right) / (float64(right) + float64(float64(wrong)*s.negativeWeight())), Recall: float64(right) / positives}
		if below < above && (!ok || better(c, best)) {
			best, ok, low, high = c, true, below, above
		}
	}
	best.Threshold = between(low, high)
	return best, ok
}

// between returns a short decimal near the middle of two numbers. As a float32 it is below the higher one.
func between(low, high float32) float64 {
	middle, gap := (float64(low)+float64(high))/2, float64(high)-float64(low)
	for digits := 1; digits <= 9; digits++ {
		x, _ := strconv.ParseFloat(strconv.FormatFloat(middle, 'g', digits, 64), 64)
		if math.Abs(x-middle) <= gap/4 && float32(x) < high {
			return x
		}
	}
	return float64(low)
}

// AveragePrecision returns the area under the precision-recall curve of a binary classifier, as scikit-learn's
// average_precision_score, and the share of the positive class. Both are 0 unless both classes occur.
func (s *Summary) AveragePrecision() (area, share float64) {
	if s.Exact != nil {
		return s.Exact.AveragePrecision, s.Exact.PositiveShare
	}
	var positives, negatives float64 // above the threshold, which falls
	for i := len(s.Scores.Images) - 1; i >= 0; i-- {
		found := float64(s.Scores.Positives[i])
		positives += found
		negatives += float64(float64(s.Scores.Negatives[i]) * s.negativeWeight())
		if found > 0 {
			area += float64(found * (positives / (positives + negatives)))
		}
	}
	if positives == 0 || negatives == 0 {
		return 0, 0
	}
	return area / positives, positives / (positives + negatives)
}
