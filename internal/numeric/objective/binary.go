package objective

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/numeric/metric"
)

// binary is what the losses of two classes share. In their formulas y is 1 for the positive label, and else -1.
type binary struct{ positive float32 }

func (binary) typicalSquaredGradient() float64 { return 0.25 }

// logistic is ln(1 + exp(-y·margin)).
type logistic struct{ binary }

func (l logistic) Gradient(margin float64, label float32) (loss, gradient float64) {
	return linalg.Logistic(margin, label == l.positive)
}

func (l logistic) Derivatives(margin float64, label float32) (loss, gradient, hessian float64) {
	return linalg.LogisticDerivatives(margin, label == l.positive)
}

func (logistic) HessianFromGradient(gradient float64, _ float32) float64 {
	return bernoulliVariance(math.Abs(gradient))
}

func (logistic) Barrier(margin float64, _ float32) float64 { return logitBarrier(margin) }

// logitBarrier is the damping curvature of the logistic loss (see Barrier). Like HessianBound it decays as 1/|margin|.
// With 1/margin², more Newton steps fail on rare classes.
func logitBarrier(margin float64) float64 { return 1 / (1 + math.Abs(margin)) }

func bernoulliVariance(p float64) float64 { return float64(p * (1 - p)) }

// HessianBound follows Jaakkola and Jordan, "Bayesian parameter estimation via variational methods" (2000).
func (logistic) HessianBound(margin float64) float64 {
	if math.Abs(margin) < 1e-4 {
		return 0.25
	}
	return (linalg.Sigmoid(margin) - 0.5) / margin
}

func (l logistic) HalfDeviance(margin float64, label float32) (loss, gradient, hessian float64) {
	loss, gradient = l.Gradient(margin, label)
	return loss, gradient, l.Information(margin)
}

// Information keeps its precision where the probability rounds to 1.
func (logistic) Information(margin float64) float64 {
	e := linalg.Exp(-math.Abs(margin))
	return e / float64((1+e)*(1+e))
}

func (l logistic) LogLikelihood(margin float64, label float32, weight, _ float64) float64 {
	loss, _ := l.Gradient(margin, label)
	return float64(-weight * loss)
}

func (logistic) NullMargin(s LabelStatistics) float64 { return linalg.Log(s.Shares[1] / s.Shares[0]) }

func (l logistic) Observe(into *metric.Summary, rows *Scored) {
	losses, positive := linalg.SmallerOdds(rows.Margins), make([]bool, len(rows.Margins))
	for i, margin := range rows.Margins {
		positive[i] = rows.Labels[i] == l.positive
		if positive[i] {
			margin = -margin
		}
		losses[i] = linalg.Log1p(losses[i]) + max(0, margin) // ln(1 + exp(margin)), without overflow
	}
	into.AddClassified(rows.Margins, losses, positive, rows.Weights)
}

// hinge is max(0, 1 - y·margin).
type hinge struct{ binary }

// signed returns y and y·margin.
func (h hinge) signed(margin float64, label float32) (y, z float64) {
	if label == h.positive {
		return 1, margin
	}
	return -1, -margin
}

func (h hinge) Gradient(margin float64, label float32) (loss, gradient float64) {
	y, z := h.signed(margin, label)
	if z >= 1 {
		return 0, 0
	}
	return 1 - z, -y
}

func (h hinge) Derivatives(margin float64, label float32) (loss, gradient, hessian float64) {
	loss, gradient = h.Gradient(margin, label)
	return loss, gradient, 0
}

// NullMargin is the mean of y. The minimizer is ±1, which would start most rows at the corner.
func (hinge) NullMargin(s LabelStatistics) float64 { return s.Shares[1] - s.Shares[0] }

func (h hinge) Observe(into *metric.Summary, rows *Scored) {
	losses, positive := make([]float64, len(rows.Labels)), make([]bool, len(rows.Labels))
	for i, label := range rows.Labels {
		losses[i], _ = h.Gradient(rows.Margins[i], label)
		positive[i] = label == h.positive
	}
	into.AddMargins(rows.Margins, losses, positive, rows.Weights)
}

func (h hinge) smoothed(s Smoothing) Function {
	if s.Sharp {
		return smoothedHinge{h, 0.05}
	}
	return smoothedHinge{h, 1}
}

// smoothedHinge is a parabola within hingeSmoothing of the corner, and elsewhere the hinge loss.
type smoothedHinge struct {
	hinge
	bound float64 // multiplies the Hessian outside of the parabola
}

const hingeSmoothing = 0.1

func (h smoothedHinge) Gradient(margin float64, label float32) (loss, gradient float64) {
	y, z := h.signed(margin, label)
	gap := 1 + hingeSmoothing - z
	if gap <= 0 || gap >= 2*hingeSmoothing {
		return h.hinge.Gradient(margin, label)
	}
	return float64(gap*gap) / (4 * hingeSmoothing), -y * gap / (2 * hingeSmoothing)
}

// Hessian is that of the quadratic upper bound that touches the loss at the margin. The true one is 0 away from
// the corner, and would give no step size.
func (h smoothedHinge) Hessian(margin float64, label float32) float64 {
	_, z := h.signed(margin, label)
	gap := 1 + hingeSmoothing - z
	if distance := math.Abs(gap - hingeSmoothing); distance > hingeSmoothing {
		return h.bound / (2 * distance)
	}
	return 1 / (2 * hingeSmoothing)
}

func (h smoothedHinge) Derivatives(margin float64, label float32) (loss, gradient, hessian float64) {
	loss, gradient = h.Gradient(margin, label)
	return loss, gradient, h.Hessian(margin, label)
}

func (h smoothedHinge) Barrier(margin float64, label float32) float64 {
	_, z := h.signed(margin, label)
	return 1 / (float64((z-1)*(z-1)) + hingeSmoothing*hingeSmoothing)
}
