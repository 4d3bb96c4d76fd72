// Package linear has the linear models. The margin of a row is the dot product of its
// values and the weights, plus the bias. The kinds are:
//
//   - logistic: the loss is log(1 + exp(-y·margin)) in nats, where y is 1 for the
//     positive label and -1 for any other. The margin is a log-odds.
//   - hinge: the loss is max(0, 1 - y·margin), with the same y. The sign of the margin is
//     the class. The margin gives no probability.
//   - poisson: the loss is exp(η) - label·η, with η = margin + log(exposure of the row).
//     exp(margin) is the rate of what labels count, and exp(η) is the mean of the row.
//     (This is half the Poisson deviance, up to terms that depend only on the label.)
//   - gamma and tweedie: the loss is half the deviance (linalg.Tweedie), with the same η.
//   - quantile: the loss is the pinball loss, and the margin is the predicted quantile.
//   - linear: the loss is (margin - label)²/2, and the margin is the predicted mean. (So
//     the objective is half the metric mse, plus the penalty.)
//
// The objective is the mean of the row losses + l2/2·‖w‖² + l1·‖w‖₁. Servers apply the
// penalties. Package trainer gives a Model blocks to learn from, and data shards to
// evaluate. Prediction calls Predict. Margins are float64, and weights and values are
// float32.
package linear

import (
	"sync"

	"parley/internal/param"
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
	// a margin, and usual is the square of a typical derivative, or 0.
	LearnRows(state []float32, offsets, index []uint32, values []float32, round int64, usual float64, gradient func(i int, margin float64) float32)
}

// Model learns and predicts. It holds no parameters; any number of goroutines
// may use it at once.
type Model struct {
	loss    marginLoss
	smooth  marginLoss // the same for methods that use its curvature
	step    Stepper    // nil where contributions are gradients
	scratch sync.Pool  // of *[]float32: the state as it was pulled
}

// New returns a model of the kind "logistic", "hinge", "poisson" or "linear".
// positive is the label of the positive class of logistic and hinge; every other label is negative. Learn takes the
// rule's local steps; with a rule that has none, or with nil, it computes
// gradients. The error is Invalid.
func New(kind string, positive float32, rule Stepper) (*Model, error) {
	loss := map[string]marginLoss{"logistic": logistic{positive}, "hinge": hinge{positive}, "poisson": poisson{}, "linear": squared{}}[kind]
	if loss == nil {
		return nil, param.Errorf(param.Invalid, "model %q is not a linear model: use logistic, hinge, poisson or linear", kind)
	}
	return withLoss(loss, rule)
}

func withLoss(loss marginLoss, rule Stepper) (*Model, error) {
	m := &Model{loss: loss}
	if rule != nil && rule.Local() {
		m.step = rule
	} else if rule != nil && rule.Pulled() != 1 {
		return nil, param.Errorf(param.Invalid, "a gradient update rule must pull 1 float per parameter, not %d", rule.Pulled())
	}
	m.scratch.New = func() any { return new([]float32) }
	m.smooth = m.loss
	if h, ok := m.loss.(hinge); ok {
		m.smooth = smoothedHinge{h, 1}
	}
	return m, nil
}

// Sharpen makes the curvature of hinge nearly the true one, where New has an upper bound. Newton
// steps then converge in far fewer passes, but rely on a line search. It is called before any use.
func (m *Model) Sharpen() {
	if r, ok := m.smooth.(smoothedHinge); ok {
		m.smooth = smoothedHinge{r.hinge, 0.05}
	}
}
