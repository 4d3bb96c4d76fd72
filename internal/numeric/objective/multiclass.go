package objective

import (
	"math"

	"parley/internal/linalg"
)

// Multiclass is a loss of a row's margins, one for each class. y is the number of the row's class.
type Multiclass interface {
	// Gradient replaces the margins by the gradient, and returns the loss.
	Gradient(margins []float64, y int) float64
	// Derivatives returns the loss, and sets the gradient and the upper triangle of the Hessian, row by row, with a
	// damping as in Barrier. Only the Hessian is multiplied by the weight. It overwrites the margins.
	Derivatives(gradient, hessian, margins []float64, y int, weight, damping float64) float64
	// HessianDiagonal replaces the gradient by the diagonal of the Hessian.
	HessianDiagonal(gradient []float64, y int)
	// PrepareHessian replaces the margins p by what HessianProduct needs.
	PrepareHessian(p []float64, y int)
	// HessianProduct multiplies q by the Hessian and by the row's weight.
	HessianProduct(q, p []float64, weight float64)
	// Measure returns the loss, and the negative logarithm of the probability of class y. It replaces the margins
	// by the probabilities.
	Measure(margins []float64, y int) (loss, logLoss float64)
	// Probabilities replaces the margins of some rows, each with so many classes, by their probabilities.
	Probabilities(margins []float64, classes int)
}

// Multinomial returns the softmax cross-entropy. The absent classes get no gradient: they come from the earlier model
// of a warm start, which would otherwise forget them. Measure and Probabilities use all classes.
func Multinomial(absent []int) Multiclass { return &multinomial{absent} }

// OneVsRest returns the sum of one logistic loss for each class against all others. The probabilities are
// normalized to sum to 1, as in scikit-learn and liblinear. absent is as in Multinomial.
//
// With balanced class weights each binary problem is balanced separately, so that the class weighs as much as
// the rest. shares then has each class's fraction of the rows; otherwise it is nil.
func OneVsRest(shares []float64, absent []int) Multiclass { return &oneVsRest{shares, absent} }

// CrossEntropy replaces margins by their softmax, and returns the loss of a row of class y.
func CrossEntropy(margins []float64, y int) float64 {
	margin := margins[y]
	return linalg.Softmax(margins, margins) - margin
}

type multinomial struct{ absent []int }

func (m *multinomial) Gradient(margins []float64, y int) float64 {
	linalg.Exclude(margins, m.absent)
	loss := CrossEntropy(margins, y)
	margins[y]--
	return loss
}

// negligible is a probability or curvature that counts as 0 in a Hessian. That keeps absent classes out of it,
// and avoids slow subnormal products.
const negligible = 1e-25

// Derivatives uses the Hessian diag(q) − q·qᵀ/Σq, where q_k is the probability p_k plus damping·logitBarrier(ln p_k).
// Without damping that is the exact Hessian.
func (m *multinomial) Derivatives(gradient, hessian, margins []float64, y int, weight, damping float64) float64 {
	linalg.Exclude(margins, m.absent)
	logSum := linalg.Softmax(gradient, margins)
	loss, q, sum := logSum-margins[y], margins, 0.0
	for k, p := range gradient {
		q[k] = p + float64(damping*logitBarrier(logSum-margins[k]))
		if q[k] < negligible {
			q[k] = 0
		}
		sum += q[k]
	}
	weight /= sum
	for k, x := range q {
		others, scale := q[k:], -weight*x
		row := hessian[:len(others)]
		for l, other := range others {
			row[l] = scale * other
		}
		row[0] = scale * (x - sum)
		hessian = hessian[len(row):]
	}
	gradient[y]--
	return loss
}

func (*multinomial) HessianDiagonal(gradient []float64, _ int) {
	for k, g := range gradient {
		gradient[k] = bernoulliVariance(math.Abs(g))
	}
}

func (m *multinomial) PrepareHessian(p []float64, _ int) {
	linalg.Exclude(p, m.absent)
	linalg.Softmax(p, p)
}

// HessianProduct sets q_k to weight · p_k · (q_k − Σ p·q), where p are the probabilities.
func (*multinomial) HessianProduct(q, p []float64, weight float64) {
	mean := 0.0
	for k, x := range q {
		mean += float64(p[k] * x)
	}
	for k, x := range q {
		q[k] = float64(float64(weight*p[k]) * (x - mean))
	}
}

func (*multinomial) Measure(margins []float64, y int) (loss, logLoss float64) {
	loss = CrossEntropy(margins, y)
	return loss, loss
}

func (*multinomial) Probabilities(margins []float64, classes int) {
	linalg.SoftmaxRows(margins, classes)
}

type oneVsRest struct {
	shares []float64
	absent []int
}

// weight returns that of a row of class y in the loss of class k.
func (a *oneVsRest) weight(k, y int) float64 {
	switch {
	case a.shares == nil:
		return 1
	case k == y:
		return 0.5 / a.shares[k]
	}
	return 0.5 / (1 - a.shares[k])
}

func (a *oneVsRest) Gradient(margins []float64, y int) (loss float64) {
	linalg.Exclude(margins, a.absent)
	for k, margin := range margins {
		l, gradient := linalg.Logistic(margin, k == y)
		w := a.weight(k, y)
		loss += float64(w * l)
		margins[k] = float64(w * gradient)
	}
	return loss
}

func (a *oneVsRest) Derivatives(gradient, hessian, margins []float64, y int, weight, damping float64) (loss float64) {
	linalg.Exclude(margins, a.absent)
	clear(hessian)
	for k, margin := range margins {
		l, g, h := linalg.LogisticDerivatives(margin, k == y)
		w := a.weight(k, y)
		loss += float64(w * l)
		gradient[k] = w * g
		if h += float64(damping * logitBarrier(margin)); h >= negligible {
			hessian[0] = weight * w * h
		}
		hessian = hessian[len(margins)-k:]
	}
	return loss
}

func (a *oneVsRest) HessianDiagonal(gradient []float64, y int) {
	for k, g := range gradient {
		w := a.weight(k, y)
		gradient[k] = float64(w * bernoulliVariance(math.Abs(g/w)))
	}
}

func (a *oneVsRest) PrepareHessian(p []float64, y int) {
	linalg.Exclude(p, a.absent)
	for k, margin := range p {
		p[k] = float64(a.weight(k, y) * bernoulliVariance(linalg.Sigmoid(margin)))
	}
}

func (*oneVsRest) HessianProduct(q, p []float64, weight float64) {
	for k, x := range q {
		q[k] = float64(float64(weight*p[k]) * x)
	}
}

func (a *oneVsRest) Measure(margins []float64, y int) (loss, logLoss float64) {
	for k, margin := range margins {
		l, _ := linalg.Logistic(margin, k == y)
		loss += float64(a.weight(k, y) * l)
	}
	a.logs(margins)
	return loss, CrossEntropy(margins, y)
}

// logs replaces margins by the log probabilities of the binary problems. Their softmax normalizes the
// probabilities without underflow.
func (*oneVsRest) logs(margins []float64) {
	for k, margin := range margins {
		l, _ := linalg.Logistic(margin, true)
		margins[k] = -l
	}
}

func (a *oneVsRest) Probabilities(margins []float64, classes int) {
	a.logs(margins)
	linalg.SoftmaxRows(margins, classes)
}
