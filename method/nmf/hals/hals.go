// Package hals is the training method of model.kind nmf: alternating non-negative least squares, each
// solved by sweeps of coordinate descent (hierarchical alternating least squares; Cichocki and Phan, 2009).
//
// A round is a pass. Workers pull H, solve for their rows of W, and push XᵀW and WᵀW. From these sums
// each range updates its columns of H. W is never stored. For n rows and m columns the objective is
//
//	½‖X - WH‖² + m·(l1·‖W‖₁ + l2/2·‖W‖²) + n·(l1·‖H‖₁ + l2/2·‖H‖²)
package hals

import (
	"fmt"

	"parley/internal/compat"
	"parley/internal/job"
	"parley/internal/linalg/topicmath"
	"parley/internal/param"
	"parley/internal/record"
	"parley/ps"
	"parley/trainer"
)

// Method has the settings of a job.
type Method struct {
	ps.DenseMethod
	Job  *job.Job
	Tail param.Key // the first parameter after the last term
}

func (m Method) topics() int { return m.Job.Model.Topics }

// updates reports whether the job has a prior.
func (m Method) updates() bool {
	return m.Job.Model.Init != "" && m.Job.Run.Rules.Has(compat.NMFUpdates)
}

// penalties returns l1 and l2 of a round. They are 0 in the first rounds, which bring W and H to one scale:
// a penalty on random factors would erase them.
func (m Method) penalties(round param.Round) (l1, l2 float64) {
	if m.balances(round) {
		return 0, 0
	}
	return m.Job.Model.L1, m.Job.Model.L2
}

func (m Method) balances(round param.Round) bool {
	return m.Job.Model.Init == "" && int(round) < min(5, m.Job.Run.Epochs/2)
}

// sums are the float64s that follow XᵀW in a contribution.
type sums struct {
	gram    []float64 // WᵀW
	totals  []float64 // the column sums of W
	norms   []float64 // the squared norms of the rows of H, from worker 0
	weight  float64   // the total sample weight
	loss    float64
	penalty float64 // the penalty of H per unit of sample weight, from worker 0
}

func newSums(k int) sums {
	return sums{gram: make([]float64, k*k), totals: make([]float64, k), norms: make([]float64, k)}
}

func (s *sums) fields() record.Fields {
	return record.Fields{s.gram, s.totals, s.norms, &s.weight, &s.loss, &s.penalty}
}

// progress is the state besides H. It is the same on all ranges.
type progress struct {
	objective float64 // after the last round
	done      bool
}

func (p *progress) fields() record.Fields { return record.Fields{&p.objective, &p.done} }

// Server returns the server half, which is the same for all ranges.
func (m Method) Server(param.Span) ps.Method { return m }

// Worker returns the worker half for a host.
func (m Method) Worker(h *trainer.Host) trainer.FullBatch {
	return &workers{Method: m, DenseWorkers: trainer.DenseWorkers{Plan: h.Plan()}}
}

// Bytes implements ps.FullBatch.
func (m Method) Bytes(spec ps.Spec) int64 { return 2 * m.pulledWords() * spec.FullBytes() }

// pulledWords returns the float32s that a parameter has in an attachment.
func (m Method) pulledWords() int64 {
	if m.updates() {
		return 3
	}
	return 1
}

// Check implements ps.FullBatch.
func (m Method) Check(spec ps.Spec) error {
	if block := param.Key(topicmath.Lanes * m.topics()); spec.Span.Lo%block != 0 || spec.Span.Len()%m.topics() != 0 {
		return fmt.Errorf("parameters %v are not whole columns from a multiple of %d on", spec.Span, block)
	}
	return nil
}
