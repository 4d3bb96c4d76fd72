package coordinator

// This file has the output of a Machine: the Orders that the driver sends to nodes, and the Events that it logs. It
// also has Member, by which the driver describes a node. The answers to the orders are in response.go.
//
// Some terms recur in the orders:
//   - A manifest describes a dataset: its files, rows and columns. That of a checkpoint lists its parts, one for each
//     range.
//   - A unit (plan.Unit) is a piece of work on the data outside of rounds, such as scanning a split or evaluating some
//     shards. Its plan.Set says which rows it has, or what is done with them.
//   - The probe file is written to the checkpoint location by one server, so that the others can check that they see
//     it.
//   - With data.refit, a first fit holds rows out to measure the model, and a second fit then trains on all rows.
//   - A task is the work of a job that applies a model instead of training one.

import (
	"parley/internal/artifact"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/stream/streamjob"
)

// Member is a live node. The driver knows it by its session.
type Member struct {
	// Node is its name. A restarted node has a new one.
	Node param.NodeID
	// Bind is the address at which other nodes reach it.
	Bind string
	// Trainer says that it has the role trainer.
	Trainer bool
	// Server says that it has the role ps.
	Server bool
	// Cores is the number of cores that it may use, a fraction under a CPU quota. 0 stands for 1.
	Cores float64
	// GPUs is the number of GPUs that it may use.
	GPUs int
	// Home says that this is the coordinator's own node.
	Home bool
	// Counters has the processor time and the network bytes of its process, as of its last heartbeat.
	Counters Counters
	// MemoryLimit is the number of bytes that it could use at its last heartbeat, or 0 if that is unknown.
	MemoryLimit int64
	// Memory is the number of bytes that it could use if no other program used any, or 0 if that is unknown. The node
	// reports it once, when it registers.
	Memory int64
	// Unreachable says which node cannot reach which address, if this one gets no work for that reason.
	Unreachable string
}

// Order tells a node what to do. Exactly one of its fields is set, beside To and those that say which field they
// accompany.
type Order struct {
	// To is the node that gets the order.
	To param.NodeID
	// Scan has a trainer list the data, or assemble its manifests.
	Scan *ScanOrder
	// Prepare has a trainer open the data.
	Prepare *PrepareOrder
	// Create has a server make or restore its ranges.
	Create *CreateRangesOrder
	// Fence raises the terms of some workers on a server.
	Fence []Fence
	// AfterScores accompanies Fence under run.stop, and asks that the scores be persisted first. A coordinator that
	// lacked the last one would take the next epoch for the one that is still to be validated.
	AfterScores bool
	// Ranges accompanies Fence and Snapshot, and lists the node's ranges.
	Ranges []param.RangeID
	// Probe has a server test its access to the checkpoint location.
	Probe *ProbeStorageOrder
	// Recall has a server read from the checkpoints, for a job that has no plan yet.
	Recall *RecallOrder
	// Route tells a trainer where the ranges are.
	Route *RouteOrder
	// Yield has a server hand a range over to another.
	Yield *MoveRangeOrder
	// Copy has a server start or stop replicating a range, or delete a replica.
	Copy *ReplicateOrder
	// Promote has a server put its replicas in the place of lost ranges.
	Promote *PromoteReplicaOrder
	// Snapshot has a server write its parts of a checkpoint.
	Snapshot *SnapshotOrder
	// Commit has a server complete a checkpoint.
	Commit *CommitCheckpointOrder
	// Assign has a trainer start some workers.
	Assign []Assignment
	// Release has each of some workers leave before the round Until, or after its current round if that is 0.
	Release []Assignment
	// Fit has a trainer collect statistics of these rows. Each unit gets a FitResponse, or is listed in that of
	// another.
	Fit []plan.Unit
	// Task accompanies Fit if the units belong to a scoring task.
	Task *TaskInput
	// Inputs accompanies Fit if the units merge counts of categories (plan.SetCategories) or try settings on a sample
	// (plan.TuningRound), and has one input for each.
	Inputs [][]byte
	// Evaluate has a trainer measure the model on these rows. Each unit gets an EvaluateResponse.
	Evaluate []plan.Unit
	// Poll asks for a NodeProgress now, instead of with the next heartbeat.
	Poll bool
	// Save has a node write the model.
	Save *SaveModelOrder
	// End has a node drop the job.
	End *EndJobOrder
	// Stream is any order that only stream jobs have.
	Stream *StreamOrder
}

// StreamOrder is an order that only stream jobs have. The response is StreamResponse.
type StreamOrder struct {
	streamjob.Order
	// Save describes the model that the order Stage has a server write to its data directory. Otherwise it is nil.
	Save *SaveModelOrder
	// Result is the input of the report for the order Install, which publishes the staged model. Otherwise it is nil.
	Result *Result
}

