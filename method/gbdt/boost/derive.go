package boost

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/objective"
)

// deriver computes the losses and derivatives of the rows of blocks.
type deriver struct {
	loss   *objective.Objective
	labels []float32 // of the classes
	// damping multiplies the Hessians, so that a learning rate means what it does in LightGBM.
	damping float64
}

func newDeriver(loss *objective.Objective, labels []float32) *deriver {
	d := &deriver{loss: loss, labels: labels, damping: 1}
	switch {
	case loss.Function == nil: // the trees of all classes move at once
		d.damping = float64(len(labels)) / float64(len(labels)-1)
	case loss.Power == 1:
		d.damping = 2
	}
	return d
}

// derive sets the derivatives, the totals and the loss of a block. It reports whether all are finite.
func (d *deriver) derive(k *block, b *booster, s *scratch) bool {
	finite := true
	for _, shard := range k.shards {
		losses, gradients, hessians := s.floats(shard)
		for fit := 0; k.logSums != nil && b.beginsIteration() && fit < len(b.Folds); fit++ {
			d.normalize(k, fit, shard, s)
			finite = d.addLosses(k, b, fit, shard, losses) && finite
		}
		for i, g := range b.growers {
			copy(gradients, k.marginsOf(g.tree)[shard.lo:])
			if k.logSums == nil {
				objective.DeriveAll(d.loss.Function, losses, gradients, hessians, k.labels[shard.lo:shard.hi])
				finite = d.addLosses(k, b, g.fit, shard, losses) && finite
			} else {
				deriveClass(gradients, hessians, k.logSums[g.fit][shard.lo:], k.labels[shard.lo:], d.labels[g.output])
			}
			for j := 0; b.renewalRounds() > 0 && j < len(hessians); j++ {
				hessians[j] = 1
			}
			gradient, hessian := store(k.trees[i].derivatives[shard.lo:], gradients, hessians, k.weightsOf(shard, s), d.damping)
			finite = k.totals[firstTreeTotal+2*i].add(gradient) && k.totals[firstTreeTotal+2*i+1].add(hessian) && finite
		}
	}
	return finite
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

// store weights and rounds derivatives. It returns the sum of the absolute gradients, and that of the Hessians.
func store(dst []derivatives, gradients, hessians []float64, weights []float32, damping float64) (gradient, hessian float64) {
	dst, gradients, hessians = dst[:len(weights)], gradients[:len(weights)], hessians[:len(weights)]
	for i, w := range weights {
		x := derivatives{float32(gradients[i]) * w, float32(hessians[i]*damping) * w}
		gradient += math.Abs(float64(x.gradient))
		hessian += float64(x.hessian)
		dst[i] = x
	}
	return gradient, hessian
}

// addLosses adds the losses of a shard's rows under one fit to the training loss and to the validation loss.
func (d *deriver) addLosses(k *block, b *booster, fit int, shard shardRows, losses []float64) (finite bool) {
	fold := uint8(b.Folds[fit])
	var all, validation float64
	for i, loss := range losses {
		row, weight := shard.lo+i, 1.0
		if k.weights != nil {
			weight = float64(k.weights[row])
		}
		all += float64(weight * loss)
		if k.folds[row] != fold {
			continue
		}
		if y := float64(k.labels[row]); d.loss.Power == 1 && y > 0 { // the loss of poisson lacks these terms of the deviance
			loss += float64(y * (linalg.Log(y) - 1))
		}
		validation += float64(weight * loss)
	}
	if fit == 0 {
		k.loss += all
	}
	return k.totals[totalLoss].add(validation)
}

// normalize sets the logSums of a shard's rows under one fit, and leaves their losses in the first floats of s.
func (d *deriver) normalize(k *block, fit int, shard shardRows, s *scratch) {
	losses, terms, sums := s.floats(shard)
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
