package optim

import "math"

// This file speeds up runs with many workers under a local rule. That is an update rule whose workers take steps on
// their own copy of the parameters, after which the server moves each weight by the mean change of the workers that
// touched it. A parameter has several floats (slots), the weight first, and a state has slot 0 of all parameters
// first, then slot 1, and so on.

// PlainMeanWorkers is the number of workers up to which the mean of their changes needs no momentum. So few learn
// nearly as much from an epoch as one does (docs/adr/0002-local-steps.md). It is the 4 in the formula of
// serverMomentum.
const PlainMeanWorkers = 4

// serverMomentum adds Nesterov momentum to what a local rule changes in a round (block momentum: Chen,
// Huo, ICASSP 2016). The mean of m workers' changes is as long as the change of one, although it is
// of m times as many rows, so without momentum many workers learn less from an epoch than a few.
//
// With d the change of a weight by the rule, penalty included, and m > 0 workers that touched it:
//
//	β = max(0, 1 - √(4/m))        v = β·v + d        w += d + β·v
//
// A steady change is thus multiplied by √(m/4), which the lower noise of the mean allows. Multiplying
// d itself would diverge where each worker already reaches the optimum within a round, as on dense or
// correlated features. With momentum the next round's d cancels the overshoot.
//
// That takes some rounds. So β is at most k/(k+2), where k is the number of rounds to the nearer end
// of the run, and the last round leaves no overshoot in the model.
//
// v is one more slot, which workers neither pull nor push.
type serverMomentum struct {
	Rule             // the local rule
	decays []float32 // β, by m
	rounds int64     // the number of rounds in the run
}

// WithServerMomentum returns the servers' half of a local rule, for a run of so many workers and synchronous rounds.
// Package method calls it. Workers take their steps with the rule itself.
func WithServerMomentum(rule Rule, workers int, rounds int64) Rule {
	r := serverMomentum{rule, make([]float32, workers+1), rounds}
	for m := PlainMeanWorkers + 1; m <= workers; m++ {
		r.decays[m] = float32(1 - math.Sqrt(PlainMeanWorkers/float64(m)))
	}
	return r
}

func (r serverMomentum) Slots() int { return r.Rule.Slots() + 1 }

// Combine applies the local rule, and adds the momentum. d is the weight after the rule minus that before, so v gets
// the one term in each of the two loops.
//
// The server calls it once a round, to compute the state dst from src. touched has the m of each parameter, and
// round.Turn is the number of the round, from 0.
func (r serverMomentum) Combine(dst, src, change []float32, touched []uint32, round RoundInfo, penalized int) {
	n := len(touched)
	own := n * r.Rule.Slots()
	k := float32(max(0, min(round.Turn, r.rounds-1-round.Turn)))
	most := k / (k + 2)
	before := src[:n]
	after := dst[:n]
	velocity := dst[own:][:n]
	for i, v := range src[own:][:n] {
		if m := touched[i]; m > 0 { // dst may be src, so the old weight is subtracted now
			v = float32(min(most, r.decays[m])*v) - before[i]
		}
		velocity[i] = v
	}
	r.Rule.Combine(dst[:own], src[:own], change, touched, round, penalized)
	for i, m := range touched {
		if m > 0 {
			velocity[i] += after[i]
			after[i] += float32(min(most, r.decays[m]) * velocity[i])
		}
	}
}
