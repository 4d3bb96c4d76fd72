// Package alstrain trains model.kind als by alternating least squares (docs/adr/0049-alternating-least-squares.md).
//
// Worker w owns the users whose index is w modulo the number of workers. Its trainer caches their events (group), and
// in the first round of each epoch solves their vectors from scratch, given the item vectors. The parameter ranges own
// the item vectors (itemSolver), and improve them by conjugate gradients. In each further round of the epoch, the
// workers compute one Hessian-vector product for that. A trainer pulls and pushes only the items that its users have
// (itemSet). The hyperparameter search runs the same steps in memory, on a sample of the users.
//
// An event is one row of the data. A pair is a user and an item, with all their events added up. X and Y are the
// matrices of the user and item vectors. For SIMD, vectors are padded with zeros to a multiple of lanes, and the padded
// length is called their width.
//
// users.go solves the users, items.go improves the items, and gram.go sums their Gram matrix. workers.go is the
// trainer's side of a round, state.go the range's side, and format.go the precision of what they exchange. search.go has
// the hyperparameter search, and tuning.go divides its trials among the trainers. poorl2.go checks a job's own l2.
package alstrain

import (
	"fmt"

	"parley/internal/job"
	"parley/internal/param"
	"parley/method/als"
	"parley/ps"
	"parley/trainer"
)

// roundsPerEpoch counts one round for the gradient of the items, and one for each of two conjugate gradient steps.
const roundsPerEpoch = 3

// settings are the hyperparameters of one fit.
type settings struct {
	als.Objective
	Rank, Epochs int
	Tolerance    float64 // an epoch that is expected to lower the loss by at most this fraction is the last; 0 for none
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

// Server returns the part of the method that runs on parameter servers, which is m itself for every range.
func (m Method) Server(param.Span) ps.Method { return m }

// Worker returns the part of the method that runs on a trainer.
func (m Method) Worker(h *trainer.Host) trainer.FullBatch { return newWorkers(h) }

// Check returns an error if a boundary of the range cuts through an item's vector.
func (m Method) Check(s ps.Spec) error {
	if rank := param.Key(m.Job.Model.Rank); rank == 0 || s.Span.Lo%rank != 0 || s.Span.Hi%rank != 0 {
		return fmt.Errorf("parameters %v are not whole vectors of rank %d", s.Span, rank)
	}
	return nil
}

// Bytes returns the memory that a range needs: five float32 matrices of its items, which are the four of an itemSolver
// and a copy of the previous round's attachment. Anchors take one more, and two for their crossShare.
func (m Method) Bytes(s ps.Spec) int64 {
	rank, matrices := max(1, m.Job.Model.Rank), int64(5)
	if m.Job.AlignsVectors() {
		matrices += 3
	}
	return matrices * 4 * int64(s.Span.Len()/rank*padded(rank))
}

// NewState returns the state of a range.
func (m Method) NewState(s ps.Spec) ps.State {
	rank := m.Job.Model.Rank
	first := int(s.Span.Lo) / rank
	items := newItemSolver(settingsOf(m.Job), first, s.Span.Len()/rank)
	if m.Job.AlignsVectors() {
		items.anchors = make([]float32, len(items.vectors))
		items.sums.cross = make(square, rank*rank)
	}
	return &state{DenseState: ps.DenseState{Solver: items}, items: items, first: first}
}
