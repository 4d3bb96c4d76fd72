package coordinator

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
	Train, Test *plan.Manifest // Test is nil where the job has none
	Fit         bool           // all rows have to be read before there is a plan
	Listed      bool           // the manifests are only listings, whose units are still to be scanned
	Err         error
}

// ProbeStorageResponse is the response to ProbeStorageOrder.
type ProbeStorageResponse struct {
	Found    []FoundCheckpoint        // oldest first
	Damaged  []string                 // what is wrong with checkpoints that cannot be used
	Versions []artifact.StreamVersion // in the output of a stream job
	Err      error
}

// FoundCheckpoint is a complete checkpoint that a probe found in the checkpoint location.
type FoundCheckpoint struct {
	Checkpoint
	PlanHash string
	Scores   []Score
	Ranges   int            // the number of its parts
	Optional bool           // of another run, or of a finished one: a different plan is no error
	Stream   []byte         // as in CommitCheckpointOrder
	Head     *plan.Manifest // of a stream job
	FirstFit *FirstFit      // as in CommitCheckpointOrder

	// These fields are copied from checkpoint.Manifest. They identify a checkpoint of an earlier release, whose
	// PlanHash does not match the one that this release computes.
	Spec     []byte
	DataHash string
	Keys     param.Key
	Rounds   param.Round
}

// SnapshotResponse is the response to SnapshotOrder.
type SnapshotResponse struct {
	Checkpoint
	Parts  map[param.RangeID][]byte
	Passed bool // a range was already beyond the version, so there is no such checkpoint
	Err    error
}

// CommitCheckpointResponse is the response to CommitCheckpointOrder.
type CommitCheckpointResponse struct {
	Checkpoint
	Kept []string // directories of the checkpoints left after pruning; nil if pruning failed
	Err  error
	// Unreplicated says why a file that the nodes hold lacks its second copy. It is empty if none does.
	Unreplicated string
}

// FitResponse holds the statistics that a trainer collected from a work unit.
type FitResponse struct {
	Unit   plan.Unit
	Merged []plan.Unit // further units that Fit and Bad include
	Fit    []byte      // the encoded statistics, or the result of a unit of a scan or a task
	Bad    []plan.BadRow
	Cached bool // the trainer had some of this job's results in its cache, so its time says nothing about its speed
	Err    error
	Memory *scratch.Region // the owner of Fit, if that is a merged partition of the categories
}

// WorkerEnded says that a trainer no longer runs a worker: it was released at the end of a
// round, has finished, or has failed.
type WorkerEnded struct {
	Worker   param.Worker
	Term     param.Term
	Round    param.Round
	Released bool
	Spent    param.WorkerTime // the time that it took under this term
	Err      error
}

// EvaluateResponse holds the metrics that a trainer computed on a work unit.
type EvaluateResponse struct {
	Unit    plan.Unit
	Summary *metric.Summary
	Err     error
}

// SaveModelResponse is the response to SaveModelOrder.
type SaveModelResponse struct {
	SHA256  string  // of the parameter file
	Penalty float64 // the regularization term of the objective
	// Measured depends on the model: the share of each topic; for lsi, the singular values followed by the residuals;
	// with model.inference, the overdispersion if there is any.
	Measured []float64
	Terms    []byte // the heaviest terms of the topics, as JSON that the coordinator does not read
	// Comparison is the only result of SaveModelOrder.Compare.
	Comparison *artifact.Comparison
	Err        error
}

// PrepareResponse is the response to PrepareOrder.
type PrepareResponse struct{ Err error }

// CreateRangesResponse is the response to CreateRangesOrder.
type CreateRangesResponse struct {
	Era int
	Err error
}

// MoveRangeResponse is the response to MoveRangeOrder: the range is on its new server, or has stayed.
type MoveRangeResponse struct {
	Range param.RangeID
	Err   error
}

// ReplicateResponse reports that a replica is ready for failover, or that replication has failed.
type ReplicateResponse struct {
	Range param.RangeID
	View  param.ReplicaView // as in ReplicateOrder
	Err   error
}

// PromoteReplicaResponse is the response to PromoteReplicaOrder.
type PromoteReplicaResponse struct{ Err error }

// FenceResponse is the response to fences. It has the round that each worker contributes to next.
type FenceResponse struct {
	Fences []Fence
	Err    error
}

// WorkerRejected reports that a server has rejected a worker of this node because its term is stale.
type WorkerRejected struct {
	Worker  param.Worker
	Term    param.Term
	Message string
}

// NodeProgress is the status of a node's workers and ranges, from a heartbeat.
type NodeProgress struct {
	Workers []WorkerStatus
	Ranges  []RangeStatus
	Store   string // why the node waits for a store of data, "" if it does not
	Err     error  // why the node has given up its work on the job, such as a lack of memory
	// Computing says that a range, replica or worker is in a computation, which orders cannot interrupt, or that a moving
	// range is being sent, which has a timeout of its own.
	Computing bool
	Saved     float64 // the share of the parameters that the node has written to the model
}

// WorkerStatus is the status of a worker, as reported by its trainer.
type WorkerStatus struct {
	Worker  param.Worker
	Term    param.Term
	Round   param.Round
	Waiting bool             // it waits for a version, so it is no straggler
	Ticks   uint64           // a counter of the worker's activity
	Loaded  int64            // the rows that it has loaded under this term
	Spent   param.WorkerTime // the time that it took under this term
	// Busy is how long its trainer has computed, for all its workers, in the rounds that it has finished under this term.
	// Only full-batch methods measure it.
	Busy time.Duration
}

// RangeStatus is the status of a range, as reported by its server.
type RangeStatus struct {
	Range      param.RangeID
	Era        int // of the CreateRangesOrder that made it
	Version    param.Version
	Missing    []param.Worker // the workers that have not yet contributed to the next version
	Rows       int64          // the number of rows trained on so far
	Loss       float64        // the sum of their losses
	FirstTally int
	Tallies    []EpochTotals // of the epochs from number FirstTally on
	Pushed     int64         // bytes of values
	Pulled     int64
	L2         float64       // the current L2 strength of a method that selects it, else 0
	Waited     time.Duration // for how long a response has waited for the range's replica
}

// EpochTotals are a range's cumulative row count and loss at the end of an epoch.
type EpochTotals struct {
	Rows int64
	Loss float64
	Step *Step // nil unless a full-batch method reports it
}
