// Package coordinator schedules a training job: it places workers and parameter ranges on nodes, takes
// checkpoints, recovers from failures and decides when training ends. Its main type is Machine, which runs
// one job from submission to completion, and leaves what is particular to training, streams or scoring to a workflow.
//
// A Machine knows nodes, plans, terms and events. It never sees a parameter or a row, and no round waits
// for it.
//
// It is a state machine without goroutines, sockets or clocks: every call passes the time. The inputs are
// Step (a node's Response), Join and Leave (membership) and Tick. The outputs are Orders to nodes, Events
// for users, and BackgroundTasks for work that is too slow for a step.
//
// Package coordserver drives the machines of a cluster, and package sim those of simulated jobs. A Machine
// is not safe for concurrent use.
package coordinator

import (
	"parley/internal/artifact"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/stream/streamjob"
)

// Member is a live node. The driver knows it by its session.
type Member struct {
	Node    param.NodeID
	Bind    string
	Trainer bool
	Server  bool
	Cores   float64 // that it may use, a fraction under a CPU quota; 0 stands for 1
	Home    bool    // this is the coordinator's own node
	// OtherRules says that the node runs a release with another job.RunRules than the coordinator's. It gets no work.
	OtherRules  bool
	Counters    Counters // as of its last heartbeat
	MemoryLimit int64    // the bytes that it could use at its last heartbeat; 0 if that is unknown
	Memory      int64    // the same if no other program used any, which does not change
	// Unreachable says which node cannot reach which address, if this one gets no work for that reason.
	Unreachable string
}

// Order tells a node what to do. Exactly one of its fields is set, beside To and Ranges.
type Order struct {
	To       param.NodeID
	Scan     *ScanOrder
	Prepare  *PrepareOrder
	Create   *CreateRangesOrder
	Fence    []Fence
	Ranges   []param.RangeID // the node's ranges, for Fence and Snapshot
	Probe    *ProbeStorageOrder
	Route    *RouteOrder
	Yield    *MoveRangeOrder
	Copy     *ReplicateOrder
	Promote  *PromoteReplicaOrder
	Snapshot *SnapshotOrder
	Commit   *CommitCheckpointOrder
	Assign   []Assignment
	Release  []Assignment // each worker leaves before the round Until, or after its current round if that is 0
	Fit      []plan.Unit  // collect statistics of these rows; one FitResponse for each unit
	Task     *TaskInput   // set with Fit if the units belong to a scoring task
	Inputs   [][]byte     // set with Fit if the units are of plan.SetCategories or a plan.TuningRound: one for each
	Evaluate []plan.Unit  // measure the model on these rows; one EvaluateResponse for each unit
	Poll     bool         // send the status of ranges and workers now
	Save     *SaveModelOrder
	End      *EndJobOrder
	Stream   *StreamOrder
}

// StreamOrder is an order that only stream jobs have. The response is StreamResponse.
type StreamOrder struct {
	streamjob.Order
	Save   *SaveModelOrder // the model of Stage
	Result *Result         // for the report of Install
}

// Durable reports whether the order must be held back until the machine's state is persisted, even on a coordinator
// without a Raft group. That applies to the steps of a stream job: after a restart, the job must replay exactly the
// segments that it has trained on. Later orders of the same job are held back too.
func (o Order) Durable() bool { return o.Stream != nil && o.Stream.Step != nil || o.EndsFirstFit() }

// EndsFirstFit reports whether an order ends the first fit of data.refit. It is Durable, since a coordinator that did
// not know of the second fit would take its ranges for those of the first.
func (o Order) EndsFirstFit() bool { return o.End != nil && o.End.Refit }

// Binding reports whether an order may be sent only after the machine's state is persisted, so that the
// next coordinator knows which replicas are valid. Later orders of the same job wait too.
func (o Order) Binding() bool {
	return o.Copy != nil || o.Promote != nil || o.Yield != nil || o.Create != nil
}

// ScanOrder asks a trainer for the manifests of the data. The response is ScanResponse. The fields are
// nil in the first order, and set once all trainers have scanned the listings of its response.
type ScanOrder struct{ Train, Test *SharedScan }

// SharedScan is a listing with the results of its units, which the machine only relays.
type SharedScan struct {
	Listing *plan.Manifest
	Results [][]byte
}

// PrepareOrder asks a trainer to open the data, and tells it the servers of the ranges. The
// response is PrepareResponse.
type PrepareOrder struct{ Servers []string }

