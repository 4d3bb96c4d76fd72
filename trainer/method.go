package trainer

import (
	"context"
	"fmt"

	"parley/internal/param"
	"parley/internal/rows/batch"
)

// This file has the interfaces between a host and a full-batch training method. The packages below method implement
// FullBatch, and fullBatchDriver calls it. In return the method gets an Assignment for each worker.
//
// The host runs one job on one trainer. A method has a server half, which holds its state in the ranges, and a worker
// half, which sums over rows. Keys are the numbers of parameters, and a ColumnPartition lists them by range. The
// coordinator moves a worker that seems stalled, so an assignment counts its progress in ticks. Its clock.lap books the
// time since the last lap to an activity.

// FullBatch is the worker half of a full-batch training method, for all workers of a host. In
// each round the host calls Keys, pulls once, calls Read, and then calls Contribute for each worker.
//
// A worker can start on any host in any round. So a FullBatch may cache what follows from the
// rows, but state that changes from round to round belongs on the servers (ps.State).
type FullBatch interface {
	// Prepare reads what a worker needs in all rounds, before its first. It is called concurrently.
	Prepare(a Assignment) error
	// Keys returns the parameters that a round pulls and pushes.
	Keys(round param.Round) *ColumnPartition
	// Read takes the responses of all ranges to the round's pull. front has made that pull for all workers, and holds
	// the responses. done says that the method has ended.
	Read(front *Worker) (done bool, err error)
	// Contribute returns a worker's part of the round. It is called concurrently.
	Contribute(a Assignment) (*Contribution, error)
}

// TeamContributor is a FullBatch that computes the summed contribution of a team, a run of consecutive workers, at
// once. The host calls it in place of Contribute, for one team at a time. If the method's sums are exact in any order
// (kind.Method.Exact), it can divide the team's rows among the cores as it likes. Otherwise it must add the workers
// along the fixed tree of param.WorkerTeam, so that the result does not depend on where they run.
type TeamContributor interface {
	// Resume precedes each Read, with the first of the host's workers in the round. Unlike Read it may wait for
	// servers.
	Resume(a Assignment) error
	// ContributeTeam returns the sum of the parts that a team of consecutive workers has in the round.
	ContributeTeam(team []Assignment) (*Contribution, error)
}

// Assignment is a worker on this host, as a FullBatch sees it. Load and Compute show the
// coordinator that the worker makes progress, and measure where its time goes.
type Assignment interface {
	// Worker returns the number of the worker.
	Worker() param.Worker
	// Round returns the worker's current round. That is not 0 at the start if it takes over, or the job is resumed.
	Round() param.Round
	// Context ends with the assignment.
	Context() context.Context
	// Load returns a shard of the training data. The rows may be shared, so they must not be changed. spare is nil, or
	// memory that the result may use.
	Load(id param.ShardID, spare *batch.RowBuffer) (*batch.CSR, error)
	// CountLoaded notes rows that a method has read without Load, for any of the host's workers. It is safe for
	// concurrent use. The job shows that it is loading until every row of the training data has been counted once.
	CountLoaded(rows int)
	// Compute runs a computation, which must not wait for I/O. The worker does not count as stalled meanwhile.
	Compute(f func())
}

// Worker implements Assignment.
func (r *activeWorker) Worker() param.Worker { return r.worker }

// Round implements Assignment.
func (r *activeWorker) Round() param.Round { return param.Round(r.round.Load()) }

// Context implements Assignment.
func (r *activeWorker) Context() context.Context { return r.ctx }

// Load implements Assignment. The rows are standardized, and have their class weights.
func (r *activeWorker) Load(id param.ShardID, spare *batch.RowBuffer) (*batch.CSR, error) {
	return r.loadFrom(r.host.config.Train, id, spare)
}

// loadFrom loads a shard from any loader, and counts that as the worker's progress.
func (r *activeWorker) loadFrom(shards ShardLoader, id param.ShardID, spare *batch.RowBuffer) (*batch.CSR, error) {
	rows, err := shards.Load(r.ctx, id, spare)
	if err != nil {
		return nil, fmt.Errorf("load data shard %d: %w", id, err)
	}
	r.noteLoaded(rows.Rows())
	return rows, nil
}

// noteLoaded counts the time since the last lap as reading, and so many rows as progress.
func (r *activeWorker) noteLoaded(rows int) {
	r.clock.lap(reading)
	r.CountLoaded(rows)
	r.ticks.Add(1)
}

// CountLoaded implements Assignment.
func (r *activeWorker) CountLoaded(rows int) { r.loaded.Add(int64(rows)) }

// Compute implements Assignment.
func (r *activeWorker) Compute(f func()) {
	// Slow just calls its argument, except in experiments that simulate a slow trainer. While compute runs, the host
	// reports that it is computing, so that a long computation is not taken for a stall.
	r.host.config.Slow(func() { r.host.compute(f) })
	r.clock.lap(computing)
	r.ticks.Add(1)
}
