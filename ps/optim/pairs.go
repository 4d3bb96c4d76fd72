package optim

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
)

// This file has the stages of stagewise that move the factors.
//
// Factors of 0 are a minimum as long as their penalty is above the largest eigenvalue of the
// loss's Hessian with respect to them. Power iteration estimates it, and the path begins just below.
// For each penalty some quasi-Newton steps continue from the result of the one before.

const (
	probes     = 5   // steps of the power iteration
	probeNorm  = 0.1 // of its vector, small enough for the gradient to be linear in it
	penaltyCut = 0.4 // the ratio of a penalty to the one before
	pathLength = 14  // the most penalties
	pathSteps  = 12  // passes for each of them
	// jitter is the deviation of the noise that factors get with each penalty. A factor that a
	// stronger penalty has brought to 0 has no gradient.
	jitter = 0.005
	// evidence is the log likelihood ratio on the validation rows that pairs need. If the linear
	// model were true, chance would reach it once in e^evidence times at most (Markov's inequality). It
	// is only an estimate, which a single confident error can cost 5, so the bound is generous.
	evidence = 10
	// noticeable is the share of the validation loss that counts as a change along the path.
	noticeable = 1e-3
)

// The search, the baseline and the last fit of the weights take param.LinearPasses each, and
// the other stages fit into param.PairPasses.
const _ uint = param.PairPasses - (2 + probes + pathLength*(pathSteps+1) + 2*pathSteps) - 1

// The terms. With the gradient g at the trial point, the step s that led there, the change y of
// the gradient along it, and the preconditioner P:
const (
	pairWeights = iota // the squared distance of the weights from the starting point
	pairFactors        // that of the factors
	pairSY
	pairSG
	pairYPY
	pairYPG
	pairGG // of the factors alone
	pairTerms
)

// isFactor reports whether a place is that of a column's factor.
func (m stagewiseFM) isFactor(i, penalized int) bool { return i < penalized && i%m.width >= m.outputs }

// penalties returns the l2 of the weights and of the factors. Where pairs explain much, less is
// noise than the linear model took for it, so weights are penalized no more than factors.
func penalties(memory []float64) (weights, factors float64) {
	return min(memory[stagedL2], memory[stagedPenalty]), memory[stagedPenalty]
}

// gatherPairs takes the gradient at the trial point: that of the objective with its diagonal, or
// for the power iteration how much that of the loss has changed.
func (m stagewiseFM) gatherPairs(state []float32, n int, memory []float64, sums []float32, penalized int) {
	scale := 1 / max(memory[stagedWeight], math.SmallestNonzeroFloat32)
	trial, kept := slot(state, n, slotTrial), slot(state, n, slotKept)
	if memory[stagedStage] == stageProbe {
		meanGradient(trial, nil, sums, scale, 0, nil, 0)
		if memory[stagedPasses] == 1 {
			copy(kept, trial)
		}
		for i, g := range kept {
			trial[i] -= g
		}
		return
	}
	asked, start, inverse := slot(state, n, slotTrialPoint), slot(state, n, slotOrigin), slot(state, n, slotPrecondition)
	ofWeights, ofFactors := penalties(memory)
	parallelSpans(n, func(lo, hi int) {
		for i := lo; i < hi; i++ {
			g, h, l2 := float64(float64(sums[i])*scale), float64(float64(sums[n+i])*scale), ofWeights
			if m.isFactor(i, penalized) {
				l2 = ofFactors
			}
			if i < penalized {
				g += float64(l2 * float64(asked[i]-start[i]))
			}
			trial[i], inverse[i] = float32(g), float32(min(1/(h+l2), maxSetting))
		}
	})
}

