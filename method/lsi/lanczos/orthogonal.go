package lanczos

import (
	"math"
	"slices"

	"parley/internal/linalg"
)

// This file has worker 0's part in turning W, the b vectors that a pass of block Lanczos has computed, into the next
// block of the basis V. That block must be orthonormal and orthogonal to V. The rows of W are spread over the ranges,
// so the method is Cholesky QR, which needs only small sums over them. It is applied twice, since rounding errors leave
// a single projection inaccurate where most of W cancels. In the round after the pass, Lanczos.decideRound calls
// firstFactor, and in the next one decideIteration calls secondFactor. Each time the ranges then replace W by (W -
// V·h)·S.
//
// Both get the coefficients h of a projection W ← W - V·h, and the b×b Gram matrix g = WᵀW before it. Since V is
// orthonormal, the Gram matrix after it is g - hᵀh. All matrices are row-major with b columns, and tiny is a positive
// number that stands for 0.

// firstFactor returns an upper triangular R with RᵀR ≈ g - hᵀh, and its inverse S.
//
// The basis is orthonormal only to float32, so that difference cannot tell a small remainder from none. Therefore no
// column is dropped here. The diagonal is raised instead, which leaves such columns short, for secondFactor to judge
// (Fukaya et al., "Shifted Cholesky QR for computing the QR factorization of ill-conditioned matrices", 2020).
// illConditioned reports whether there are any. W is then left far from orthonormal, so the ranges compute the second
// projection in float64.
func firstFactor(h, g []float64, b int) (r, s []float64, illConditioned bool) {
	rest := slices.Clone(g)
	linalg.AddMulTransposed(rest, negated(h), b, b, h, b) // rest = g - hᵀh
	// The shift is relative to each column's squared length. The first try has 1e-5, well above the rounding errors of
	// float32, and each further one has 100 times as much.
	shift := 1e-7
	for rank := 0; rank < b && shift < 1; {
		shift *= 100
		for i := range b {
			rest[i*b+i] += float64(shift*g[i*b+i]) + tiny
		}
		// rank is below b if a pivot is not clearly positive, and the shift must then grow.
		r, s, rank = linalg.Cholesky(rest, b, 0)
	}
	// If the diagonal matrix D was added, the columns of (W - V·h)·S have the Gram matrix I - SᵀDS. missing is the trace
	// of SᵀDS, with the last shift standing for all. A column whose remainder is far below its shift adds nearly 1 to
	// it, and one far above nearly 0, so the threshold lies halfway.
	missing := 0.0 // by how much the squared lengths of the scaled columns fall short of 1, in total
	for i := range b {
		missing += float64(float64(shift*g[i*b+i]) * linalg.Dot(s[i*b:][:b], s[i*b:][:b]))
	}
	return r, s, missing > 0.5
}

// secondFactor returns S, for which Q = (W - V·h)·S has orthonormal columns, and R with W - V·h = Q·R. It is
// Gram-Schmidt on the coefficients, with the longest remaining column first. A column of Q is left empty, that is all
// zeros, if it would consist of rounding errors, and rank counts the others.
func secondFactor(h, g []float64, b int) (r, s []float64, rank int) {
	// Below this share of the squared lengths that have cancelled in it, float64 knows a squared length less well than
	// the float32 basis needs.
	const cancelled = 1e-9
	removed := transposedProduct(h, h, b)
	rest := slices.Clone(g)
	linalg.AddScaled(rest, removed, -1)
	r = make([]float64, b*b)
	s = make([]float64, b*b)
	remainders := identity(b) // row j has the combination of W's columns that is left of column j
	done := make([]bool, b)
	for range b {
		j := slices.Index(done, false)
		for i := range b {
			if !done[i] && rest[i*b+i] > rest[j*b+j] {
				j = i
			}
		}
		done[j] = true
		// If a second projection still removes most of a vector, then the vector lies in the basis (Daniel, Gragg,
		// Kaufman, Stewart, 1976). least is the squared length that the projection has removed from the combination x,
		// plus a margin for rounding errors. What is left of x must be longer than that.
		x := remainders[j*b:][:b]
		least := 0.0
		for i, c := range x {
			least += float64(c * (linalg.Dot(removed[i*b:][:b], x) + float64(cancelled*c*g[i*b+i])))
		}
		if !(rest[j*b+j] > max(least, tiny)) {
			continue
		}
		rank++
		scale := 1 / math.Sqrt(rest[j*b+j])
		row := r[j*b:][:b]
		linalg.AddScaled(row, rest[j*b:][:b], scale)
		for i := range b {
			s[i*b+j] = x[i] * scale
			if !done[i] {
				linalg.AddScaled(rest[i*b:][:b], row, -row[i])
				linalg.AddScaled(remainders[i*b:][:b], x, -row[i]*scale)
			}
		}
	}
	return r, s, rank
}
