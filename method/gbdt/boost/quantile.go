package boost

import (
	"cmp"
	"math"

	"parley/internal/linalg"
)

// The quantile loss has no curvature, so its gradients only choose the splits. An extra round then replaces ("renews")
// the value of each leaf by the quantile of its rows' residuals (Friedman, "Greedy function approximation", 2001).

// residualHistogram sums the rows' weights, in fixed point, by residual. The middle bin has the residuals that are
// smaller in magnitude than leastResidual. On either side of it the bins are logarithmic, four per power of two.
type residualHistogram [2*residualBins + 1]int64

// Shifting a float64 right by residualShift leaves its exponent and two bits of its mantissa, hence four bins per power
// of two. residualBins bins thus cover magnitudes from 2⁻²⁴ to 2⁴⁰, in units of setup.Spread.
const residualBins, leastResidual, residualShift = 256, 0x1p-24, 50

func (h *residualHistogram) add(residual float64, weight int64) {
	bin := int(math.Float64bits(math.Abs(residual))>>residualShift) - int(math.Float64bits(leastResidual)>>residualShift) + 1
	bin = max(0, min(bin, residualBins))
	if residual < 0 {
		bin = -bin
	}
	h[residualBins+bin] += weight
}

// quantile returns the weighted q-quantile of the residuals, interpolated linearly within its bin.
func (h *residualHistogram) quantile(q float64) float64 {
	total, below := linalg.Sum(h[:]), int64(0)
	target, bin := float64(q*float64(total)), 0
	for ; bin < len(h)-1 && float64(below+h[bin]) < target; bin++ {
		below += h[bin]
	}
	if total == 0 || bin == residualBins {
		return 0
	}
	share, sign := (target-float64(below))/float64(h[bin]), 1.0
	if bin < residualBins {
		bin, share, sign = 2*residualBins-bin, 1-share, -1
	}
	edge := math.Float64bits(leastResidual) + uint64(bin-residualBins-1)<<residualShift
	return sign * math.Float64frombits(edge+uint64(max(0, share)*(1<<residualShift)))
}

// renew sets the tree's leaf values from the first elements of quantiles, and returns the elements that remain for the
// following trees. To enforce monotone constraints, it gives each inner node the weighted mean of its children, and
// then clamps the values from the root down. After a line search, the elements are multiples of the values so far.
func (g *grower) renew(quantiles []float64) []float64 {
	for _, id := range g.leaves() {
		g.nodes[id].value, quantiles = quantiles[0]*cmp.Or(g.setup.Spread, g.nodes[id].value), quantiles[1:]
	}
	for i := len(g.splits) - 1; i >= 0; i-- {
		left, right := &g.nodes[2*i+1], &g.nodes[2*i+2]
		l, r := left.hessian, right.hessian
		g.nodes[g.splits[i].node].value = (float64(l*left.value) + float64(r*right.value)) / (l + r)
	}
	for i := range g.splits {
		g.constrain(i)
	}
	return quantiles
}

// addResiduals adds the residuals of the in-bag rows of one leaf of k.trees[slot] to a histogram. A row's weight is its
// fixed-point Hessian, since the unweighted Hessians are all 1 for this loss.
func (k *block) addResiduals(histogram *residualHistogram, slot int, g *grower, node int) {
	t, margins := &k.trees[slot], k.marginsOf(g.tree)
	q, perSpread := g.quantizer(), 1/g.setup.Spread
	for _, row := range t.rows(node, inBag) {
		histogram.add((float64(k.labels[row])-margins[row])*perSpread, int64(q.of(t.derivatives[row]).packed-1<<g.shift))
	}
}
