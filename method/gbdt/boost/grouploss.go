package boost

import (
	"math"

	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
)

// deriveGroups is derive for the block that has a worker's groups. It does the work for all blocks of that worker, whose
// margins are always at the same step. The validation loss of a group is 1 - NDCG@10, and so is the training loss of
// each of its rows.
func (d *deriver) deriveGroups(k *block, b *booster, s *scratch) bool {
	finite, g, function := true, &s.group, d.loss.Function.(objective.GroupFunction)
	for members := range k.groups.all {
		first := members[0]
		if first.gain == members[len(members)-1].gain { // any order is perfect, and the derivatives stay 0
			continue
		}
		for fit, fold := range b.Folds { // there is one output, so each fit has one tree
			k.groups.gather(g, members, fit)
			g.Sort()
			loss := float64(g.Weight() * (1 - g.NDCG(metric.Cutoff)))
			if fit == 0 {
				k.loss += float64(loss * float64(len(members)))
			}
			if int(k.groups.blocks[first.block].folds[first.row]) == fold {
				finite = k.totals[totalLoss].add(loss) && finite
				continue
			}
			function.DeriveGroup(&s.lambdas, g)
			finite = k.addTotals(fit, k.groups.scatter(members, fit, &s.lambdas)) && finite
		}
	}
	return finite
}

// gather sets g to the members of a group, with their margins in a fit.
func (x *groupIndex) gather(g *metric.Group, members []member, fit int) {
	g.Reset(members[0].group)
	for _, m := range members {
		k := x.blocks[m.block]
		g.Append(float32(k.margins[fit][0][m.row]), m.gain, float32(batch.Weight(k.weights, int(m.row))))
	}
}

// scatter stores the weighted derivatives of a group's members for a tree, and returns their sums.
func (x *groupIndex) scatter(members []member, tree int, from *objective.GroupDerivatives) (sums shardSums) {
	for i, m := range members {
		k := x.blocks[m.block]
		weight := batch.Weight(k.weights, int(m.row))
		d := derivatives{float32(from.Gradients[i] * weight), float32(from.Hessians[i] * weight)}
		k.trees[tree].derivatives[m.row] = d
		sums.gradient += math.Abs(float64(d.gradient))
		sums.hessian += float64(d.hessian)
	}
	return sums
}

// observe adds the groups to a summary, with their margins in the first fit. x may be nil.
func (x *groupIndex) observe(into *metric.Summary, s *scratch) {
	if x == nil {
		return
	}
	for members := range x.all {
		x.gather(&s.group, members, 0)
		into.AddGroup(&s.group)
	}
}
