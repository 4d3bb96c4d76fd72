package stagewise

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/ps/optim"
)

// This file has the stages of stagewise that train the factors.
//
// All-zero factors are a local minimum as long as their L2 strength exceeds the largest eigenvalue, in magnitude, of
// the loss's Hessian with respect to them. Power iteration estimates that eigenvalue, and the regularization path
// starts just below it. At each strength, a few quasi-Newton steps continue from the previous strength's result.

const (
	probes     = 5   // steps of the power iteration
	probeNorm  = 0.1 // the norm of the iterated vector; small, so the gradient is linear in it
	penaltyCut = 0.4 // the ratio of a penalty to the one before
	pathLength = 14  // the maximum number of penalties on the path
	pathSteps  = 12  // passes for each of them
	// jitter is the standard deviation of the noise that is added to the factors at each new penalty. Without it,
	// factors that a stronger penalty has shrunk to 0 would have no gradient, and would stay 0.
	jitter = 0.005
	// evidence is the log-likelihood ratio over the linear model that the interactions must reach on the validation
	// rows. If the linear model were true, that would happen with a probability of at most e^-evidence (Markov's
	// inequality). The threshold is high because the ratio is noisy: one confidently wrong row can change it by 5.
	evidence = 10
	// noticeable is the share of the validation loss that counts as a change along the path.
	noticeable = 1e-3
)

// This fails to compile unless the stages that train the factors fit into param.PairPasses passes. The three stages
// that fit only the weights have param.LinearPasses each.
const _ uint = param.PairPasses - (2 + probes + pathLength*(pathSteps+1) + 2*pathSteps) - 1

// These index the sums over all keys (the terms) in the stages that train the factors. The letters name dot products: g
// is the gradient at the trial point, s the step that led there, y the change of the gradient over that step, and P the
// preconditioner. For example, pairYPG is y·P·g.
const (
	pairWeights = iota // the squared distance of the weights from the starting point
	pairFactors        // that of the factors
	pairSY
	pairSG
	pairYPY
	pairYPG
	pairGG // g·g, over the factors only
	pairTerms
)

// isFactor reports whether position i of the state holds a factor, rather than a weight or a bias.
func (m *stagewiseFM) isFactor(i int) bool { return i < m.Penalized && i%m.width >= m.outputs }

// penalties returns the L2 strengths of the weights and of the factors. The weights' strength is capped at the
// factors', because the linear model that chose it saw the interactions as noise, and may have chosen too large a
// value.
func (m *stagewiseFM) penalties() (weights, factors float64) {
	return min(m.weightsL2, m.factorsL2), m.factorsL2
}

// gatherPairs stores the gradient and the preconditioner at the trial point. In the power iteration it stores the
// change of the loss's gradient instead, which approximates a Hessian product.
func (m *stagewiseFM) gatherPairs(sums []float32) {
	scale := 1 / max(m.weight, math.SmallestNonzeroFloat32)
	gradient, previous := m.Slot(slotNewGradient), m.Slot(slotOldGradient)
	if m.stage == stageProbe {
		m.MeanGradient(gradient, sums, scale, nil, 0)
		if m.passes == 1 {
			copy(previous, gradient)
		}
		for i, g := range previous {
			gradient[i] -= g
		}
		return
	}
	trial, start, inverse := m.Slot(optim.SlotTrialPoint), m.Slot(slotOrigin), m.Slot(slotPrecondition)
	ofWeights, ofFactors := m.penalties()
	optim.ParallelSpans(m.Keys, func(lo, hi int) {
		for i := lo; i < hi; i++ {
			g, h, l2 := float64(float64(sums[i])*scale), float64(float64(sums[m.Keys+i])*scale), ofWeights
			if m.isFactor(i) {
				l2 = ofFactors
			}
			if i < m.Penalized {
				g += float64(l2 * float64(trial[i]-start[i]))
			}
			gradient[i], inverse[i] = float32(g), float32(min(1/(h+l2), optim.MaxSetting))
		}
	})
}

func (m *stagewiseFM) sumPairs(dst []float64, lo, hi int) {
	state, n := m.State, m.Keys
	for i := lo; i < hi; i++ {
		x, g := float64(state[i]), float64(state[slotNewGradient*n+i])
		far := x - float64(state[slotOrigin*n+i])
		if m.isFactor(i) {
			dst[pairFactors] += float64(far * far)
			dst[pairGG] += float64(g * g)
		} else if i < m.Penalized {
			dst[pairWeights] += float64(far * far)
		}
		s, y := x-float64(state[optim.SlotPoint*n+i]), g-float64(state[slotOldGradient*n+i])
		py := float64(float64(state[slotPrecondition*n+i]) * y)
		dst[pairSY] += float64(s * y)
		dst[pairSG] += float64(s * g)
		dst[pairYPY] += float64(py * y)
		dst[pairYPG] += float64(py * g)
	}
}

// powerIteration takes a step of the power iteration, and begins the path after the last one.
func (m *stagewiseFM) powerIteration(totals []float64) {
	trial, point := m.Slot(optim.SlotTrialPoint), m.Slot(optim.SlotPoint)
	length := math.Sqrt(totals[pairGG])
	switch {
	case m.passes == 1:
		m.jitterFactors()
	case !(length > 0 && totals[pairFactors] > 0): // no row has a pair, or nothing is left to explain
		m.withoutPairs()
	case m.passes <= probes:
		for i, g := range m.Slot(slotNewGradient) {
			if m.isFactor(i) {
				trial[i] = point[i] + float32(float64(g)*(probeNorm/length))
			}
		}
	default:
		m.factorsL2 = length / math.Sqrt(totals[pairFactors])
		m.stepScale = 0.25
		m.nextPenalty()
	}
}

