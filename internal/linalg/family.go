package linalg

import "math"

// Tweedie returns half the deviance of a row whose mean is μ = exp(margin), and its first two derivatives
// with respect to the margin. The variance power p is from 1 (Poisson) to 2 (gamma, for labels above 0):
//
//	loss      = y^(2-p)/((1-p)(2-p)) - y·μ^(1-p)/(1-p) + μ^(2-p)/(2-p), or its limit
//	gradient  = μ^(2-p) - y·μ^(1-p)
//	curvature = (2-p)·μ^(2-p) + (p-1)·y·μ^(1-p)
func Tweedie(margin, label, power float64) (loss, gradient, curvature float64) {
	size := Exp(float64((2 - power) * margin))
	if label == 0 {
		return size / (2 - power), size, float64((2 - power) * size)
	}
	residual := Log(label) - margin
	ratio := Exp(residual) // y/μ
	switch power {
	case 1:
		loss = float64(ratio*residual) - ratio + 1
	case 2:
		loss = ratio - 1 - residual
	default:
		loss = (ratio-Exp(float64((2-power)*residual))/(2-power))/(power-1) + 1/(2-power)
	}
	return float64(size * max(loss, 0)), float64(size * (1 - ratio)), float64(size * (2 - power + float64((power-1)*ratio)))
}

// Pinball returns the loss of a row in quantile regression, and its derivative with respect to the
// prediction, which is 0 at the corner.
func Pinball(prediction, label, quantile float64) (loss, gradient float64) {
	switch e := prediction - label; {
	case e > 0:
		return float64((1 - quantile) * e), 1 - quantile
	case e < 0:
		return float64(-quantile * e), -quantile
	default:
		return e, 0
	}
}

// LogGamma returns ln Γ(x) for x above 0, by Stirling's series. Unlike math.Lgamma it has the same bits on
// all processors.
func LogGamma(x float64) float64 {
	product := 1.0
	for ; x < 12; x++ {
		product *= x
	}
	r := 1 / float64(x*x)
	series := (1.0/12 - float64(r*(1.0/360-float64(r*(1.0/1260-r/1680))))) / x
	return float64((x-0.5)*Log(x)) - x + LogTwoPi/2 + series - Log(product)
}

// LogTwoPi is ln(2π).
const LogTwoPi = 1.8378770664093454835606594728112353

// FiniteExp is Exp capped at the largest float32, so that an extreme row gets a visibly absurd but finite mean.
func FiniteExp(x float64) float64 { return min(Exp(x), math.MaxFloat32) }

// WithExposure adds the offset log(exposure[i]) to a margin.
func WithExposure(margin float64, exposure []float32, i int) float64 {
	if exposure == nil {
		return margin
	}
	return margin + Log(float64(exposure[i]))
}

// MeanBounds limit the predicted mean of a model with the log link, whose loss and gradient would otherwise grow
// exponentially with a feature. They are logarithms. The zero value is no bounds.
type MeanBounds struct{ Least, Most float64 }

// meanSlack is the logarithm of the factor by which a mean may be below both its label and the average label.
const meanSlack = 7

// NewMeanBounds returns the bounds for labels with an average and an upper limit, which are above 0.
func NewMeanBounds(average, limit float64) MeanBounds {
	return MeanBounds{Log(average) - meanSlack, Log(limit)}
}

// Clip limits a margin to the bounds, and returns the margin at which the row's loss and gradient are computed. A bound
// is widened for a row whose label is near or beyond it, so that clipping does not change the gradient's sign.
func (b MeanBounds) Clip(margin float64, label float32) float64 {
	switch {
	case b == MeanBounds{}:
	case margin > b.Most && label > 0:
		return min(margin, max(b.Most, Log(16*float64(label))))
	case margin > b.Most:
		return b.Most
	case margin < b.Least && label > 0:
		return max(margin, min(b.Least, Log(float64(label))-meanSlack))
	}
	return margin
}
