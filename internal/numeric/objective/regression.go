package objective

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/numeric/metric"
)

// squared is (margin - label)²/2.
type squared struct{}

func (squared) Gradient(margin float64, label float32) (loss, gradient float64) {
	e := margin - float64(label)
	return float64(float64(e*e) / 2), e
}

func (s squared) Derivatives(margin float64, label float32) (loss, gradient, hessian float64) {
	loss, gradient = s.Gradient(margin, label)
	return loss, gradient, 1
}

func (s squared) HalfDeviance(margin float64, label float32) (loss, gradient, hessian float64) {
	return s.Derivatives(margin, label)
}

func (squared) HessianFromGradient(float64, float32) float64 { return 1 }
func (squared) HessianBound(float64) float64                 { return 1 }
func (squared) Information(float64) float64                  { return 1 }
func (squared) NullMargin(s LabelStatistics) float64         { return s.Mean }

// LogLikelihood returns only the term that depends on the row's weight, ln(weight)/2. The rest of the Gaussian
// log-likelihood follows from the deviance of all rows.
func (squared) LogLikelihood(_ float64, _ float32, weight, _ float64) float64 {
	return linalg.Log(weight) / 2
}

func (squared) Observe(into *metric.Summary, rows *Scored) {
	into.AddMeans(rows.Margins, rows.Labels, rows.Weights)
}

// pinball is the loss of quantile regression. With a width its corner is rounded, as by the logarithmic barrier
// of an interior point method (Portnoy, Koenker, Statistical Science 1997), and the Hessian is positive
// everywhere. With e = margin - label and s = √(e² + width²):
//
//	loss = (1/2 - quantile)·e + (s - width - width·ln((width + s)/(2·width)))/2
type pinball struct{ quantile, width float64 }

func (p pinball) Derivatives(margin float64, label float32) (loss, gradient, hessian float64) {
	if p.width == 0 {
		loss, gradient = linalg.Pinball(margin, float64(label), p.quantile)
		return loss, gradient, 0
	}
	e := margin - float64(label)
	s := math.Sqrt(float64(e*e) + float64(p.width*p.width))
	rounded := s - p.width - float64(p.width*linalg.Log((p.width+s)/(2*p.width)))
	loss = float64((0.5-p.quantile)*e) + float64(rounded/2)
	return loss, 0.5 - p.quantile + e/(2*(p.width+s)), p.width / float64(2*s*(p.width+s))
}

func (p pinball) Gradient(margin float64, label float32) (loss, gradient float64) {
	loss, gradient, _ = p.Derivatives(margin, label)
	return loss, gradient
}

func (pinball) NullMargin(s LabelStatistics) float64 { return s.Quantile }
func (p pinball) smoothed(s Smoothing) Function      { return pinball{p.quantile, s.Width} }
func (p pinball) typicalSquaredGradient() float64    { return float64(p.quantile * (1 - p.quantile)) }

func (p pinball) Observe(into *metric.Summary, rows *Scored) {
	into.AddQuantiles(p.quantile, rows.Margins, rows.Labels, rows.Weights)
}
