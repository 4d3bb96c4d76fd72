// Package boost trains gradient-boosted trees (docs/adr/0048-boosted-trees.md).
//
// Trainers keep their rows in binned form (block), and push histograms of gradients and Hessians in fixed point. Each
// parameter range owns some features: it sums their histograms, and reports the best split of each leaf (server). Every
// trainer feeds these reports to its own copy of a state machine (booster), which grows the trees and says what the
// next round must compute (task). The first range keeps a log of the reports. Replaying the log brings a new trainer's
// booster up to date, and yields the finished model.
//
// All sums over rows are exact, so the model depends neither on the nodes nor on the number of workers.
//
// Terms used throughout the package:
//
//	margin  a row's raw score, before the link function
//	output  one of a row's margins: softmax has one per class, other losses have one
//	fit     one of the models trained side by side: the saved model, and one per validation fold
//	round   one exchange of all workers with the parameter servers
//	step    the rounds in which a group of trees grows; an iteration has one or more steps
//	column  one or several features whose bins are stored as a single integer, the code
//	bundle  three columns that a trainer stores as one, since they all follow from a category
//
// The files by subject:
//
//   - booster.go, workers.go and server.go: the state machine, the trainer's side and the range's side.
//   - tally.go, statistics.go, jobstatistics.go and inherit.go: the statistics of features with many categories
//     (docs/adr/0052-category-statistics.md), which are their sums, the values and bins of one feature, how a job
//     gets those of all features, and their warm start.
//   - linesearch.go: the values of leaves under a custom loss whose Hessian gives only a first guess.
//   - groups.go: the index of a trainer's rows by group, for ranking (docs/adr/0058-ranking.md).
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
	ps.ExactMethod
	Job *job.Job
}

// Server returns the part of the method that runs on parameter servers, which is m itself for every range.
func (m Method) Server(param.Span) ps.Method { return m }

// Worker returns the part of the method that runs on a trainer.
func (Method) Worker(h *trainer.Host) trainer.FullBatch { return newWorkers(h) }

// Check accepts any range.
func (Method) Check(ps.Spec) error { return nil }

// Bytes returns the memory that a new range needs. That is 0, since histograms are allocated on demand.
func (Method) Bytes(ps.Spec) int64 { return 0 }

// NewState returns the state of a range.
func (m Method) NewState(s ps.Spec) ps.State {
	return &server{job: m.Job, keys: s.Span.Len(), first: s.ID == 0, histograms: map[nodeID][]int64{}}
}
