// Package linear has the linear models. The margin of a row is the dot product of its
// values and the weights, plus the bias. The kinds differ only in their loss (package objective).
//
// The objective is the mean of the row losses + l2/2·‖w‖² + l1·‖w‖₁. Servers apply the
// penalties. Package trainer gives a Model blocks to learn from, and data shards to
// evaluate. Prediction calls Predict. Margins are float64, and weights and values are
// float32.
package linear

import (
	"sync"

	"parley/internal/numeric/objective"
)

// Stepper is the interface to an update rule such as SGD or AdaGrad. Its state has several floats (slots) for each of n
// keys: slot s of key i is state[s*n+i], and slot 0 is the weight itself.
type Stepper interface {
	// Local reports whether workers take steps on their own copy. Otherwise they contribute the gradient.
	Local() bool
	// Pulled returns the number of slots in the state that Learn gets. It is 1 unless steps are local.
	Pulled() int
	// Step takes one step for a sparse row whose loss has the derivative
	// gradient with respect to its margin.
	Step(state []float32, n int, index []uint32, values []float32, gradient float32)
}

// AdaptiveStepper is a Stepper whose step sizes depend on the whole mini-batch.
type AdaptiveStepper interface {
	// LearnRows takes a step for each row, and replaces the state by its change. offsets, index and values are those of
	// the round's batch.Block. gradient returns the derivative of row i's loss at a margin, and typical is the square
	// of a typical derivative, or 0.
	LearnRows(state []float32, offsets, index []uint32, values []float32, round int64, typical float64, gradient func(i int, margin float64) float32)
}

// Model learns and predicts. It holds no parameters; any number of goroutines
// may use it at once.
type Model struct {
	loss    *objective.Objective
	smooth  objective.Function // the loss, smoothed if necessary, for full-batch sums
	step    Stepper            // nil if workers contribute gradients instead of local steps
	scratch sync.Pool          // *[]float32 buffers for a copy of the pulled state
}

// New returns a model for a loss with one margin per row. Learn takes local steps with the rule, or computes gradients
// if the rule is nil or not local.
func New(loss *objective.Objective, rule Stepper) *Model {
	m := &Model{loss: loss, smooth: loss.Smoothed(objective.Smoothing{})}
	if rule != nil && rule.Local() {
		m.step = rule
	}
	m.scratch.New = func() any { return new([]float32) }
	return m
}

// Sharpen makes full-batch sums use nearly the true Hessian of the hinge loss instead of an upper bound
// (objective.Smoothing.Sharp). Call it before the model is used.
func (m *Model) Sharpen() { m.smooth = m.loss.Smoothed(objective.Smoothing{Sharp: true}) }

// Smooth implements trainer.Smoother.
func (m *Model) Smooth(width float64) { m.smooth = m.loss.Smoothed(objective.Smoothing{Width: width}) }

// DeriveAll is objective.DeriveAll with the smoothed loss.
func (m *Model) DeriveAll(losses, margins, hessians []float64, labels []float32) {
	objective.DeriveAll(m.smooth, losses, margins, hessians, labels)
}