func (m stagewiseFM) sumPairs(dst []float64, state []float32, n, lo, hi, penalized int) {
	for i := lo; i < hi; i++ {
		x, g := float64(state[i]), float64(state[slotTrial*n+i])
		far := x - float64(state[slotOrigin*n+i])
		if m.isFactor(i, penalized) {
			dst[pairFactors] += float64(far * far)
			dst[pairGG] += float64(g * g)
		} else if i < penalized {
			dst[pairWeights] += float64(far * far)
		}
		s, y := x-float64(state[slotPoint*n+i]), g-float64(state[slotKept*n+i])
		py := float64(float64(state[slotPrecondition*n+i]) * y)
		dst[pairSY] += float64(s * y)
		dst[pairSG] += float64(s * g)
		dst[pairYPY] += float64(py * y)
		dst[pairYPG] += float64(py * g)
	}
}

// powerIteration takes a step of the power iteration, and begins the path after the last one.
func (m stagewiseFM) powerIteration(state []float32, n int, memory, totals []float64, penalized int) {
	asked, point := slot(state, n, slotTrialPoint), slot(state, n, slotPoint)
	length := math.Sqrt(totals[pairGG])
	switch {
	case memory[stagedPasses] == 1:
		m.jitterFactors(state, n, memory, penalized)
	case !(length > 0 && totals[pairFactors] > 0): // no row has a pair, or nothing is left to explain
		m.withoutPairs(state, n, memory)
	case memory[stagedPasses] <= probes:
		for i, g := range slot(state, n, slotTrial) {
			if m.isFactor(i, penalized) {
				asked[i] = point[i] + float32(float64(g)*(probeNorm/length))
			}
		}
	default:
		memory[stagedPenalty], memory[stagedStep] = length/math.Sqrt(totals[pairFactors]), 0.25
		m.nextPenalty(state, n, memory, penalized)
	}
}

// jitterFactors sets the trial point to the accepted one, with noise on the factors.
func (m stagewiseFM) jitterFactors(state []float32, n int, memory []float64, penalized int) {
	asked, keys := slot(state, n, slotTrialPoint), m.columnKeys(state, n)
	copy(asked, slot(state, n, slotPoint))
	for at := 0; at < penalized; at += m.width {
		for f := m.outputs; f < m.width; f++ {
			asked[at+f] += float32(jitter * normal(m.linear.Seed, uint64(memory[stagedTried]), math.Float32bits(keys[at/m.width])+uint32(f)))
		}
	}
	m.eachUnpaired(state, n, func(lo, hi int) { copy(asked[lo:hi], slot(state, n, slotPoint)[lo:hi]) })
}

// eachUnpaired calls visit with the places of the factors of each held column that has no pairs.
func (m stagewiseFM) eachUnpaired(state []float32, n int, visit func(lo, hi int)) {
	for _, column := range m.linear.Unpaired {
		i, held := slices.BinarySearchFunc(m.columnKeys(state, n), column*uint32(m.width), func(bits float32, key uint32) int {
			return cmp.Compare(math.Float32bits(bits), key)
		})
		if held {
			visit(i*m.width+m.outputs, (i+1)*m.width)
		}
	}
}

func (m stagewiseFM) nextPenalty(state []float32, n int, memory []float64, penalized int) {
	memory[stagedTried]++
	memory[stagedPenalty] *= penaltyCut
	m.jitterFactors(state, n, memory, penalized)
	enterStage(memory, stagePath)
}

// descend accepts the trial point and takes the next step, or tries a shorter one.
func (m stagewiseFM) descend(state []float32, n int, memory, totals []float64) {
	asked, point := slot(state, n, slotTrialPoint), slot(state, n, slotPoint)
	ofWeights, ofFactors := penalties(memory)
	value := memory[stagedLoss]/memory[stagedWeight] + (float64(ofWeights*totals[pairWeights])+float64(ofFactors*totals[pairFactors]))/2
	if memory[stagedPasses] == 1 || value <= memory[stagedValue] {
		memory[stagedValue] = value
		quasiNewtonStep(state, n, memory, totals)
	} else {
		memory[stagedStep] /= 4
		for i, x := range point {
			asked[i] = x + (asked[i]-x)/4
		}
	}
	switch {
	case memory[stagedStage] == stagePath && memory[stagedPasses] >= pathSteps:
		copy(asked, point)
		enterStage(memory, stagePathLoss)
	case memory[stagedPasses] >= 2*pathSteps:
		m.beginWeights(state, n, memory, stageWeights)
	}
}

