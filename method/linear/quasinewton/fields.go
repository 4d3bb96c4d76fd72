package quasinewton

import (
	"sync"

	"parley/internal/linalg/buffer"
	"parley/internal/rows/coded"
)

// This file has the part of a worker's pass (pass.go) that is specific to coded blocks, the compact form in which a
// trainer keeps a table. A coded.Block stores some features as fields, which hold one feature for all rows, as
// dictionary codes or as numbers. It has the rest as sparse rows. For a block with fields, pass.add takes one of two
// ways. With up to maxCodedOutputs outputs, a fieldPass multiplies the fields as they are. With more, addMatrix copies
// the numeric ones into a dense coded.Matrix, a few rows at a time, and gets the others as sparse rows.
//
// A linear model has one output, or one for each class. A row's margin is its raw score for an output, and its gradient
// and curvature are the first and second derivatives of its loss by that margin. The pass computes these for one chunk
// of up to 1,024 rows at a time. A key is a parameter: key c·outputs + k is the weight of column c for output k. The
// pass's sums are up to three vectors (slots), with an element for each key, over the column's values x:
//
//   - Slot 0 has Σ gradient·x, the gradient of the weights.
//   - Slot 1 has Σ curvature·x, and slot 2 has Σ curvature·x². They exist only if the ranges have asked to refresh the
//     preconditioner (task.refresh). These derive each column's variance from them, and divide its steps by that.
//
// Under a log link or softmax (raisesCurvature), a step can make the loss of a row with extreme values explode. So slot
// 2 gives such a row a minimum curvature (raiseCurvature in measure.go), which shortens the steps of its columns. That
// minimum is proportional to the row's excess, the sum of x² - 1 over its nonzeros.

// maxCodedOutputs is the most outputs with which passes use the kernels of coded fields, which take one output at a
// time. Those of sparse rows and of matrices take several with each vector instruction.
const maxCodedOutputs = 4

// allowsMatrix reports whether the float32 sums of a coded.Matrix are precise enough. If not, Method.Worker does
// without coded blocks for a model with many outputs. These sums change the mean loss by about 10⁻⁸, and a fit with a
// Tolerance has to detect relative decreases of Tolerance². A Tolerance of 0 means that the job has set none, and
// selects a looser stopping rule.
func (m *Method) allowsMatrix() bool { return m.Tolerance == 0 || m.Tolerance >= 1e-3 }

// matrices has the *coded.Matrix values that no pass is using, so that their buffers are reused.
var matrices = sync.Pool{New: func() any { return new(coded.Matrix) }}

// addMatrix adds a block to a pass with many outputs.
func (p *pass) addMatrix(b *coded.Block) {
	p.matrix = matrices.Get().(*coded.Matrix)
	p.matrix.Begin(b, p.weights, p.method.Outputs)
	for first := 0; first < b.Rows(); first += coded.MatrixRows {
		// Load puts the numeric fields of these rows into the matrix, and returns their other features as sparse rows.
		// addChunk finds the matrix in p.matrix.
		rows := p.matrix.Load(first, min(first+coded.MatrixRows, b.Rows()))
		p.addChunk(rows, p.selectRows(rows, 0, rows.Rows()))
	}
	matrices.Put(p.matrix)
	p.matrix = nil
}

// fieldPass is the part of a pass that concerns the fields of one coded block. Their kernels take all rows of the block,
// so those that are not trained on get derivatives of 0.
type fieldPass struct {
	block   *coded.Block // the block whose fields are multiplied; nil while the fieldPass is in the pool
	outputs int          // the number of the model's outputs

	// These three have the elements of all rows for one output after another.

	// margins has what the fields add to the rows' margins. Once a chunk is done, it has that chunk's gradients.
	margins []float64
	// hessians has the rows' curvatures, which pass.measure stores. It is empty unless the pass refreshes the
	// preconditioner.
	hessians []float64
	// raised has the curvatures with their minimum applied, for slot 2. It is empty if it would equal hessians.
	raised []float64

	excess     []float64        // each row's excess over its fields; only valid with raised
	multiplier coded.Multiplier // the kernels of fields, with their buffers
}

// fieldPasses has the *fieldPass values that no pass is using.
var fieldPasses = sync.Pool{New: func() any { return new(fieldPass) }}

// beginFields computes what the fields of a block add to the margins.
func (p *pass) beginFields(b *coded.Block) *fieldPass {
	f := fieldPasses.Get().(*fieldPass)
	n := b.Rows() * p.method.Outputs
	f.block = b
	f.outputs = p.method.Outputs
	f.margins = buffer.Zeros(f.margins, n)
	f.hessians = f.hessians[:0]
	f.raised = f.raised[:0]
	for k := range f.outputs {
		// This is a view of the weights of output k, which are f.outputs apart.
		weights := coded.Vector[float32]{Data: p.weights[k:], Stride: f.outputs}
		f.multiplier.AddMargins(f.output(f.margins, k), b.Fields, weights)
	}
	if p.task.refresh {
		f.hessians = buffer.Resize(f.hessians, n)
	}
	if p.task.refresh && p.method.raisesCurvature() {
		f.raised = buffer.Resize(f.raised, n)
		f.excess = buffer.Zeros(f.excess, b.Rows())
		f.multiplier.AddExcessSquares(f.excess, b.Fields)
	}
	return f
}

// output returns the elements of output k in margins, hessians or raised.
func (f *fieldPass) output(all []float64, k int) []float64 {
	return all[k*f.block.Rows():][:f.block.Rows()]
}

// addMargins adds the margins of some rows to dst, which has the outputs of each next to each other.
func (f *fieldPass) addMargins(dst []float64, rows []int) {
	for k, outputs := 0, f.outputs; k < outputs; k++ {
		own := f.output(f.margins, k)
		for at, i := range rows {
			dst[at*outputs+k] += own[i]
		}
	}
}

// store sets a chunk's elements of dst to the derivatives of its training rows, and to 0 for the other rows. c.trained
// lists the training rows by their indexes in the block, and derivatives has the outputs of each next to each other.
func (f *fieldPass) store(dst, derivatives []float64, c chunk) {
	for k, outputs := 0, f.outputs; k < outputs; k++ {
		own := f.output(dst, k)
		clear(own[c.first:c.end])
		for at, i := range c.trained {
			own[i] = derivatives[at*outputs+k]
		}
	}
}

// finish adds the block's derivatives to the sums of a pass over so many keys. f must not be used afterwards.
func (f *fieldPass) finish(sums []float64, keys int) {
	var none coded.Vector[float64]
	for k := range f.outputs {
		slot := func(s int) coded.Vector[float64] {
			return coded.Vector[float64]{Data: sums[s*keys+k:], Stride: f.outputs}
		}
		// AddSums adds weighted values to its first vector, and weighted squares to its second. Its last argument has
		// each row's weight. By now, margins holds the gradients.
		f.multiplier.AddSums(slot(0), none, f.block.Fields, f.output(f.margins, k))
		switch {
		case len(f.raised) > 0:
			f.multiplier.AddSums(slot(1), none, f.block.Fields, f.output(f.hessians, k))
			f.multiplier.AddSums(none, slot(2), f.block.Fields, f.output(f.raised, k))
		case len(f.hessians) > 0:
			f.multiplier.AddSums(slot(1), slot(2), f.block.Fields, f.output(f.hessians, k))
		}
	}
	f.block = nil
	fieldPasses.Put(f)
}
