package alstrain

import (
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// This file says in which precision the rows of items travel between trainers and ranges.
//
// The item vectors travel as float32, so the users and the loss are those of the model itself. Gradients, directions and
// products only determine a step, and travel as bfloat16. That changes a step by a few thousandths, which the next epoch
// corrects. Every sum along the tree of workers is rounded, also within a trainer, so the result does not depend on which
// of these sums are sent.

// format is the encoding of a matrix with a row for each item.
type format struct {
	width  int  // the number of values in a row
	narrow bool // each word has two values as bfloat16, and not one as float32
}

// task says what the workers compute in a round, and in which formats.
type task struct {
	target         float32 // as in addItemProducts: 1 for the gradient, and 0 for a product with the Hessian
	pulled, pushed format
}

// exactTask returns the task of a round without any rounding, for a fit that sends nothing.
func (o settings) exactTask(round param.Round) task {
	exact := format{width: o.width()}
	t := task{pulled: exact, pushed: exact}
	if round%roundsPerEpoch == 0 {
		t.target = 1
	}
	return t
}

// leastNarrowL2 is the weakest penalty under which gradients are narrow. They are not preconditioned yet, and the
// preconditioner magnifies their squared rounding errors, of about 5e-6, by up to the largest singular value of the scores
// divided by l2. That value is about the root of the number of pairs at most, so this keeps the product far below 1.
const leastNarrowL2 = 10

// task returns the task of a round of a job.
func (o settings) task(round param.Round) task {
	t := o.exactTask(round)
	isProduct := round%roundsPerEpoch > 0
	t.pulled.narrow = isProduct
	// The first gradient is exact as well. Later vectors are along their principal axes, so each component is rounded
	// relative to its own size, but the random initial ones mix large and small components.
	t.pushed.narrow = isProduct || round > 0 && o.L2 >= leastNarrowL2
	return t
}

// epochBytes returns the bytes that a trainer pulls and pushes for an item that takes one step in an epoch, as most do.
func (o settings) epochBytes() int {
	gradient, product := o.task(roundsPerEpoch), o.task(roundsPerEpoch+1)
	return 4 * (gradient.pulled.words() + gradient.pushed.words() + product.pulled.words() + product.pushed.words())
}

// words returns the length of an encoded row.
func (f format) words() int {
	if f.narrow {
		return f.width / 2
	}
	return f.width
}

// encode sets dst to the encoding of some rows.
func (f format) encode(dst, rows []float32) {
	if f.narrow {
		linalg.ToBFloat16(buffer.View[uint16](dst), rows)
	} else {
		copy(dst, rows)
	}
}

// decode sets dst to the values of some encoded rows.
func (f format) decode(dst, encoded []float32) {
	if f.narrow {
		linalg.FromBFloat16(dst, buffer.View[uint16](encoded))
	} else {
		copy(dst, encoded)
	}
}

// round replaces values by those that their encoding has.
func (f format) round(values []float32) {
	if !f.narrow {
		return
	}
	var halves [2048]uint16 // few enough to stay in the fastest cache
	for len(values) > 0 {
		n := min(len(halves), len(values))
		linalg.ToBFloat16(halves[:n], values[:n])
		linalg.FromBFloat16(values[:n], halves[:n])
		values = values[n:]
	}
}
