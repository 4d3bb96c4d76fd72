package neural

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/gemm"
	"parley/internal/linalg/parallel"
	"parley/internal/rows/batch"
)

// csrMatrix is a matrix in compressed sparse row form.
type csrMatrix struct {
	columns int
	offsets []uint32 // where each row starts in index and values, followed by the end
	index   []uint32 // the column of each nonzero
	values  []float32
}

func (s *csrMatrix) rows() int { return len(s.offsets) - 1 }

// full reports whether more than half of the matrix is nonzero, so that a dense product is faster.
func (s *csrMatrix) full() bool { return 2*len(s.values) > s.rows()*s.columns }

// complete reports whether each row has all columns, so that the values are the dense matrix.
func (s *csrMatrix) complete() bool { return len(s.values) == s.rows()*s.columns }

// rowPart is how many rows of a sparse matrix are multiplied at a time.
const rowPart = 32

// part returns rows lo to hi-1.
func (s *csrMatrix) part(lo, hi int) linalg.SparseRows {
	return linalg.SparseRows{N: hi - lo, Step: 1, Bounds: s.offsets[lo:], Index: s.index, Values: s.values}
}

// mul sets dst [rows, width] to the product with weights [columns, width]:
//
//	dst[r][j] = Σ value * weights[column][j]
//
// over the nonzeros of row r, one after the other, each product and sum rounded.
func (s *csrMatrix) mul(dst []float32, weights []float32, width int) {
	parallel.Spans(s.rows(), rowPart, len(s.values)*width/64, func(lo, hi int) {
		linalg.MulRows(linalg.Strided{Data: dst[lo*width:], Stride: width}, s.part(lo, hi), linalg.Strided{Data: weights, Stride: width}, width)
	})
}

// dense sets x [rows, columns] to the matrix.
func (s *csrMatrix) dense(x []float32) {
	for r := range s.rows() {
		row, lo, hi := x[r*s.columns:(r+1)*s.columns], s.offsets[r], s.offsets[r+1]
		if int(hi-lo) == s.columns { // all columns are present, and in ascending order
			copy(row, s.values[lo:hi])
			continue
		}
		clear(row)
		for q := lo; q < hi; q++ {
			row[s.index[q]] = s.values[q]
		}
	}
}

// transpose sets t to the transposed matrix.
func (s *csrMatrix) transpose(t *csrMatrix) {
	t.columns = s.rows()
	t.offsets = buffer.Resize(t.offsets, s.columns+1)
	t.index, t.values = buffer.Resize(t.index, len(s.index)), buffer.Resize(t.values, len(s.values))
	next, index, values := t.offsets[1:], t.index, t.values
	clear(t.offsets)
	for _, c := range s.index {
		next[c]++
	}
	begin := uint32(0)
	for c, n := range next {
		next[c], begin = begin, begin+n
	}
	for r := range uint32(s.rows()) { // this advances next[c] to the end of column c, which is t.offsets[c+1]
		lo, hi := s.offsets[r], s.offsets[r+1]
		row := s.values[lo:hi]
		for q, c := range s.index[lo:hi] {
			at := next[c]
			index[at], values[at], next[c] = r, row[q], at+1
		}
	}
}

// LayerInput is a batch as the first layer needs it: sparse rows with their transpose, or dense rows.
type LayerInput struct {
	rows, transposed csrMatrix
	x                []float32   // the dense form of the rows, if rows.full() but not rows.complete()
	fields           fieldBounds // used only by wide_deep
}

// load sets the input to a block with the given number of columns. It leaves out the bias, which is the last nonzero of
// each row.
func (in *LayerInput) load(b *batch.Block, columns int, embedded bool) {
	m := &in.rows
	m.columns, m.offsets = columns, append(m.offsets[:0], 0)
	m.index, m.values = m.index[:0], m.values[:0]
	for i := range b.Labels {
		lo, hi := b.Offsets[i], b.Offsets[i+1]-1
		m.index, m.values = append(m.index, b.Index[lo:hi]...), append(m.values, b.Values[lo:hi]...)
		m.offsets = append(m.offsets, uint32(len(m.index)))
	}
	if embedded {
		m.transpose(&in.transposed)
		return
	}
	in.prepare(true)
}

// prepare builds the dense form of the rows or, for a gradient, their transpose.
func (in *LayerInput) prepare(gradient bool) {
	switch {
	case in.rows.complete():
	case in.rows.full():
		in.x = buffer.Resize(in.x, in.rows.rows()*in.rows.columns)
		in.rows.dense(in.x)
	case gradient:
		in.rows.transpose(&in.transposed)
	}
}

// dense returns the dense form of rows that are full.
func (in *LayerInput) dense() []float32 {
	if in.rows.complete() {
		return in.rows.values
	}
	return in.x
}

// Forward sets z [rows, width] to x·W + b for the weights W [columns, width]. The dense and the sparse product give the
// same bits, since adding 0·w changes no sum.
func (in *LayerInput) Forward(z, weights, bias []float32) {
	n, width := in.rows.rows(), len(bias)
	if in.rows.full() {
		gemm.Float32(gemm.AsIs, gemm.AsIs, n, width, in.rows.columns, in.dense(), in.rows.columns, weights, width, z, width)
	} else {
		in.rows.mul(z, weights, width)
	}
	addBias(z, bias)
}

// Gradient sets dw [columns, width] to xᵀ·dz.
func (in *LayerInput) Gradient(dw, dz []float32, width int) {
	n := in.rows.rows()
	if in.rows.full() {
		gemm.Float32(gemm.Transposed, gemm.AsIs, in.rows.columns, width, n, in.dense(), in.rows.columns, dz, width, dw, width)
		return
	}
	in.transposed.mul(dw, dz, width)
}

