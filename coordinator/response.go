package coordinator

// This file has the messages from nodes that the driver passes to Machine.Step. The apply method of each is in the file
// of its subject, such as that of SnapshotResponse in checkpoint.go. Unless its comment says otherwise, a field Err is
// why the order has failed, and nil after success.
//
// The orders that they answer are in order.go. These terms recur:
//   - A manifest (plan.Manifest) describes a dataset: its files, rows, columns and fitted features. A listing is one
//     that has little more than the files and their splits.
//   - A unit (plan.Unit) is a piece of work on the data outside of rounds, such as some splits to scan or some shards
//     to evaluate. Like a worker, it gets a new term whenever it is assigned.
//   - A probe is a server's test of its access to the checkpoint location. It may also search for checkpoints.
//   - A fence has a server raise a worker's term, so that it rejects the worker's former trainer.
//   - A quarantined row is a bad one that is left out and reported.

import (
	"time"

	"parley/internal/artifact"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/storage/scratch"
)

// Response is a message from a node to the machine: the result of an Order, or the status of the node's
// workers and ranges.
type Response interface {
	// apply changes the machine. It is called only while the job runs, and only for members.
	// A response changes nothing when the machine did not ask for it, or has asked another
	// node since.
	apply(m *Machine, from *member)
}

// ScanResponse is the response to ScanOrder.
type ScanResponse struct {
	// Train is the manifest of the training data.
	Train *plan.Manifest
	// Test is that of the test data, or nil if the job has none.
	Test *plan.Manifest
	// Fit says that the preprocessing has to be fitted to all rows before there is a plan.
	Fit bool
	// Listed says that the manifests are only listings, whose units are still to be scanned.
	Listed bool
	Err    error
}

// ProbeStorageResponse is the response to ProbeStorageOrder.
type ProbeStorageResponse struct {
	// Found has the complete checkpoints, oldest first, if the order had Find.
	Found []FoundCheckpoint
	// Damaged says what is wrong with each checkpoint that cannot be used.
	Damaged []string
	// Versions are the published versions in the output of a stream job.
	Versions []artifact.StreamVersion
	Err      error
}

// FoundCheckpoint is a complete checkpoint that a probe found in the checkpoint location.
type FoundCheckpoint struct {
	Checkpoint
	// PlanHash identifies the plan under which it was written.
	PlanHash string
	// Scores are the validation scores of the epochs or trials up to then, from which a resumed job repeats its
	// decisions.
	Scores []Score
	// Ranges is the number of ranges that it has.
	Ranges int
	// Optional says that it is of another run, or of a finished one, so a different plan is no error.
	Optional bool
	// Stream is a stream job's position and metrics, as the JSON of a streamMark. Other jobs have none.
	Stream []byte
	// Head is the manifest of the first rows of a stream, to which its features were fitted. It is nil for other jobs.
	Head *plan.Manifest
	// FirstFit has the results of the first fit of data.refit, if the checkpoint is of the second. Otherwise it is nil.
	FirstFit *FirstFit
	// FittedFor is the encoded job, as it was submitted, whose fitted data it has. It is nil if it has none.
	FittedFor []byte

	// Spec is the encoded job, with the settings that were chosen for it. Together with the following fields, it
	// identifies a checkpoint of an earlier release, whose PlanHash does not match the one that this release computes.
	Spec []byte
	// DataHash is the hash of the training rows.
	DataHash string
	// Keys is the number of parameters.
	Keys param.Key
	// Rounds is the number of rounds that its plan had in all.
	Rounds param.Round
}

// SnapshotResponse is the response to SnapshotOrder, which has a server write its ranges for a checkpoint.
type SnapshotResponse struct {
	Checkpoint
	// Parts describes what was written of each range, in an encoding that the coordinator only relays.
	Parts map[param.RangeID][]byte
	// Passed says that a range was already beyond the version, so there is no such checkpoint.
	Passed bool
	Err    error
}

// CommitCheckpointResponse is the response to CommitCheckpointOrder, which completes a checkpoint whose ranges are all
// written.
type CommitCheckpointResponse struct {
	Checkpoint
	// Kept has the directories of the checkpoints that are left after pruning. It is nil if pruning failed.
	Kept []string
	Err  error
	// Unreplicated says why a file that the nodes hold lacks its second copy. It is empty if none does.
	Unreplicated string
}

// FitResponse holds the result of a work unit. Despite its name it serves scanning and scoring as well as fitting.
type FitResponse struct {
	// Unit is the one that was read, with the term under which it was assigned.
	Unit plan.Unit
	// Merged has further units of the same trainer, whose results it has merged into Fit and Bad.
	Merged []plan.Unit
	// Fit has the encoded statistics, or the result of a unit of a scan or of a scoring job.
	Fit []byte
	// Bad has the rows that are quarantined.
	Bad []plan.BadRow
	// Cached says that the trainer had some of this job's results in its cache, so its time says nothing about its
	// speed.
	Cached bool
	Err    error
	// Memory owns the bytes of Fit, if that is a part of the merged counts of categories. They are valid only while the
	// garbage collector can reach Memory.
	Memory *scratch.Region
}

// WorkerEnded says that a trainer no longer runs a worker: it was released at the end of a
// round, has finished, or has failed.
type WorkerEnded struct {
	// Worker is the one that has ended.
	Worker param.Worker
	// Term is that of its assignment. A response for an earlier term is ignored.
	Term param.Term
	// Round is the round before which it has ended, or in which it has failed.
	Round param.Round
	// Released says that it has ended because the coordinator has asked it to (Order.Release): to move it, or to pause
	// or end training early.
	Released bool
	// Spent is the time that it took under this term.
	Spent param.WorkerTime
	// Err is why it has failed, or nil.
	Err error
}

