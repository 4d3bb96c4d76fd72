package objective

import (
	"math"
	"math/rand/v2"
	"testing"

	"parley/internal/numeric/metric"
)

// naiveLambdas visits the pairs in the order of their ranks.
func naiveLambdas(g *metric.Group) (gradients, hessians []float64) {
	n := len(g.Scores)
	gradients, hessians = make([]float64, n), make([]float64, n)
	discount := func(rank int) float64 { return 1 / math.Log2(float64(rank+2)) }
	var ideal, total float64
	for rank := range min(n, 30) {
		ideal += float64(g.Gains[rank]) * discount(rank)
	}
	for a := range min(n, 30) {
		for b := a + 1; b < n; b++ {
			good, bad := min(g.At(a), g.At(b)), max(g.At(a), g.At(b))
			lead := float64(g.Scores[good]) - float64(g.Scores[bad])
			weight := float64(g.Gains[good]-g.Gains[bad]) * (discount(a) - discount(b)) / ideal
			if g.Scores[g.At(0)] != g.Scores[g.At(n-1)] {
				weight /= 0.01 + math.Abs(lead)
			}
			wrong := 1 / (1 + math.Exp(lead))
			gradients[good] -= weight * wrong
			gradients[bad] += weight * wrong
			hessians[good] += weight * wrong * (1 - wrong)
			hessians[bad] += weight * wrong * (1 - wrong)
			total += 2 * weight * wrong
		}
	}
	for i := range n {
		gradients[i] *= math.Log2(1+total) / total
		hessians[i] *= math.Log2(1+total) / total
	}
	return gradients, hessians
}

func TestLambdarankAgainstAllPairs(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var got GroupDerivatives
	for _, n := range []int{2, 1100, 7, 30, 31, 90} {
		for _, spread := range []float64{0, 0.2, 10} {
			var g metric.Group
			for i := range n {
				g.Append(float32(math.Round(8*spread*r.NormFloat64())/8), metric.Gain(float32(4-5*i/n)), 1)
			}
			g.Sort()
			lambdarank{}.DeriveGroup(&got, &g)
			gradients, hessians := naiveLambdas(&g)
			expect(t, "gradients", gradients, got.Gradients...)
			expect(t, "Hessians", hessians, got.Hessians...)
		}
	}
}
