package linear

import (
	"parley/internal/linalg"
	"parley/internal/metric"
)

// tweedie is half the deviance of a variance power above 1. The power 2 is gamma.
type tweedie struct {
	poisson // for its mean
	power   float64
}

func (t tweedie) curved(margin float64, label float32) (loss, gradient, curvature float64) {
	if label == 0 && t.power == 2 { // a row that is set aside, or has the weight 0
		return 0, 0, 0
	}
	return linalg.Tweedie(margin, float64(label), t.power)
}

func (t tweedie) at(margin float64, label float32) (loss, gradient float64) {
	loss, gradient, _ = t.curved(margin, label)
	return loss, gradient
}

func (t tweedie) curvature(margin float64, label float32) float64 {
	_, _, curvature := t.curved(margin, label)
	return curvature
}

func (t tweedie) observe(into *metric.Summary, margins []float64, labels, weights, exposure []float32) {
	into.AddAmounts(t.power, margins, t.means(margins), labels, weights, exposure)
}

// pinball is the loss of quantile regression. With a width its corner is rounded.
type pinball struct{ quantile, width float64 }

func (p pinball) curved(margin float64, label float32) (loss, gradient, curvature float64) {
	if p.width > 0 {
		return linalg.SmoothPinball(margin, float64(label), p.quantile, p.width)
	}
	loss, gradient = linalg.Pinball(margin, float64(label), p.quantile)
	return loss, gradient, 0
}

func (p pinball) at(margin float64, label float32) (loss, gradient float64) {
	loss, gradient, _ = p.curved(margin, label)
	return loss, gradient
}

func (p pinball) curvature(margin float64, label float32) float64 {
	_, _, curvature := p.curved(margin, label)
	return curvature
}

func (p pinball) usual() float64 { return float64(p.quantile * (1 - p.quantile)) }

func (pinball) mean(margin float64) float64 { return margin }

func (p pinball) observe(into *metric.Summary, margins []float64, labels, weights, _ []float32) {
	into.AddQuantiles(p.quantile, margins, labels, weights)
}

// NewTweedie is New for the kinds tweedie and gamma, whose variance power is 2.
func NewTweedie(power float64, rule Stepper) (*Model, error) {
	return withLoss(tweedie{power: power}, rule)
}

// NewQuantile is New for the kind quantile.
func NewQuantile(quantile float64, rule Stepper) (*Model, error) {
	return withLoss(pinball{quantile: quantile}, rule)
}

// Smooth sets the width of the corner of the pinball loss in sums over all rows. It does nothing to other
// losses. No such sum may be computed meanwhile.
func (m *Model) Smooth(width float64) {
	if p, ok := m.loss.(pinball); ok {
		m.smooth = pinball{p.quantile, width}
	}
}