// Forward sets z [n, out] to x·Wᵀ + b for x [n, in] and W [out, in].
func Forward(z, x, weights, bias []float32) {
	out := len(bias)
	in := len(weights) / out
	n := len(z) / out
	gemm.Float32(gemm.AsIs, gemm.Transposed, n, out, in, x, in, weights, in, z, out)
	addBias(z, bias)
}

// Backward sets dx [n, in] to dz·W.
func Backward(dx, dz, weights []float32, in, out int) {
	gemm.Float32(gemm.AsIs, gemm.AsIs, len(dz)/out, in, out, dz, out, weights, in, dx, in)
}

// WeightGradient sets dw [out, in] to dzᵀ·x.
func WeightGradient(dw, dz, x []float32, in, out int) {
	gemm.Float32(gemm.Transposed, gemm.AsIs, out, in, len(dz)/out, dz, out, x, in, dw, in)
}

// BiasGradient sets db to the sum of the rows of dz, one after the other.
func BiasGradient(db, dz []float32) {
	clear(db)
	for ; len(dz) > 0; dz = dz[len(db):] {
		linalg.AddTo(db, dz[:len(db)])
	}
}

func addBias(z, bias []float32) {
	// The bias is repeated for several rows, since a call for each would take longer than its additions.
	var room [512]float32
	if times := min(len(room), len(z)) / len(bias); times > 1 {
		for i := range times {
			copy(room[i*len(bias):], bias)
		}
		bias = room[:times*len(bias)]
	}
	for rows := range slices.Chunk(z, len(bias)) {
		linalg.AddTo(rows, bias[:len(rows)])
	}
}

// activation is an element-wise activation function f. value sets y to f(z). gradient sets dz to dy·f'(z), computed
// from z or y. All slices have the same length. cost is the approximate number of operations per element.
type activation interface {
	value(y, z []float32)
	gradient(dz, dy, z, y []float32)
	cost() int
}

var activations = map[string]activation{"relu": relu{}, "tanh": tanh{}, "gelu": gelu{}}

// elements is the number of elements in one parallel task of an element-wise operation.
const elements = 4096

// each calls part for consecutive chunks of n elements, in parallel if that pays. operations is the cost per element.
func each(n, operations int, part func(lo, hi int)) { parallel.Spans(n, elements, n*operations, part) }

// Activate sets y to the activation of z.
func (s *Settings) Activate(y, z []float32) {
	f := activations[s.Activation]
	each(len(z), f.cost(), func(lo, hi int) { f.value(y[lo:hi], z[lo:hi]) })
}

// ActivationGradient sets dz to dy times the derivative of the activation at z, whose value is y.
func (s *Settings) ActivationGradient(dz, dy, z, y []float32) {
	f := activations[s.Activation]
	each(len(z), f.cost(), func(lo, hi int) { f.gradient(dz[lo:hi], dy[lo:hi], z[lo:hi], y[lo:hi]) })
}

// relu is max(0, z); its gradient at 0 is 0.
type relu struct{}

func (relu) cost() int { return 0 } // too cheap to parallelize

func (relu) value(y, z []float32) { linalg.ReLU(y, z) }

func (relu) gradient(dz, dy, _, y []float32) { linalg.ReLUGradient(dz, dy, y) }

type tanh struct{}

func (tanh) cost() int { return 20 }

func (tanh) value(y, z []float32) {
	for i, x := range z {
		y[i] = float32(hyperbolic(float64(x)))
	}
}

func (tanh) gradient(dz, dy, _, y []float32) {
	for i, v := range y {
		dz[i] = dy[i] * (1 - float32(v*v))
	}
}

// hyperbolic is tanh(x). Its absolute error is below 1e-15.
func hyperbolic(x float64) float64 {
	e := linalg.Exp(-2 * math.Abs(x))
	return math.Copysign((1-e)/(1+e), x)
}

// gelu is the Gaussian error linear unit in its approximation by tanh (Hendrycks,
// Gimpel, "Gaussian error linear units", 2016):
//
//	z/2 · (1 + tanh(√(2/π)·(z + 0.044715·z³)))
type gelu struct{}

const (
	geluScale = 0.7978845608028654 // √(2/π)
	geluCube  = 0.044715
)

func (gelu) cost() int { return 20 }

func (gelu) value(y, z []float32) {
	for i, x := range z {
		u := float64(x)
		t := hyperbolic(geluScale * (u + float64(geluCube*float64(u*u)*u)))
		y[i] = float32(float64(u/2) * (1 + t))
	}
}

func (gelu) gradient(dz, dy, z, _ []float32) {
	for i, x := range z {
		u := float64(x)
		square := float64(u * u)
		t := hyperbolic(geluScale * (u + float64(geluCube*square*u)))
		inner := geluScale * (1 + float64(3*geluCube*square))
		gradient := float64((1+t)/2) + float64(float64(u/2)*float64((1-float64(t*t))*inner))
		dz[i] = dy[i] * float32(gradient)
	}
}

// Drop sets y to x with inverted dropout: the remaining units are multiplied by 1/(1-rate). The mask is a function
// of the seed and the position. y may be x.
func Drop(y, x []float32, rate float64, seed uint64) {
	threshold := uint64(rate * (1 << 53))
	scale := float32(1 / (1 - rate))
	each(len(x), 4, func(lo, hi int) {
		for i := lo; i < hi; i++ {
			v := float32(0)
			if linalg.Mix(seed+uint64(i))>>11 >= threshold {
				v = x[i] * scale
			}
			y[i] = v
		}
	})
}
