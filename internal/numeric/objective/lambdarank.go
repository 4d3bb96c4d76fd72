package objective

import (
	"math"
	"sort"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
)

// GroupFunction is the Function of a loss with Loss.Ranks, whose derivatives depend on all rows of a group.
type GroupFunction interface {
	// DeriveGroup sets dst to the unweighted derivatives of a sorted group that has different gains.
	DeriveGroup(dst *GroupDerivatives, g *metric.Group)
}

// GroupDerivatives has the derivatives of the rows of a group, and the memory for computing them.
type GroupDerivatives struct {
	Gradients, Hessians []float64

	top, rest []pairRow
}

// pairRow is a row of a group, with the sums over its pairs so far.
type pairRow struct {
	row                         int
	score, odds, gain, discount float64 // odds is proportional to exp(score)
	gradient, hessian           float64
}

// lambdarank is the loss of LambdaMART (Burges, "From RankNet to LambdaRank to LambdaMART", 2010): a logistic loss for
// each pair of rows with different grades, weighted by how much the NDCG would change if they swapped their ranks. It
// is truncated and normalized as in LightGBM, so that learning rates mean the same.
//
// A single row has no such loss. The null model and the statistics of categories use its squared error instead.
type lambdarank struct{ squared }

// topRanks limits the pairs to those with a row in the first ranks, so that their number is linear in the rows.
const topRanks = 30

func (lambdarank) Observe(into *metric.Summary, rows *Scored) {
	into.AddGraded(rows.Margins, rows.Labels, rows.Weights)
}

func (lambdarank) DeriveGroup(d *GroupDerivatives, g *metric.Group) {
	d.divide(g)
	// A pair's weight is divided by the distance of its scores plus closest, unless all scores are equal.
	closest := 0.01
	if g.Scores[g.At(0)] == g.Scores[g.At(len(g.Scores)-1)] {
		closest = 1
	}
	// Both lists descend by gain, so the rows with a lower or a higher gain than a given row are consecutive.
	var lowerTop, lowerRest, higherRest []pairRow
	total := 0.0
	for i := range d.top {
		row := &d.top[i]
		if i == 0 || row.gain != d.top[i-1].gain {
			_, lowerTop = aroundGain(d.top, row.gain)
			higherRest, lowerRest = aroundGain(d.rest, row.gain)
		}
		total += row.pairWith(lowerTop, closest) + row.pairWith(lowerRest, closest) - row.pairWith(higherRest, closest)
	}
	// The gradients of a group grow only with the logarithm of their sum, so that large groups do not dominate.
	scale := 1 / g.IdealDCG(topRanks)
	if sum := float64(2 * total * scale); sum > 0 {
		scale *= linalg.Log(1+sum) / math.Ln2 / sum
	}
	for _, rows := range [][]pairRow{d.top, d.rest} {
		for i := range rows {
			r := &rows[i]
			d.Gradients[r.row], d.Hessians[r.row] = r.gradient*scale, r.hessian*scale
		}
	}
}

// divide sets top to the rows of the first ranks, and rest to the others. It uses the results as working memory.
func (d *GroupDerivatives) divide(g *metric.Group) {
	const leastExponent = -300 // keeps the product of two odds above 0
	n, best := len(g.Scores), float64(g.Scores[g.At(0)])
	d.Gradients, d.Hessians, d.top, d.rest = buffer.Resize(d.Gradients, n), buffer.Resize(d.Hessians, n), d.top[:0], d.rest[:0]
	odds, discounts := d.Gradients, d.Hessians
	for i, score := range g.Scores {
		odds[i], discounts[g.At(i)] = max(float64(score)-best, leastExponent), metric.Discount(i)
	}
	linalg.ExpAll(odds)
	for i, score := range g.Scores {
		list := &d.rest
		if discounts[i] > metric.Discount(topRanks) {
			list = &d.top
		}
		*list = append(*list, pairRow{row: i, score: float64(score), odds: odds[i], gain: float64(g.Gains[i]), discount: discounts[i]})
	}
}

// aroundGain returns the rows with a higher and those with a lower gain than a given one. rows descend by gain.
func aroundGain(rows []pairRow, gain float64) (higher, lower []pairRow) {
	equal := sort.Search(len(rows), func(i int) bool { return rows[i].gain <= gain })
	below := sort.Search(len(rows), func(i int) bool { return rows[i].gain < gain })
	return rows[:equal], rows[below:]
}

// pairWith adds the derivatives of the pairs of r with others to both sides. It returns the sum of the gradients that
// the others get, which is positive if they have lower gains.
func (r *pairRow) pairWith(others []pairRow, closest float64) (gradients float64) {
	score, odds, gain, discount, hessians := r.score, r.odds, r.gain, r.discount, 0.0
	for i := range others {
		o := &others[i]
		// The gradient has the probability of the wrong order, which is the odds of the worse row divided by both.
		// The Hessian has the product of both probabilities, so one division serves for all.
		worse, better, both := o.odds, odds, odds+o.odds
		if o.gain > gain {
			worse, better = odds, -o.odds // the sign cancels that of the gains
		}
		shared := (gain - o.gain) * math.Abs(discount-o.discount) * worse / ((closest + math.Abs(score-o.score)) * both * both)
		gradient, hessian := float64(shared*both), float64(shared*better)
		o.gradient, o.hessian = o.gradient+gradient, o.hessian+hessian
		gradients, hessians = gradients+gradient, hessians+hessian
	}
	r.gradient, r.hessian = r.gradient-gradients, r.hessian+hessians
	return gradients
}
