package alstrain

import (
	"math"
	"slices"
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/gemm"
	"parley/internal/linalg/parallel"
)

// square is a row-major matrix with as many rows and columns as the model's rank.
type square []float64

func (a square) size() int { return int(math.Sqrt(float64(len(a)))) }

func (a square) times(b square) square {
	c, k := make(square, len(a)), a.size()
	const rows = 24 // a multiple of those that the kernels take at a time
	parallel.Spans(k, rows, k*k*k/16, func(lo, hi int) { linalg.AddMul(c[lo*k:hi*k], a[lo*k:], k, k, b, k) })
	return c
}

// add adds b to a, and returns a.
func (a square) add(b square) square {
	linalg.AddScaled(a, b, 1)
	return a
}

func (a square) transposed() square {
	t := make(square, len(a))
	linalg.Transpose(t, a, a.size())
	return t
}

// in returns basisᵀ·a·basis. If a is the Gram matrix of X, that is the Gram matrix of X·basis.
func (a square) in(basis square) square { return basis.transposed().times(a).times(basis) }

func (a square) trace() (sum float64) {
	for i := 0; i < len(a); i += a.size() + 1 {
		sum += a[i]
	}
	return sum
}

// factor returns the Cholesky factor R of a Gram matrix, with Rᵀ·R = a + ridge·I, and the inverse of R. If rounding
// errors make the factorization fail, it raises the ridge until it succeeds.
func (a square) factor(ridge float64) (r, inverse square) {
	for k := a.size(); ; ridge = max(10*ridge, 1e-9*a.trace()) {
		b := slices.Clone(a)
		for i := range k {
			b[i*k+i] += float64(ridge)
		}
		r, inverse, rank := linalg.Cholesky(b, k, ridge/2)
		if rank == k || !linalg.FiniteScalar(ridge) {
			return r, inverse
		}
	}
}

// balance takes the Gram matrices of X and Y, and returns the changes of basis that minimize the L2 penalty,
// ‖X·forUsers‖² + ‖Y·forItems‖², while leaving the scores X·Yᵀ unchanged. The new Gram matrices are equal and diagonal.
// Alternating least squares alone would approach this balance very slowly.
func balance(users, items square) (forUsers, forItems square) {
	const floor = 1e-12 // keeps the bases invertible where the factors lack full rank
	k := users.size()
	r, inverse := items.factor(floor * max(floor, items.trace()))
	values, vectors := linalg.NewSpectrum(users.in(r.transposed()), k).Eigen(k)
	forUsers, forItems = r.transposed().times(vectors), inverse.times(vectors)
	for j, value := range values {
		// The eigenvalues are the squared singular values of X·Yᵀ, and each side gets the root of a singular value.
		scale := math.Sqrt(math.Sqrt(max(value, floor*max(floor, values[0]))))
		for i := range k {
			forUsers[i*k+j] /= scale
			forItems[i*k+j] *= scale
		}
	}
	return forUsers, forItems
}

func row[T any](matrix []T, i, width int) []T { return matrix[i*width:][:width] }

// blockRows is the number of vectors in one matrix product. Sums are in float32 only within such a block.
const blockRows = 256

// negligible is the magnitude below which flush sets a value to 0. Components that the penalty removes would otherwise
// decay to subnormal numbers, on which arithmetic is very slow.
const negligible = 1e-15

var blockPool = sync.Pool{New: func() any { return new([]float32) }}

// borrow returns n uninitialized floats from blockPool, to which the caller must return them.
func borrow(n int) *[]float32 {
	block := blockPool.Get().(*[]float32)
	*block = slices.Grow((*block)[:0], n)[:n]
	return block
}

// stripe is the number of rows or columns of a square that one matrix product covers. Stripes let products skip most of
// a triangle that is known, which changes no bit of the result.
const stripe = 64

