// Package gam trains generalized additive models: linear models with a curve for each numeric feature, and with tables
// for pairs of features (docs/adr/0043-additive-models.md).
//
// Search runs once, on one trainer, over a bounded sample. It chooses knots, pairs and penalties, which make up a
// basis.Basis, and fits the sample by backfitting. Starting from that fit, Method then minimizes the same convex
// objective over all rows. Each round is one pass: workers push the gradient at a point, and the single parameter range
// takes a step of L-BFGS, preconditioned by the Hessians of the terms.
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

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/ps"
	"parley/trainer"
)

// Method is the training method of a job whose basis has penalties.
type Method struct {
	ps.DenseMethod
	*layout
	tolerance float64
}

// New returns the method of a job.
func New(j *job.Job) Method {
	b := j.Model.Basis
	return Method{layout: newLayout(b, len(b.Slopes), j.Model.RawPenalty), tolerance: j.Run.Tolerance}
}

// totals are the float64 values at the end of a contribution. Before them comes the gradient. In the first round, the
// gradient is followed by the starting point, which only worker 0 sends, and by the Hessians.
type totals struct{ loss, weight float64 }

func (t *totals) fields() record.Fields { return record.Fields{&t.loss, &t.weight} }

// hessians returns the number of floats in one output's Hessians: a diagonal element for each parameter, followed by
// the four off-diagonal entries of each effect's stencil.
func (l *layout) hessians() int { return l.each + 4*l.Effects() }

// floats returns the number of float32 values in a contribution to the given round.
func (m Method) floats(round param.Round) int {
	if round > 0 {
		return m.parameters()
	}
	return 2*m.parameters() + m.outputs*m.hessians()
}

// Server returns the part of the method that runs on the parameter server, which is m itself.
func (m Method) Server(param.Span) ps.Method { return m }

// Worker returns the part of the method that runs on a trainer.
func (m Method) Worker(h *trainer.Host) trainer.FullBatch { return newWorkers(m, h) }

// Bytes implements ps.FullBatch. Most of the memory is for the band factorizations of the terms' Hessians.
func (m Method) Bytes(ps.Spec) int64 {
	n := (8+2*history)*m.parameters() + m.outputs*m.hessians()
	for _, s := range m.shapes {
		n += m.outputs * s.size * (s.band + 1)
	}
	return 8 * int64(n)
}

// Check implements ps.FullBatch.
func (m Method) Check(spec ps.Spec) error {
	if spec.Span.Lo != 0 || spec.Span.Len() != m.parameters() {
		return fmt.Errorf("parameters %v are not all %d of the additive model", spec.Span, m.parameters())
	}
	return nil
}
