package coordserver

// This file has jobRecord, which is all that the coordinator knows of one job, and keeps the job's events and its
// outcome. Server.submitLocked and jobStore.load create records, and the jobDriver updates them.
//
// The outcome of a job is what a client gets at its end: the report, or the fault. Routine events are those that recur
// throughout a job, such as that of each epoch. Watchers are the calls of Watch that follow a job. A manifest describes
// a dataset, and is packed, as compressed JSON, for orders and for the store. The store keeps a directory for each job,
// from which a later coordinator recovers it. A write saves the record's changes there, in the background.

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"parley/coordinator"
	"parley/coordinator/report"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/dictionary"
	parleyv1 "parley/proto/parley/v1"
)

// jobRecord is a job's state machine together with its events, its owner, and the state of its orders and of its
// persistence. The lock guards it once it is in the jobTable.
type jobRecord struct {
	id        param.JobID // the job's name and a random suffix
	run       string      // the client's run ID, by which a repeated submission is recognized; may be empty
	resumes   param.JobID // the failed or stopped job that it continues; may be empty
	user      string      // the submitter's name, if known
	owner     string      // the name of the submitter's token; "" without authentication
	pass      string      // the secret that gives the job's nodes access to its parameters
	version   string      // the coordinator's version of Parley, for reports
	submitted time.Time   // the system time of the submission; it orders the jobs

	// job is the job as it was submitted, with the versions of its tables once they are pinned. The machine has its
	// own, with the automatic settings filled in.
	job            *job.Job
	spec           []byte     // the canonical JSON of job; nil if it was lost with the stored state
	unpinnedDigest string     // the digest of the job before pinTables changed it; "" until then, or without a run ID
	hooks          kind.Hooks // those of the job's model kind; may be nil
	// machine is replaced when the job is recovered, requeued, restarted after a pause, aborted or archived.
	machine *coordinator.Machine
	// sharing records the job's troubles on nodes that it shares with other jobs, such as shortages of memory and
	// deaths of nodes, and what follows from them: which jobs it waits for, and whether it must run alone.
	sharing sharingState

	// orders has the machine's orders that may not be sent before the job's state is stored, because a later
	// coordinator must know of them. Examples are a stream's steps and the job's end. Later orders wait behind them.
	orders []coordinator.Order
	// ordersAwaitWrite says that a write is in progress whose end releases the first of these orders. Meanwhile new
	// orders wait too, so that they cannot overtake.
	ordersAwaitWrite bool
	// outbox has encoded orders on their way from orders to the queues of their nodes' sessions. Large fields, such as
	// manifests, are added to an order without the lock, since that can take longer than a lease. The order waits here
	// until then, and the job's later orders wait behind it. A goroutine empties the outbox whenever it has any.
	outbox []outgoingOrder
	// orderedNodes has the nodes that have had orders, which the report counts.
	orderedNodes map[param.NodeID]bool

	// packed caches the large fields of orders. It is nil before an order has needed it.
	packed *packedManifests
	// packDue says that the job has new manifests. Once it is past the phase preparing, the jobDriver clears the flag
	// and, if the transform is large, prepares the model's files in the background, so that saving need not wait.
	packDue bool
	// manifests has the packed manifests of the training and the test data, to be stored.
	manifests [2][]byte
	// parts has the parts of dictionaries that those manifests name.
	parts []*dictionary.Part

	tasks        []coordinator.BackgroundTask // the machine's tasks that have not begun, in order
	runningTasks bool                         // a goroutine is working through the tasks

	events  [][]byte       // the event log: the JSON lines of events.jsonl, without their newlines
	recent  [][]byte       // the latest events that are not routine, for Status
	notices int            // how many of the last recent events are from addNotice, and so not in the log
	digest  *report.Digest // summarizes the events; nil until eventDigest has built it
	changed chan struct{}  // is closed and replaced when watchers have something new to read

	over       bool               // the job has ended, and has an outcome
	ended      time.Time          // the system time of its end; zero until it is over
	outcome    *parleyv1.Outcome  // its report or its fault; nil until it is over
	score      *parleyv1.JobScore // the main metric of the outcome; nil if that has none
	summary    jobSummary         // for the list of jobs: the partitions read, and the verdict of run.publish
	modelBytes int64              // the size of its stored model; 0 if it has none
	delivery   *resultDelivery    // how its results reach the output; nil if that is not tracked
	archived   bool               // it ended a while ago, so its events and most of its outcome are only on disk

	// dirty says that the record may have changed since its last write. It is then listed in jobDriver.unwritten.
	dirty bool
	// written says which state, manifests, events and outcome are on disk or on their way there, so that the next write
	// can leave them out.
	written writtenState
	// writesInFlight counts the writes that have taken their data from the record, and have not finished.
	writesInFlight int
	// committed says how many events the Raft group has committed, and whether it has the job's end. Watchers see no
	// more than that, since the next leader might continue differently. It is unused without a group.
	committed committedState
	// setAside is empty unless the job has failed because its stored state could not be loaded. It is then the name to
	// which the job's directory is moved before the failure is written, so that the state can still be examined.
	setAside string
}

