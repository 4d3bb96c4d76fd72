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
	staged    bool // see sectionsOf
}

// New returns the method of a job.
func New(j *job.Job) Method {
	b := j.Model.Basis
	l := newLayout(b, len(b.Slopes), j.Model.RawPenalty)
	return Method{layout: l, tolerance: j.Run.Tolerance, staged: int(b.Columns)*l.outputs > unstagedWeights}
}

// totals are the float64 values at the end of a contribution, after its sections.
type totals struct{ loss, weight float64 }

func (t *totals) fields() record.Fields { return record.Fields{&t.loss, &t.weight} }

// hessians returns the number of floats in one output's Hessians: a diagonal element for each parameter, followed by
// the four off-diagonal entries of each effect's stencil.
func (l *layout) hessians() int { return l.each + 4*l.Effects() }

// sections says which vectors the contributions to a round have. They come in this order. Only worker 0 sends the
// starting point, and the others send zeros in its place.
type sections struct{ gradient, start, hessians bool }

// sectionsOf returns the sections of a round. The first step needs all three. If they are too large for one message,
// the method is staged: each of them gets a round of its own, at the same point.
func (m Method) sectionsOf(round param.Round) sections {
	return sections{gradient: round >= m.firstStep(), start: round == 0, hessians: round == m.firstStep()/2}
}

// firstStep returns the round after which the point first moves.
func (m Method) firstStep() param.Round {
	if m.staged {
		return 2
	}
	return 0
}

// ends returns where each section ends in a contribution to a round. Those that it lacks are empty.
func (m Method) ends(round param.Round) (gradient, start, hessians int) {
	s := m.sectionsOf(round)
	if s.gradient {
		gradient = m.parameters()
	}
	if s.start {
		start = m.parameters()
	}
	if s.hessians {
		hessians = m.outputs * m.hessians()
	}
	return gradient, gradient + start, gradient + start + hessians
}

// floats returns the number of float32 values in a contribution to the given round.
func (m Method) floats(round param.Round) int {
	_, _, end := m.ends(round)
	return end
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
