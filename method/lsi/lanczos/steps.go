package lanczos

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
)

// This file has the steps by which a range carries out worker 0's decisions on its rows of the basis V, the product W
// and the Ritz vectors X. rangeState.Apply calls project and applyDecision in phases 1 and 2 of the iteration, and
// measure in stageMeasure. Each step multiplies the rows by small matrices that worker 0 has pushed
// (rangeState.pushed), so no range needs the rows of another.
//
// The method finds the leading eigenvectors of AᵀA, for the data matrix A. V is orthonormal, and has t.m columns in
// blocks of b = Block. In phase 0 of an epoch, which has three rounds, workers compute W = AᵀA·P for the last block P,
// the panel. Phases 1 and 2 each subtract from W its part within V, with the coefficients H or H', and orthonormalize
// the rest by a b×b matrix S or S'. Phase 1 subtracts only along N, the last t.near columns of V, and its S is the
// inverse of a Cholesky factor R. That is, H = NᵀW, and R is upper triangular with RᵀR ≈ WᵀW - HᵀH, the Gram matrix of
// W - N·H. Phase 2 repeats this with all of V, since rounding leaves one projection inaccurate where most of W cancels.
//
//   - T = VᵀAᵀAV is stored by the first range alone. Its eigenvectors combine the columns of V into Ritz vectors, which
//     approximate those of AᵀA. A ritzPairs.combination is the m×n matrix of such coefficients, followed by a row with
//     the n eigenvalues.
//   - A column of V is empty, or all zeros, if its product depended on the others. illConditioned says that phase 1 has
//     left W far from orthonormal.
//   - The range's rows of V are in t.basis, those of W in t.work, and those of X, which has a Ritz vector for each
//     topic, in t.vectors.
//   - A cycle is an iteration and its measurement. The V of a later cycle begins with the vectors that have converged,
//     which are locked: they no longer change.

// leafScratch is the working memory with which one goroutine processes a leaf: a group of leafRows consecutive rows of
// the range's matrices, which is the unit of both parallel work and summation.
type leafScratch struct {
	// w has the leaf's rows of a matrix, usually W, in float64.
	w []float64
	// product has the result of a multiplication, before it is rounded.
	product []float64
	// singles has the result of a multiplication in float32.
	singles []float32
	// terms has the sums over the rows of one leaf.
	terms []float64
	// tree adds these sums for the adjacent leaves of a task.
	tree linalg.TreeSum
}

// project replaces W by (W - N·H)·S. It is the step of phase 1, for which worker 0 pushes H, S and R. The first range
// stores H and R, from which worker 0 computes the new columns of T in phase 2.
func (t *rangeState) project() {
	b := t.method.Block
	far := t.m - t.near
	h := t.pushed[:t.near*b]
	s := t.pushed[t.near*b : (t.near+b)*b]
	r := t.pushed[(t.near+b)*b:]
	if t.isFirst {
		copy(t.solverState.r, r)
		clear(t.solverState.h)
		copy(t.solverState.h[far*b:], h)
	}
	t.illConditioned = t.decision.illConditioned
	t.subtractPrecisely(far/b, h, s)
}

// subtractPrecisely replaces W by (W - N·h)·s in float64, where N has the blocks of V from first on.
func (t *rangeState) subtractPrecisely(first int, h, s []float64) {
	b := t.method.Block
	negative := negated(h)
	t.eachLeaf(func(x *leafScratch, lo, hi int) {
		x.w = linalg.AppendDoubles(x.w[:0], t.work[lo*b:hi*b])
		for i := range t.m/b - first {
			linalg.AddMul(x.w, t.block(first+i, lo, hi), b, b, negative[i*b*b:(i+1)*b*b], b)
		}
		x.scale(t.work[lo*b:hi*b], s, b)
	})
}

// scale sets rows to the product of x.w and the b×b matrix s.
func (x *leafScratch) scale(rows []float32, s []float64, b int) {
	x.product = buffer.Zeros(x.product, len(x.w))
	linalg.AddMul(x.product, x.w, b, b, s, b)
	linalg.Round(rows, x.product)
}

// eachLeaf calls f with the bounds of each leaf of the rows, on all cores.
func (t *rangeState) eachLeaf(f func(s *leafScratch, lo, hi int)) {
	parallel.Spans(t.rows, leafRows, t.rows*t.method.Block*t.method.Block, func(lo, hi int) {
		s := t.scratch.Get().(*leafScratch)
		defer t.scratch.Put(s)
		f(s, lo, hi)
	})
}

