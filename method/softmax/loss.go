package softmax

import (
	"math"

	"parley/internal/linalg"
)

// multiclassLoss is a loss function of a row's margins, one for each class.
type multiclassLoss interface {
	// derive replaces the margins of a row of class y by the derivatives of its loss with
	// respect to them, and returns the loss.
	derive(margins []float64, y int) float64
	// hessianDiagonal replaces the derivatives of a row by the second ones, without those of pairs.
	hessianDiagonal(derivatives []float64, y int)
	// prepareHessian replaces p, the margins, by what Product and Hessian need of them, and turn sets q
	// to the change of the derivatives when the margins change by q, times the row's weight.
	prepareHessian(p []float64, y int)
	hessianProduct(q, p []float64, weight float64)
	// measure returns the loss, and the logarithm of the probability of class y, negated. It
	// may change the margins.
	measure(margins []float64, y int) (loss, log float64)
	// probabilities replaces the margins by them. Their sum is 1.
	probabilities(margins []float64)
}

// multinomial is the softmax cross-entropy loss.
type multinomial struct{}

func (multinomial) derive(margins []float64, y int) float64 {
	margin := margins[y]
	sum := linalg.Softmax(margins, margins)
	margins[y]--
	return sum - margin
}

func (multinomial) hessianDiagonal(derivatives []float64, _ int) {
	for k, g := range derivatives {
		derivatives[k] = curvature(g)
	}
}

// curvature is p·(1-p), of a class with the derivative p or p-1.
func curvature(slope float64) float64 {
	p := math.Abs(slope)
	return float64(p * (1 - p))
}

func (multinomial) prepareHessian(p []float64, _ int) { linalg.Softmax(p, p) }

// hessianProduct: with p the probabilities, weight · p_k · (q_k − Σ p·q).
func (multinomial) hessianProduct(q, p []float64, weight float64) {
	mean := 0.0
	for k, x := range q {
		mean += float64(p[k] * x)
	}
	for k, x := range q {
		q[k] = float64(float64(weight*p[k]) * (x - mean))
	}
}

func (m multinomial) measure(margins []float64, y int) (loss, log float64) {
	margin := margins[y]
	log = linalg.Softmax(margins, margins) - margin
	return log, log
}

func (multinomial) probabilities(margins []float64) { linalg.Softmax(margins, margins) }

// oneVsRest is the sum of one logistic loss for each class against all others. The probabilities are
// normalized to sum to 1, as in scikit-learn and liblinear.
//
// With balanced class weights each binary problem is balanced separately, so that the class weighs as much as
// the rest. shares then has each class's fraction of the rows; otherwise it is nil.
type oneVsRest struct{ shares []float64 }

// weight returns what a row of class y counts in the loss of class k.
func (a oneVsRest) weight(k, y int) float64 {
	switch {
	case a.shares == nil:
		return 1
	case k == y:
		return 0.5 / a.shares[k]
	}
	return 0.5 / (1 - a.shares[k])
}

func (a oneVsRest) derive(margins []float64, y int) (loss float64) {
	for k, margin := range margins {
		l, slope := linalg.Logistic(margin, k == y)
		w := a.weight(k, y)
		loss += float64(w * l)
		margins[k] = float64(w * slope)
	}
	return loss
}

func (a oneVsRest) hessianDiagonal(derivatives []float64, y int) {
	for k, g := range derivatives {
		w := a.weight(k, y)
		derivatives[k] = float64(w * curvature(g/w))
	}
}

func (a oneVsRest) prepareHessian(p []float64, y int) {
	for k, margin := range p {
		s := linalg.Sigmoid(margin)
		p[k] = float64(a.weight(k, y) * float64(s*(1-s)))
	}
}

func (oneVsRest) hessianProduct(q, p []float64, weight float64) {
	for k, x := range q {
		q[k] = float64(float64(weight*p[k]) * x)
	}
}

func (a oneVsRest) measure(margins []float64, y int) (loss, log float64) {
	for k, margin := range margins {
		l, _ := linalg.Logistic(margin, k == y)
		loss += float64(a.weight(k, y) * l)
	}
	a.logs(margins)
	_, log = multinomial{}.measure(margins, y)
	return loss, log
}

// logs replaces margins by the logarithms of the classes' own probabilities, whose softmax
// are these scaled to the sum 1, however small they are.
func (oneVsRest) logs(margins []float64) {
	for k, margin := range margins {
		l, _ := linalg.Logistic(margin, true)
		margins[k] = -l
	}
}

func (a oneVsRest) probabilities(margins []float64) {
	a.logs(margins)
	linalg.Softmax(margins, margins)
}
