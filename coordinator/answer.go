package coordinator

import (
	"time"

	"parley/internal/metric"
	"parley/internal/param"
	"parley/internal/plan"
)

// An Answer is what a node tells the machine. It is the outcome of an Order, or says how
// the node's workers and ranges stand.
type Answer interface {
	// take changes the machine. It is called only while the job runs, and only for members.
	// An answer changes nothing when the machine did not ask for it, or has asked another
	// node since.
	take(m *Machine, from *member)
}

// Scanned is the answer to Scan.
type Scanned struct {
	Train, Test *plan.Manifest // Test is nil where the job has none
	Fit         bool           // all rows have to be read before there is a plan
	Err         error
}

// Probed is the answer to Probe.
type Probed struct {
	Found   []Found  // oldest first
	Damaged []string // what is wrong with checkpoints that cannot be used
	Err     error
}

// Found is a complete checkpoint at the location.
type Found struct {
	Checkpoint
	PlanHash string
	Scores   []Score
	Optional bool // of another run, or of a finished one: a different plan is no error
}

// Snapped is the answer to Snapshot.
type Snapped struct {
	Checkpoint
	Parts  map[param.RangeID][]byte
	Passed bool // a range was already beyond the version, so there is no such checkpoint
	Err    error
}

// Committed is the answer to Commit.
type Committed struct {
	Checkpoint
	Kept []string // folders of the checkpoints that are still there; nil if none was removed
	Err  error
}

// Fitted is what a trainer has found in a unit of the data.
type Fitted struct {
	Unit plan.Unit
	Fit  []byte // of feature.Fit
	Bad  []plan.BadRow
	Err  error
}

// WorkerEnded says that a trainer no longer runs a worker: it was released at the end of a
// round, has finished, or has failed.
type WorkerEnded struct {
	Worker   param.Worker
	Term     param.Term
	Round    param.Round
	Released bool
	Spent    param.Spent // the time that it took under this term
	Err      error
}

// Evaluated is what a trainer has measured on a unit of the data.
type Evaluated struct {
	Unit    plan.Unit
	Summary *metric.Summary
	Err     error
}

// Saved is the answer to Save.
type Saved struct {
	SHA256   string    // of the parameter file
	Penalty  float64   // of the objective
	Measured []float64 // of lsi, the singular values and then the residuals of the topics
	Terms    []byte    // of lsi, the heaviest terms of the topics, as JSON that the coordinator does not read
	Err      error
}

// Prepared is the answer to Prepare.
type Prepared struct{ Err error }

// Created is the answer to Create.
type Created struct {
	Era int
	Err error
}

// Yielded is the answer to Yield: the range is on its new server, or has stayed.
type Yielded struct {
	Range param.RangeID
	Err   error
}

// Copied is the answer to Copy: the range has a copy that could take over, or none.
type Copied struct {
	Range param.RangeID
	View  param.View // as in Copy
	Err   error
}

// Promoted is the answer to Promote.
type Promoted struct{ Err error }

// Fenced is the answer to fences. It has the round that each worker contributes to next.
type Fenced struct {
	Fences []Fence
	Err    error
}

// Refused says that a server has refused a worker of this node, because its term was old.
type Refused struct {
	Worker  param.Worker
	Term    param.Term
	Message string
}

// Progress says how the workers and ranges of a node stand. Heartbeats bring it.
type Progress struct {
	Workers []WorkerStatus
	Ranges  []RangeStatus
	Store   string // why the node waits for a store of data, "" if it does not
}

// WorkerStatus says how a worker stands, as its trainer tells.
type WorkerStatus struct {
	Worker  param.Worker
	Term    param.Term
	Round   param.Round
	Waiting bool        // for a version, so that it is not this worker that is slow
	Ticks   uint64      // grow while the worker does something
	Spent   param.Spent // the time that it took under this term
}

// RangeStatus says how a range stands, as its server tells.
type RangeStatus struct {
	Range      param.RangeID
	Era        int // of the Create that made it
	Version    param.Version
	Missing    []param.Worker // whose contributions the next version lacks
	Rows       int64          // that were learned from so far
	Loss       float64        // the sum of their losses
	FirstTally int
	Tallies    []Tally // of the epochs from number FirstTally on
	Pushed     int64   // bytes of values
	Pulled     int64
	L2         float64       // the penalty that the method has now, 0 if it never looks for one
	Waited     time.Duration // for how long an answer has waited for the range's copy
}

// Tally is what a range had counted at the end of an epoch, since the start.
type Tally struct {
	Rows int64
	Loss float64
}
