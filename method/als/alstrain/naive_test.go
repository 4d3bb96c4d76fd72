package alstrain

import (
	"math"
	"testing"

	"gonum.org/v1/gonum/mat"

	"parley/internal/linalg"
	"parley/method/als"
)

// naive is alternating least squares on dense matrices of float64.
type naive struct {
	l2      float64
	weights mat.Matrix // [users, items]: the summed weight of the events
	extra   func(weight float64) float64
}

func newNaive(o settings, weights mat.Matrix) *naive {
	return &naive{o.L2, weights, func(weight float64) float64 {
		return o.Alpha * map[string]float64{als.Linear: weight, als.Log: math.Log1p(weight), als.Binary: 1}[o.Confidence]
	}}
}

// transposed returns the problem in which users and items have changed places.
func (n *naive) transposed() *naive { return &naive{n.l2, n.weights.T(), n.extra} }

func (n *naive) pair(user, item int) (confidence, preference float64) {
	if weight := n.weights.At(user, item); weight > 0 {
		return 1 + n.extra(weight), 1
	}
	return 1, 0
}

// equations returns the normal equations a·x = b of a user.
func (n *naive) equations(user int, items *mat.Dense) (a *mat.Dense, b *mat.VecDense) {
	count, rank := items.Dims()
	a, b = mat.NewDense(rank, rank, nil), mat.NewVecDense(rank, nil)
	for j := range rank {
		a.Set(j, j, n.l2)
	}
	for i := range count {
		confidence, preference := n.pair(user, i)
		a.RankOne(a, confidence, items.RowView(i), items.RowView(i))
		b.AddScaledVec(b, confidence*preference, items.RowView(i))
	}
	return a, b
}

// solve returns the best users for some items.
func (n *naive) solve(t *testing.T, items *mat.Dense) *mat.Dense {
	count, _ := n.weights.Dims()
	users := mat.NewDense(count, items.RawMatrix().Cols, nil)
	for u := range count {
		check(t, users.RowView(u).(*mat.VecDense).SolveVec(n.equations(u, items)))
	}
	return users
}

func (n *naive) loss(users, items *mat.Dense) float64 {
	loss, scores := n.l2*(math.Pow(users.Norm(2), 2)+math.Pow(items.Norm(2), 2)), product(users, items.T())
	for u := range users.RawMatrix().Rows {
		for i, score := range scores.RawRowView(u) {
			confidence, preference := n.pair(u, i)
			loss += confidence * (preference - score) * (preference - score)
		}
	}
	return loss
}

// descend returns the items after two steps of conjugate gradients, which the Hessian of an item without events
// preconditions. The whole move is multiplied by relaxation. An item that has settled takes no second step.
func (n *naive) descend(t *testing.T, users, items *mat.Dense, relaxation float64) *mat.Dense {
	count, rank := items.Dims()
	shared, result := product(users.T(), users), mat.DenseCopyOf(items)
	for j := range rank {
		shared.Set(j, j, shared.At(j, j)+n.l2)
	}
	for i := range count {
		a, r := n.transposed().equations(i, users)
		y := result.RowView(i).(*mat.VecDense)
		var p, q, z mat.VecDense
		q.MulVec(a, y)
		r.SubVec(r, &q)
		check(t, z.SolveVec(shared, r))
		p.CloneFromVec(&z)
		for range 2 {
			q.MulVec(a, &p)
			before := mat.Dot(r, &z)
			length := before / mat.Dot(&p, &q)
			y.AddScaledVec(y, relaxation*length, &p)
			r.AddScaledVec(r, -length, &q)
			check(t, z.SolveVec(shared, r))
			if mat.Dot(r, &z) <= settledShare*length*before {
				break
			}
			p.AddScaledVec(&z, mat.Dot(r, &z)/before, &p)
		}
	}
	return result
}

// balanced returns the factors of the least norm that have the same product: the singular vectors of that product, each
// times the root of its singular value.
func balanced(t *testing.T, users, items *mat.Dense) (x, y *mat.Dense) {
	var svd mat.SVD
	if !svd.Factorize(product(users, items.T()), mat.SVDThin) {
		t.Fatal("the SVD has failed")
	}
	var u, v mat.Dense
	svd.UTo(&u)
	svd.VTo(&v)
	roots := mat.NewDense(u.RawMatrix().Cols, items.RawMatrix().Cols, nil)
	for j, value := range svd.Values(nil)[:items.RawMatrix().Cols] {
		roots.Set(j, j, math.Sqrt(value))
	}
	return product(&u, roots), product(&v, roots)
}

func product(a, b mat.Matrix) *mat.Dense {
	var c mat.Dense
	c.Mul(a, b)
	return &c
}

// matrixOf converts padded vectors.
func matrixOf(vectors []float32, rank int) *mat.Dense {
	return mat.NewDense(len(vectors)/padded(rank), rank, linalg.Doubles(restride(vectors, padded(rank), rank)))
}

// distance returns how much two matrices differ, relative to the second.
func distance(got, want mat.Matrix) float64 {
	var difference mat.Dense
	difference.Sub(got, want)
	return difference.Norm(2) / mat.Norm(want, 2)
}
