package boost

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/objective"
	"parley/internal/param"
)

// deriver computes the losses and derivatives of the rows of blocks.
type deriver struct {
	loss   *objective.Objective
	labels []float32 // of the classes
	// damping multiplies the Hessians, so that a learning rate means what it does in LightGBM.
	damping float64
	fused   fusedLoss
}

func newDeriver(loss *objective.Objective, labels []float32) *deriver {
	d := &deriver{loss: loss, labels: labels, damping: 1, fused: fusedLoss{kind: lossKinds[loss.Name]}}
	switch {
	case loss.Function == nil: // the trees of all classes move at once
		d.damping = float64(len(labels)) / float64(len(labels)-1)
	case loss.Power == 1:
		d.damping = 2
	case loss.Labels == objective.TwoClasses:
		d.fused.positive = labels[len(labels)-1]
	}
	return d
}

// shardSums are the weighted sums over the rows of a shard. That of the gradients is of their absolute values.
type shardSums struct{ loss, gradient, hessian float64 }

// derive sets the derivatives, the totals and the loss of a block. It reports whether all are finite.
func (d *deriver) derive(k *block, b *booster, s *scratch) bool {
	finite := true
	for _, shard := range k.shards {
		for fit := 0; b.beginsIteration() && fit < len(b.Folds); fit++ {
			finite = k.totals[totalLoss].add(d.validate(k, fit, b.Folds[fit], shard, s)) && finite
		}
		for i, g := range b.growers {
			sums := d.deriveShard(k.trees[i].derivatives[shard.lo:shard.hi], k, g, shard, s)
			finite = k.totals[firstTreeTotal+2*i].add(sums.gradient) && k.totals[firstTreeTotal+2*i+1].add(sums.hessian) && finite
			if g.fit == 0 {
				k.loss += sums.loss
			}
		}
	}
	return finite
}

// deriveShard sets the derivatives of a shard's rows for one tree. The loss of softmax is left to validate.
func (d *deriver) deriveShard(dst []derivatives, k *block, g *grower, shard shardRows, s *scratch) shardSums {
	margins, labels, weights := k.marginsOf(g.tree)[shard.lo:shard.hi], k.labels[shard.lo:shard.hi], k.weightsOf(shard, s)
	if sums, ok := d.fused.derive(dst, margins, labels, weights); ok {
		return sums
	}
	losses, gradients, hessians := s.floats(len(dst))
	copy(gradients, margins)
	if k.logSums != nil {
		deriveClass(gradients, hessians, k.logSums[g.fit][shard.lo:], labels, d.labels[g.output])
		return store(dst, gradients, hessians, weights, d.damping)
	}
	objective.DeriveAll(d.loss.Function, losses, gradients, hessians, labels)
	for i := 0; g.setup.renewalRounds() > 0 && i < len(hessians); i++ {
		hessians[i] = 1
	}
	sums := store(dst, gradients, hessians, weights, d.damping)
	sums.loss = weightedSum(losses, weights)
	return sums
}

func weightedSum(x []float64, weights []float32) (sum float64) {
	for i, w := range weights {
		sum += float64(x[i] * float64(w))
	}
	return sum
}

// weightsOf returns the weights of a shard's rows.
func (k *block) weightsOf(shard shardRows, s *scratch) []float32 {
	if k.weights != nil {
		return k.weights[shard.lo:shard.hi]
	}
	for len(s.ones) < shard.hi-shard.lo {
		s.ones = append(s.ones, 1)
	}
	return s.ones[:shard.hi-shard.lo]
}

// store weights and rounds derivatives, and returns their sums.
func store(dst []derivatives, gradients, hessians []float64, weights []float32, damping float64) (sums shardSums) {
	dst, gradients, hessians = dst[:len(weights)], gradients[:len(weights)], hessians[:len(weights)]
	for i, w := range weights {
		x := derivatives{float32(gradients[i]) * w, float32(hessians[i]*damping) * w}
		sums.gradient += math.Abs(float64(x.gradient))
		sums.hessian += float64(x.hessian)
		dst[i] = x
	}
	return sums
}

// validate returns the loss of a fit on the rows that a shard has in its fold. For softmax it also sets the logSums, and
// adds the training loss to the block.
func (d *deriver) validate(k *block, fit, fold int, shard shardRows, s *scratch) (sum float64) {
	rows, weights := k.rowsOfFold(fold, shard, s), k.weightsOf(shard, s)
	if k.logSums != nil {
		losses := d.normalize(k, fit, shard, s)
		if fit == 0 {
			k.loss += weightedSum(losses, weights)
		}
		for _, row := range rows {
			sum += float64(losses[row] * float64(weights[row]))
		}
		return sum
	}
	losses, margins, hessians := s.floats(len(rows))
	s.labels = resized(s.labels, len(rows))
	for i, row := range rows {
		margins[i], s.labels[i] = k.margins[fit][0][shard.lo+int(row)], k.labels[shard.lo+int(row)]
	}
	objective.DeriveAll(d.loss.Function, losses, margins, hessians, s.labels)
	for i, loss := range losses {
		if y := float64(s.labels[i]); d.loss.Power == 1 && y > 0 { // the loss of poisson lacks these terms of the deviance
			loss += float64(y * (linalg.Log(y) - 1))
		}
		sum += float64(loss * float64(weights[rows[i]]))
	}
	return sum
}

// rowsOfFold returns the positions in a shard of the rows of a validation fold. Fold 0 has none.
func (k *block) rowsOfFold(fold int, shard shardRows, s *scratch) []uint16 {
	if fold == 0 {
		return nil
	}
	var chosen [param.Parts + 1]uint32
	chosen[fold] = 1
	s.chosen = append(s.chosen[:0], allRows[:shard.hi-shard.lo]...)
	return s.chosen[:partition(s.chosen, s.rows[:], k.folds[shard.lo:], chosen[:])]
}

// normalize sets the logSums of a shard's rows under one fit, and returns their losses.
func (d *deriver) normalize(k *block, fit int, shard shardRows, s *scratch) []float64 {
	losses, terms, sums := s.floats(shard.hi - shard.lo)
	largest, labels := k.logSums[fit][shard.lo:shard.hi], k.labels[shard.lo:shard.hi]
	copy(largest, k.margins[fit][0][shard.lo:])
	for class, margins := range k.margins[fit] {
		for i, margin := range margins[shard.lo:shard.hi] {
			if margin > largest[i] {
				largest[i] = margin
			}
			if labels[i] == d.labels[class] {
				losses[i] = -margin
			}
		}
	}
	clear(sums)
	for _, margins := range k.margins[fit] {
		for i, margin := range margins[shard.lo:shard.hi] {
			terms[i] = margin - largest[i]
		}
		linalg.ExpAll(terms)
		for i, term := range terms {
			sums[i] += term
		}
	}
	for i, sum := range sums {
		largest[i] += linalg.Log(sum)
		losses[i] += largest[i]
	}
	return losses
}

// deriveClass replaces the margins of one class by the gradients of softmax, and sets the Hessians.
func deriveClass(margins, hessians, logSums []float64, labels []float32, label float32) {
	for i := range margins {
		margins[i] -= logSums[i]
	}
	linalg.ExpAll(margins)
	for i, p := range margins {
		hessians[i] = p * (1 - p)
		if labels[i] == label {
			margins[i] = p - 1
		}
	}
}
