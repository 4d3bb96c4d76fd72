package quasinewton

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/storage/record"
)

// This file has a part of the preconditioner P of L-BFGS, which approximates the inverse Hessian of a linear model.
// Most of P is diagonal. A diagonal element of the Hessian has a part from the data, the column's variance times the
// mean second derivative of the loss, and a part from the L2 penalty. The model has one output, or one for each class,
// and a weight for each column and output.
//
//   - The recursion's vector is what the first loop of L-BFGS has left of the gradient, and P is applied to it. y is
//     the change of the gradient in the last step. L-BFGS multiplies P by s·y / y·P·y, where s is that step, so that
//     P has the curvature that the step has met. That factor sets the length of the next step.
//   - A packedGram is a lower triangle, summed over a sample of the rows with their second derivatives as weights. Its
//     first n rows have the products of the head columns. Row n has their sums, and then the total weight. Row n+1 has
//     counts: the nonzeros of each head column, the sampled rows, and the nonzeros outside the head.
//   - A regular column is one of a dense table whose variance is near 1, as in an embedding. Such columns can be so
//     collinear that any unequal scaling or damping would spoil the inverse.

// headSolver applies the part of the preconditioner that accounts for correlations among the most frequent columns (the
// head). It solves with their block of the Hessian, scaled to a unit diagonal. All outputs share that matrix.
//
// Only the solver of the last range has one. It calls setGram after a pass has measured the Gram matrix, and solve once
// for each search direction, in roundSolveHead.
type headSolver struct {
	n       int        // the number of head columns
	damping float64    // the relative increase of the diagonal that every column gets: jitter or classDamping
	gram    packedGram // the last measured Gram matrix; all zeros before the first
	// dataShares has, for each column, the fraction of its diagonal element that comes from the data rather than the
	// penalty, as of the last factorization. A column's correlations are scaled by the square root of its share.
	// The shares of regular columns (see regularVariance) are negated.
	dataShares []float64
	// solution has y·P·y (see lbfgs.Recursion.Scale), followed by the solved vector of each output.
	solution   []float64
	factor     linalg.Triangle // the Cholesky factor, computed on demand from gram and dataShares; nil until then
	factorRows packedGram      // holds the rows of factor
}

// newHeadSolver returns a solver for n head columns, which knows no correlations yet.
func newHeadSolver(n, outputs int) *headSolver {
	h := &headSolver{
		n:          n,
		damping:    jitter,
		gram:       make(packedGram, packedGramSize(n)),
		dataShares: make([]float64, n),
		solution:   make([]float64, 1+n*outputs),
	}
	if outputs > 1 {
		h.damping = classDamping
	}
	return h
}

// fields lists what checkpoints store, in their order. The factor is computed again from it, with the same bits.
func (h *headSolver) fields() record.Fields {
	return record.Fields{[]float64(h.gram), h.dataShares, h.solution}
}

// setGram replaces the Gram matrix by one that is encoded as by linalg.AppendWords.
func (h *headSolver) setGram(words []float32) {
	linalg.FromWords(h.gram[:0], words)
	clear(h.dataShares)
	h.factor = nil
}

// solve applies the inverse of the head's matrix to the recursion's vector, and stores the result in h.solution.
// entries has the head's current dataShares, then that vector for each output, and then the last change y of the
// gradient for each output. Both vectors are scaled like the matrix. norm is y·P·y for the diagonal preconditioner, and
// solve corrects it for the head's correlations.
func (h *headSolver) solve(norm float64, entries []float64) {
	shares := entries[:h.n]
	solved := h.solution[1:]
	copy(solved, entries[h.n:])
	if sampled := h.gram.row(h.n + 1)[h.n]; sampled == 0 { // no correlations are known, so the matrix is the identity
		h.solution[0] = norm
		return
	}
	if !slices.EqualFunc(shares, h.dataShares, similarShares) {
		copy(h.dataShares, shares)
		h.factor = nil
	}
	if h.factor == nil {
		h.factorize()
	}
	for at := 0; at < len(solved); at += h.n {
		vector := solved[at:][:h.n]
		change := entries[h.n+len(solved)+at:][:h.n]
		h.factor.Forward(vector)
		h.factor.Backward(vector)
		// With the matrix L·Lᵀ, the head's part of y·P·y is |L⁻¹·y|² instead of |y|².
		norm -= linalg.Dot(change, change)
		h.factor.Forward(change)
		norm += linalg.Dot(change, change)
	}
	h.solution[0] = norm
}