// jitterFactors sets the trial point to the accepted one, with noise on the factors.
func (m *stagewiseFM) jitterFactors() {
	trial, keys := m.Slot(optim.SlotTrialPoint), m.columnKeys()
	copy(trial, m.Slot(optim.SlotPoint))
	for at := 0; at < m.Penalized; at += m.width {
		for f := m.outputs; f < m.width; f++ {
			trial[at+f] += float32(jitter * linalg.HashedNormal(m.settings.Seed, uint64(m.trials), math.Float32bits(keys[at/m.width])+uint32(f)))
		}
	}
	m.eachUnpaired(func(lo, hi int) { copy(trial[lo:hi], m.Slot(optim.SlotPoint)[lo:hi]) })
}

// eachUnpaired calls visit with the bounds of the factors of each column in Settings.Unpaired that this range stores.
func (m *stagewiseFM) eachUnpaired(visit func(lo, hi int)) {
	for _, column := range m.settings.Unpaired {
		i, held := slices.BinarySearchFunc(m.columnKeys(), column*uint32(m.width), func(bits float32, key uint32) int {
			return cmp.Compare(math.Float32bits(bits), key)
		})
		if held {
			visit(i*m.width+m.outputs, (i+1)*m.width)
		}
	}
}

func (m *stagewiseFM) nextPenalty() {
	m.trials++
	m.factorsL2 *= penaltyCut
	m.jitterFactors()
	m.enterStage(stagePath)
}

// descend accepts the trial point and takes the next step, or tries a shorter one.
func (m *stagewiseFM) descend(totals []float64) {
	trial, point := m.Slot(optim.SlotTrialPoint), m.Slot(optim.SlotPoint)
	ofWeights, ofFactors := m.penalties()
	value := m.loss/m.weight + (float64(ofWeights*totals[pairWeights])+float64(ofFactors*totals[pairFactors]))/2
	if m.passes == 1 || value <= m.objective {
		m.objective = value
		m.quasiNewtonStep(totals)
	} else {
		m.stepScale /= 4
		for i, x := range point {
			trial[i] = x + (trial[i]-x)/4
		}
	}
	switch {
	case m.stage == stagePath && m.passes >= pathSteps:
		copy(trial, point)
		m.enterStage(stagePathLoss)
	case m.passes >= 2*pathSteps:
		m.beginWeights(stageWeights)
	}
}

// quasiNewtonStep accepts the trial point, and sets the next one by an L-BFGS step with a history of one: -γ·P·(g -
// a·y) + c·s. If the curvature along s is not positive, as happens near factors of 0, it instead repeats the step s and
// adds a gradient step of up to twice the previous scale.
func (m *stagewiseFM) quasiNewtonStep(totals []float64) {
	gamma, a, c := m.stepScale, 0.0, 0.0
	switch sy := totals[pairSY]; {
	case m.passes == 1:
	case sy > 0 && totals[pairYPY] > 0:
		gamma, a = sy/totals[pairYPY], totals[pairSG]/sy
		c = float64(gamma*(totals[pairYPG]-float64(a*totals[pairYPY])))/sy - a
	default:
		gamma, c = min(1, 2*gamma), 1
	}
	m.stepScale = gamma
	trial, point, inverse := m.Slot(optim.SlotTrialPoint), m.Slot(optim.SlotPoint), m.Slot(slotPrecondition)
	gradient, previous := m.Slot(slotNewGradient), m.Slot(slotOldGradient)
	optim.ParallelSpans(m.Keys, func(lo, hi int) {
		for i := lo; i < hi; i++ {
			x, g := float64(trial[i]), float64(gradient[i])
			q := g - float64(a*(g-float64(previous[i])))
			d := float64(c*(x-float64(point[i]))) - float64(float64(gamma*float64(inverse[i]))*q)
			point[i], previous[i], trial[i] = trial[i], gradient[i], float32(x+d)
		}
	})
}

// recordValidationLoss takes the validation loss of a penalty. The path ends after two penalties in a row
// that were worse than the best one or, once pairs have helped, no better.
func (m *stagewiseFM) recordValidationLoss() {
	loss, least := m.loss, m.bestLoss
	margin := float64(noticeable * least)
	if loss < least-margin || loss <= least+margin && !m.pairsHelp() {
		m.failures = 0
	} else {
		m.failures++
	}
	if loss < least {
		m.bestLoss, m.bestL2 = loss, m.factorsL2
		copy(m.Slot(slotBest), m.Slot(optim.SlotPoint))
	}
	switch {
	case m.failures < 2 && m.trials < pathLength:
		m.nextPenalty()
	case m.pairsHelp():
		m.factorsL2 = m.bestL2
		copy(m.Slot(optim.SlotTrialPoint), m.Slot(slotBest))
		m.enterStage(stageAllRows)
	default:
		m.withoutPairs()
	}
}

// pairsHelp reports whether the best point of the path is significantly better than the baseline.
func (m *stagewiseFM) pairsHelp() bool {
	baseline, least := m.baselineLoss, m.bestLoss
	if m.linear.Deviance > 0 { // counts, which may be overdispersed
		return baseline-least > float64(evidence*m.linear.ResidualDispersion())
	}
	if m.settings.Classes {
		return baseline-least > evidence
	}
	// For the squared loss, this is the log-likelihood ratio under normal errors with an estimated variance.
	return least < baseline && float64(m.weight/2*linalg.Log(baseline/max(least, math.SmallestNonzeroFloat32))) > evidence
}

func (m *stagewiseFM) withoutPairs() {
	copy(m.Slot(optim.SlotPoint), m.Slot(slotOrigin))
	m.publishWeights(param.Over) // restore the baseline's weights
	m.beginWeights(stageWeights)
}
