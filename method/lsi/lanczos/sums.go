package lanczos

import (
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/storage/record"
)

// This file computes the sums over all rows of the basis from which worker 0 decides, such as VᵀW and WᵀW. Each range
// adds up its own rows in partialSums, and attaches the result to worker 0's pull. Worker 0 adds the ranges' results in
// mergeSums. Both follow one binary tree (linalg.TreeSum) over leaves of leafRows = 256 rows, and ranges begin at
// multiples of that. So the total has the same bits with any number of ranges and cores.
//
// V (t.block) is the Lanczos basis, with t.m columns in blocks of Block. W (t.work) is the product of AᵀA with its last
// block, for the data matrix A. Both have a row for each column of the data, and a range has t.rows of them from
// t.firstRow on. A term is one of the sums, and sumCount tells their number. Which they are depends on the round of the
// epoch, its phase:
//
//   - Phase 0 is the pass over the data. It has sums only in an update of an earlier model (update.go). They involve
//     the panel, which is the vectors that the pass multiplies.
//   - Phases 1 and 2 each orthogonalize W: first against the last blocks of V, and then against all. illConditioned
//     says that phase 1 has left W far from orthonormal.
//   - In stageMeasure, after the iteration, they check the resulting vectors X (t.vectors) instead. W is then AᵀA·X,
//     and both have Topics columns.

// These divide the work of partialSums. They trade parallelism against memory, and do not change the result.
const (
	// leavesPerTask is the number of adjacent leaves that one goroutine adds up.
	leavesPerTask = 4
	// maxPendingSums is the most sums of tasks that are in memory at the same time, which also bounds the cores in use.
	maxPendingSums = 32
	// maxPendingTerms lowers that number, to no less than 2, if the sums would have more elements, or 32 MiB.
	maxPendingTerms = 4 << 20
)

// partialSums returns the range's sums for the current round (linalg.TreeSum.Append). They are valid until the next
// call. panel is needed only in phase 0 of an update.
func (t *rangeState) partialSums(panel []float32) []float64 {
	// position is how far the method has come, with its stage and the size of V. It is the same on all ranges.
	terms := t.method.sumCount(t.position, t.phase())
	t.tree.Reset(terms)
	// Leaves and tasks are numbered over the rows of all ranges. The loop takes pending tasks at a time, from the task
	// with the number from on.
	first, end := t.firstRow/leafRows, (t.firstRow+t.rows+leafRows-1)/leafRows
	pending := min(maxPendingSums, max(2, maxPendingTerms/terms))
	for from := first / leavesPerTask; from*leavesPerTask < end; from += pending {
		n := min(pending, (end+leavesPerTask-1)/leavesPerTask-from)
		// The second argument estimates the work, so that a small one stays on one core.
		parallel.Do(n, n*leavesPerTask*leafRows*terms/8, func(i int) {
			s := t.scratch.Get().(*leafScratch)
			defer t.scratch.Put(s)
			s.tree.Reset(terms)
			for leaf := max(first, (from+i)*leavesPerTask); leaf < min(end, (from+i+1)*leavesPerTask); leaf++ {
				s.terms = buffer.Zeros(s.terms, terms)
				lo := leaf*leafRows - t.firstRow
				t.addTerms(s, panel, lo, min(t.rows, lo+leafRows))
				s.tree.Add(leaf, s.terms)
			}
			t.sums[i] = s.tree.Append(t.sums[i][:0])
		})
		for _, some := range t.sums[:n] {
			if err := t.tree.Merge(some); err != nil {
				panic(err) // cannot happen, since TreeSum.Append wrote them
			}
		}
	}
	t.treeParts = t.tree.Append(t.treeParts[:0])
	return t.treeParts
}

