package quasinewton

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/record"
)

// headSolver applies the part of the preconditioner that couples the most frequent columns: the inverse of their block of
// the Hessian, scaled to a unit diagonal. All outputs share it.
type headSolver struct {
	n       int
	damping float64 // that all columns have
	gram    packedGram
	// shares has the part of each diagonal element that is not the penalty, when the matrix was last factorized.
	shares []float64
	// solution has y·P·y, and then the solved vector for each output.
	solution []float64
	factor   linalg.Triangle // follows from gram and shares; nil until it is needed
}

func newHeadSolver(n, outputs int) *headSolver {
	h := &headSolver{n: n, damping: jitter, gram: newPackedGram(n), shares: make([]float64, n), solution: make([]float64, 1+n*outputs)}
	if outputs > 1 {
		h.damping = classDamping
	}
	return h
}

func (h *headSolver) fields() record.Fields {
	return record.Fields{[]float64(h.gram), h.shares, h.solution}
}

func (h *headSolver) setGram(words []float32) {
	linalg.FromWords(h.gram[:0], words)
	clear(h.shares)
	h.factor = nil
}

// solve takes y·P·y without correlations, and the entries of the head: its shares, the recursion's vector for each output,
// and likewise the last change y of the gradient. Both vectors are scaled like the matrix.
func (h *headSolver) solve(norm float64, entries []float64) {
	shares, solved := entries[:h.n], h.solution[1:]
	if !slices.EqualFunc(shares, h.shares, similarShares) {
		copy(h.shares, shares)
		h.factor = nil
	}
	if h.factor == nil {
		h.factorize()
	}
	copy(solved, entries[h.n:])
	for at := 0; at < len(solved); at += h.n {
		vector, change := solved[at:][:h.n], entries[h.n+len(solved)+at:][:h.n]
		h.factor.Forward(vector)
		h.factor.Backward(vector)
		norm -= linalg.Dot(change, change)
		h.factor.Forward(change)
		norm += linalg.Dot(change, change)
	}
	h.solution[0] = norm
}

// similarShares reports whether the penalty's part of a diagonal element has changed too little for a new factorization.
func similarShares(a, b float64) bool {
	return (a == 0) == (b == 0) && 1+jitter-min(a, b) <= 2*(1+jitter-max(a, b))
}

const (
	// jitter is added to the unit diagonal. It covers the rounding errors of the Gram matrix.
	jitter = 1e-5
	// classDamping replaces it where classes share the correlations, although each has its own.
	classDamping = 0.05
	// The correlations of a column shrink as if the sample had so many more rows with that column alone.
	pseudoRows = 4
	// Those of sparse columns also shrink by this multiple of the share of all values that are outside of the head. The
	// other columns often span what distinguishes nearly collinear head columns, so both would take the same step.
	tailDamping = 0.25
)

func (h *headSolver) factorize() {
	sums, counts := h.gram.row(h.n), h.gram.row(h.n+1)
	total, scales := max(sums[h.n], math.SmallestNonzeroFloat32), make([]float64, h.n)
	tail := counts[h.n+1] / (meanOf(counts) * float64(len(counts)))
	h.factor = make(linalg.Triangle, h.n)
	for i := range h.n {
		row := slices.Clone(h.gram.row(i))
		square := row[i]
		linalg.AddScaled(row, sums[:i+1], -sums[i]/total)
		if square > 0 {
			damping := h.damping + pseudoRows/counts[i] + float64(tailDamping*tail*max(0, 1-counts[i]/counts[h.n]))
			scales[i] = math.Sqrt(h.shares[i] / (row[i] + float64(square*damping)))
		}
		for j := range i {
			row[j] *= scales[i] * scales[j]
		}
		row[i] = 1
		h.factor[i] = row
	}
	if dependent := h.factor.Factor(0); dependent != nil { // their weights would never move, so use the diagonal alone
		for i, row := range h.factor {
			clear(row)
			row[i] = 1
		}
	}
}
