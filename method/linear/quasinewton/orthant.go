package quasinewton

import "parley/internal/linalg"

// With an L1 penalty each step stays in one orthant, where the objective is smooth, as in OWL-QN (ps/optim/orthant.go).

// pseudoGradient returns the one-sided derivative of a regularized key in which the objective falls, or 0 if there is none.
func (s *solver) pseudoGradient(b block, i int, weight, gradient float32) float32 {
	switch l1 := float32(s.l1 * b.factor(i)); {
	case weight > 0 || weight == 0 && gradient < -l1:
		return gradient + l1
	case weight < 0 || gradient > l1:
		return gradient - l1
	}
	return 0
}

// setPseudoGradient sets dst to that of the accepted point.
func (s *solver) setPseudoGradient(dst []float32, b block) {
	copy(dst, b.slot(slotGradient))
	if s.l1 > 0 {
		for i, weight := range b.penalized().slot(slotPoint) {
			dst[i] = s.pseudoGradient(b, i, weight, dst[i])
		}
	}
}

// maskInactive clears the elements of the keys that the L1 penalty holds at 0.
func (s *solver) maskInactive(b block, x []float32) {
	gradient := b.slot(slotGradient)
	for i, weight := range b.penalized().slot(slotPoint) {
		if weight == 0 && s.pseudoGradient(b, i, 0, gradient[i]) == 0 {
			x[i] = 0
		}
	}
}

// setTrial takes the step against slotWork. A weight that would leave its orthant becomes 0.
func (s *solver) setTrial(b block) {
	trial, gradient := b.slot(slotTrial), b.slot(slotGradient)
	if s.stepLength == 0 { // the direction may not be finite
		copy(trial, b.slot(slotPoint))
		return
	}
	linalg.Axpy(trial, b.slot(slotPoint), b.slot(slotWork), float32(-s.stepLength))
	if s.l1 == 0 {
		return
	}
	for i, sign := range b.penalized().slot(slotPoint) {
		if sign == 0 {
			sign = -s.pseudoGradient(b, i, 0, gradient[i])
		}
		if !(sign > 0 && trial[i] > 0 || sign < 0 && trial[i] < 0) {
			trial[i] = 0
		}
	}
}