// addTerms adds the share of rows lo to hi-1 in this phase's sums to s.terms. While the method iterates, these are the
// products of W with blocks of V, followed by WᵀW. The products are in float32 in phase 2, where they are small, unless
// W is ill-conditioned.
func (t *rangeState) addTerms(s *leafScratch, panel []float32, lo, hi int) {
	b := t.method.Block
	square := t.method.Block * t.method.Block
	terms := s.terms
	if t.phase() == 0 {
		t.addEarlierTerms(s, panel, lo, hi)
		return
	}
	if t.stage == stageMeasure {
		t.addMeasured(s, lo, hi)
		return
	}
	s.w = linalg.AppendDoubles(s.w[:0], t.work[lo*b:hi*b])
	// terms has a b×b matrix for each block of V that W is orthogonalized against, and then one for WᵀW. So its length
	// tells how many of the last blocks these are, which in phase 2 is all of them.
	if t.phase() == 1 || t.illConditioned { // the terms are those of the last blocks, and of W
		for i := t.m/b - (len(terms)/square - 1); i < t.m/b; i++ {
			linalg.AddMulTransposed(terms[:square], t.block(i, lo, hi), b, b, s.w, b)
			terms = terms[square:]
		}
	} else {
		s.singles = buffer.Resize(s.singles, square)
		for i := range t.m / b {
			linalg.MulTransposedSingles(s.singles, t.block(i, lo, hi), b, t.work[lo*b:hi*b], b)
			linalg.AppendDoubles(terms[:0], s.singles)
			terms = terms[square:]
		}
	}
	linalg.AddMulTransposed(terms, s.w, b, b, s.w, b)
}

// addMeasured adds the share of rows lo to hi-1 in the sums of stageMeasure. In phase 1 those are x², x·w, w² and x³
// for each column of X, and in phase 2 they are XᵀX, XᵀW and WᵀW.
func (t *rangeState) addMeasured(s *leafScratch, lo, hi int) {
	k := t.method.Topics
	terms := s.terms
	if t.phase() == 2 {
		// Phase 2 has sums only if worker 0 has asked to examine X, to see whether combinations of its columns are
		// better.
		x := t.vectors[lo*k : hi*k]
		s.w = linalg.AppendDoubles(s.w[:0], x)
		linalg.AddMulTransposed(terms[:k*k], x, k, k, s.w, k)
		s.w = linalg.AppendDoubles(s.w[:0], t.work[lo*k:hi*k])
		linalg.AddMulTransposed(terms[k*k:2*k*k], x, k, k, s.w, k)
		linalg.AddMulTransposed(terms[2*k*k:], s.w, k, k, s.w, k)
		return
	}
	// The first three give each topic's squared singular value, the Rayleigh quotient θ = xw/xx, and its residual
	// ‖w - θ·x‖/‖x‖ = √(ww/xx - θ²), which is 0 for an exact eigenvector. The sign of a singular vector is arbitrary,
	// and the sum of cubes picks the one that makes its heaviest elements positive.
	xx := terms[:k]
	xw := terms[k : 2*k]
	ww := terms[2*k : 3*k]
	cubes := terms[3*k : 4*k]
	for r := lo; r < hi; r++ {
		w := t.work[r*k : (r+1)*k]
		for i, v := range t.vectors[r*k : (r+1)*k] {
			x := float64(v)
			y := float64(w[i])
			xx[i] += float64(x * x)
			xw[i] += float64(x * y)
			ww[i] += float64(y * y)
			cubes[i] += float64(float64(x*x) * x)
		}
	}
}

// mergeSums adds the partial sums at the start of the ranges' attachments, which are the data in their responses to
// worker 0's pull. A float64 takes two of their words. It also returns what follows them in the attachment of the first
// range. The error is Invalid.
func mergeSums(terms int, attachments [][]float32) (totals []float64, rest []float32, err error) {
	sum := linalg.NewTreeSum(terms)
	var parts []float64
	for id, words := range attachments {
		var n int
		// An attachment begins with n, the number of float64s in its partial sums. Cut decodes that, and returns the
		// rest.
		words, err := record.Fields{&n}.Cut(words)
		if err != nil || n < 0 || n > len(words)/2 {
			return nil, nil, param.Errorf(param.Invalid, "range %d: the response has too few partial sums", id)
		}
		parts = linalg.FromWords(parts[:0], words[:2*n])
		if err := sum.Merge(parts); err != nil {
			return nil, nil, param.Errorf(param.Invalid, "range %d: %w", id, err)
		}
		if id == 0 {
			rest = words[2*n:]
		}
	}
	return sum.Total(), rest, nil
}
