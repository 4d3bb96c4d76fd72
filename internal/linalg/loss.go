package linalg

import "math"

// Sigmoid returns 1 / (1 + exp(-x)). The error is below 3 ulp.
func Sigmoid(x float64) float64 {
	if x < 0 {
		e := Exp(x)
		return e / (1 + e)
	}
	return 1 / (1 + Exp(-x))
}

// SigmoidAll replaces each element by its Sigmoid.
func SigmoidAll(x []float64) {
	var odds [64]float64
	for first := 0; first < len(x); first += len(odds) { // slices.Chunk would make x escape to the heap
		some := x[first:min(first+len(odds), len(x))]
		for i, margin := range some {
			odds[i] = -math.Abs(margin)
		}
		ExpAll(odds[:len(some)])
		for i, margin := range some {
			some[i] = [2]float64{1, odds[i]}[math.Float64bits(margin)>>63] / (1 + odds[i])
		}
	}
}

// Logistic returns the logistic loss of a row with the given margin and its
// derivative with respect to the margin: with y = 1 for a positive row and -1
// for any other,
//
//	loss     = log(1 + exp(-y * margin))
//	gradient = -y / (1 + exp(y * margin))
//
// The loss is in nats. Both values come from one call of Exp.
func Logistic(margin float64, positive bool) (loss, gradient float64) {
	loss, gradient, _ = logistic(margin, positive)
	return loss, gradient
}

// LogisticDerivatives is Logistic with the second derivative p * (1 - p), where p is Sigmoid(margin).
func LogisticDerivatives(margin float64, positive bool) (loss, gradient, curvature float64) {
	loss, gradient, e := logistic(margin, positive)
	p := [2]float64{1, e}[math.Float64bits(margin)>>63] / (1 + e)
	return loss, gradient, float64(p * (1 - p))
}

// SmallerOdds returns exp(-|margin|) for each margin, the odds of the less likely class. Losses and probabilities that
// are computed from it have the bits of Logistic and Sigmoid.
func SmallerOdds(margins []float64) []float64 {
	odds := make([]float64, len(margins))
	for i, margin := range margins {
		odds[i] = -math.Abs(margin)
	}
	ExpAll(odds)
	return odds
}

// logistic also returns e = exp(-|margin|).
func logistic(margin float64, positive bool) (loss, gradient, e float64) {
	y, z := -1.0, -margin
	if positive {
		y, z = 1, margin
	}
	if z < 0 {
		e = Exp(z)
		return Log1p(e) - z, -y / (1 + e), e
	}
	e = Exp(-z)
	return Log1p(e), -y * (e / (1 + e)), e
}

// LogisticAll is LogisticDerivatives for many rows, with other rounding errors. It replaces their margins by the gradients.
func LogisticAll(losses, margins, curvatures []float64, labels []float32, positive float32) {
	losses, curvatures, labels = losses[:len(margins)], curvatures[:len(margins)], labels[:len(margins)]
	first := simdLogistic(losses, margins, curvatures, labels, positive)
	for i := first; i < len(margins); i++ {
		curvatures[i] = Exp(-math.Abs(margins[i]))
	}
	for i := first; i < len(margins); i++ { // without branches, which labels and signs would mispredict
		e := curvatures[i]
		var flip uint64
		if labels[i] == positive {
			flip = 1 << 63
		}
		wrong := math.Float64frombits(math.Float64bits(margins[i]) ^ flip) // the margin towards the other class
		p := 1 / (1 + e)
		q := e * p
		losses[i] = Log(1+e) + float64((wrong+math.Abs(wrong))/2)
		margins[i] = math.Float64frombits(math.Float64bits([2]float64{p, q}[math.Float64bits(wrong)>>63]) ^ flip)
		curvatures[i] = p * q
	}
}
