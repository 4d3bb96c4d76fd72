package linear

import (
	"sync"

	"parley/internal/numeric/objective"
)

// This file has Model, the worker's side of a linear model, and the interfaces through which it takes steps. The update
// rules of package ps/optim implement these. A key is one parameter, and a row's margin is its dot product with the
// weights, plus the bias.

// Stepper is the interface to an update rule such as SGD or AdaGrad. Its state has several floats (slots) for each of n
// keys: slot s of key i is state[s*n+i], and slot 0 is the weight itself.
type Stepper interface {
	// Local reports whether workers take steps on their own copy. Otherwise they contribute the gradient.
	Local() bool
	// Pulled returns the number of slots in the state that Learn gets. It is 1 unless steps are local.
	Pulled() int
	// Step takes one step for a sparse row, which has values at the keys index. gradient is the derivative of the row's
	// loss with respect to its margin.
	Step(state []float32, n int, index []uint32, values []float32, gradient float32)
}

// AdaptiveStepper is a Stepper whose step sizes depend on the whole mini-batch.
type AdaptiveStepper interface {
	// LearnRows takes a step for each row, and replaces the state by its change. offsets, index and values are those of
	// the round's batch.Block. gradient returns the derivative of row i's loss at a margin, and typical is the square
	// of a typical derivative, or 0. The block is the worker's mini-batch: row i has the elements offsets[i] to
	// offsets[i+1]-1 of index, its keys, and of values.
	//
	// The state has two slots, the weights and their accumulators, so n is half of its length. The change of each is
	// its new value minus its old one. round is the number of the current round, with which the
	// learning rate decays.
	//
	// typical is that of an untrained model, and is 0 if it depends on the scale of the labels. AdaGrad starts a key's
	// sum of squared gradients from it, so that the first rows with a rare feature do not determine its weight alone.
	LearnRows(state []float32, offsets, index []uint32, values []float32, round int64, typical float64,
		gradient func(i int, margin float64) float32)
}

// Model learns (learn.go, fullbatch.go) and predicts (predict.go). It holds no parameters: trainers pass in those that
// they have pulled. Any number of goroutines may use it at once.
type Model struct {
	loss    *objective.Objective // the exact loss, and the link that turns a margin into a prediction
	smooth  objective.Function   // the loss, smoothed if necessary, for full-batch sums
	step    Stepper              // nil if workers contribute gradients instead of local steps
	scratch sync.Pool            // *[]float32 buffers for a copy of the pulled state
}

// New returns a model for a loss with one margin per row. Learn takes local steps with the rule, or computes gradients
// if the rule is nil or not local.
func New(loss *objective.Objective, rule Stepper) *Model {
	// Full-batch solvers need a second derivative, which a loss with a corner, such as hinge, lacks there. Smoothed
	// returns the form of the loss that they use. Sharpen and Smooth replace its default settings.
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

// Smooth implements trainer.Smoother. It sets the width over which full-batch sums round the corner of the pinball
// loss. No other call may run at the same time.
func (m *Model) Smooth(width float64) { m.smooth = m.loss.Smoothed(objective.Smoothing{Width: width}) }

// DeriveAll computes the smoothed loss and its first two derivatives for many rows at once. It sets losses and
// hessians, and overwrites each margin with the first derivative. Package quasinewton calls it.
func (m *Model) DeriveAll(losses, margins, hessians []float64, labels []float32) {
	objective.DeriveAll(m.smooth, losses, margins, hessians, labels)
}
