package optim

// With an l1 penalty the objective has a corner where a weight is 0, and lbfgs is OWL-QN
// (Andrew, Gao, "Scalable training of L1-regularized log-linear models", ICML 2007). It
// keeps to the orthant of the point, where the objective is smooth, for a step at a time:
//
//   - What stands for the gradient is the pseudo-gradient, the derivative towards the side
//     on which the objective falls, 0 where it falls on neither.
//   - A weight that is 0 stays so where the direction would lead it up. (The paper has this
//     of all weights. But others are not at a corner, and a direction without some of them
//     knows nothing of features that say the same: steps were 10 times as short on a9a.)
//   - A weight whose sign a step would change becomes 0, and may go on from there in the
//     next.
//
// The pairs are of gradients without the l1 penalty, which has no curvature.

// pseudoGradient returns that of key i, with the weight x and the derivative g of the smooth part of
// the objective.
func (l *lbfgs) pseudoGradient(g, x float64, i int) float64 {
	switch l1 := l.Factors.times(i, l.l1); {
	case i >= l.Penalized:
		return g
	case x > 0 || x == 0 && g < -l1:
		return g + l1
	case x < 0 || g > l1:
		return g - l1
	}
	return 0
}

// leavesOrthant reports whether a step along a direction from a weight to x leaves its orthant,
// which is that of the direction where the weight is 0.
func leavesOrthant(weight, direction, x float32) bool {
	if weight == 0 {
		weight = direction
	}
	return weight > 0 && x < 0 || weight < 0 && x > 0
}
