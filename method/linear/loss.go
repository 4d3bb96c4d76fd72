package linear

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/metric"
)

// marginLoss is the loss function of a linear model, in terms of the margin.
type marginLoss interface {
	// at returns a row's loss and its derivative with respect to the margin.
	at(margin float64, label float32) (loss, gradient float64)
	// curvature returns the loss's second derivative with respect to the margin.
	curvature(margin float64, label float32) float64
	// usual returns the square of a derivative with respect to the margin as they are at
	// first, 0 where that depends on the labels' size.
	usual() float64
	// mean returns the mean that a margin stands for; of hinge, which has none, the
	// margin.
	mean(margin float64) float64
	// observe adds rows to a summary; weights and exposure may be nil, for ones.
	observe(into *metric.Summary, margins []float64, labels, weights, exposure []float32)
}

// curvedLoss is a marginLoss whose second derivative is cheaper together with the first.
type curvedLoss interface {
	curved(margin float64, label float32) (loss, gradient, curvature float64)
}

type logistic struct{ positive float32 }

func (l logistic) at(margin float64, label float32) (loss, gradient float64) {
	return linalg.Logistic(margin, label == l.positive)
}

func (l logistic) curved(margin float64, label float32) (loss, gradient, curvature float64) {
	return linalg.LogisticCurved(margin, label == l.positive)
}

func (logistic) usual() float64 { return 0.25 }

func (logistic) curvature(margin float64, _ float32) float64 {
	p := linalg.Sigmoid(margin)
	return float64(p * (1 - p))
}

func (logistic) mean(margin float64) float64 { return linalg.Sigmoid(margin) }

func (l logistic) observe(into *metric.Summary, margins []float64, labels, weights, _ []float32) {
	losses, positive := twoClasses(l, margins, labels, l.positive)
	into.AddClassified(margins, losses, positive, weights)
}

// twoClasses returns the losses of rows and which of them are positive.
func twoClasses(l marginLoss, margins []float64, labels []float32, label float32) (losses []float64, positive []bool) {
	losses, positive = make([]float64, len(margins)), make([]bool, len(margins))
	for i, m := range margins {
		losses[i], _ = l.at(m, labels[i])
		positive[i] = labels[i] == label
	}
	return losses, positive
}

type hinge struct{ positive float32 }

func (h hinge) at(margin float64, label float32) (loss, gradient float64) {
	return linalg.Hinge(margin, label == h.positive)
}

func (hinge) usual() float64 { return 0.25 }

func (hinge) curvature(float64, float32) float64 { return 0 }

func (hinge) mean(margin float64) float64 { return margin }

func (h hinge) observe(into *metric.Summary, margins []float64, labels, weights, _ []float32) {
	losses, positive := twoClasses(h, margins, labels, h.positive)
	into.AddSeparated(margins, losses, positive, weights)
}

// smoothedHinge is the hinge loss for methods that need a differentiable one: within hingeSmoothing of the
// corner it is a parabola. Evaluation still uses the plain hinge loss.
type smoothedHinge struct {
	hinge
	bound float64 // the share of the bounding curvature that is used beside the corner
}

const hingeSmoothing = 0.1

// short returns by how much a margin falls short of 1 + width, and the sign of the label.
func (r smoothedHinge) short(margin float64, label float32) (gap, y float64) {
	if label == r.positive {
		return 1 + hingeSmoothing - margin, 1
	}
	return 1 + hingeSmoothing + margin, -1
}

func (r smoothedHinge) at(margin float64, label float32) (loss, gradient float64) {
	gap, y := r.short(margin, label)
	if gap <= 0 || gap >= 2*hingeSmoothing {
		return r.hinge.at(margin, label)
	}
	return float64(gap*gap) / (4 * hingeSmoothing), -y * gap / (2 * hingeSmoothing)
}

// curvature is that of the parabola that touches the loss at the margin, and is nowhere below it:
// beside the corner the loss itself is straight, and says nothing of how far to go.
func (r smoothedHinge) curvature(margin float64, label float32) float64 {
	gap, _ := r.short(margin, label)
	if distance := math.Abs(gap - hingeSmoothing); distance > hingeSmoothing {
		return r.bound / (2 * distance)
	}
	return 1 / (2 * hingeSmoothing)
}

type poisson struct{}

func (poisson) at(margin float64, label float32) (loss, gradient float64) {
	return linalg.Poisson(margin, float64(label))
}

func (poisson) curved(margin float64, label float32) (loss, gradient, curvature float64) {
	mean := linalg.Exp(margin)
	return mean - float64(float64(label)*margin), mean - float64(label), mean
}

func (poisson) usual() float64 { return 0 }

func (poisson) curvature(margin float64, _ float32) float64 { return linalg.Exp(margin) }

func (poisson) mean(margin float64) float64 { return linalg.FiniteExp(margin) }

func (p poisson) observe(into *metric.Summary, margins []float64, labels, weights, exposure []float32) {
	into.AddCounts(margins, p.means(margins), labels, weights, exposure)
}

func (p poisson) means(margins []float64) []float64 {
	means := make([]float64, len(margins))
	for i, m := range margins {
		means[i] = p.mean(m)
	}
	return means
}

type squared struct{}

func (squared) at(margin float64, label float32) (loss, gradient float64) {
	return linalg.Squared(margin, float64(label))
}

func (squared) usual() float64 { return 0 }

func (squared) curvature(float64, float32) float64 { return 1 }

func (squared) mean(margin float64) float64 { return margin }

func (squared) observe(into *metric.Summary, margins []float64, labels, weights, _ []float32) {
	into.AddMeans(margins, labels, weights)
}
