package optim

import (
	"math"

	"parley/internal/linalg"
)

// This file lets a sparse model have an L2 penalty without updating all its parameters (keys) in every round. Each key
// has several floats (slots): its weight, and then the rule's accumulators. A state has slot 0 of all its keys first,
// then slot 1, and so on. A key's L2 strength is multiplied by the square of its factor in PenaltyFactors.
//
// There are two families of rules. Under a local rule (sgd, cooledSGD, adagrad, dampedAdaGrad, normalizedAdaGrad),
// workers take a step for each row, and the server then applies the penalty as an l2Step. Under a gradientRule (the
// others), the server takes one step a round.

// DeferredL2 makes a rule with an L2 penalty lazy. In a round that does not touch a key, the penalty only
// multiplies its weight by about 1 - amount/√a, where a is the key's accumulator, or 1 if the rule has none. The
// accumulator stays as it is, so all such rounds together multiply it by
//
//	exp(-Σ amount / √a)
//
// The range keeps the sum of the amounts of all rounds, its clock. One more slot has the clock after
// the last round that touched the key, and CatchUp applies the rest whenever the key is read. A key that no round has
// touched is not penalized.
//
// A float32 clock that only grew would at last be too coarse for the amount of a round. So the range restarts it every
// ClockRounds: it catches all keys up, and their clocks begin again at ClockStart.
//
// For adam, a is the second moment. So the penalty has the learning rate that the gradients have, and
// the two are in balance at the optimum.
//
// Package node/agent wraps a job's rule with DeferL2, and the sparse store of package ps calls Tick, Combine, CatchUp
// and Restart. A lazy rule lets that store skip the keys that a round does not touch.
type DeferredL2 struct {
	Rule          // the wrapped rule, which updates the touched keys
	idle idleStep // what it would do to the others
}

const (
	// ClockRounds is the number of rounds between two restarts of the clock. A key's clock is then exact to 1/256 of a
	// round's mean amount.
	ClockRounds = 1 << 16
	// ClockStart is the clock after a restart. It is negligible but not 0, which marks the keys that are not penalized.
	ClockStart = 0x1p-100
)

// idleStep is what a rule does to keys that a round does not touch.
type idleStep struct {
	amount      func(RoundInfo) float64 // a round's amount in the formula of DeferredL2
	weights     int                     // the number of leading slots that the penalty shrinks
	accumulator int                     // the slot of the accumulator; 0 if the rule has none
	epsilon     float64                 // what the rule adds to the square root of the accumulator
}

// DeferL2 returns a lazy rule in place of an optimizer with an L2 penalty, and any other rule as it is. It is for
// synchronous rounds.
func DeferL2(rule Rule) Rule {
	// A rule that is lazy already has no effect on untouched keys, so there is nothing to defer.
	if idle := idleStepOf(rule); !rule.Lazy() && idle.amount != nil {
		return DeferredL2{rule, idle}
	}
	return rule
}

// idleStepOf returns the idleStep of a rule, or the zero value if its effect on untouched keys has no closed form, as
// with the moving average of LDA. In synchronous rounds, RoundInfo.Number and Turn both count the rounds from 0.
// atRound and decay give a rule's decayed learning rate.
func idleStepOf(rule Rule) idleStep {
	switch r := rule.(type) {
	case sgd: // it divides a weight by 1+x, which is to multiply it by exp(-log(1+x))
		amount := func(n RoundInfo) float64 { return linalg.Log(1 + r.penalty.untouched(n)) }
		return idleStep{amount: amount, weights: 1}
	// This is sgd whose servers apply a falling share of the workers' changes in the last rounds.
	case cooledSGD:
		amount := func(n RoundInfo) float64 {
			_, rule := r.atRound(n.Turn)
			return linalg.Log(1 + rule.penalty.untouched(n))
		}
		return idleStep{amount: amount, weights: 1}
	case adagrad:
		return idleStep{amount: r.penalty.untouched, weights: 1, accumulator: 1, epsilon: r.epsilon}
	case dampedAdaGrad:
		amount := func(n RoundInfo) float64 { return r.atRound(n.Turn).penalty.untouched(n) }
		return idleStep{amount: amount, weights: 1, accumulator: 1, epsilon: r.epsilon}
	// This rule stores its accumulators divided by accumulatorUnitRoot², and uses the rate at the middle of the round.
	// The root of a stored accumulator is thus accumulatorUnitRoot = 32 times too small, so the amount is divided by
	// the same. adaptiveEpsilon, 1e-30, only avoids a division by 0.
	case normalizedAdaGrad:
		amount := func(n RoundInfo) float64 {
			return r.penalty.untouched(n) / accumulatorUnitRoot * r.decay(float64(n.Turn)+0.5)
		}
		return idleStep{amount: amount, weights: 1, accumulator: 1, epsilon: adaptiveEpsilon}
	case gradientSGD:
		return idleStep{amount: r.untouched, weights: 1}
	case gradientAdaGrad:
		return idleStep{amount: r.untouched, weights: 1, accumulator: 1, epsilon: r.epsilon}
	case momentum: // momentum multiplies a steady gradient by 1/(1-momentum)
		amount := func(n RoundInfo) float64 { return r.untouched(n) / (1 - r.momentum) }
		return idleStep{amount: amount, weights: 1}
	case adam:
		amount := func(n RoundInfo) float64 { return r.untouched(n) * r.rootCorrection(n.Number+1) }
		return idleStep{amount: amount, weights: 1, accumulator: 2, epsilon: r.epsilon}
	// This wraps another rule, whose penalty applies.
	case serverMomentum:
		return idleStepOf(r.Rule)
	// This wraps the rule of a run without an end. Slot 0 is a moving average of the weight, and slot 1 the weight's
	// distance from it. So both must shrink, and the wrapped rule's slots are one further on.
	case endless:
		s := idleStepOf(r.Rule)
		s.weights++
		if s.accumulator > 0 {
			s.accumulator++
		}
		return s
	}
	return idleStep{}
}

