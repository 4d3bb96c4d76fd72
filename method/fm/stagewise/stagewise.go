// Package stagewise trains a factorization machine as a linear model first, and adds pairs only if they help. It is the
// server half of the method, an optim.FullBatchOptimizer that package method creates for each range. The worker half is
// trainer.NewOptimizerWorkers.
package stagewise

import (
	"math"

	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/method/linear/newton"
	"parley/ps/optim"
)

// Settings configure the optimizer.
type Settings struct {
	Linear   newton.Settings // for the stages that fit only the weights
	Block    int             // the number of parameters per column: its weights and its factors
	Outputs  int             // how many of them are weights; 0 stands for 1
	Seed     uint64
	Classes  bool     // the labels are classes, not numbers
	Unpaired []uint32 // the columns whose factors do not change
}

// New checks the settings, and returns the optimizer. Its errors are Invalid and name the setting.
func New(s Settings) (optim.FullBatch, error) {
	s.Outputs = max(1, s.Outputs)
	s.Linear.Passes = param.LinearPasses(s.Linear.Passes)
	if s.Block <= s.Outputs {
		return optim.FullBatch{}, param.Errorf(param.Invalid,
			"optimizer stagewise requires a model with latent factors, not %d parameters per column", s.Block)
	}
	if err := s.Linear.Check(); err != nil {
		return optim.FullBatch{}, err
	}
	return optim.NewFullBatch(func(_, keys int) optim.FullBatchOptimizer {
		m := &stagewiseFM{settings: s, width: s.Block, outputs: s.Outputs}
		m.linear = newton.NewGLM(s.Linear, m.weightsBelow(keys))
		return m
	}), nil
}

// stagewiseFM trains a factorization machine as a linear model first, and adds pairs only if
// they lower the loss of validation rows. Its stages are:
//
//  1. newton finds the l2 of the weights, as it does for a linear model.
//  2. newton fits the weights without the validation rows. Their loss is the baseline.
//  3. Weights and factors are fitted along a path of falling penalties (pairs.go).
//  4. If the best point of the path beats the baseline significantly, it is trained further on
//     all rows. Otherwise the factors are as at the start.
//  5. newton fits the weights on all rows, with the factors fixed.
//
// So without useful pairs the result is the linear model, and with them the mean prediction
// still equals the mean label. All penalties are on the distance from the starting point, which
// makes an earlier model the prior of a warm start.
//
// The Newton solver has a separate state with only the weights, stored as differences from the starting point. The
// workers' Hessian products also cover only the weights.
type stagewiseFM struct {
	settings Settings
	width    int         // keys of a column: its weights, then its factors
	outputs  int         // weights of a column
	linear   *newton.GLM // its vectors are part of slotWeights
	optim.Vectors

	stage                stage
	begun                bool    // slotOrigin is set
	passes               int     // in this stage
	loss, weight         float64 // sums over the rows of the last pass
	weightsL2, factorsL2 float64
	objective            float64 // at the accepted point
	stepScale            float64 // the multiplier of the preconditioned gradient, γ in quasiNewtonStep
	baselineLoss         float64 // the validation loss without pairs
	bestLoss, bestL2     float64 // the least validation loss, and its factorsL2
	trials               int     // penalties on the path so far
	failures             int     // consecutive penalties without an improvement
}

func (m *stagewiseFM) Memory() record.Fields {
	return record.Fields{&m.stage, &m.begun, &m.passes, &m.loss, &m.weight, &m.weightsL2, &m.factorsL2, &m.objective,
		&m.stepScale, &m.baselineLoss, &m.bestLoss, &m.bestL2, &m.trials, &m.failures, m.linear.Memory()}
}

// The slots after SlotPoint.
const (
	slotOrigin       = 2 + iota // the parameters before the first round
	slotBest                    // the point with the least validation loss
	slotNewGradient             // the gradient at the trial point
	slotOldGradient             // the gradient at the accepted point
	slotPrecondition            // the inverse of the Hessian's diagonal
	slotWeights                 // from here on: the Newton solver's state, then each column's first key
)