// CreateRangesOrder asks a server to make ranges, in place of those that it has of the job. They
// begin at a checkpoint, or as new ranges when From is nil. The ranges reject messages of
// workers with terms below the floor. The response is CreateRangesResponse.
type CreateRangesOrder struct {
	Era    int
	Floor  param.Term
	Ranges []param.RangeID
	From   *Checkpoint
}

// ProbeStorageOrder asks a server whether it sees the location of checkpoints. The server writes a
// file there, or looks for the one that another server has written. With Find it also
// looks for checkpoints. The response is ProbeStorageResponse.
type ProbeStorageOrder struct {
	Write, Find bool
	Restart     bool // see StreamState
}

// RouteOrder gives a trainer the servers of the ranges, and has it end workers with terms below Floor.
type RouteOrder struct {
	Servers []string
	Floor   param.Term
}

// MoveRangeOrder asks a server to hand a range over to another server. The response is MoveRangeResponse.
type MoveRangeOrder struct {
	Range param.RangeID
	To    string
}

// ReplicateOrder asks a server to replicate a range to another server, or to stop if To is empty. A
// ReplicateResponse follows when the replica is ready for failover. With Forget, the server holds the
// replica itself and deletes it.
type ReplicateOrder struct {
	Range  param.RangeID
	To     string
	View   param.ReplicaView // of the replica
	Whole  bool              // the range has just moved to this server, and has served no worker there yet
	Forget bool
}

// PromoteReplicaOrder tells a server that its replicas replace the ranges of a lost server. The ranges
// reject messages with terms below Terms, which is indexed by worker.
type PromoteReplicaOrder struct {
	Copies []param.RangeID // the IDs of the replicas
	Terms  []param.Term
}

// SnapshotOrder asks a server to write its ranges for a checkpoint, each when it is at the
// version. It may write only what has changed since the last complete checkpoint. The
// response is SnapshotResponse.
type SnapshotOrder struct {
	Checkpoint
	Last string // the directory of the last complete checkpoint; empty if there is none
}

// CommitCheckpointOrder asks a server to complete a checkpoint: to write its manifest. The response is
// CommitCheckpointResponse.
type CommitCheckpointOrder struct {
	Checkpoint
	Parts    [][]byte  // by range
	Scores   []Score   // of the epochs, where the job may stop early
	Stream   []byte    // of a stream job, its offsets and metrics as JSON
	FirstFit *FirstFit // in the second fit of data.refit
}

// Fence raises the term of a worker on a server. The response is FenceResponse, with Next set: the
// round that the server's ranges need next from the worker, the earliest of them.
type Fence struct {
	Worker param.Worker
	Term   param.Term
	Next   param.Round
}

// Assignment gives a worker to a trainer, or takes it back at the end of a round. When
// the worker ends there, the response is WorkerEnded.
type Assignment struct {
	Worker param.Worker
	Term   param.Term
	Round  param.Round
	Until  param.Round // the worker ends before this round
}

// SaveModelOrder asks a node to collect the ranges and to write the model. The response is SaveModelResponse.
type SaveModelOrder struct {
	Servers  []string
	Trainers []string // for models with per-user state on the workers: each worker's trainer
	Metrics  map[plan.Set]map[string]float64
	// MeasureOnly asks only for SaveModelResponse.Measured. The model is that of a first fit, and is not written.
	MeasureOnly bool
	// Compare asks a trainer only for SaveModelResponse.Comparison. The model is not kept.
	Compare bool
	// Ahead lets the node write the parameters while the trainers evaluate them, and has no response. The node completes
	// that model if the next order has the same Servers and Era, and otherwise starts over.
	Ahead bool
	Era   int
	Home  bool // the order is for the coordinator's own node, which needs no copy of the model's files
}

// EndJobOrder tells a node that the job is over, whatever the node still does for it.
type EndJobOrder struct {
	Reason string
	Again  bool // the job starts over, so its probe file stays
	Refit  bool // it does so as the second fit of data.refit, so earlier orders that have not been sent are obsolete
	// Disowned says that the job goes on without this node.
	Disowned bool
	// DonePlan is the hash of the plan of a job or first fit that is done. One server gets it, and marks the job's
	// checkpoints as those of a finished job.
	DonePlan string
}

// Event is an entry in the job's log, events.jsonl.
type Event struct {
	Kind    string // as in artifact.EventKind
	Code    artifact.EventCode
	Message string
	Node    param.NodeID
	Workers []param.Worker
	Epoch   int
	Round   param.Round
	Set     plan.Set // the evaluated dataset
	Metrics map[string]float64
	Rows    []plan.BadRow      // the quarantined rows
	Tables  plan.TableVersions // the versions of the tables that are read
	Routine bool               // there is such an event in each epoch

	ModelSHA256 string
	Decision    artifact.Decision
}
