package newton

// With an l1 penalty the objective has a corner where a weight is 0, and lbfgs is OWL-QN
// (Andrew, Gao, "Scalable training of L1-regularized log-linear models", ICML 2007). It
// keeps to the orthant of the point, where the objective is smooth, for a step at a time:
//
//   - The pseudo-gradient replaces the gradient: the one-sided derivative that descends, or 0 if neither does.
//   - A zero weight stays zero if the direction ascends there. (The paper projects the direction for all weights.
//     That loses the correlations between features, and made steps 10 times shorter on a9a.)
//   - A weight whose sign a step would change becomes 0.
//
// The pairs are of gradients without the l1 penalty, which has no curvature.

// pseudoGradient returns the pseudo-gradient of key i, from its weight x and the gradient g of the smooth part.
func (l *lbfgs) pseudoGradient(g, x float64, i int) float64 {
	switch l1 := l.Factors.Times(i, l.l1); {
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
