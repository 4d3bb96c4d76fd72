package quasinewton

// This file has what the solver (solver.go) does differently with an L1 penalty, under which the method is OWL-QN
// (Andrew and Gao, 2007). No weight may change its sign within a step, so the step stays in one orthant, where the
// objective is smooth. slotGradient never includes the L1 penalty, so the L-BFGS history describes the smooth part alone.
//
// The solver is L-BFGS on one range. A key is a parameter, a block is some adjacent keys, and a slot is a vector with a
// float for each key. slotPoint has the accepted point, which is the best so far, and slotGradient the gradient there.
// slotTrial has the trial point, which the workers evaluate next. line.SetTrial puts it a step away from the accepted
// point if line.Stepped(), and otherwise at that point.
//
// The L1 penalty is Σ s.l1·b.factor(i)·|w_i|. Training uses standardized features, and the factor of a key converts a
// penalty that is meant for the weight of the raw feature. It is 1 if there is nothing to convert. The penalty applies
// to b.penalized(), the start of the block, which normally excludes the biases.

// pseudoGradient returns the derivative of the objective, including the L1 penalty, for the block's key i. At a weight
// of 0, where the penalty has a kink, it is the one-sided derivative in the direction that lowers the objective, or 0
// if neither direction does.
func (s *solver) pseudoGradient(b block, i int, weight, gradient float32) float32 {
	switch l1 := float32(s.l1 * b.factor(i)); {
	case weight > 0 || weight == 0 && gradient < -l1:
		return gradient + l1
	case weight < 0 || gradient > l1:
		return gradient - l1
	}
	return 0
}

// setPseudoGradient sets dst to the pseudo-gradient at the accepted point, which without L1 is just the gradient.
func (s *solver) setPseudoGradient(dst []float32, b block) {
	copy(dst, b.Slot(slotGradient))
	if s.l1 > 0 {
		for i, weight := range b.penalized().Slot(slotPoint) {
			dst[i] = s.pseudoGradient(b, i, weight, dst[i])
		}
	}
}

// maskInactive zeroes the elements of x whose weights the L1 penalty holds at 0. setInverse applies it to the
// preconditioner, which leaves those weights out.
func (s *solver) maskInactive(b block, x []float32) {
	gradient := b.Slot(slotGradient)
	for i, weight := range b.penalized().Slot(slotPoint) {
		if weight == 0 && s.pseudoGradient(b, i, 0, gradient[i]) == 0 {
			x[i] = 0
		}
	}
}

// setTrial sets the trial point of the line search. With L1, a weight that would leave its orthant becomes 0.
func (s *solver) setTrial(b block) {
	s.line.SetTrial(b)
	if s.l1 == 0 || !s.line.Stepped() {
		return
	}
	trial := b.Slot(slotTrial)
	gradient := b.Slot(slotGradient)
	for i, sign := range b.penalized().Slot(slotPoint) {
		if sign == 0 { // a weight of 0 may only move downhill
			sign = -s.pseudoGradient(b, i, 0, gradient[i])
		}
		if !(sign > 0 && trial[i] > 0 || sign < 0 && trial[i] < 0) {
			trial[i] = 0
		}
	}
}
