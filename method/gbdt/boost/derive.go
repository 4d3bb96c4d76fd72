package boost

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/objective"
	"parley/internal/param"
)

// deriver computes the losses and derivatives of the rows of blocks.
type deriver struct {
	loss   *objective.Objective
	labels []float32 // the label value of each class
	// damping multiplies the Hessians, so that a learning rate means what it does in LightGBM.
	damping     float64
	fused       fusedLoss
	ofResiduals bool // the loss depends only on margin - label
}

func newDeriver(loss *objective.Objective, labels []float32) *deriver {
	d := &deriver{loss: loss, labels: labels, damping: 1, fused: fusedLoss{kind: lossKinds[loss.Name]}}
	switch {
	// Softmax: the trees of all K classes move at once, which Friedman's factor K/(K-1) corrects for.
	case loss.Function == nil:
		d.damping = float64(len(labels)) / float64(len(labels)-1)
	// For the Poisson loss, LightGBM multiplies the Hessians by exp(0.7), which is about 2.
	case loss.Power == 1:
		d.damping = 2
	case loss.Labels == objective.TwoClasses:
		d.fused.positive = labels[len(labels)-1]
	}
	d.ofResiduals = loss.ShiftInvariant()
	if loss.Formula != nil { // the fused kernel is that of its reference loss
		d.fused = fusedLoss{}
	}
	return d
}

// shardSums are the weighted sums of the losses, the absolute gradients and the Hessians over the rows of a shard.
type shardSums struct{ loss, gradient, hessian float64 }

// addTotals adds the sums of some rows for a growing tree to k.totals, and reports whether they are finite.
func (k *block) addTotals(tree int, sums shardSums) bool {
	return k.totals[firstTreeTotal+2*tree].add(sums.gradient) && k.totals[firstTreeTotal+2*tree+1].add(sums.hessian)
}

// derive computes each row's gradient and Hessian for every growing tree, and adds their sums and the losses to
// k.totals and k.loss. It reports whether the totals are finite.
func (d *deriver) derive(k *block, b *booster, s *scratch) bool {
	finite := k.groups == nil || d.deriveGroups(k, b, s)
	for _, shard := range k.shards {
		for fit := 0; b.beginsIteration() && fit < len(b.Folds); fit++ {
			loss := d.validate(k, fit, b.Folds[fit], shard, s)
			finite = k.totals[totalLoss].add(loss) && finite
			if latest := k.totals[b.firstLatestTotal():]; len(latest) > 0 && fit == len(b.Folds)-1 {
				finite = latest[latestLoss].add(loss) && d.addLevelTotals(latest, k, b, shard, s) && finite
			}
		}
		for i, g := range b.growers {
			sums := d.deriveShard(k.trees[i].derivatives[shard.lo:shard.hi], k, g, shard, s)
			finite = k.addTotals(i, sums) && finite
			if g.fit == 0 {
				k.loss += sums.loss
			}
		}
	}
	return finite
}

// deriveShard computes the derivatives of a shard's rows for one tree, and returns their sums. For softmax it returns a
// loss of 0, since validate computes that loss once for all classes.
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
	// The quantile loss and its like have no curvature. With Hessians of 1, splits are least-squares fits to the gradients.
	for i := 0; g.setup.renewalRounds() > 0 && d.ofResiduals && i < len(hessians); i++ {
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

// store multiplies the derivatives by the row weights and the Hessians by damping, writes them to dst as float32, and
// returns their sums.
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

// validate returns the loss of a fit on those rows of a shard that are in its validation fold. For softmax it also
// updates k.logSums, and adds the first fit's training loss to k.loss.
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
	return d.sumRows(k, fit, rows, 0, shard, s).loss
}

// addLevelTotals adds the sums of the last fit's validation rows in a shard at the shifted margins to totals, and
// reports whether they are finite.
func (d *deriver) addLevelTotals(totals []exactSum, k *block, b *booster, shard shardRows, s *scratch) bool {
	if b.Level == noLevel {
		return true
	}
	fit := len(b.Folds) - 1
	sums := d.sumRows(k, fit, k.rowsOfFold(b.Folds[fit], shard, s), b.level.shift, shard, s)
	return totals[levelLoss].add(sums.loss) && totals[levelGradient].add(sums.gradient) &&
		totals[levelHessian].add(sums.hessian)
}

// sumRows returns the sums of a fit with one output over some rows of a shard, after a shift of their margins. The
// gradients keep their signs.
func (d *deriver) sumRows(k *block, fit int, rows []uint16, shift float64, shard shardRows,
	s *scratch) (sums shardSums) {
	weights := k.weightsOf(shard, s)
	losses, gradients, hessians := s.floats(len(rows))
	s.labels = buffer.Resize(s.labels, len(rows))
	for i, row := range rows {
		gradients[i], s.labels[i] = k.margins[fit][0][shard.lo+int(row)]+shift, k.labels[shard.lo+int(row)]
	}
	objective.DeriveAll(d.loss.Function, losses, gradients, hessians, s.labels) // replaces the margins
	for i, loss := range losses {
		// The Poisson loss omits the term y·(log y - 1), which does not depend on the model. Adding it gives half the
		// deviance, which is 0 for a perfect fit, as the relative tolerance of early stopping requires.
		if y := float64(s.labels[i]); d.loss.Power == 1 && d.loss.Formula == nil && y > 0 {
			loss += float64(y * (linalg.Log(y) - 1))
		}
		weight := float64(weights[rows[i]])
		sums.loss += float64(loss * weight)
		sums.gradient += float64(gradients[i] * weight)
		sums.hessian += float64(hessians[i] * weight)
	}
	return sums
}

// rowsOfFold returns the indexes, within a shard, of the rows in a validation fold. Fold 0 means no validation.
func (k *block) rowsOfFold(fold int, shard shardRows, s *scratch) []uint16 {
	if fold == 0 {
		return nil
	}
	var chosen [param.Parts + 1]uint32
	chosen[fold] = 1
	s.chosen = append(s.chosen[:0], allRows[:shard.hi-shard.lo]...)
	return s.chosen[:partition(s.chosen, s.rows[:], k.folds[shard.lo:], chosen[:])]
}

// normalize stores the log-sum-exp of each row's margins under one fit in k.logSums, and returns the rows' softmax
// losses. It subtracts a row's largest margin first, so that exp cannot overflow.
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
