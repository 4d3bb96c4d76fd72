package lanczos

import (
	"slices"

	"parley/internal/linalg"
	"parley/ps"
)

// This file has what a range receives from the workers. It checks each contribution, and takes in the sum of a round's
// contributions: the product W, the sums of the columns, or worker 0's decision. server.go explains the notation.

// Accepts implements ps.State. It reports whether a contribution has the length that the round needs, and whether
// worker 0's decision is valid. A float64 takes two words. In stageMean a worker pushes a sum for each row of the
// range, and the total weight of the data, in place of a product. sumCount is the number of sums over all ranges in a
// phase, and without any, worker 0 has nothing to decide.
func (t *rangeState) Accepts(p *ps.Push) bool {
	switch {
	case len(p.Offsets) > 0:
		return false
	case t.stage == stageDone:
		return len(p.Change) == 0
	// Besides the rows, the 2 counts the total weight and the smallness.
	case t.phase() == 0 && t.stage == stageMean:
		return len(p.Change) == 2*(t.rows+2+t.method.sumCount(t.position, 0))
	case t.phase() == 0:
		// panelWidth is Block while the method iterates. productWords is 1, or 2 if precise. The 1 below is the
		// smallness.
		product := t.rows * t.method.panelWidth(t.position) * t.productWords()
		return len(p.Change) == product+2*(1+t.method.sumCount(t.position, 0))
	case t.method.sumCount(t.position, t.phase()) == 0:
		return len(p.Change) == 0
	}
	return t.decodeDecision(p.Change)
}

// Floats returns the part of a contribution that is summed as float32s: the products of phase 0 in the first cycle. All
// else is float64s.
func (t *rangeState) Floats(p *ps.Push) []float32 {
	if t.phase() == 0 && t.stage != stageDone && !t.precise {
		return p.Change[:t.rows*t.method.panelWidth(t.position)]
	}
	return nil
}

// decodeDecision sets decision and pushed from worker 0's contribution, and reports whether that is well formed.
func (t *rangeState) decodeDecision(words []float32) bool {
	words, err := t.decision.fields().Cut(words)
	t.pushed = linalg.FromWords(t.pushed[:0], words)
	return err == nil && len(words) == 2*t.decisionLength() &&
		linalg.FiniteScalar(t.decision.control.progress.residual) &&
		!slices.ContainsFunc(t.pushed, func(x float64) bool { return !linalg.FiniteScalar(x) })
}

// decisionLength returns the number of float64s that must follow worker 0's decision in this round, or -1 if the
// decision is invalid. In stageIterate, the action extend only appends a block to V. restart shrinks V to its best n
// Ritz vectors, and finish makes them X. Both also need the m×n coefficients of these, and a row of their eigenvalues.
// In stageMeasure, accept takes X as the result. refine and relock need two k×k matrices that improve X, and its k
// eigenvalues. After refine X is measured again, and after relock a new cycle begins with d.locked of its columns.
func (t *rangeState) decisionLength() int {
	b := t.method.Block
	k := t.method.Topics
	m := t.m
	n := 2*m*b + b*b // H', S' and the panel's columns of T
	switch d := &t.decision; {
	case t.stage == stageMeasure && t.phase() == 1:
		return 4 * k // the sums for Lanczos.singularValues
	case t.stage == stageMeasure && d.action == accept:
		return 0
	case t.stage == stageMeasure && (d.action == refine || d.action == relock) && 0 <= d.locked && d.locked <= k:
		return (2*k + 1) * k // subspace.improvement
	case t.stage == stageMeasure: // any other action is invalid
	case t.phase() == 1:
		return t.near*b + 2*b*b // H, S and R
	case d.extra < t.extra || d.extra > maxExtraColumns: // invalid
	case d.action == extend:
		return n
	case d.action == restart:
		return n + (m+1)*t.method.restartSize(t.position)
	case d.action == finish:
		return n + (m+1)*k
	}
	return -1
}

// add takes the sum of a round's contributions. In phase 0 that is the column sums of stageMean or the product W, and
// otherwise it is worker 0's decision.
func (t *rangeState) add(p *ps.Push) {
	defer p.Release()
	switch {
	case t.stage == stageDone:
	case t.phase() > 0:
		if len(p.Change) > 0 && t.decodeDecision(p.Change) && t.isFirst {
			t.solverState.control = t.decision.control
		}
	case t.stage == stageMean:
		t.setMean(linalg.FromWords(nil, p.Change))
	case t.stage == stageMeasure:
		t.storeProduct(t.roundedProduct(p.Change))
	default: // W takes over the memory of the contribution
		t.releaseWork()
		t.work = t.roundedProduct(p.Change)
		t.release = p.Done
		p.Done = nil
		// The product of an empty column is 0. A random direction takes its place, so that the basis can go on growing.
		for column, empty := range t.solverState.empty {
			if empty {
				t.randomize(t.work, column)
			}
		}
	}
}

// roundedProduct returns AᵀA·P in float32, from the sum of the contributions to phase 0, which it may overwrite. In an
// update it adds the product of P with the rows that the earlier model stands for (update.go), before it rounds.
func (t *rangeState) roundedProduct(words []float32) []float32 {
	n := t.method.panelWidth(t.position)
	rounded := words[:t.rows*n]
	totals := linalg.FromWords(nil, words[t.rows*n*t.productWords():])
	t.solverState.smallness = max(t.solverState.smallness, totals[0])
	if t.precise {
		rounded = make([]float32, t.rows*n)
	} else if !t.method.Update {
		return rounded
	}
	// In an update, earlier is D·EᵀP, and AddMul below adds E times that. s.w has a leaf's rows of the product in
	// float64.
	earlier := t.earlierCoefficients(totals[1:])
	t.eachLeaf(func(s *leafScratch, lo, hi int) {
		if hi = min(hi, t.columns); lo >= hi {
			return
		}
		if t.precise {
			s.w = linalg.FromWords(s.w[:0], words[2*lo*n:2*hi*n])
		} else {
			s.w = linalg.AppendDoubles(s.w[:0], words[lo*n:hi*n])
		}
		if stride := t.method.stride(); t.method.Update {
			linalg.AddMul(s.w, t.earlier[lo*stride:hi*stride], stride, stride, earlier, n)
		}
		linalg.Round(rounded[lo*n:hi*n], s.w)
	})
	return rounded
}

// storeProduct takes the next columns of W.
func (t *rangeState) storeProduct(columns []float32) {
	k := t.method.Topics
	n := t.method.panelWidth(t.position)
	if t.work == nil {
		t.work = make([]float32, t.rows*k)
	}
	for row := range t.rows {
		copy(t.work[row*k+t.near:], columns[row*n:(row+1)*n])
	}
	t.near += n
}

// releaseWork gives the memory of W back.
func (t *rangeState) releaseWork() {
	if t.release != nil {
		t.release()
	}
	t.work = nil
	t.release = nil
}
