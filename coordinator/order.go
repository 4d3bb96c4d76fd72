// Package coordinator decides how a job goes. Its main type is Machine, which takes one
// job from its submission to its end.
//
// A Machine knows nodes, plans, terms and events. It never sees a parameter or a row, and
// no round waits for it.
//
// It is a state machine without goroutines, sockets or clocks. Every call tells it the
// time. These calls go in: Step takes what a node answers, Join and Leave say which nodes
// are there, and Tick lets time pass. These things come out: Orders to nodes, Events for
// people, and Chores, which take too long for a step.
//
// Package coordserver drives the machines of a cluster, and sim those of its simulated
// jobs. Only one goroutine at a time may call a Machine.
package coordinator

import (
	"parley/internal/param"
	"parley/internal/plan"
)

// Member is a live node. The driver knows it by its session.
type Member struct {
	Node    param.NodeID
	Bind    string
	Trainer bool
	Server  bool
	Home    bool // this is the coordinator's own node
	Older   bool // its build speaks a version of the protocol before protocol.Copies
}

// Order tells a node what to do. Exactly one of its fields is set, beside To and Ranges.
type Order struct {
	To       param.NodeID
	Scan     *Scan
	Prepare  *Prepare
	Create   *Create
	Fence    []Fence
	Ranges   []param.RangeID // that a Fence or a Snapshot is about: those of the node
	Probe    *Probe
	Route    *Route
	Yield    *Yield
	Copy     *Copy
	Promote  *Promote
	Snapshot *Snapshot
	Commit   *Commit
	Assign   []Assignment
	Release  []Assignment
	Fit      []plan.Unit // read these rows and tell what was found; an answer Fitted for each unit
	Evaluate []plan.Unit // measure the model on these rows; an answer Evaluated for each unit
	Poll     bool        // send the status of ranges and workers now
	Save     *Save
	End      *End
}

// Binding reports whether an order may go out only when what the machine has decided is written down, if the next
// coordinator is to know which copies of ranges could take over. Orders of the same job behind it wait too.
func (o Order) Binding() bool {
	return o.Copy != nil || o.Promote != nil || o.Yield != nil || o.Create != nil
}

// Scan asks a trainer to find the rows of the data. The answer is Scanned.
type Scan struct{}

// Prepare asks a trainer to open the data, and tells it the servers of the ranges. The
// answer is Prepared.
type Prepare struct{ Servers []string }

// Create asks a server to make ranges, in place of those that it has of the job. They
// begin at a checkpoint, or as new ranges when From is nil. The ranges refuse messages of
// workers with terms below the floor. The answer is Created.
type Create struct {
	Era    int
	Floor  param.Term
	Ranges []param.RangeID
	From   *Checkpoint
}

// Probe asks a server whether it sees the location of checkpoints. The server writes a
// file there, or looks for the one that another server has written. With Find it also
// looks for checkpoints. The answer is Probed.
type Probe struct{ Write, Find bool }

// Route tells a trainer where the ranges are now, and to end its workers with terms below
// the floor.
type Route struct {
	Servers []string
	Floor   param.Term
}

// Yield asks a server to hand a range over to another server. The answer is Yielded.
type Yield struct {
	Range param.RangeID
	To    string
}

// Copy asks a server to keep a copy of a range on another server, or no more where To is empty. The answer
// is Copied when the copy could take over. With Forget, the server itself has the copy, and is to drop it.
type Copy struct {
	Range  param.RangeID
	To     string
	View   param.View // of the copy
	Whole  bool       // no worker has heard anything of the range as it is there
	Older  bool       // the other server is a Member with Older
	Forget bool
}

// Promote tells a server that its copies of ranges take the place of the ranges, whose server is lost. The
// ranges refuse messages of older terms than these, by worker. The answer is Promoted.
type Promote struct {
	Copies []param.RangeID // their numbers
	Terms  []param.Term
}

// Snapshot asks a server to write its ranges for a checkpoint, each when it is at the
// version. It may write only what has changed since the last complete checkpoint. The
// answer is Snapped.
type Snapshot struct {
	Checkpoint
	Last string // the folder of the last complete checkpoint; empty if there is none
}

// Commit asks a server to complete a checkpoint: to write its manifest. The answer is
// Committed.
type Commit struct {
	Checkpoint
	Parts  [][]byte // by range
	Scores []Score  // of the epochs, where the job may stop early
}

// Fence raises the term of a worker on a server. The answer is Fenced, with Next set: the
// round that the server's ranges need next from the worker, the earliest of them.
type Fence struct {
	Worker param.Worker
	Term   param.Term
	Next   param.Round
}

// Assignment gives a worker to a trainer, or takes it back at the end of a round. When
// the worker ends there, the answer is WorkerEnded.
type Assignment struct {
	Worker param.Worker
	Term   param.Term
	Round  param.Round
	Until  param.Round // the worker ends before this round
}

// Save asks a node to collect the ranges and to write the model. The answer is Saved.
type Save struct {
	Servers []string
	Metrics map[plan.Set]map[string]float64
}

// End tells a node that the job is over, whatever the node still does for it.
type End struct {
	Reason string
	Again  bool // the job starts over, so its probe file stays
	// DonePlan is the hash of the plan of a job that is done. One server gets it, and marks the job's
	// checkpoints as those of a finished job.
	DonePlan string
}

// Event is something that people should know. It becomes a line of events.jsonl.
type Event struct {
	Kind    string // as in artifact.EventKind
	Message string
	Node    param.NodeID
	Workers []param.Worker
	Epoch   int
	Round   param.Round
	Set     plan.Set // the rows that an evaluation was of
	Metrics map[string]float64
	Rows    []plan.BadRow // that were set aside
	Tables  plan.Tables   // that the data is
	Routine bool          // there is such an event in each epoch
}