// blankOrders cancels the orders that wait for a write. Their number stays the same, because a write in progress has
// recorded how many it will release. A blank order names no node, so it is never sent.
func (r *jobRecord) blankOrders() { clear(r.orders) }

// pinTables fixes the versions of the tables that a scan has found, so that later writes to these tables do not affect
// the job. Tables are sources with versions, such as those of Delta Lake. The digest of the job as it was before lets
// wasSubmittedAs still recognize a repeated submission.
func (r *jobRecord) pinTables(s coordinator.ScanResponse) {
	if tables := plan.TablesOf(s.Train, s.Test); tables != nil {
		if r.run != "" && r.unpinnedDigest == "" {
			r.unpinnedDigest = digestOf(r.job.AsWritten().Canonical())
		}
		r.job = tables.Pin(r.job)
		r.spec = r.job.Canonical()
	}
}

// digestOf returns the SHA-256 of a job's canonical JSON, in hexadecimal.
func digestOf(spec []byte) string { return fmt.Sprintf("%x", sha256.Sum256(spec)) }

// wasSubmittedAs reports whether spec, the canonical JSON of a job as it was written, is what this job began with.
func (r *jobRecord) wasSubmittedAs(spec []byte) bool {
	return bytes.Equal(r.job.AsWritten().Canonical(), spec) || r.unpinnedDigest == digestOf(spec)
}

// keepEvents is the length of a job's event log beyond which further routine events, such as those of epochs, are
// dropped. It bounds the log's memory, at the cost of the late epochs of a very long job. A job of trees keeps them
// all: programs read its validation curve from them, and model.trees bounds their number.
const keepEvents = 20000

// keepStreamEvents bounds the events of all kinds of a stream job, which may run forever. Only its end is logged beyond
// that. Its status still has the latest events.
const keepStreamEvents = 5000

// newRecord returns the record of a job with a new machine and a new secret. submitted is a system time. now is the
// time for the machine, whose clock leaves out the periods in which this process was suspended.
func newRecord(id param.JobID, j *job.Job, config Config, submitted, now time.Time) *jobRecord {
	hooks := config.hooksOf(j)
	return &jobRecord{
		id:           id,
		job:          j,
		hooks:        hooks,
		machine:      coordinator.New(id, j, hooks, config.Limits, now),
		version:      config.Version,
		submitted:    submitted,
		pass:         rand.Text(),
		spec:         j.Canonical(),
		changed:      make(chan struct{}),
		orderedNodes: map[param.NodeID]bool{},
	}
}

// appendEvents adds a machine's events to the digest, to the log while that has room, and to the recent ones unless
// they are routine. It then wakes the watchers.
func (r *jobRecord) appendEvents(events []coordinator.Event) {
	if len(events) == 0 {
		return
	}
	now := time.Now().UTC()
	for _, e := range events {
		r.eventDigest().Add(eventLine(now, e), e.Routine)
		// Validates marks the method of boosted trees, which keeps all its events.
		if e.Routine && len(r.events) >= keepEvents && !r.job.Method().Validates {
			continue
		}
		line := mustMarshal(eventLine(now, e))
		if !r.job.IsStream() || len(r.events) < keepStreamEvents || e.Kind == "end" {
			r.events = append(r.events, line)
		}
		if len(e.Rows) > 0 { // the status omits the quarantined rows, which may be many
			e.Rows = nil
			line = mustMarshal(eventLine(now, e))
		}
		if !e.Routine {
			r.recent = append(r.recent[max(0, len(r.recent)-statusEvents+1):], line)
		}
	}
	r.wakeWatchers()
}

// wakeWatchers wakes the calls of Watch that wait for the job.
func (r *jobRecord) wakeWatchers() {
	close(r.changed)
	r.changed = make(chan struct{})
}