// untouched returns how much a round penalizes a key that it does not touch: the amount in the formula of DeferredL2.
// Steps is the mean rows of a worker, and shares[0] the number of workers, so it is the round's rows times p.rate,
// which is the learning rate times the L2 strength.
func (p l2Step) untouched(round RoundInfo) float64 {
	return float64(float64(round.Steps*p.rate) * p.shares[0])
}

// untouched is the amount of a gradient rule: the round's learning rate times the L2 strength.
func (g gradientRule) untouched(round RoundInfo) float64 {
	return float64(float64(g.rate*g.schedule.At(round.Number)) * g.l2)
}

// Slots implements Rule.
func (r DeferredL2) Slots() int { return r.Rule.Slots() + 1 }

// Lazy implements Rule.
func (DeferredL2) Lazy() bool { return true }

// Tick returns the clock after a round. It is capped at MaxSetting, 1e30, so that it stays finite as a float32.
func (r DeferredL2) Tick(clock float64, round RoundInfo) float64 {
	return min(clock+float64(r.idle.amount(round)), MaxSetting)
}

// Combine applies the wrapped rule to the keys that a round has touched, and sets the clocks of the first penalized of
// them, which are the regularized ones. src must have been caught up, and round.Clock is the result of Tick. change has
// the summed contributions, and touched the number of workers that have contributed to each key. The new state goes to
// dst.
func (r DeferredL2) Combine(dst, src, change []float32, touched []uint32, round RoundInfo, penalized int) {
	own := len(touched) * r.Rule.Slots()
	r.Rule.Combine(dst[:own], src[:own], change, touched, round, penalized)
	clocks := dst[own:][:len(touched)]
	for i := range clocks[:penalized] {
		clocks[i] = float32(round.Clock)
	}
	clear(clocks[penalized:])
}

// CatchUp applies the penalty of the rounds up to a clock to a state with all slots.
func (r DeferredL2) CatchUp(state []float32, clock float64, factors PenaltyFactors) {
	n := len(state) / r.Slots()
	clocks := state[len(state)-n:]
	now := float32(clock)
	epsilon := float32(r.idle.epsilon)
	weights := state[:n]
	squares := state[r.idle.accumulator*n:][:n]
	for i, then := range clocks {
		if then == 0 || then >= now {
			continue
		}
		// z is the sum of the amounts that the key has missed, times the square of its penalty factor.
		z := float32(factors.SquareTimes(i, float64(now-then)))
		if r.idle.accumulator > 0 {
			if !(squares[i] > 0) {
				continue
			}
			z /= float32(math.Sqrt(float64(squares[i]))) + epsilon
		}
		growth := exp32(z)
		weights[i] /= growth
		if r.idle.weights > 1 {
			state[n+i] /= growth
		}
	}
}

// Restart applies the outstanding penalty up to clock, like CatchUp, and then resets the clocks of all penalized keys
// to ClockStart. It reports whether there are any such keys.
func (r DeferredL2) Restart(state []float32, clock float64, factors PenaltyFactors) (changed bool) {
	r.CatchUp(state, clock, factors)
	clocks := state[len(state)-len(state)/r.Slots():]
	for i, then := range clocks {
		if then != 0 {
			clocks[i] = ClockStart
			changed = true
		}
	}
	return changed
}

// exp32 approximates e^z for z ≥ 0 by a series, so that 1/exp32(z) is off by less than 2e-5. It has the
// same bits on all processors.
func exp32(z float32) float32 {
	if z < 1.0/16 {
		return 1 + float32(z*(1+float32(z*(0.5+float32(z*(1.0/6))))))
	}
	// Take the series at z/16, and square the result four times. The limit on z keeps it finite.
	y := min(z, 64) * (1.0 / 16)
	m := float32(y * (1 + float32(y*(0.5+float32(y*(1.0/6)))))) // e^y - 1, whose digits 1 + m would lose
	for range 4 {
		m = float32(m * (m + 2))
	}
	return 1 + m
}
