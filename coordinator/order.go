package coordinator

// This file has the output of a Machine: the Orders that the driver sends to nodes, and the Events that it logs. It
// also has Member, by which the driver describes a node. proto/parley/v1/control.proto declares the messages of the
// orders, and explains their terms. The answers are in response.go.

import (
	"google.golang.org/protobuf/proto"

	"parley/internal/artifact"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/stream/streamjob"
	parleyv1 "parley/proto/parley/v1"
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

// Order tells a node what to do.
type Order struct {
	// To is the node that gets the order.
	To param.NodeID
	// Message has the fields that scheduling decides. It belongs to the driver, which adds the others. Its lists may be
	// shared with other orders.
	Message *parleyv1.CoordinatorMessage

	// AfterScores accompanies a FenceOrder under run.stop, and asks that the scores be persisted first. A coordinator
	// that lacked the last one would take the next epoch for the one that is still to be validated.
	AfterScores bool
	// refit accompanies an End, and says that the job starts over as the second fit of data.refit. Earlier orders that
	// have not been sent are then obsolete.
	refit bool

	// The driver packs the following into the message, since that may take too long for a step.

	// Listings accompanies a Scan. It is zero in the first one.
	Listings Listings
	// Checkpoint accompanies a Commit.
	Checkpoint *CheckpointContents
	// Model accompanies a Save, and a StreamOrder that has one.
	Model ModelRequest
	// Stream accompanies a StreamOrder.
	Stream *streamjob.Order
	// Result is the input of the report for the stream's order Install, which publishes the staged model.
	Result *Result
}

// NewOrder returns an order with the body of a message, such as a *parleyv1.Prepare. Its receiver is still to be set.
func NewOrder(body proto.Message) Order { return Order{Message: parleyv1.ToAgent(body)} }

// streamOrder is NewOrder for the orders that only stream jobs have.
func streamOrder(o streamjob.Order) Order {
	return Order{Message: parleyv1.ToAgent(new(parleyv1.StreamOrder)), Stream: &o}
}

// Durable reports whether the order must be held back until the machine's state is persisted, even on a coordinator
// without a Raft group. That applies to the steps of a stream job: after a restart, the job must replay exactly the
// segments that it has trained on. Later orders of the same job are held back too.
func (o Order) Durable() bool { return o.Stream != nil && o.Stream.Step != nil || o.EndsFirstFit() }

// EndsFirstFit reports whether an order ends the first fit of data.refit. It is Durable, since a coordinator that did
// not know of the second fit would take its ranges for those of the first.
func (o Order) EndsFirstFit() bool { return o.refit }

// Binding reports whether an order changes which replicas are valid. In a Raft group it may be sent only after the
// machine's state is persisted, so that the next leader knows them. Later orders of the same job wait too. A single
// coordinator does not store the list of replicas, and so need not wait.
func (o Order) Binding() bool {
	m := o.Message
	return m.GetCopy() != nil || m.GetPromote() != nil || m.GetYield() != nil || m.GetCreate() != nil
}

// Listings are those of a job's datasets, which all trainers scan.
type Listings struct {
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

// CheckpointContents is what the manifest of a checkpoint has beside the job and its plan.
type CheckpointContents struct {
	// Parts has what the servers have returned in parleyv1.Snapped.Parts, by range.
	Parts [][]byte
	// Scores are the validation scores so far, of the epochs under run.stop or of the trials of a search.
	Scores []Score
	// Stream has the offsets and metrics of a stream job, as JSON. Otherwise it is nil.
	Stream []byte
	// FirstFit is nil except in the second fit of data.refit.
	FirstFit *FirstFit
}

// ModelRequest says how the driver is to describe a model to the node that saves it.
type ModelRequest struct {
	// Metrics has the final metrics of each set of rows, by name, for the model's description.
	Metrics map[plan.Set]map[string]float64
	// MeasureOnly asks only for parleyv1.Saved.Measured. The model is that of a first fit, and is not written.
	MeasureOnly bool
	// Home says that the order is for the coordinator's own node, which needs no copy of the model's files.
	Home bool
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
