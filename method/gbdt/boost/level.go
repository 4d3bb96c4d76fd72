package boost

// This file lets validation by time see past the level of the latest rows. Trees continue the last level that they have
// seen. If the validation rows have another one, the loss rises with every tree, although the trees learn what the
// saved model needs: that one is fitted to the latest rows too, and so knows their level. Early stopping therefore also
// follows the loss after the best shift of all margins, and keeps further trees if that loss clearly calls for them. It
// never keeps fewer, since the shifted loss sees no gain where a trend is all that there is to learn.

import (
	"math"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/numeric/objective"
)

// levelRule says how the best shift follows from the derivatives of the loss. The values are stored in checkpoints.
type levelRule int

const (
	noLevel levelRule = iota
	quadraticLevel
	logarithmicLevel // for margins on a log or logit scale
)

// levelRuleOf returns the rule for a job that validates by time. It needs a single output, and a known curvature. A
// ranking does not depend on a shift anyway.
func levelRuleOf(j *job.Job) levelRule {
	switch loss := j.Model.RowLoss(); {
	case j.Data.Rules.IsFrozen():
		return noLevel
	case loss.Formula != nil, loss.Ranks, loss.Labels == objective.Classes, j.Model.Quantile > 0:
		return noLevel
	case loss.Labels == objective.Numbers:
		return quadraticLevel
	}
	return logarithmicLevel
}

// levelStopper applies early stopping to the loss after the best shift. It takes one step toward that shift in each
// iteration, which is enough since a tree moves it little.
type levelStopper struct {
	stopper
	shift float64 // is added to the margins of the validation rows
}

// record takes the sums at the current shift, and reports whether training ends.
func (s *levelStopper) record(sums []float64, rule levelRule) bool {
	loss, gradient, hessian := sums[levelLoss], sums[levelGradient], sums[levelHessian]
	if hessian <= 0 {
		return s.stopper.record(loss)
	}
	newton := math.Abs(gradient) / hessian
	step, gain := newton, float64(newton*newton)/2
	if rule == logarithmicLevel {
		// The curvature of the logistic loss and of the log link grows at most like e^step. This is the best step under
		// that bound, which unlike Newton's cannot overshoot, and the gain that it is sure of.
		step = linalg.Log(1 + newton)
		gain = float64((1+newton)*step) - newton
	}
	s.shift -= math.Copysign(step, gradient)
	return s.stopper.record(max(0, loss-float64(hessian*gain)))
}

// extend returns the number of iterations to keep, given the best one for the plain loss. That stands unless it forgoes
// a large share of what the trees can gain. Near the best iteration, further trees mostly memorize the last period.
func (s *levelStopper) extend(plain int) int {
	const largeShare = 0.25
	best := s.result()
	if best > plain && s.scores[plain]-s.scores[best] > largeShare*(s.scores[0]-s.scores[best]) {
		return best
	}
	return plain
}
