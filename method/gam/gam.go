// Package gam trains generalized additive models: linear models with a curve for each numeric feature, and with tables
// for pairs of features (docs/adr/0043-additive-models.md).
//
// Search runs once, on one trainer, over a bounded sample. It chooses knots, pairs and penalties, which make up a
// basis.Basis, and fits the sample by backfitting. Starting from that fit, Method then minimizes the same convex
// objective over all rows. An epoch has one pass, in which workers push the gradient at a point, and one step of
// L-BFGS (method/linear/lbfgs), which is preconditioned by the Hessians of the terms. The ranges divide the columns and
// the terms. They do not talk to each other: each attaches its part of the sums over all keys to its responses, and
// worker 0 pushes the totals back to all of them.
//
// Terms used throughout the package:
//
//	axis    one feature's grid of nodes: its knots or categories, and a node for missing values
//	term    a curve (one axis) or a pair (two axes), interpolated linearly between the nodes
//	effect  a term's parameter, which is its value at one node
//	line    the linear component of a curve, whose slope is a separate parameter
//	group   columns with ordinary linear weights and a common penalty, such as one feature's categories
//	margin  a row's raw score before the link function; a model has one for each output
//
// The results of Search and Method depend only on the rows and the job. A Method is immutable.
package gam

import (
	"fmt"
	"slices"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/storage/record"
	"parley/ps"
	"parley/trainer"
)

// These are the rounds of an epoch, in order.
const (
	roundPass = iota // workers evaluate the trial point, and the ranges accept or reject it
	roundStep        // worker 0 relays the ranges' dot products, from which they find the next trial point
	rounds
)

// Method is the training method of a job whose basis has penalties.
type Method struct {
	ps.SparseMethod
	*layout
	tolerance float64
	warm      bool // the penalties pull towards the starting point, and not towards 0
}

// New returns the method of a job.
func New(j *job.Job) Method {
	b := j.Model.Basis
	l := newLayout(b, len(b.Slopes), j.Model.RawPenalty)
	return Method{layout: l, tolerance: j.Run.Tolerance, warm: j.Model.Init != ""}
}

// totals are the scalars of a pass, which every range gets. If the pass measures the Hessians of the range's terms,
// their off-diagonal entries follow (see layout.linksOf).
type totals struct {
	loss   float64 // the weighted loss of the training rows
	weight float64 // their total weight
	// trial describes the trial point. The ranges have summed it, and worker 0 relays it.
	trial [trialSums]float64
}

// These index the sums over all keys that describe a trial point.
const (
	sumPenalty = iota // the penalty of the point
	sumSlope          // the change of the objective from the accepted point, to first order
	trialSums
)

func (t *totals) fields() record.Fields { return record.Fields{&t.loss, &t.weight, t.trial[:]} }

// task is what the ranges ask of the next pass. Their attachments begin with it.
type task struct {
	done     bool // training has ended, so there is no pass
	measures bool // the pass also sums the Hessians, for the preconditioner
}

func (t *task) fields() record.Fields { return record.Fields{&t.done, &t.measures} }

// sumsPerKey returns the number of floats that the pass pushes for each key: the gradient, and if it measures, the
// diagonal of the Hessian and the column's sum, which are both weighted by the rows' second derivatives.
func (t task) sumsPerKey() int {
	if t.measures {
		return 3
	}
	return 1
}

// relayed returns the number of sums over all keys that a round needs: those of the trial point, or the products.
func (m Method) relayed(round param.Round) int {
	if round%rounds == roundPass {
		return trialSums
	}
	return productCount + m.outputs*centeringCount
}

// Slots implements ps.Method.
func (m Method) Slots() int { return m.slotColumnSums() + 1 }

// slotColumnSums returns the last slot, which has each column's sum over the rows, weighted by their second derivatives.
// The preconditioner centers the columns with it.
func (m Method) slotColumnSums() int {
	if m.warm {
		return slotPrior + 1
	}
	return slotPrior
}

// Pulled implements ps.Method. Workers need only the trial point.
func (m Method) Pulled() int { return 1 }

// Server returns the part of the method that runs on a parameter server, which is m itself.
func (m Method) Server(param.Span) ps.Method { return m }

// Worker returns the part of the method that runs on a trainer.
func (m Method) Worker(h *trainer.Host) trainer.FullBatch { return newWorkers(m, h) }

// NewState implements ps.FullBatch.
func (m Method) NewState(spec ps.Spec) ps.State {
	return ps.NewSparseState(spec, newOptimizer(m, spec.Span), false)
}

// Bytes implements ps.FullBatch. It counts the Hessians of the range's terms and their band factorizations.
func (m Method) Bytes(spec ps.Spec) int64 {
	from, to := m.linksOf(spec.Span)
	n := to - from
	for term, s := range m.shapes {
		if first := m.firstKey(term); spec.Span.Lo <= first && first < spec.Span.Hi && s.band > 0 {
			n += m.outputs * s.size * (s.band + 1)
		}
	}
	return 8 * int64(n)
}

// Check implements ps.FullBatch.
func (m Method) Check(spec ps.Spec) error {
	blocks := plan.AdditiveBlocks(m.Basis, m.outputs)
	begins := slices.ContainsFunc(blocks, func(b plan.AdditiveBlock) bool { return b.Lo == spec.Span.Lo })
	if !begins || !slices.ContainsFunc(blocks, func(b plan.AdditiveBlock) bool { return b.Hi == spec.Span.Hi }) {
		return fmt.Errorf("parameters %v are not whole blocks of the additive model", spec.Span)
	}
	return nil
}
