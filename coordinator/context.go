package coordinator

import (
	"fmt"
	"slices"
	"time"

	"parley/internal/job"
	"parley/internal/kind"
	"parley/internal/param"
)

// jobContext is the state that all parts of a Machine share: the job, its member nodes, the current time
// and the pending output.
type jobContext struct {
	id        param.JobID
	job       *job.Job
	hooks     kind.Hooks // of the job's model kind
	limits    Limits
	bounds    NodeLimits                  // how many nodes the job uses at most
	otherLoad func(param.NodeID) NodeLoad // tells what other jobs have on a node; may be nil

	now     time.Time // of the input that is being taken
	members memberList
	orders  []Order          // since the last TakeOutput
	events  []Event          // since the last TakeOutput
	tasks   []BackgroundTask // since the last TakeTasks
	// reportedWorkers has the workers of each node as the last event told them. After an evaluation the
	// same workers go to the same nodes, and no event needs to repeat that. After any other
	// event told is empty.
	reportedWorkers map[param.NodeID]string
	computed        time.Time // when a node last reported a computation in progress
}

// idleFor reports whether no node has computed for the job for longer than limit. Timeouts within a round require
// it, since a round may take any time. They still expire: whatever is stuck soon holds up all computation.
func (d *jobContext) idleFor(limit time.Duration) bool { return d.now.Sub(d.computed) > limit }

func (d *jobContext) send(to param.NodeID, o Order) {
	o.To = to
	d.orders = append(d.orders, o)
}

func (d *jobContext) emit(e Event) {
	d.events = append(d.events, e)
	if !slices.Contains([]string{"assignment", "epoch", "evaluation", "checkpoint", "publish", "quarantine"}, e.Kind) {
		clear(d.reportedWorkers)
	}
}

// TakeOutput returns and clears the pending orders and events.
func (d *jobContext) TakeOutput() ([]Order, []Event) {
	orders, events := d.orders, d.events
	d.orders, d.events = nil, nil
	return orders, events
}

// TakeTasks returns and clears the pending background tasks.
func (d *jobContext) TakeTasks() []BackgroundTask {
	chores := d.tasks
	d.tasks = nil
	return chores
}

// errorAt names the node where an error came up.
func (d *jobContext) errorAt(node param.NodeID, err error) error {
	if d.limits.Local {
		return err
	}
	return fmt.Errorf("node %s: %w", node, err)
}

// SetOtherLoad sets the function that returns a node's load from other jobs, so that placement can prefer
// lightly loaded nodes. Call it before any other method.
func (d *jobContext) SetOtherLoad(others func(param.NodeID) NodeLoad) { d.otherLoad = others }

func (d *jobContext) otherWorkers(node param.NodeID) int {
	if d.otherLoad == nil {
		return 0
	}
	return d.otherLoad(node).Workers
}

func (d *jobContext) otherRanges(node param.NodeID) int {
	if d.otherLoad == nil {
		return 0
	}
	return d.otherLoad(node).Ranges
}
