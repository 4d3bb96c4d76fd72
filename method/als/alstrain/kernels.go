package alstrain

import (
	"math"

	"parley/internal/linalg"
)

// lanes is the number of partial sums in a dot product. All kernels use the same, so that they round alike.
const lanes = 16

// padded rounds up to a multiple of lanes.
func padded(n int) int { return (n + lanes - 1) &^ (lanes - 1) }

// These kernels are replaced at startup by SIMD versions, which give the same bits but do not check bounds.
var (
	addUserProduct  = addUserProductPortable
	addItemProducts = addItemProductsPortable
)

// addUserProductPortable adds the events' part of the product of a user's Hessian and p to q. For each items[j], with
// its vector y in table, it adds weights[j]·(y·p)·y, and stores y·p in scores[j].
func addUserProductPortable(q, p, table []float32, items []uint32, weights, scores []float32) {
	for j, item := range items {
		y := row(table, int(item), len(p))
		scores[j] = dot(y, p)
		linalg.Axpy(q, q, y, weights[j]*scores[j])
	}
}

// addItemProductsPortable adds (weight·(x·p - target) - target)·x to q for each pair of a tile. x is the user's row of
// table, and p and q stand for the item's rows. With target 1, that is the pairs' part of the gradient of half the loss
// at the item vectors p. With target 0, it is their part of the product of the Hessian and p.
func addItemProductsPortable(q, p, table []float32, width int, t tile, target float32) {
	for j, user := range t.users {
		x, sum := row(table, int(user), width), row(q, int(t.items[j]), width)
		score := dot(x, row(p, int(t.items[j]), width))
		linalg.Axpy(sum, sum, x, float32(t.weights[j]*(score-target))-target)
	}
}

func dot(x, y []float32) float32 {
	var s [lanes]float32
	for i, a := range x {
		s[i%lanes] += float32(a * y[i])
	}
	for i := range lanes / 2 {
		s[i] += s[i+lanes/2]
	}
	return ((s[0] + s[1]) + (s[2] + s[3])) + ((s[4] + s[5]) + (s[6] + s[7]))
}

// conjugateStep takes a step of conjugate gradients for A·x = b, where A - I is positive semidefinite. Given q = A·p,
// it updates the direction p and the residual r, whose squared norm is rr. x moves relaxation times as far as the step.
// It returns the length of the step, and the new rr.
func conjugateStep(x, r, p, q []float32, rr float64, relaxation float32) (length float32, next float64) {
	if rr < math.SmallestNonzeroFloat32 {
		return 0, 0
	}
	length = float32(rr / max(rr, linalg.DotSingles(p, q))) // p·q ≥ rr in exact arithmetic, since A ≥ I
	linalg.Axpy(x, x, p, relaxation*length)
	linalg.Axpy(r, r, q, -length)
	next = linalg.DotSingles(r, r)
	linalg.Axpy(p, r, p, float32(next/rr))
	return length, next
}
