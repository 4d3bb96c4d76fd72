package objective

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/numeric/metric"
)

// tweedie is half the deviance (linalg.Tweedie) of labels whose variance is proportional to a power of their
// mean, exp(margin). The power 2 is gamma.
type tweedie struct{ power float64 }

func (t tweedie) HalfDeviance(margin float64, label float32) (loss, gradient, hessian float64) {
	return linalg.Tweedie(margin, float64(label), t.power)
}

func (t tweedie) Derivatives(margin float64, label float32) (loss, gradient, hessian float64) {
	if label == 0 && t.power == 2 { // a row that is set aside, or has the weight 0
		return 0, 0, 0
	}
	return t.HalfDeviance(margin, label)
}

func (t tweedie) Gradient(margin float64, label float32) (loss, gradient float64) {
	loss, gradient, _ = t.Derivatives(margin, label)
	return loss, gradient
}

func (t tweedie) Information(margin float64) float64 {
	return linalg.Exp(float64((2 - t.power) * margin))
}

func (tweedie) NullMargin(s LabelStatistics) float64 { return linalg.Log(s.Rate) }

func (t tweedie) Observe(into *metric.Summary, rows *Scored) {
	into.AddAmounts(t.power, rows.Margins, rows.Predictions(Log.Inverse), rows.Labels, rows.Weights, rows.Exposure)
}

func (t tweedie) LogLikelihood(margin float64, label float32, weight, dispersion float64) float64 {
	loss, _, _ := t.HalfDeviance(margin, label)
	dispersion /= weight
	return saturated(float64(label), t.power, dispersion) - loss/dispersion
}

// saturated returns the log density of a gamma or Tweedie distribution at its own mean.
func saturated(y, p, dispersion float64) float64 {
	if y == 0 {
		return 0
	}
	logY, shape := linalg.Log(y), 1/dispersion
	events := linalg.Exp(float64((2-p)*logY)) / dispersion
	switch {
	case !(events < 1e6): // the saddlepoint approximation is exact to six digits, and the series would cancel
		return -(linalg.LogTwoPi + linalg.Log(dispersion) + float64(p*logY)) / 2
	case p == 2:
		return float64(shape*(linalg.Log(shape)-1)) - linalg.LogGamma(shape) - logY
	}
	return poissonGammaSeries(events/(2-p), (2-p)/(p-1)) - logY
}

// poissonGammaSeries returns ln(y·f(y)), where f is the density of a compound Poisson-gamma variable and y its mean.
// events is the Poisson mean and shape the gamma shape (Dunn, Smyth, Statistics and Computing 2005). The terms of the
// series form a bell curve, so summing one per standard deviation is enough.
func poissonGammaSeries(events, shape float64) float64 {
	total := float64(events * shape) // y over the scale
	z := linalg.Log(events) + float64(shape*linalg.Log(total))
	term := func(j float64) float64 {
		return float64(j*z) - linalg.LogGamma(j+1) - linalg.LogGamma(float64(j*shape))
	}
	peak := max(1, math.Round(events))
	stride := max(1, math.Floor(math.Sqrt(events/(1+shape))))
	top, sum := max(term(peak), term(peak+1), term(max(1, peak-1))), 0.0
	for _, step := range []float64{-stride, stride} {
		for j := peak + max(0, step); j >= 1; j += step {
			x := term(j) - top
			sum += linalg.Exp(x)
			if !(x > -30) && j != peak {
				break
			}
		}
	}
	return top + linalg.Log(float64(sum*stride)) - events - total
}

// poisson is tweedie with the power 1. Its loss is exp(margin) - label·margin, which saves a logarithm by
// omitting the terms of the deviance that depend on the label alone.
type poisson struct{ tweedie }

func (poisson) Derivatives(margin float64, label float32) (loss, gradient, hessian float64) {
	mean := linalg.Exp(margin)
	return mean - float64(float64(label)*margin), mean - float64(label), mean
}

func (poisson) Gradient(margin float64, label float32) (loss, gradient float64) {
	mean := linalg.Exp(margin)
	return mean - float64(float64(label)*margin), mean - float64(label)
}

func (poisson) HessianFromGradient(gradient float64, label float32) float64 {
	return gradient + float64(label)
}

func (poisson) Observe(into *metric.Summary, rows *Scored) {
	into.AddCounts(rows.Margins, rows.Predictions(Log.Inverse), rows.Labels, rows.Weights, rows.Exposure)
}

func (p poisson) LogLikelihood(margin float64, label float32, weight, _ float64) float64 {
	loss, _, _ := p.HalfDeviance(margin, label)
	if y := float64(label); y > 0 {
		return float64(weight * (float64(y*(linalg.Log(y)-1)) - linalg.LogGamma(y+1) - loss))
	}
	return float64(-weight * loss)
}
