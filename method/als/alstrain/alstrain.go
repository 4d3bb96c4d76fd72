// Package alstrain trains model.kind als by alternating least squares (docs/adr/0049-alternating-least-squares.md).
//
// Worker w owns the users whose index is w modulo the number of workers. Its trainer caches their events (group), and
// solves their vectors anew from those of the items in the first round of each epoch. The ranges own the items
// (itemSolver), and improve them by conjugate gradients, for which the workers sum a product in each further round.
// A search runs the same steps in memory, on a sample of the users.
//
// Vectors are padded with zeros to a multiple of lanes, which is called their width.
package alstrain

import (
	"fmt"

	"parley/internal/job"
	"parley/internal/param"
	"parley/method/als"
	"parley/ps"
	"parley/trainer"
)

// roundsPerEpoch counts one round for the gradient of the items, and one for each step of conjugate gradients.
const roundsPerEpoch = 3

// settings determine a fit.
type settings struct {
	als.Objective
	Rank, Epochs int
	Tolerance    float64 // the relative decrease of the loss in an epoch that ends the fit, or 0
	Seed         uint64
}

func settingsOf(j *job.Job) settings {
	m := &j.Model
	return settings{als.Objective{L2: m.L2, Alpha: m.Alpha, Confidence: m.Confidence}, m.Rank, j.Run.Epochs, m.Tolerance, j.Run.Seed}
}

func (s settings) width() int { return padded(s.Rank) }

// Method implements method.Method and ps.FullBatch.
type Method struct {
	ps.DenseMethod
	Job *job.Job
}

// Server returns the method itself.
func (m Method) Server(param.Span) ps.Method { return m }

// Worker returns the worker half.
func (m Method) Worker(h *trainer.Host) trainer.FullBatch { return newWorkers(h) }

// Check requires whole items.
func (m Method) Check(s ps.Spec) error {
	if rank := param.Key(m.Job.Model.Rank); rank == 0 || s.Span.Lo%rank != 0 || s.Span.Hi%rank != 0 {
		return fmt.Errorf("parameters %v are not whole vectors of rank %d", s.Span, rank)
	}
	return nil
}

// Bytes counts the four matrices of an itemSolver, and the previous attachment.
func (m Method) Bytes(s ps.Spec) int64 {
	rank := max(1, m.Job.Model.Rank)
	return 5 * 4 * int64(s.Span.Len()/rank*padded(rank))
}

// NewState returns the state of a range.
func (m Method) NewState(s ps.Spec) ps.State {
	rank := m.Job.Model.Rank
	return &ps.DenseState{Solver: newItemSolver(settingsOf(m.Job), int(s.Span.Lo)/rank, s.Span.Len()/rank)}
}
