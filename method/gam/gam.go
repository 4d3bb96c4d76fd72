// Package gam trains additive models: linear models with a curve for each numeric feature, and with tables for
// pairs of features (docs/adr/0043-additive-models.md).
//
// Search runs once, on one trainer, over a bounded sample. It chooses knots, pairs and penalties, which make
// a basis.Basis, and fits the sample by backfitting. Method then minimizes the same convex objective over all
// rows, from that start on. A round is a pass: workers push the gradient at a point, and the only range takes
// a step of L-BFGS, which the Hessians of the terms precondition.
//
// Both are functions of the rows and the job alone. A Method is immutable.
package gam

import (
	"fmt"

	"parley/internal/compat"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/record"
	"parley/ps"
	"parley/trainer"
)

// Method is the training method of a job whose basis has terms.
type Method struct {
	ps.DenseMethod
	*layout
	tolerance float64
}

// New returns the method of a job.
func New(j *job.Job) Method {
	b := j.Model.Basis
	l := newLayout(b, len(b.Slopes), j.Model.RawPenalty)
	l.evenLevels = j.Has(compat.EvenPairLevels)
	return Method{layout: l, tolerance: j.Run.Tolerance}
}

// totals are the float64s at the end of a contribution. They follow the gradient, and in the first round also the
// starting point, from worker 0, and the Hessians.
type totals struct{ loss, weight float64 }

func (t *totals) fields() record.Fields { return record.Fields{&t.loss, &t.weight} }

// hessians returns the length of an output's: a diagonal element for each parameter, and then the other
// entries of each effect's stencil.
func (l *layout) hessians() int { return l.each + 4*l.Effects() }

// floats returns those of a contribution.
func (m Method) floats(round param.Round) int {
	if round > 0 {
		return m.parameters()
	}
	return 2*m.parameters() + m.outputs*m.hessians()
}

// Server returns the server half.
func (m Method) Server(param.Span) ps.Method { return m }

// Worker returns the worker half for a host.
func (m Method) Worker(h *trainer.Host) trainer.FullBatch { return newWorkers(m, h) }

// Bytes implements ps.FullBatch. The factors of the Hessians take most.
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