// Durable reports whether the order must be held back until the machine's state is persisted, even on a coordinator
// without a Raft group. That applies to the steps of a stream job: after a restart, the job must replay exactly the
// segments that it has trained on. Later orders of the same job are held back too.
func (o Order) Durable() bool { return o.Stream != nil && o.Stream.Step != nil || o.EndsFirstFit() }

// EndsFirstFit reports whether an order ends the first fit of data.refit. It is Durable, since a coordinator that did
// not know of the second fit would take its ranges for those of the first.
func (o Order) EndsFirstFit() bool { return o.End != nil && o.End.Refit }

// Binding reports whether an order changes which replicas are valid. In a Raft group it may be sent only after the
// machine's state is persisted, so that the next leader knows them. Later orders of the same job wait too. A single
// coordinator does not store the list of replicas, and so need not wait.
func (o Order) Binding() bool {
	return o.Copy != nil || o.Promote != nil || o.Yield != nil || o.Create != nil
}

// ScanOrder asks a trainer for the manifests of the data. The response is ScanResponse. The fields are
// nil in the first order, and set once all trainers have scanned the listings of its response.
type ScanOrder struct {
	// Train is the scanned listing of the training data.
	Train *SharedScan
	// Test is that of the test data. It stays nil if the job has none.
	Test *SharedScan
}

// SharedScan is a listing with the results of its units, which the machine only relays.
type SharedScan struct {
	// Listing has the files and their splits, but no rows yet.
	Listing *plan.Manifest
	// Results has the encoded result of each unit of the listing.
	Results [][]byte
}

// PrepareOrder asks a trainer to open the data, and tells it the servers of the ranges. The
// response is PrepareResponse.
type PrepareOrder struct {
	// Servers has the address of each range's server.
	Servers []string
}

// CreateRangesOrder asks a server to make ranges, in place of those that it has of the job. They
// begin at a checkpoint, or as new ranges when From is nil. The ranges reject messages of
// workers with terms below the floor. The response is CreateRangesResponse.
type CreateRangesOrder struct {
	// Era counts how often the job's ranges have been made anew. The server repeats it in their status.
	Era int
	// Floor is the lowest term of a worker that the ranges accept.
	Floor param.Term
	// Ranges are the ones to make. If it is empty, the server only drops its old ones.
	Ranges []param.RangeID
	// From is the checkpoint to restore, or nil.
	From *Checkpoint
}

// ProbeStorageOrder asks a server whether it sees the location of checkpoints. The server writes a
// file there, or looks for the one that another server has written. With Find it also
// looks for checkpoints. The response is ProbeStorageResponse.
type ProbeStorageOrder struct {
	// Write has the server write the probe file, instead of looking for it.
	Write bool
	// Find has it list the checkpoints at the location.
	Find bool
	// Restart says that a stream job starts from scratch, and ignores the checkpoints of earlier jobs.
	Restart bool
}

// RouteOrder gives a trainer the servers of the ranges, and has it end workers with terms below Floor.
type RouteOrder struct {
	// Servers has the address of each range's server.
	Servers []string
	// Floor is the lowest valid term of a worker since the last rollback.
	Floor param.Term
}

// MoveRangeOrder asks a server to hand a range over to another server. The response is MoveRangeResponse.
type MoveRangeOrder struct {
	// Range is the one to hand over.
	Range param.RangeID
	// To is the address of the new server.
	To string
}

// ReplicateOrder asks a server to replicate a range to another server, or to stop if To is empty. A
// ReplicateResponse follows when the replica is ready for failover. With Forget, the server holds the
// replica itself and deletes it.
type ReplicateOrder struct {
	// Range is the ID of the original, also with Forget.
	Range param.RangeID
	// To is the address of the server that gets the replica.
	To string
	// View tells this replica from earlier ones of the same range.
	View param.ReplicaView
	// Whole says that the range has just moved to this server, and has served no worker there yet. It then rejects
	// requests until the replica has caught up, and the replica also gets the previous version, so that it can take
	// over at once.
	Whole bool
	// Forget is set in the order to the server that holds the replica.
	Forget bool
}

// PromoteReplicaOrder tells a server that its replicas replace the ranges of a lost server. The ranges
// reject messages with terms below Terms, which is indexed by worker.
type PromoteReplicaOrder struct {
	// Copies has the IDs of the replicas (param.RangeID.Copy).
	Copies []param.RangeID
	// Terms has the current term of each worker.
	Terms []param.Term
}

