package coordinator

// This file has the state that every component of a Machine embeds, and the methods by which components send orders and
// log events. Its methods for phases are in phase.go.
//
// The components are the types that each own one part of a job's state, such as its ranges, workers or checkpoints.
// They do no I/O: they append to the queues here, which the driver empties after each input. A job may train more than
// once. A hyperparameter search makes several trial runs before the final one. With data.refit, a first fit holds rows
// out to measure the model, and a second fit then trains on all rows.

import (
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/param"
	"parley/internal/plan"
)

// jobContext is what all parts of a Machine share: the job and its data, its phase, its member nodes, the current time
// and the pending output.
type jobContext struct {
	// id names the job in the cluster.
	id param.JobID
	// job has the current settings. It is replaced, never changed in place, as settings are chosen for the data and for
	// each trial.
	job *job.Job
	// submitted is the job as it was submitted, before defaults were chosen or updated, but with the versions of its
	// tables pinned.
	submitted *job.Job
	// firstFit has the results of the first fit of data.refit. It is nil except in the second fit.
	firstFit *FirstFit
	// restartJob is an earlier form of job, or nil. It is kept when job gets settings that a new coordinator must
	// derive again, as those of a search, whose decisions it repeats from the stored scores. Machine.Restart, which
	// makes the successor of this machine, begins with it, or with job if it is nil. With data.refit it begins with
	// submitted instead.
	restartJob *job.Job
	// hooks are those of the model kind.
	hooks kind.Hooks
	// data has the manifests and the plan, once the data has been read.
	data jobData
	// limits are the timeouts.
	limits Limits
	// otherLoad returns the load of other jobs on a node. It is never nil.
	otherLoad func(param.NodeID) NodeLoad
	// checkSaver returns an error for a plan whose model the coordinator's node could never save. It may be nil.
	checkSaver func(*plan.Plan) error
	// incarnation is the number of coordinators that the job has had before this one.
	incarnation int
	// quarantineLogged says that the bad rows, which training skips, have been listed in events of the kind quarantine.
	// A job that starts over must not list them again.
	quarantineLogged bool
	// nodeWarnings are those that nodes have sent in a parleyv1.Remark.
	nodeWarnings []param.Warning
	// lifecycle has the job's phase, the times of its phases, and the cause of its failure.
	lifecycle

	// now is the time of the current input.
	now time.Time
	// members are the live nodes that the job may use.
	members memberList
	// lastComputing is when a node last reported a computation in progress.
	lastComputing time.Time
	// unreachable has the nodes that would be members if others could reach them.
	unreachable map[param.NodeID]Member
	// firstReader is the trainer that has read the sample of the rows, or else scanned the first split. It has most
	// rows of a small dataset already, so a job that trains on one node prefers it.
	firstReader param.NodeID

	// orders have been sent since the last TakeOutput.
	orders []Order
	// events have been logged since the last TakeOutput.
	events []Event
	// tasks have been queued since the last TakeTasks.
	tasks []BackgroundTask
	// reportedWorkers has each node's workers as of its last assignment event, so that the same assignment is not
	// logged again after each evaluation. Any event that is not routine clears it.
	reportedWorkers map[param.NodeID]string
}

// idleFor reports whether no node has reported a computation for the job for longer than limit. A round may take
// arbitrarily long, so timeouts within a round expire only if this also holds. They do expire eventually, because a
// stuck worker or range soon blocks all the others.
func (d *jobContext) idleFor(limit time.Duration) bool { return d.now.Sub(d.lastComputing) > limit }

// send queues an order for a node, given the body of its message.
func (d *jobContext) send(to param.NodeID, body proto.Message) { d.sendOrder(to, NewOrder(body)) }

// sendOrder is send for an order that has more than its message.
func (d *jobContext) sendOrder(to param.NodeID, o Order) {
	o.To = to
	d.orders = append(d.orders, o)
}

// routineKinds are the kinds of events that occur while all goes well. Any other clears jobContext.reportedWorkers.
var routineKinds = []string{"assignment", "balance", "epoch", "evaluation", "checkpoint", "publish", "quarantine"}

// emit queues events for the job's log, except those that the second fit of data.refit would only repeat.
func (d *jobContext) emit(events ...Event) {
	for _, e := range events {
		if d.repeatsFirstFit(e) {
			continue
		}
		d.events = append(d.events, e)
		if !slices.Contains(routineKinds, e.Kind) {
			clear(d.reportedWorkers)
		}
	}
}

// TakeOutput returns and clears the pending orders and events.
func (d *jobContext) TakeOutput() ([]Order, []Event) {
	orders := d.orders
	events := d.events
	d.orders = nil
	d.events = nil
	return orders, events
}

// errorAt adds the name of a node to its error. If all nodes run in one process, it leaves the error as it is.
func (d *jobContext) errorAt(node param.NodeID, err error) error {
	if d.limits.Local {
		return err
	}
	return fmt.Errorf("node %s: %w", node, err)
}

// SetOtherLoad sets the function that returns a node's load from other jobs, so that placement can prefer
// lightly loaded nodes. Call it before any other method.
func (d *jobContext) SetOtherLoad(others func(param.NodeID) NodeLoad) { d.otherLoad = others }

// SetSaverCheck sets the function that refuses a plan whose model the coordinator's node could never save. It may be
// nil. Call it before any other method.
func (d *jobContext) SetSaverCheck(check func(*plan.Plan) error) { d.checkSaver = check }

// otherWorkers returns how many workers and work units other jobs have on a node. A work unit is a part of the data
// that a trainer reads outside of training, as to scan or evaluate it.
func (d *jobContext) otherWorkers(node param.NodeID) int { return d.otherLoad(node).Workers }

// otherRanges returns how many ranges other jobs have on a node.
func (d *jobContext) otherRanges(node param.NodeID) int { return d.otherLoad(node).Ranges }

// isEndless reports whether the job runs until it is stopped (run.until: forever). Once such a job has begun, it waits
// indefinitely for lost nodes to return, as it does for its source.
func (d *jobContext) isEndless() bool { return d.job.Run.Until == job.UntilForever }

// Job returns the job. Once the data is known, it includes the settings that were chosen for it.
func (d *jobContext) Job() *job.Job { return d.job }

// inTrial reports whether the current training run is a trial of a hyperparameter search. Only the job of a trial has
// Run.Validation, which names the rows that it is scored on.
func (d *jobContext) inTrial() bool { return d.job.Run.Validation != nil }

// logf emits an event that has only a message and, unless that is empty, a node.
func (d *jobContext) logf(kind string, node param.NodeID, format string, args ...any) {
	d.emit(Event{Kind: kind, Node: node, Message: fmt.Sprintf(format, args...)})
}

// noLoad is otherLoad for a job that has the cluster to itself.
func noLoad(param.NodeID) NodeLoad { return NodeLoad{} }