// transform sets dst to the product of vectors and a matrix. dst may be vectors itself. Its padding is left as it is.
func transform(dst, vectors []float32, by square) {
	k, width, b := by.size(), padded(by.size()), linalg.Singles(by)
	flush(b)
	// depths has the number of rows that matter in each stripe of columns. The whitening basis is upper triangular.
	depths := make([]int, (k+stripe-1)/stripe)
	for i := range k {
		for j, x := range row(b, i, k) {
			if x != 0 {
				depths[j/stripe] = i + 1
			}
		}
	}
	parallel.Spans(len(vectors), blockRows*width, len(vectors), func(lo, hi int) {
		block := vectors[lo:hi]
		if &dst[0] == &vectors[0] {
			spare := borrow(hi - lo)
			defer blockPool.Put(spare)
			copy(*spare, block)
			block = *spare
		}
		for i, depth := range depths {
			j := i * stripe
			gemm.Float32(gemm.AsIs, gemm.AsIs, (hi-lo)/width, min(stripe, k-j), depth, block, width, b[j:], k, dst[lo+j:hi], width)
		}
	})
}

func flush(values []float32) {
	for i, x := range values {
		if math.Float32bits(x)<<1 < math.Float32bits(negligible)<<1 {
			values[i] = 0
		}
	}
}

// gramOf returns the Gram matrix XᵀX of n vectors. vectors(lo, hi) returns the padded rows of X from lo up to hi, and
// is called concurrently.
func gramOf(n, rank int, vectors func(lo, hi int) []float32) square {
	const mostParts = 32
	size, width := blockRows*(1+n/blockRows/mostParts), padded(rank)
	parts := make([]square, (n+size-1)/size)
	parallel.Spans(n, size, 16*n*width, func(first, end int) { parts[first/size] = blockGram(first, end, rank, vectors) })
	sum := make(square, rank*rank)
	parallel.Spans(len(sum), 16*rank, len(parts)*len(sum), func(lo, hi int) {
		for _, part := range parts {
			linalg.AddScaled(sum[lo:hi], part[lo:hi], 1)
		}
	})
	return sum.mirror()
}

// blockGram is gramOf for the vectors from first up to end, on one core. The result still needs mirror.
func blockGram(first, end, rank int, vectors func(lo, hi int) []float32) square {
	sum, memory, doubles := make(square, rank*rank), borrow(rank*rank), make([]float64, 1024)
	defer blockPool.Put(memory)
	product, width := *memory, padded(rank)
	clear(product)
	for lo := first; lo < end; lo += blockRows {
		x := vectors(lo, min(end, lo+blockRows))
		for i := 0; i < rank; i += stripe { // the matrix is symmetric, so a stripe of rows starts at the diagonal
			gemm.Float32(gemm.Transposed, gemm.AsIs, min(stripe, rank-i), rank-i, len(x)/width, x[i:], width, x[i:], width, product[i*rank+i:], rank)
		}
		for i := 0; i < len(sum); i += len(doubles) {
			some := product[i:min(len(sum), i+len(doubles))]
			linalg.AddScaled(sum[i:i+len(some)], linalg.AppendDoubles(doubles[:0], some), 1)
		}
	}
	return sum
}

// mirror fills in the part of the lower triangle that blockGram skips, and returns a.
func (a square) mirror() square {
	for i, k := stripe, a.size(); i < k; i++ {
		for j := range i {
			a[i*k+j] = a[j*k+i]
		}
	}
	return a
}

// restride returns vectors in which each has the length to instead of from, truncated or padded with zeros. The result is
// a copy only if the two differ.
func restride(vectors []float32, from, to int) []float32 {
	if from == to {
		return vectors
	}
	result := make([]float32, len(vectors)/from*to)
	parallel.Spans(len(vectors)/from, blockRows, len(vectors), func(lo, hi int) {
		for i := lo; i < hi; i++ {
			copy(row(result, i, to), row(vectors, i, from))
		}
	})
	return result
}