// quasiNewtonStep moves the accepted point to the trial point, and that by the direction of L-BFGS with
// one pair of vectors: -γ·P·(g - a·y) + c·s. Where the curvature along s is negative, as it is near
// factors of 0, it repeats s and adds a longer gradient step.
func quasiNewtonStep(state []float32, n int, memory, totals []float64) {
	gamma, a, c := memory[stagedStep], 0.0, 0.0
	switch sy := totals[pairSY]; {
	case memory[stagedPasses] == 1:
	case sy > 0 && totals[pairYPY] > 0:
		gamma, a = sy/totals[pairYPY], totals[pairSG]/sy
		c = float64(gamma*(totals[pairYPG]-float64(a*totals[pairYPY])))/sy - a
	default:
		gamma, c = min(1, 2*gamma), 1
	}
	memory[stagedStep] = gamma
	asked, point, inverse := slot(state, n, slotTrialPoint), slot(state, n, slotPoint), slot(state, n, slotPrecondition)
	trial, kept := slot(state, n, slotTrial), slot(state, n, slotKept)
	parallelSpans(n, func(lo, hi int) {
		for i := lo; i < hi; i++ {
			x, g := float64(asked[i]), float64(trial[i])
			q := g - float64(a*(g-float64(kept[i])))
			d := float64(c*(x-float64(point[i]))) - float64(float64(gamma*float64(inverse[i]))*q)
			point[i], kept[i], asked[i] = asked[i], trial[i], float32(x+d)
		}
	})
}

// recordValidationLoss takes the validation loss of a penalty. The path ends after two penalties in a row
// that were worse than the best one or, once pairs have helped, no better.
func (m stagewiseFM) recordValidationLoss(state []float32, n int, memory []float64, penalized int) {
	loss, least := memory[stagedLoss], memory[stagedLeast]
	margin := float64(noticeable * least)
	if loss < least-margin || loss <= least+margin && !m.pairsHelp(memory) {
		memory[stagedFailed] = 0
	} else {
		memory[stagedFailed]++
	}
	if loss < least {
		memory[stagedLeast], memory[stagedChosen] = loss, memory[stagedPenalty]
		copy(slot(state, n, slotBest), slot(state, n, slotPoint))
	}
	switch {
	case memory[stagedFailed] < 2 && memory[stagedTried] < pathLength:
		m.nextPenalty(state, n, memory, penalized)
	case m.pairsHelp(memory):
		memory[stagedPenalty] = memory[stagedChosen]
		copy(slot(state, n, slotTrialPoint), slot(state, n, slotBest))
		enterStage(memory, stageAllRows)
	default:
		m.withoutPairs(state, n, memory)
	}
}

// pairsHelp reports whether the best point of the path is significantly better than the baseline.
func (m stagewiseFM) pairsHelp(memory []float64) bool {
	baseline, least := memory[stagedBaseline], memory[stagedLeast]
	if s, its := m.linear.Solver, memory[stagedMemory:]; s.Deviance > 0 { // counts, which may be overdispersed
		return baseline-least > float64(evidence*dispersionLeft(s, its))
	}
	if m.linear.Classes {
		return baseline-least > evidence
	}
	// Normal errors whose variance is estimated.
	return least < baseline && float64(memory[stagedWeight]/2*linalg.Log(baseline/max(least, math.SmallestNonzeroFloat32))) > evidence
}

func (m stagewiseFM) withoutPairs(state []float32, n int, memory []float64) {
	copy(slot(state, n, slotPoint), slot(state, n, slotOrigin))
	m.publishWeights(state, n, param.Over) // those of the baseline
	m.beginWeights(state, n, memory, stageWeights)
}