// EvaluateResponse holds the metrics that a trainer computed on a work unit.
type EvaluateResponse struct {
	// Unit is the one that was evaluated, with the term under which it was assigned.
	Unit plan.Unit
	// Summary has the sums over its rows from which the metrics follow.
	Summary *metric.Summary
	Err     error
}

// SaveModelResponse is the response to SaveModelOrder.
type SaveModelResponse struct {
	// SHA256 is the hash of the parameter file.
	SHA256 string
	// Penalty is the regularization term of the objective.
	Penalty float64
	// ModelStatistics are numbers that the model's kind has computed from the trained model, in a layout that only the
	// hooks of that kind know. The coordinator passes them on to those hooks, for the report, for warnings and for the
	// epochs of data.refit. Examples are the share of each topic, the singular values and residuals of lsi, and the
	// number of trees that gbdt has kept. Most kinds have none.
	ModelStatistics []float64
	// Terms has the heaviest terms of each topic, as JSON that the coordinator does not read.
	Terms []byte
	// Comparison has the model's metrics beside those of the output's current version, for run.publish. It is the only
	// result of SaveModelOrder.Compare.
	Comparison *artifact.Comparison
	Err        error
}

// PrepareResponse is the response to PrepareOrder, which has a trainer open the data.
type PrepareResponse struct{ Err error }

// CreateRangesResponse is the response to CreateRangesOrder.
type CreateRangesResponse struct {
	// Era is that of the order. A response for an earlier era is ignored.
	Era int
	Err error
}

// MoveRangeResponse is the response to MoveRangeOrder: the range is on its new server, or has stayed.
type MoveRangeResponse struct {
	// Range is the one that was to move.
	Range param.RangeID
	Err   error
}

// ReplicateResponse reports that a replica is ready for failover, or that replication has failed.
type ReplicateResponse struct {
	// Range is the ID of the original.
	Range param.RangeID
	// View is the replica's serial number, from the ReplicateOrder.
	View param.ReplicaView
	Err  error
}

// PromoteReplicaResponse is the response to PromoteReplicaOrder.
type PromoteReplicaResponse struct{ Err error }

// FenceResponse is the response to fences. It has the round that each worker contributes to next.
type FenceResponse struct {
	// Fences are those of the order, with Next set.
	Fences []Fence
	Err    error
}

// WorkerRejected reports that a server has rejected a worker of this node because its term is stale.
type WorkerRejected struct {
	// Worker is the one that was rejected.
	Worker param.Worker
	// Term is its stale term.
	Term param.Term
	// Message is the server's error.
	Message string
}

// NodeProgress is the status of a node's workers and ranges, from a heartbeat.
type NodeProgress struct {
	// Workers are those that the node runs.
	Workers []WorkerStatus
	// Ranges are those that it serves.
	Ranges []RangeStatus
	// Store says why the node waits for an object store or a similar service, or is "".
	Store string
	// Err says why the node has given up its work on the job, such as a lack of memory. Otherwise it is nil.
	Err error
	// Computing says that a range, replica or worker is in a computation, which orders cannot interrupt, or that a
	// moving range is being sent, which has a timeout of its own.
	Computing bool
	// Saved is the share of the parameters that the node has written to the model, from 0 to 1.
	Saved float64
}

// WorkerStatus is the status of a worker, as reported by its trainer.
type WorkerStatus struct {
	// Worker is its number.
	Worker param.Worker
	// Term is that of its assignment.
	Term param.Term
	// Round is the one that it is working on.
	Round param.Round
	// RoundEnd and NextRoundEnd are the versions that its next two pushes will make, if each has many steps, or else 0.
	RoundEnd, NextRoundEnd param.Version
	// Waiting says that it waits for the servers or for other workers, so it is not stalled.
	Waiting bool
	// Ticks increases while the worker is active, also within a round. Only its changes matter.
	Ticks uint64
	// Loaded counts the rows that it has loaded under this term.
	Loaded int64
	// Spent is the time that it took under this term.
	Spent param.WorkerTime
	// Busy is how long its trainer has computed, for all its workers, in the rounds that it has finished under this
	// term. Only full-batch methods measure it.
	Busy time.Duration
}

// RangeStatus is the status of a range, as reported by its server.
type RangeStatus struct {
	// Range is its ID.
	Range param.RangeID
	// Era is that of the CreateRangesOrder that made it.
	Era int
	// Version is the number of rounds that it has applied.
	Version param.Version
	// Missing has the workers that have not yet contributed to the next version.
	Missing []param.Worker
	// Rows is the number of rows trained on so far, over all epochs.
	Rows int64
	// Loss is the sum of their losses.
	Loss float64
	// FirstTally is the number of earlier epochs that a heartbeat leaves out of Tallies, since the coordinator has
	// them.
	FirstTally int
	// Tallies has the totals at the end of each epoch. In a heartbeat they begin with epoch FirstTally, counting from
	// 0, and in rangeSet.status with the first.
	Tallies []EpochTotals
	// Pushed counts the bytes of values that workers have pushed, since this server has got the range.
	Pushed int64
	// Pulled counts those that they have pulled.
	Pulled int64
	// L2 is the current L2 strength of a method that selects it, and otherwise 0.
	L2 float64
	// Waited is for how long a response has waited for the range's replica.
	Waited time.Duration
}

// EpochTotals are a range's cumulative row count and loss at the end of an epoch.
type EpochTotals struct {
	// Rows counts the rows of this epoch and all earlier ones.
	Rows int64
	// Loss is the sum of their losses.
	Loss float64
	// Step is the outcome of the epoch's pass, such as whether its step was accepted. It is nil unless a full-batch
	// method reports it.
	Step *Step
}
