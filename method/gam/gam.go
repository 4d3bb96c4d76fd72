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
	"parley/ps"
	"parley/trainer"
)

// Method is the training method of a job whose basis has terms.
type Method struct {
	*layout
	tolerance float64
}

// New returns the method of a job.
func New(j *job.Job) Method {
	b := j.Model.Basis
	l := newLayout(b, len(b.Slopes), j.Model.RawPenalty)
	l.evenLevels = j.Has(compat.EvenPairLevels)
	return Method{l, j.Run.Tolerance}
}

// A contribution has the gradient, and then the loss and the weight of the rows as words. In the first round
// the gradient is followed by the starting point, from worker 0, and by the Hessians.
const scalars = 2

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

// Slots is 1: the parameters of the best point.
func (Method) Slots() int { return 1 }

// Pulled is 1, although pulls name no parameters: the next point is in their tail.
func (Method) Pulled() int { return 1 }

// Memory implements ps.FullBatch.
func (m Method) Memory(ps.Spec) int { return m.memory() }

// Bytes implements ps.FullBatch. The factors of the Hessians take most.
func (m Method) Bytes(ps.Spec) int64 {
	n := m.memory() + 4*m.parameters()
	for _, s := range m.shapes {
		n += m.outputs * s.size * (s.band + 1)
	}
	return 8 * int64(n)
}

// CheckSnapshot implements ps.FullBatch.
func (Method) CheckSnapshot(s *ps.Snapshot) error {
	if s.Offsets != nil {
		return fmt.Errorf("the state has only %d of the parameters", len(s.Offsets))
	}
	return nil
}

// Check implements ps.FullBatch.
func (m Method) Check(spec ps.Spec) error {
	if spec.Span.Lo != 0 || spec.Span.Len() != m.parameters() {
		return fmt.Errorf("parameters %v are not all %d of the additive model", spec.Span, m.parameters())
	}
	return nil
}
