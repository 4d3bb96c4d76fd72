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

	"parley/internal/objective"
)

// Stepper is an update rule as a model sees it. State is slot-major, slot s of
// key i of n at s*n+i, and slot 0 is the weight.
type Stepper interface {
	// Local reports that workers take steps; else they contribute the gradient.
	Local() bool
	// Pulled returns the number of floats per parameter of the state that Learn is given:
	// 1, the weight, where steps are not local.
	Pulled() int
	// Step takes one step for a sparse row whose loss has the derivative
	// gradient with respect to its margin.
	Step(state []float32, n int, index []uint32, values []float32, gradient float32)
}

// AdaptiveStepper is a Stepper whose step sizes depend on the whole mini-batch.
type AdaptiveStepper interface {
	// LearnRows takes a step for each row, and replaces the state with what they changed. Offsets, index
	// and values are those of a batch.Block of the round. gradient returns the derivative of row i's loss at
	// a margin, and typical is the square of a typical derivative, or 0.
	LearnRows(state []float32, offsets, index []uint32, values []float32, round int64, typical float64, gradient func(i int, margin float64) float32)
}

// Model learns and predicts. It holds no parameters; any number of goroutines
// may use it at once.
type Model struct {
	loss    *objective.Objective
	smooth  objective.Function // the loss in sums over all rows
	step    Stepper            // nil where contributions are gradients
	scratch sync.Pool          // of *[]float32: the state as it was pulled
}

// New returns a model with a loss of one margin. Learn takes the rule's local steps; with a rule that has none,
// or with nil, it computes gradients.
func New(loss *objective.Objective, rule Stepper) *Model {
	m := &Model{loss: loss, smooth: loss.Smoothed(objective.Smoothing{})}
	if rule != nil && rule.Local() {
		m.step = rule
	}
	m.scratch.New = func() any { return new([]float32) }
	return m
}

// Sharpen selects objective.Smoothing.Sharp for sums over all rows. Call it before the model is used.
func (m *Model) Sharpen() { m.smooth = m.loss.Smoothed(objective.Smoothing{Sharp: true}) }

// Smooth implements trainer.Smoother.
func (m *Model) Smooth(width float64) { m.smooth = m.loss.Smoothed(objective.Smoothing{Width: width}) }

// DeriveAll is objective.DeriveAll with the smoothed loss.
func (m *Model) DeriveAll(losses, margins, hessians []float64, labels []float32) {
	objective.DeriveAll(m.smooth, losses, margins, hessians, labels)
}