// applyDecision is the step of phase 2 of the iteration. Worker 0 has pushed H', S' and the panel's columns of T, and
// for the actions restart and finish a ritzPairs.combination. With finish, the iteration is over, and the Ritz vectors
// X replace the basis. Otherwise (W - V·H')·S' becomes the next block of V, and so the next panel. With restart, the
// basis is first shrunk to make room for it.
func (t *rangeState) applyDecision() {
	b := t.method.Block
	m := t.m
	action := t.decision.action
	rest := t.pushed
	h := rest[:m*b]
	s := rest[m*b : (m+b)*b]
	columns := rest[(m+b)*b : (2*m+b)*b]
	rest = rest[(2*m+b)*b:]
	// V has room for capacity() columns, which is also the row stride of T. That is the method's Basis plus extra,
	// which worker 0 raises from 0 if convergence is slow. enlarge then moves V and T to larger memory.
	t.enlarge(t.decision.extra)
	if t.isFirst {
		t.method.extendT(t.solverState.t, t.capacity(), m, columns)
	}
	if action == finish {
		t.vectors = make([]float32, t.rows*t.method.Topics)
		t.combine(rest, t.method.Topics, func(lo, hi, column int, part []float32) {
			for r := range hi - lo {
				copy(t.vectors[(lo+r)*t.method.Topics+column:(lo+r+1)*t.method.Topics], part[r*b:(r+1)*b])
			}
		})
		t.stage = stageMeasure
		t.m = 0
		t.near = 0
		t.basis = nil
		t.releaseWork()
		return
	}
	if t.illConditioned {
		t.subtractPrecisely(0, h, s)
	} else {
		t.subtract(h, s)
	}
	// empty has a flag for each column of the panel. A zero on the diagonal of S' marks an empty one of the next.
	empty := t.solverState.empty
	if action == restart {
		t.restart(rest)
	} else if !slices.Contains(empty, false) { // the next panel replaces a wholly empty one
		t.m -= b
	}
	copy(t.block(t.m/b, 0, t.rows), t.work)
	for j := range empty {
		empty[j] = s[j*b+j] == 0
	}
	t.m += b
	// The next product is nearly orthogonal to all but the last two blocks, unless something has broken the Lanczos
	// recurrence. Then phase 1 must project out all of V. It always does so in the cycles after the first, which
	// t.precise marks because their workers push float64.
	t.near = min(t.m, 2*b)
	if action == restart || t.precise || t.illConditioned || slices.Contains(empty, true) {
		t.near = t.m
	}
}

// subtract replaces W by (W - V·h)·s. The projection is in float32, which is enough because h is small after phase 1.
func (t *rangeState) subtract(h, s []float64) {
	b := t.method.Block
	negative := linalg.Singles(negated(h))
	t.eachLeaf(func(x *leafScratch, lo, hi int) {
		rows := t.work[lo*b : hi*b]
		for i := range t.m / b {
			linalg.AddMulSingles(rows, t.block(i, lo, hi), b, negative[i*b*b:(i+1)*b*b], b)
		}
		x.w = linalg.AppendDoubles(x.w[:0], rows)
		x.scale(rows, s, b)
	})
}

// combine computes V·y for an m×n matrix y. It calls put with rows lo to hi-1 of the result, Block columns at a time.
// put may overwrite those rows of the basis.
func (t *rangeState) combine(y []float64, n int, put func(lo, hi, column int, part []float32)) {
	b := t.method.Block
	parts := (n + b - 1) / b
	weights := make([]float32, parts*t.m*b) // y in parts of Block columns; columns beyond n are 0
	for i := range t.m {
		for j, x := range y[i*n : (i+1)*n] {
			weights[(j/b*t.m+i)*b+j%b] = float32(x)
		}
	}
	t.eachLeaf(func(s *leafScratch, lo, hi int) {
		size := (hi - lo) * b
		s.singles = buffer.Zeros(s.singles, parts*size)
		leaf := s.singles
		for part := range parts {
			for i := range t.m / b {
				square := weights[(part*t.m+i*b)*b:][:b*b]
				linalg.AddMulSingles(leaf[part*size:(part+1)*size], t.block(i, lo, hi), b, square, b)
			}
		}
		for part := range parts {
			put(lo, hi, part*b, leaf[part*size:(part+1)*size])
		}
	})
}