// SnapshotOrder asks a server to write its ranges for a checkpoint, each when it is at the
// version. It may write only what has changed since the last complete checkpoint. If the checkpoint is InMemory,
// the ranges are at the version, and the server only copies them. The response is SnapshotResponse.
type SnapshotOrder struct {
	Checkpoint
	// Last is the directory of the last complete checkpoint, or "" if there is none.
	Last string
}

// CommitCheckpointOrder asks a server to complete a checkpoint: to write its manifest. The response is
// CommitCheckpointResponse.
type CommitCheckpointOrder struct {
	Checkpoint
	// Parts has what the servers have returned in SnapshotResponse.Parts, by range.
	Parts [][]byte
	// Scores are the validation scores so far, of the epochs under run.stop or of the trials of a search.
	Scores []Score
	// Stream has the offsets and metrics of a stream job, as JSON. Otherwise it is nil.
	Stream []byte
	// FirstFit is nil except in the second fit of data.refit.
	FirstFit *FirstFit
}

// Fence raises the term of a worker on a server. The response is FenceResponse, with Next set: the
// round that the server's ranges need next from the worker, the earliest of them.
type Fence struct {
	// Worker is the one whose former owner is to be rejected.
	Worker param.Worker
	// Term is its new term. The server rejects all lower ones from then on.
	Term param.Term
	// Next is set only in the response.
	Next param.Round
}

// Assignment gives a worker to a trainer, or takes it back at the end of a round. When
// the worker ends there, the response is WorkerEnded.
type Assignment struct {
	// Worker is the one to start or to release.
	Worker param.Worker
	// Term is the one that the servers have been told in a Fence.
	Term param.Term
	// Round is the first round that the worker computes. A release does not set it.
	Round param.Round
	// Until is the round before which the worker ends.
	Until param.Round
}

// SaveModelOrder asks a node to collect the ranges and to write the model. The response is SaveModelResponse.
type SaveModelOrder struct {
	// Servers has the address of each range's server.
	Servers []string
	// Trainers has the address of each worker's trainer, if the workers hold parts of the model, such as the vectors of
	// users. Otherwise it is nil.
	Trainers []string
	// Metrics has the final metrics of each set of rows, by name, for the model's description.
	Metrics map[plan.Set]map[string]float64
	// MeasureOnly asks only for SaveModelResponse.ModelStatistics. The model is that of a first fit, and is not
	// written.
	MeasureOnly bool
	// Compare asks a trainer only for SaveModelResponse.Comparison. The model is not kept.
	Compare bool
	// Ahead lets the node write the parameters while the trainers evaluate them, and has no response. The node
	// completes that model if the next order has the same Servers and Era, and otherwise starts over.
	Ahead bool
	// Era is that of the ranges. It changes with a rollback, which outdates what was written ahead.
	Era int
	// Home says that the order is for the coordinator's own node, which needs no copy of the model's files.
	Home bool
}

// EndJobOrder tells a node that the job is over, whatever the node still does for it.
type EndJobOrder struct {
	// Reason says in words why the job has ended.
	Reason string
	// Again says that the job starts over, so its probe file stays.
	Again bool
	// Refit says that it does so as the second fit of data.refit, so earlier orders that have not been sent are
	// obsolete.
	Refit bool
	// Disowned says that the job goes on without this node, which was unreachable or taken for lost. The node therefore
	// leaves the probe file in place.
	Disowned bool
	// DonePlan is the hash of the plan of a job or first fit that is done. One server gets it, and marks the job's
	// checkpoints as those of a finished job.
	DonePlan string
}

// Event is an entry in the job's log, events.jsonl. Kind and Message are always set, and the other fields where they
// apply.
type Event struct {
	// Kind is an artifact.EventKind, such as "epoch" or "failure".
	Kind string
	// Code tells apart the events of one kind that programs must recognize.
	Code artifact.EventCode
	// Message is the text for users.
	Message string
	// Node is the node that the event is about.
	Node param.NodeID
	// Workers are the workers that it is about.
	Workers []param.Worker
	// Epoch counts from 1.
	Epoch int
	// Round is where training was at the time.
	Round param.Round
	// Set is the dataset that was evaluated, or that has the quarantined rows.
	Set plan.Set
	// Metrics has figures by name, such as the loss or a duration in seconds.
	Metrics map[string]float64
	// Rows are the quarantined rows.
	Rows []plan.BadRow
	// Tables has the versions of the tables that are read.
	Tables plan.TableVersions
	// Routine marks an event that recurs throughout a job, such as that of each epoch.
	Routine bool

	// ModelSHA256 is the hash of the model that was saved.
	ModelSHA256 string
	// Decision has the subject, the value and the reason of an automatic choice, such as that of a setting or of a
	// column's type, so that programs need not parse Message.
	Decision artifact.Decision
}
