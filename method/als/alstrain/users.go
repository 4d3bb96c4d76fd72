package alstrain

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
)

// Conjugate gradients for a user end when ‖residual‖² ≤ tolerance·‖x‖². The Hessian is at least the identity in the
// whitened basis, so ‖residual‖² bounds how far the user's loss is above its minimum. Training can be rough, since the
// next epoch solves the users again.
const (
	trainingTolerance = 1e-2
	finalTolerance    = 1e-7
)

// whitenedItems are the item vectors Y in a basis where YᵀY + l2·I is the identity. The matrix of a user's normal
// equations then differs from the identity only by the user's own events. Conjugate gradients from 0 thus need few
// steps, and no product with a dense matrix.
type whitenedItems struct {
	settings
	set     *itemSet
	vectors []float32 // of the items of set
	gram    square    // YᵀY of all items, before whitening
	basis   square
}

// whiten converts the vectors of a set to the whitened basis, and keeps them in dst, which may be vectors itself.
func whiten(o settings, gram square, set *itemSet, dst, vectors []float32) *whitenedItems {
	y := &whitenedItems{settings: o, set: set, vectors: dst, gram: gram}
	_, y.basis = y.gram.factor(o.L2)
	transform(dst, vectors, y.basis)
	return y
}

// trainUsers solves the vectors of a group's users in the whitened basis, and returns their Gram matrix and loss.
// Worker 0 also adds the items' Gram matrix, so that it counts once.
func (y *whitenedItems) trainUsers(g *group) *sums {
	width, losses, result := y.width(), make([]float64, g.users()/blockRows+1), newSums(y.Rank)
	result.users = gramOf(g.users(), y.Rank, func(lo, hi int) []float32 {
		losses[lo/blockRows] = y.solveUsers(g, lo, hi, trainingTolerance)
		return g.vectors[lo*width : hi*width]
	})
	result.loss = linalg.Sum(losses) + y.penalty(g)
	if g.worker == 0 {
		copy(result.items, y.gram)
	}
	return result
}

// finishUsers solves the vectors of a group's users in the basis of the saved model, and returns their loss.
func (y *whitenedItems) finishUsers(g *group, tolerance float64) float64 {
	losses := make([]float64, g.users()/blockRows+1)
	parallel.Spans(g.users(), blockRows, 16*len(g.vectors), func(lo, hi int) {
		losses[lo/blockRows] = y.solveUsers(g, lo, hi, tolerance)
	})
	transform(g.vectors, g.vectors, y.basis.transposed())
	return linalg.Sum(losses) + y.penalty(g)
}

// penalty returns the L2 penalty of the items for the group of worker 0, and 0 for the others, so that it counts once.
func (y *whitenedItems) penalty(g *group) float64 {
	if g.worker != 0 {
		return 0
	}
	return float64(y.L2 * y.gram.trace())
}

// solveUsers solves the vectors of a group's users from lo up to hi in the whitened basis, and returns their loss.
func (y *whitenedItems) solveUsers(g *group, lo, hi int, tolerance float64) (loss float64) {
	s, width := y.newUserSolver(tolerance), y.width()
	var rows []uint32
	for u := lo; u < hi; u++ {
		from, to := g.train.offsets[u], g.train.offsets[u+1]
		loss += s.solve(row(g.vectors, u, width), y.set.rows(&rows, g.train.items[from:to]), g.extra[from:to])
	}
	return loss
}

// userSolver has the memory for solving one user at a time.
type userSolver struct {
	table           []float32
	tolerance       float64
	r, p, q         []float32
	scores, changes []float32 // for each of the user's items y: the score y·x, and its change y·p per unit step
}

func (y *whitenedItems) newUserSolver(tolerance float64) *userSolver {
	width := y.width()
	return &userSolver{table: y.vectors, tolerance: tolerance, r: make([]float32, width), p: make([]float32, width), q: make([]float32, width)}
}

// solve sets x to the vector of a user whose items have the confidences 1 + extra, and returns the user's loss.
func (s *userSolver) solve(x []float32, items []uint32, extra []float32) (loss float64) {
	clear(x)
	if len(items) == 0 {
		return 0
	}
	width, n := len(x), padded(len(items))
	s.scores, s.changes = slices.Grow(s.scores[:0], n)[:n], slices.Grow(s.changes[:0], n)[:n]
	clear(s.scores)
	for j, w := range extra {
		s.changes[j] = 1 + w
	}
	confidences := linalg.SparseRows{N: 1, Step: 1, Bounds: []uint32{0, uint32(len(items))}, Index: items, Values: s.changes[:len(items)]}
	linalg.MulRows(linalg.Strided{Data: s.r, Stride: width}, confidences, linalg.Strided{Data: s.table, Stride: width}, width)
	copy(s.p, s.r)
	// In the whitened basis, ‖x‖² equals the user's L2 penalty plus the squared scores of all items. That would be the
	// whole loss of a user without events.
	for rr, step := linalg.DotSingles(s.r, s.r), 0; rr > s.tolerance*loss && step < 4*width; step++ {
		var length float32
		copy(s.q, s.p)
		addUserProduct(s.q, s.p, s.table, items, extra, s.changes)
		length, rr = conjugateStep(x, s.r, s.p, s.q, rr, 1)
		linalg.Axpy(s.scores, s.scores, s.changes, length)
		loss = linalg.DotSingles(x, x)
	}
	// For an item with events, the loss is (1+w)·miss² instead of score². The difference is w·miss² + miss - score.
	for j, w := range extra {
		miss := 1 - s.scores[j]
		loss += float64(float32(w*miss*miss) + miss - s.scores[j])
	}
	return loss
}
