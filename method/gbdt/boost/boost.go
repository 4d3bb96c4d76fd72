// Package boost trains gradient-boosted trees (docs/adr/0048-boosted-trees.md).
//
// Trainers keep their rows as bins (block), and push histograms of gradients in fixed point. Each range owns some
// features: it sums their histograms, and reports the best split of each leaf (server). Every trainer feeds these reports
// to a booster, which grows the trees and says what the next round is to compute (task). The first range keeps the
// reports as a log. Replaying it gives a new trainer the same booster, and gives the finished model.
//
// All sums over rows are exact, so the model depends neither on the nodes nor on the number of workers.
package boost

import (
	"parley/internal/job"
	"parley/internal/param"
	"parley/ps"
	"parley/trainer"
)

// Method implements method.Method and ps.FullBatch.
type Method struct {
	ps.DenseMethod
	ps.PackedMethod
	Job *job.Job
}

// Server returns the method itself.
func (m Method) Server(param.Span) ps.Method { return m }

// Worker returns the worker half.
func (Method) Worker(h *trainer.Host) trainer.FullBatch { return newWorkers(h) }

// Check accepts any range.
func (Method) Check(ps.Spec) error { return nil }

// Bytes is 0, since a range starts empty.
func (Method) Bytes(ps.Spec) int64 { return 0 }

// NewState returns the state of a range.
func (m Method) NewState(s ps.Spec) ps.State {
	return &server{job: m.Job, keys: s.Span.Len(), first: s.ID == 0, histograms: map[nodeID][]int64{}}
}
