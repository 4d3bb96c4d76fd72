package ps

import (
	"parley/internal/param"
)

// This file has Range, the state machine of a parameter server, with its fencing and its accessors. BSP stands for
// synchronous rounds, and SSP and ASP for the stale synchronous and asynchronous modes, which apply each contribution
// on arrival. A key is one parameter, and the span is the keys of the range.

// LossTally is a number of training rows and the sum of their losses. A range keeps a running one, in which each
// contribution counts exactly once, and the coordinator derives the loss of each epoch from it.
type LossTally struct {
	Rows int64   // the number of rows that workers have learned from
	Loss float64 // the sum of the losses of these rows
}

// Range holds one contiguous range of a job's parameters at its current version. It can also read the previous version,
// and holds the contributions to the next one. Package psserver calls it with each pull (pull.go) and push (push.go),
// one at a time.
type Range struct {
	spec Spec // the configuration, which never changes
	// version is the number of rounds that all workers have completed.
	version param.Version
	// applied counts the updates of the parameters: one for each round in BSP, and one for each contribution in SSP and
	// ASP.
	applied int64

	// Exactly one of round and async is set, and parameters is the store that this one updates.
	round      *roundCollector // sums the contributions to the current round in BSP
	async      *asyncClocks    // tracks the round of each worker in SSP and ASP
	parameters parameterStore

	workers  workerTable // the workers' terms, and their pulls that wait for a later version
	total    LossTally   // the rows and loss of all contributions that were applied
	tallies  []LossTally // total as it was at the end of each epoch
	progress progressLog // the progress of a full-batch method, for display
	updates  updateLog   // the updates that the driver has yet to send to the replica

	// lastFullSnapshot is the version at which Freeze last took a snapshot of all parameters. A delta snapshot, which
	// is what an incremental checkpoint stores, has only the changes since.
	lastFullSnapshot param.Version
}

// NewRange returns the range at version 0, with the initial weights. The spec must be
// valid.
func NewRange(spec Spec) *Range {
	r := &Range{spec: spec, workers: newWorkerTable(spec)}
	if spec.Mode == BSP {
		r.round = newRoundCollector(spec)
		r.parameters = r.round.parameters
	} else {
		r.async = newAsyncClocks(spec)
		r.parameters = r.async.parameters
	}
	return r
}

// Spec returns the configuration of the range.
func (r *Range) Spec() Spec { return r.spec }

// Version returns the number of rounds applied.
func (r *Range) Version() param.Version { return r.version }

// Tallies returns the running totals at the end of each epoch. The caller must not change them.
func (r *Range) Tallies() []LossTally { return r.tallies }

// L2 returns the current L2 regularization strength of a method that can choose it, and 0 for others.
func (r *Range) L2() float64 {
	// stateOf returns the state of a full-batch method, and nil under a mini-batch optimizer.
	if state, ok := stateOf(r.parameters).(interface{ L2() float64 }); ok {
		return state.L2()
	}
	return 0
}

// Total returns the sums over all rounds applied.
func (r *Range) Total() LossTally { return r.total }

// Missing returns the workers that have not yet contributed to the current round. In SSP and ASP these are the slowest
// ones. A round that relays the sums of a full-batch method needs only worker 0.
func (r *Range) Missing() []param.Worker {
	if r.async != nil {
		return r.async.slowest()
	}
	if r.spec.isRelay(param.Round(r.version)) {
		return []param.Worker{0}
	}
	return r.round.missing()
}

// Weights appends the current weights of all keys of the span.
func (r *Range) Weights(dst []float32) []float32 {
	return r.parameters.weights(dst)
}

// Fence raises the term of a worker: from now on messages of older terms are
// rejected. It returns the round that the worker has to contribute to next, and
// the rejections of pulls that were held for an older term. An older or equal
// term changes nothing.
func (r *Range) Fence(w param.Worker, term param.Term) (next param.Round, refused []PullResponse, err error) {
	if err := r.workers.checkWorker(w); err != nil {
		return 0, nil, err
	}
	refused = r.workers.fence(w, term)
	return r.resumeRound(w), refused, nil
}

// next returns the first round to which the range has no contribution of a worker.
func (r *Range) next(w param.Worker) param.Round {
	switch {
	case r.async != nil:
		// A worker's clock is the number of rounds that it has contributed to.
		return r.async.clocks[w]
	case r.round.contributed[w]:
		return param.Round(r.version) + 1
	}
	return param.Round(r.version)
}

// resumeRound returns the round at which a worker resumes under a new term. With a replica (updates.enabled) in BSP
// this is the round in progress, even if the worker has contributed to it, because the replica gets only the sums of
// complete rounds. Duplicates count once.
func (r *Range) resumeRound(w param.Worker) param.Round {
	if r.updates.enabled && r.round != nil {
		return param.Round(r.version)
	}
	return r.next(w)
}