// restart replaces the basis by the Ritz vectors, and T by their eigenvalues. rest is a ritzPairs.combination. Keeping
// many vectors is what makes the restart thick: it frees columns of the basis, and loses little of the progress.
func (t *rangeState) restart(rest []float64) {
	// n is the number of vectors that are kept, in whole blocks: about the topics and a quarter to a half of the other
	// columns. t.position has the sizes of the basis, such as t.m and t.extra.
	n := t.method.restartSize(t.position)
	b := t.method.Block
	t.combine(rest, n, func(lo, hi, column int, part []float32) { copy(t.block(column/b, lo, hi), part) })
	t.setEigenvalues(rest[t.m*n:])
	t.m = n
}

// setEigenvalues makes T a diagonal matrix.
func (t *rangeState) setEigenvalues(values []float64) {
	if t.isFirst {
		clear(t.solverState.t)
		for i, v := range values {
			t.solverState.t[i*t.capacity()+i] = v
		}
	}
}

// measure handles phases 1 and 2 of stageMeasure, in which W is AᵀA·X and so shows how close X is to eigenvectors. Two
// fields change their meaning in this stage: t.near counts the columns of W that passes have computed, and t.m is
// Topics while X is examined, and otherwise 0. convergence.go has worker 0's criteria in full.
//
// In phase 1, worker 0 pushes the sums of x², x·w, w² and x³ for each column x of X and w of W. They give the singular
// values √θ, with θ = x·w / x·x, the residuals ‖w - θ·x‖/‖x‖, and the signs that make each sum of cubes positive. The
// action is accept if all residuals meet the tolerance, or if the iteration has run out of passes. Otherwise it is
// examine: the ranges then sum XᵀX, XᵀW and WᵀW, from which worker 0 finds the best vectors that X and W can give.
//
// In phase 2, the method ends if X was not examined, or if worker 0 accepts it because it is good enough or cannot be
// improved. Otherwise worker 0 pushes the two k×k matrices for improve, and the k eigenvalues. With the action refine,
// the improved X is measured again. With relock, some topics have yet to be found, so another cycle begins, in which
// the first decision.locked columns are locked.
func (t *rangeState) measure() {
	switch k := t.method.Topics; {
	case t.phase() == 1:
		var signs []float32
		t.measured, signs = t.method.singularValues(t.pushed)
		for row := range slices.Chunk(t.vectors, k) {
			linalg.Multiply(row, row, signs)
		}
		if t.decision.action == examine {
			t.m = k
			for row := range slices.Chunk(t.work, k) {
				linalg.Multiply(row, row, signs)
			}
		}
	case t.m == 0 || t.decision.action == accept:
		t.stage = stageDone
		t.releaseWork()
	default:
		t.improve(t.pushed[:k*k], t.pushed[k*k:2*k*k])
		t.m = 0
		t.near = 0
		if t.decision.action == relock {
			t.beginCycle(t.pushed[2*k*k:][:t.decision.locked])
		}
	}
}

// improve replaces X by X·ofX + W·ofW. Worker 0 has chosen these k×k matrices (subspace.improvement) so that they
// rotate X to the Ritz vectors within its span, give the converged ones a step of the power method, and orthonormalize
// the result. That step needs AᵀA·X, which is W, and shrinks the errors along much smaller eigenvectors.
func (t *rangeState) improve(ofX, ofW []float64) {
	k := t.method.Topics
	t.eachLeaf(func(s *leafScratch, lo, hi int) {
		x := t.vectors[lo*k : hi*k]
		s.product = buffer.Zeros(s.product, len(x))
		linalg.AddMul(s.product, x, k, k, ofX, k)
		linalg.AddMul(s.product, t.work[lo*k:hi*k], k, k, ofW, k)
		linalg.Round(x, s.product)
	})
}

// beginCycle locks the first columns of X, which have the given eigenvalues. The new basis ends with an empty panel, so
// the next epoch continues it with random directions.
func (t *rangeState) beginCycle(values []float64) {
	l := t.method
	b := t.method.Block
	n := len(values)
	t.releaseWork()
	t.basis = make([]float32, t.rows*t.capacity())
	for row := range t.rows {
		for from := 0; from < n; from += b {
			copy(t.block(from/b, row, row+1), t.vectors[row*l.Topics:][from:n])
		}
	}
	m := (n+b-1)/b*b + b
	t.vectors = nil
	t.position = position{stage: stageIterate, m: m, near: m, locked: n, extra: t.extra, precise: true}
	t.solverState.empty = slices.Repeat([]bool{true}, b)
	t.setEigenvalues(values)
}
