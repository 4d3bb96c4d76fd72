package linear

import (
	"parley/internal/linalg"
	"parley/internal/rows/batch"
)

// This file is mini-batch training. In each round, a worker pulls the state of the columns that its batch uses, calls
// Learn, and pushes the result. The batch is a batch.Block, whose rows index these columns alone, with the bias as one
// of them. The state has all their weights first, followed by the update rule's accumulators, if workers pull any.
//
// The update rule is m.step, such as SGD or AdaGrad, with which the worker takes local steps on its copy of the state.
// It is nil if the servers take the steps. A row's margin is its dot product with the weights.

// Learn implements trainer.Learner. With local steps it takes one step per row, and contributes the change of the
// state. Otherwise it contributes the sum of the rows' gradients. Either way the contribution overwrites state. The
// loss is the sum over the rows, and is progressive: each row's is measured before its own step.
func (m *Model) Learn(b *batch.Block, state []float32) (contribution []float32, loss float64) {
	// pulled is the number of floats of state for each column: its weight, and any accumulators.
	pulled := 1
	if m.step != nil {
		pulled = m.step.Pulled()
	}
	if len(state) != len(b.Columns)*pulled {
		panic("linear: the state does not fit the block")
	}
	// A rule whose step sizes depend on the whole batch runs the loop over the rows itself, and leaves the change in
	// state. typical is the square of a typical derivative of the loss, or 0.
	if a, ok := m.step.(AdaptiveStepper); ok {
		typical := m.loss.TypicalSquaredGradient()
		a.LearnRows(state, b.Offsets, b.Index, b.Values, b.Round, typical, func(i int, margin float64) float32 {
			l, gradient := m.rowLoss(b, i, margin)
			loss += l
			return gradient
		})
		return state, loss
	}
	before := m.scratch.Get().(*[]float32)
	*before = append((*before)[:0], state...)
	if m.step != nil {
		loss = m.takeSteps(b, state)
		// This subtracts the pulled state, which leaves the change.
		linalg.SubFrom(state, *before)
	} else {
		clear(state)
		loss = m.addGradient(b, *before, state)
	}
	m.scratch.Put(before)
	return state, loss
}

// takeSteps takes one local step per row, and returns the progressive loss.
func (m *Model) takeSteps(b *batch.Block, state []float32) (loss float64) {
	n := len(b.Columns)
	for i := range b.Labels {
		index, values := row(b, i)
		l, gradient := m.rowLoss(b, i, linalg.GatherDot(index, values, state[:n:n]))
		loss += l
		m.step.Step(state, n, index, values, gradient)
	}
	return loss
}

// addGradient adds the gradient of the row losses at the weights to sum, and returns the loss.
func (m *Model) addGradient(b *batch.Block, weights, sum []float32) (loss float64) {
	for i := range b.Labels {
		index, values := row(b, i)
		l, gradient := m.rowLoss(b, i, linalg.GatherDot(index, values, weights))
		loss += l
		// An SGD step with the rate -1 adds gradient·x to sum exactly.
		linalg.ScatterSGD(sum, index, values, gradient, -1)
	}
	return loss
}

// row returns the nonzeros of row i. The index counts the block's own columns.
func row(b *batch.Block, i int) (index []uint32, values []float32) {
	lo, hi := b.Offsets[i], b.Offsets[i+1]
	return b.Index[lo:hi], b.Values[lo:hi]
}

// rowLoss returns the loss of row i at a margin, and its derivative, both multiplied by the row's weight. Block.Margin
// first adds the logarithm of the row's exposure, if it has one, and clips the result to the block's bounds. The
// exposure is the amount, such as a duration, over which a count was observed. Only streams have bounds, which keep the
// loss under a log link from growing exponentially with a feature.
func (m *Model) rowLoss(b *batch.Block, i int, margin float64) (loss float64, gradient float32) {
	loss, g := m.loss.Gradient(b.Margin(i, margin), b.Labels[i])
	if b.Weights != nil {
		w := float64(b.Weights[i])
		// The conversions keep Go from fusing a product with a later sum, whose bits would then depend on the
		// processor.
		loss = float64(loss * w)
		g = float64(g * w)
	}
	return loss, float32(g)
}
