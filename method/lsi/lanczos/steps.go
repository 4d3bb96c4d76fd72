package lanczos

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
)

// This file applies worker 0's contributions to a rangeState.

// leafScratch is the working memory with which one goroutine processes a leaf: a group of leafRows consecutive rows of
// the range's matrices, which is the unit of both parallel work and summation.
type leafScratch struct {
	w, product []float64 // the leaf's rows of W, before and after a multiplication
	singles    []float32
	terms      []float64 // the sums over the rows of one leaf
	tree       linalg.TreeSum
}

// leaf returns scratch memory, which the caller puts back into the pool.
func (t *rangeState) leaf() *leafScratch {
	if s, _ := t.scratch.Get().(*leafScratch); s != nil {
		return s
	}
	return new(leafScratch)
}

// project replaces W by (W - N·H)·S.
func (t *rangeState) project() {
	b, far := t.method.Block, t.m-t.near
	h, s, r := t.pushed[:t.near*b], t.pushed[t.near*b:(t.near+b)*b], t.pushed[(t.near+b)*b:]
	if t.first {
		copy(t.solverState.r, r)
		clear(t.solverState.h)
		copy(t.solverState.h[far*b:], h)
	}
	negative := negated(h)
	t.leaves(func(x *leafScratch, lo, hi int) {
		x.w = linalg.AppendDoubles(x.w[:0], t.work[lo*b:hi*b])
		for i := range t.near / b {
			linalg.AddMul(x.w, t.block(far/b+i, lo, hi), b, b, negative[i*b*b:(i+1)*b*b], b)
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

func negated(x []float64) []float64 {
	return buffer.Map(x, func(v float64) float64 { return -v })
}

// leaves calls f with the bounds of each leaf of the rows, on all cores.
func (t *rangeState) leaves(f func(s *leafScratch, lo, hi int)) {
	parallel.Spans(t.rows, leafRows, t.rows*t.method.Block*t.method.Block, func(lo, hi int) {
		s := t.leaf()
		defer t.scratch.Put(s)
		f(s, lo, hi)
	})
}

func (t *rangeState) applyDecision() {
	b, m := t.method.Block, t.m
	action, rest := t.decision.action, t.pushed
	h, s, columns := rest[:m*b], rest[m*b:(m+b)*b], rest[(m+b)*b:(2*m+b)*b]
	rest = rest[(2*m+b)*b:]
	if t.first {
		t.solverState.progress = t.decision.progress
		t.method.grow(t.solverState.t, t.method.Basis, m, columns)
	}
	if action == finish {
		t.vectors = make([]float32, t.rows*t.method.Topics)
		t.combine(rest, t.method.Topics, func(lo, hi, column int, part []float32) {
			for r := range hi - lo {
				copy(t.vectors[(lo+r)*t.method.Topics+column:(lo+r+1)*t.method.Topics], part[r*b:(r+1)*b])
			}
		})
		t.position = position{stage: stageMeasure}
		t.basis = nil
		t.releaseWork()
		return
	}
	t.subtract(h, s)
	if action == restart {
		t.restart(rest)
	}
	copy(t.block(t.m/b, 0, t.rows), t.work)
	t.m += b
	t.near = min(t.m, 2*b)
	if action == restart {
		t.near = t.m
	}
}

// subtract replaces W by (W - V·h)·s.
func (t *rangeState) subtract(h, s []float64) {
	b := t.method.Block
	negative := linalg.Singles(negated(h))
	t.leaves(func(x *leafScratch, lo, hi int) {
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
	t.leaves(func(s *leafScratch, lo, hi int) {
		size := (hi - lo) * b
		s.singles = slices.Grow(s.singles[:0], parts*size)
		leaf := s.singles[:parts*size]
		clear(leaf)
		for part := range parts {
			for i := range t.m / b {
				linalg.AddMulSingles(leaf[part*size:(part+1)*size], t.block(i, lo, hi), b, weights[(part*t.m+i*b)*b:][:b*b], b)
			}
		}
		for part := range parts {
			put(lo, hi, part*b, leaf[part*size:(part+1)*size])
		}
	})
}

// restart replaces the basis by the Ritz vectors, and T by their eigenvalues.
func (t *rangeState) restart(rest []float64) {
	n, b, basis := t.method.restartSize(), t.method.Block, t.method.Basis
	t.combine(rest, n, func(lo, hi, column int, part []float32) { copy(t.block(column/b, lo, hi), part) })
	if t.first {
		clear(t.solverState.t)
		for i, v := range rest[t.m*n:] {
			t.solverState.t[i*basis+i] = v
		}
	}
	t.m = n
}

// measure handles phases 1 and 2 of stageMeasure. In phase 1 it stores the singular values and residuals of X, and
// normalizes the signs of X if it is final. In phase 2 it refines X, or ends the method.
func (t *rangeState) measure() {
	switch {
	case t.phase() == 1:
	case t.m == 0:
		t.stage = stageDone
		t.releaseWork()
		return
	default:
		t.improve()
		return
	}
	before := t.measured
	var signs []float32
	t.measured, signs = t.method.measured(t.pushed)
	if t.method.improves(int(t.version)/PhaseRounds, before, t.measured) {
		t.m = t.method.Topics
		return
	}
	for row := range slices.Chunk(t.vectors, t.method.Topics) {
		linalg.Multiply(row, row, signs)
	}
}

// improve replaces X by X·Z, for the Z of Lanczos.rayleighRitz.
func (t *rangeState) improve() {
	k := t.method.Topics
	t.leaves(func(_ *leafScratch, lo, hi int) {
		x := t.vectors[lo*k : hi*k]
		better := make([]float64, len(x))
		linalg.AddMul(better, x, k, k, t.pushed, k)
		linalg.Round(x, better)
	})
	t.m, t.near = 0, 0
}