type stage int

// The stages, in their order.
const (
	stageSearch stage = iota
	stageBaseline
	stageBaselineLoss
	stageProbe
	stagePath
	stagePathLoss
	stageAllRows
	stageWeights
	stageOver
)

// isLinear reports whether newton runs in a stage.
func (s stage) isLinear() bool { return s == stageSearch || s == stageBaseline || s == stageWeights }

// validationPart is the fold that is held out to test whether interactions help.
const validationPart = 1

func (m *stagewiseFM) Shape() optim.Shape {
	perColumn := m.linear.Shape().Slots*m.outputs + 1
	return optim.Shape{Slots: slotWeights + (perColumn+m.width-1)/m.width, Pulled: 2, Terms: max(pairTerms, m.linear.Shape().Terms)}
}

func (m *stagewiseFM) Loss() float64 { return m.loss }

// Penalty implements [optim.FullBatchOptimizer]: it is that of the weights.
func (m *stagewiseFM) Penalty() float64 {
	if m.stage == stageSearch {
		return m.linear.Penalty()
	}
	return m.weightsL2
}

// newton returns the optimizer of the weights, configured for the stage: after the search its penalty is fixed.
func (m *stagewiseFM) newton() *newton.GLM {
	if m.stage != stageSearch {
		m.linear.FixPenalty(m.weightsL2)
	}
	return m.linear
}

func (m *stagewiseFM) Task() param.FullBatchTask {
	if m.stage.isLinear() {
		if task := m.linear.Task(); task != param.Hessian {
			return task
		}
		return param.WeightHessian(m.width / m.outputs)
	}
	switch m.stage {
	case stageBaselineLoss, stagePathLoss:
		return param.ValidationLoss
	case stageProbe:
		return param.Gradient
	case stageOver:
		return param.Over
	}
	return param.Diagonal
}

func (m *stagewiseFM) Part() int {
	switch stage := m.stage; {
	case stage == stageSearch:
		return m.linear.Part()
	case stage < stageAllRows:
		return validationPart
	case stage == stageWeights: // earlier stages keep the first smoothing, so that their losses are comparable
		return param.WithStage(0, m.linear.SmoothingStage())
	}
	return 0
}

// weightsBelow returns how many of the first n keys are weights.
func (m *stagewiseFM) weightsBelow(n int) int { return n/m.width*m.outputs + min(n%m.width, m.outputs) }

// weightKey returns the position of weight i among the keys.
func (m *stagewiseFM) weightKey(i int) int { return i/m.outputs*m.width + i%m.outputs }

// columnKeys returns the bits of each column's first key, which seeds its random numbers.
func (m *stagewiseFM) columnKeys() []float32 {
	return m.State[slotWeights*m.Keys+len(m.linear.State):][:m.Keys/m.width]
}

func (m *stagewiseFM) Begin(v optim.Vectors) {
	m.Vectors = v
	weights := m.weightsBelow(v.Keys)
	state := v.State[slotWeights*v.Keys:][:m.linear.Shape().Slots*weights]
	m.linear.Begin(optim.Vectors{State: state, Keys: weights, Penalized: m.weightsBelow(v.Penalized)})
	keys := m.columnKeys()
	for i := range keys {
		keys[i] = math.Float32frombits(v.Key(i * m.width))
	}
}

func (m *stagewiseFM) Gather(sums []float32, loss, weight float64) {
	if !m.begun {
		m.begun = true
		copy(m.Slot(slotOrigin), m.Slot(optim.SlotTrialPoint))
	}
	m.passes++
	task := m.Task()
	if task != param.Product {
		m.loss, m.weight = loss, weight
	}
	if m.stage.isLinear() {
		m.newton().Gather(m.weightSums(task, sums, m.linear.Keys), loss, weight)
	} else if task != param.ValidationLoss {
		m.gatherPairs(sums)
		m.eachUnpaired(func(lo, hi int) { clear(m.Slot(slotNewGradient)[lo:hi]) })
	}
}

