package newton

import (
	"cmp"
	"math"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/ps/optim"
)

// legacyNewton is the newton of legacy jobs. It stops by the gradient norm, ignores penalty factors, and runs
// conjugate gradients even if it holds the Hessian.
type legacyNewton struct{ newton }

const (
	// ExactHessianKeys is the least size of the first range of a legacy newton. A smaller one has all keys, and
	// holds the Hessian.
	ExactHessianKeys = 256
	// A step is the last if it predicts a decrease below stopShare·tolerance of the objective.
	stopShare = 0.1
)

func newLegacyNewton(s Settings, lo, n int) optim.FullBatchOptimizer {
	m := legacyNewton{newton{l2: s.L2, tolerance: s.Tolerance}}
	if lo == 0 && n < ExactHessianKeys {
		m.hessianKeys = n
	}
	if s.Parts > 0 {
		return &legacyL2Search{legacyNewton: m, folds: min(s.Parts, param.Parts), maxPasses: s.Passes}
	}
	return &m
}

func (m *legacyNewton) Shape() optim.Shape {
	return optim.Shape{Slots: slotHessian + m.hessianKeys, Pulled: 2, Terms: newtonTerms}
}

func (m *legacyNewton) Begin(v optim.Vectors) {
	v.Factors = nil
	m.Vectors = v
}

func (m *legacyNewton) Part() int        { return 0 }
func (m *legacyNewton) Penalty() float64 { return m.l2 }
func (m *legacyNewton) Gather(sums []float32, loss, weight float64) {
	m.gather(sums, loss, weight, m.l2)
}
func (m *legacyNewton) Move(totals []float64) { m.move(totals, m.l2, m.tolerance) }

func (m *legacyNewton) gather(sums []float32, loss, weight, l2 float64) {
	m.newton.gather(sums, loss, weight, l2)
	if m.Task() == param.Hessian {
		m.MeanGradient(m.State[slotHessian*m.Keys:], sums[m.Keys:], 1/m.weight, nil, 0)
		for j := range m.Penalized {
			m.Slot(slotHessian + j)[j] += float32(l2)
		}
	}
}

func (m *legacyNewton) move(totals []float64, l2, tolerance float64) {
	switch m.task {
	case param.Over:
	case param.Product:
		m.conjugate(totals)
	default:
		m.evaluateTrial(totals, l2, tolerance)
	}
	terms := make([]float64, newtonTerms)
	for m.hessianKeys > 0 && m.task == param.Product {
		m.multiply()
		m.Sum(terms, 0, m.Keys)
		m.conjugate(terms)
	}
}

// multiply computes the product with the stored Hessian.
func (m *legacyNewton) multiply() {
	product := make([]float64, m.Keys)
	for j, d := range m.Slot(optim.SlotTrialPoint) {
		for i, h := range m.Slot(slotHessian + j) {
			product[i] += float64(float64(h) * float64(d))
		}
	}
	linalg.Round(m.Slot(slotProduct), product)
}

// evaluateTrial accepts the trial point or backtracks.
func (m *legacyNewton) evaluateTrial(totals []float64, l2, tolerance float64) {
	objective := m.loss/m.weight + float64(l2/2*totals[termDistance])
	m.initial = cmp.Or(m.initial, totals[termGradient])
	if !m.accepts(objective, m.linearChange(), totals[termGradient]) {
		m.backtrack(objective)
		return
	}
	m.accept(objective, totals[termGradient])
	near := m.iterations > 1 && -m.predicted <= float64(tolerance*stopShare*math.Abs(objective))
	if near || !(math.Sqrt(m.gradientNorm) > float64(tolerance*math.Sqrt(m.initial))) {
		m.task = param.Over
		return
	}
	m.beginConjugate()
}

// conjugate takes a step of conjugate gradients, and ends them if it was enough.
func (m *legacyNewton) conjugate(totals []float64) {
	gain, next := m.conjugateStep(totals)
	if m.hessianKeys > 0 && m.cgSteps < 2*m.Keys && next > 1e-12*-m.predicted {
		return // a step costs no pass
	}
	if m.hessianKeys > 0 || m.truncates(gain) || m.cgSteps >= maxCGSteps {
		m.startLineSearch()
	}
}