// addNotice adds a message about the delivery to the status, but not to the log, whose last event is the job's end. The
// delivery copies the results of an ended job from the cluster to its output.
func (r *jobRecord) addNotice(e coordinator.Event) {
	now := time.Now().UTC()
	r.recent = append(r.recent, mustMarshal(eventLine(now, e)))
	r.notices++
	if !r.archived || r.digest != nil { // otherwise the events that a digest needs are only on disk
		r.eventDigest().Add(eventLine(now, e), false)
	}
}

// watchBytes bounds the events of one message of Watch, unless it is a single one. A long log is thus sent in several
// messages, each within gRPC's limit.
const watchBytes = 4 << 20

// eventBatch returns the events with numbers in [from, end), or as many of the first ones as a message takes.
func (r *jobRecord) eventBatch(from, end int) [][]byte {
	n := from
	size := 0
	for n < end && (n == from || size+len(r.events[n]) <= watchBytes) {
		size += len(r.events[n])
		n++
	}
	return r.events[from:n]
}

// eventLine converts a machine's event to its form in events.jsonl.
func eventLine(now time.Time, e coordinator.Event) artifact.Event {
	line := artifact.Event{
		Time:    now,
		Kind:    artifact.EventKind(e.Kind),
		Message: e.Message,
		Node:    e.Node,
		Workers: e.Workers,
		Set:     string(e.Set),
	}
	if e.Epoch > 0 {
		line.Epoch = &e.Epoch
	}
	if e.Round > 0 || len(e.Workers) > 0 {
		line.Round = &e.Round
	}
	line.Metrics = artifact.MetricValues(e.Metrics)
	line.Rows = e.Rows
	line.Tables = e.Tables
	line.Code = e.Code
	line.ModelSHA256 = e.ModelSHA256
	line.Decision = e.Decision
	return line
}

// finish builds the outcome of an ended job and frees its data, since the record is retained for long.
func (r *jobRecord) finish(config Config) {
	outcome := &parleyv1.Outcome{}
	// Newest is the last complete checkpoint.
	if c := r.machine.Newest(); c != nil {
		outcome.HasCheckpoint = true
		outcome.Checkpoint = uint64(c.Version)
	}
	phase := r.machine.Phase()
	_, cause := r.machine.Ended()
	switch {
	case phase == coordinator.Done && r.job.Task != nil: // a scoring job has a result, and no model
		outcome.Task = true
		outcome.Report = r.machine.TaskResult()
	case phase == coordinator.Done:
		result := r.machine.Result()
		outcome.Report = mustMarshal(report.New(r.job, r.hooks, result, r.version, len(r.orderedNodes)))
		outcome.Model = r.machine.ModelAt()
		// These are a histogram of a binary classifier's scores, for charts.
		if scores := report.Scores(result); scores != nil {
			outcome.Scores = mustMarshal(scores)
		}
	default:
		stop, _ := errors.AsType[coordinator.StopError](cause)
		outcome.Fault = parleyv1.FaultOf(cause)
		// NoCheckpoint is not the opposite of HasCheckpoint. It says that the job was to resume, and could use none of
		// the checkpoints that it found.
		outcome.NoCheckpoint = new(errors.Is(cause, coordinator.ErrNoCheckpoint))
		outcome.Stopped = phase == coordinator.Stopped
		outcome.StopReason = stop.Reason
		// Early says that the job file or the data is at fault, and that training has not begun.
		outcome.Early = r.machine.FailedOnInput()
	}
	r.end(outcome)
	// The window says which partitions of the data were read. A job that has failed has no report to take it from.
	r.summary.Window = windowOf(r.machine)
	r.machine.ReleaseData()
	config.Logger.Info("job ended", "job", r.id, "phase", phase, "cause", cause)
}

// end marks the job as over with an outcome, and frees what only a running job needs.
func (r *jobRecord) end(outcome *parleyv1.Outcome) {
	r.outcome = outcome
	r.score = scoreOf(outcome)
	r.summary = summaryOf(outcome)
	// The client would have copied the results to the output, but there are none to wait for.
	if r.delivery != nil && r.delivery.Client && outcome.GetFault() != nil {
		r.delivery = nil
	}
	r.over = true
	r.ended = time.Now()
	r.sharing = sharingState{}
	r.packed = nil
	r.manifests = [2][]byte{}
	r.parts = nil
	r.wakeWatchers()
}

// hooksOf returns the hooks of a job's model kind, or nil. They are the functions by which a kind takes part in the
// steps of a job, such as choosing its settings and writing its report.
func (c *Config) hooksOf(j *job.Job) kind.Hooks {
	if c.Hooks == nil {
		return nil
	}
	return c.Hooks(j)
}