// weightSums extracts the sums of the weights from those of all keys.
func (m *stagewiseFM) weightSums(task param.FullBatchTask, sums []float32, weights int) []float32 {
	if task.KeysPerWeight() > 0 {
		return sums[:weights*param.Hessian.Pushed(weights)]
	}
	of := make([]float32, 0, m.weightsBelow(len(sums)))
	for at := 0; at < len(sums); at += m.width {
		of = append(of, sums[at:at+m.outputs]...)
	}
	return of
}

func (m *stagewiseFM) Sum(dst []float64, lo, hi int) {
	clear(dst)
	switch m.stage {
	case stageSearch, stageBaseline, stageWeights:
		m.linear.Sum(dst, m.weightsBelow(lo), m.weightsBelow(hi))
	case stageProbe, stagePath, stageAllRows:
		m.sumPairs(dst, lo, hi)
	}
}

func (m *stagewiseFM) Move(totals []float64) {
	switch m.stage {
	case stageSearch, stageBaseline, stageWeights:
		m.moveWeights(totals)
	case stageBaselineLoss:
		m.baselineLoss, m.bestLoss = m.loss, m.loss
		m.enterStage(stageProbe)
	case stageProbe:
		m.powerIteration(totals)
	case stagePath, stageAllRows:
		m.descend(totals)
	case stagePathLoss:
		m.recordValidationLoss()
	}
}

func (m *stagewiseFM) enterStage(stage stage) {
	m.stage = stage
	m.passes = 0
}

// moveWeights lets newton take its step, and goes on to the next stage when it has ended.
func (m *stagewiseFM) moveWeights(totals []float64) {
	m.newton().Move(totals)
	task := m.linear.Task()
	ended := task == param.Over || m.passes >= m.settings.Linear.Passes
	switch stage := m.stage; {
	case stage == stageSearch && (ended || m.linear.Part() == 0 && !m.linear.Criterion):
		m.weightsL2 = m.linear.Penalty()
		m.publishWeights(param.Over)
		m.beginWeights(stageBaseline)
	case ended:
		m.publishWeights(param.Over)
		m.enterStage(stage + 1)
	default:
		m.publishWeights(task)
	}
}

// beginWeights enters a stage that fits only the weights. It restarts the Newton solver from the accepted point, whose
// factors stay fixed.
func (m *stagewiseFM) beginWeights(stage stage) {
	point, origin := m.Slot(optim.SlotPoint), m.Slot(slotOrigin)
	m.linear.Reset(func(i int) float32 { return point[m.weightKey(i)] - origin[m.weightKey(i)] })
	m.publishWeights(param.Over)
	m.enterStage(stage)
}

// publishWeights copies newton's points to the slots that workers pull for a task.
func (m *stagewiseFM) publishWeights(task param.FullBatchTask) {
	trial, point, start := m.Slot(optim.SlotTrialPoint), m.Slot(optim.SlotPoint), m.Slot(slotOrigin)
	for i, change := range m.linear.Slot(optim.SlotPoint) {
		at := m.weightKey(i)
		point[at] = start[at] + change
	}
	copy(trial, point)
	if task == param.Over {
		return
	}
	for i, x := range m.linear.Slot(optim.SlotTrialPoint) {
		at := m.weightKey(i)
		trial[at] = x
		if task != param.Product { // for a Hessian product, x is a direction and not a point
			trial[at] += start[at]
		}
	}
}

func (m *stagewiseFM) Progress() optim.Progress {
	return optim.Progress{Objective: m.objective + m.linear.Objective(), Fold: m.Part(), Weight: m.weight,
		Auxiliary: optim.Auxiliary(m.Task())}
}