// similarShares reports whether a factorization for the share a can be reused for b. It can while the penalty's part of
// the diagonal element, 1 - share, has changed by at most a factor of 2. Otherwise it cannot, nor if only one of them
// is 0, or only one is negated, as that of a regular column is.
func similarShares(a, b float64) bool {
	if a < 0 && b < 0 {
		a, b = -a, -b
	}
	return (a == 0) == (b == 0) && min(a, b) >= 0 && 1+jitter-min(a, b) <= 2*(1+jitter-max(a, b))
}

const (
	// jitter is added to the unit diagonal, so that rounding errors cannot make the Gram matrix indefinite.
	jitter = 1e-5
	// classDamping replaces jitter in multiclass models. It is larger because one matrix serves all classes, although
	// each has its own correlations.
	classDamping = 0.05
	// pseudoRows shrinks the noisy correlations of rarely sampled columns, as if the sample had this many more rows in
	// which only that column is nonzero.
	pseudoRows = 4
	// tailDamping shrinks the correlations of sparse head columns in proportion to the share of nonzeros outside the
	// head. Columns outside the head can often express the difference between nearly collinear head columns. Without
	// damping, both groups would take the full step in that direction, and together overshoot.
	tailDamping = 0.25
)

// factorize centers the Gram matrix, scales it to a unit diagonal with damped correlations, and factorizes it.
// With C the centered Gram matrix, an element off the diagonal is C_ij·scale_i·scale_j. Unless column i is regular,
// scale_i = √(share_i / (C_ii + damping_i·Σ w·x_i²)), where w is a sampled row's weight and x_i its value. Without
// damping, the element is thus the correlation of the two columns times √(share_i·share_j). The shares are there
// because the penalty adds to the Hessian's diagonal, but to no other element.
func (h *headSolver) factorize() {
	sums := h.gram.row(h.n)       // the weighted sum of each column, and then the total weight
	counts := h.gram.row(h.n + 1) // see packedGram
	total := max(sums[h.n], math.SmallestNonzeroFloat32)
	scales := make([]float64, h.n)
	// tail is about the fraction of the sample's nonzeros that are outside the head.
	tail := counts[h.n+1] / (meanOf(counts) * float64(len(counts)))
	h.factor = make(linalg.Triangle, h.n)
	h.factorRows = append(h.factorRows[:0], h.gram...)
	for i := range h.n {
		row := h.factorRows.row(i)
		square := row[i]
		linalg.AddScaled(row, sums[:i+1], -sums[i]/total) // centering: Σ w·x·y - (Σ w·x)·(Σ w·y) / Σ w
		diagonal := 1.0
		if share := -h.dataShares[i]; share > 0 {
			// A regular column is scaled as if its variance were exactly 1, and is not damped. 1 - share is the
			// penalty's part of its diagonal element.
			scales[i] = math.Sqrt(share / total)
			diagonal = float64(row[i]*scales[i]*scales[i]) + (1 - share) + jitter
		} else if square > 0 {
			// Dividing by more than the column's centered sum of squares shrinks its correlations. A column that the
			// sample lacks keeps the scale 0, and so has none.
			damping := h.damping + pseudoRows/counts[i] + float64(tailDamping*tail*max(0, 1-counts[i]/counts[h.n]))
			scales[i] = math.Sqrt(h.dataShares[i] / (row[i] + float64(square*damping)))
		}
		for j := range i {
			row[j] *= scales[i] * scales[j]
		}
		row[i] = diagonal
		h.factor[i] = row
	}
	// Linearly dependent columns would get no step, and their weights would never move. Fall back to the diagonal
	// preconditioner. Factor computes the Cholesky factor in place, and returns the columns that depend on earlier
	// ones.
	if dependent := h.factor.Factor(0); dependent != nil {
		for i, row := range h.factor {
			clear(row)
			row[i] = 1
		}
	}
}
