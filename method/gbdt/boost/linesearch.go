package boost

import (
	"math"
	"slices"

	"parley/internal/numeric/expression"
	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
)

// The Hessian of a flat custom loss (objective.NullFit.Flat) only gives a first guess of a leaf's value. In an extra
// round, trainers sum the slope of the leaf's loss at several multiples of that guess, and the first range finds the
// multiple at which the loss stops falling.

// multiples reach far below 1, since residuals shrink during training while the gradients of a flat loss do not.
var multiples = [...]float64{0, 1. / 512, 1. / 64, 1. / 16, 1. / 8, 1. / 4, 1. / 2, 1, 2, 4, 16, 64}

// slopes has the slope of a leaf's loss at each of the multiples, in fixed point, and in the direction of its value.
type slopes [len(multiples)]int64

// minimum returns the multiple at which the slope first reaches 0, by linear interpolation.
func (s *slopes) minimum() float64 {
	switch i := slices.IndexFunc(s[:], func(slope int64) bool { return slope >= 0 }); i {
	case -1:
		return multiples[len(s)-1]
	case 0:
		return 0
	default:
		share := float64(s[i-1]) / (float64(s[i-1]) - float64(s[i]))
		return multiples[i-1] + float64(share*(multiples[i]-multiples[i-1]))
	}
}

// slopeScale converts the gradients of one leaf to slopes.
type slopeScale struct{ factor, limit float64 }

// slopeScale keeps the sum over all rows within an int64. It spends half of a row's bits on precision, and half on
// gradients that are larger than the mean.
func (g *grower) slopeScale(node int) slopeScale {
	limit := 0x1p61 / float64(g.setup.Rows)
	return slopeScale{math.Copysign(math.Sqrt(limit)/(g.meanGradient+tiny), g.nodes[node].value), limit}
}

// of takes NaN for a steep rise, which keeps the leaf within the domain of the loss.
func (f slopeScale) of(gradient float64) int64 {
	x := gradient * f.factor
	switch {
	case math.Abs(x) < f.limit:
		return int64(x)
	case x < 0:
		return -int64(f.limit)
	}
	return int64(f.limit)
}

// allows reports whether a leaf may take a multiple of its value. Under the log and logit links it must not exceed the
// undamped Newton step: the loss of a leaf of zeros or of one class falls forever, and following it would overfit.
func (d *deriver) allows(multiple float64) bool {
	return d.loss.Link == objective.Identity || multiple <= d.damping
}

// setPenalty sets the slopes of the L2 penalty, and a steep rise where a multiple is not allowed. Only one trainer may
// contribute them.
func (s *slopes) setPenalty(d *deriver, g *grower, node int) {
	scale := slopeScale{g.slopeScale(node).factor, 0x1p61}
	for m, multiple := range multiples {
		s[m] = math.MaxInt64
		if d.allows(multiple) {
			s[m] = scale.of(g.setup.L2 * multiple * g.nodes[node].value)
		}
	}
}

// addRows adds the slopes of a block's in-bag rows in one leaf.
func (s *slopes) addRows(d *deriver, k *block, g *grower, leaf nodeID) {
	var gradients, weights [expression.BatchRows]float64
	var labels [expression.BatchRows]float32
	margins, scale := k.marginsOf(g.tree), g.slopeScale(leaf.node)
	for rows := range slices.Chunk(k.trees[leaf.tree].rows(leaf.node, inBag), len(labels)) {
		for i, row := range rows {
			labels[i], weights[i] = k.labels[row], batch.Weight(k.weights, int(row))
		}
		for m, multiple := range multiples {
			if !d.allows(multiple) {
				break
			}
			step, sum := float64(multiple*g.nodes[leaf.node].value), int64(0)
			for i, row := range rows {
				gradients[i] = margins[row] + step
			}
			objective.Gradients(d.loss.Function, gradients[:len(rows)], labels[:])
			for i := range rows {
				sum += scale.of(gradients[i] * weights[i])
			}
			s[m] += sum
		}
	}
}

// leafSlopes returns the slopes of all leaves for some rows. first says that they include those of worker 0.
func (b *booster) leafSlopes(d *deriver, rows *workerRows, first bool) []slopes {
	leaves := b.leaves()
	all := make([]slopes, len(leaves))
	inParallel(len(leaves), 4*len(multiples)*int(rows.counted), func(i int, _ *scratch) {
		g := b.growers[leaves[i].tree]
		if first {
			all[i].setPenalty(d, g, leaves[i].node)
		}
		for _, k := range rows.training {
			all[i].addRows(d, k, g, leaves[i])
		}
	})
	return all
}
