package coordserver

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
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/dictionary"
	parleyv1 "parley/proto/parley/v1"
)

// jobRecord is a job's state machine together with its events, owner and persistence state.
type jobRecord struct {
	id        param.JobID
	run       string // the client's run ID, if any
	job       *job.Job
	hooks     kind.Hooks
	machine   *coordinator.Machine
	version   string
	spec      []byte             // canonical JSON; nil if it was lost with the stored state
	packed    *packedManifests   // nil before an order has needed it
	packDue   bool               // packAheadLocked has not run for the latest manifests
	manifests [2][]byte          // of the training and the test data, packed, to be persisted
	parts     []*dictionary.Part // that those name
	outbox    []outgoingOrder    // orders that wait for the first of them to be completed

	submitted  time.Time
	ended      time.Time // zero until it is over
	modelBytes int64     // the size of its stored model
	user       string    // the submitter's name, if known
	owner      string    // the submitter's token; "" without authentication
	pass       string    // the secret that gives its nodes access to its parameters
	written    writtenState
	committed  committedState
	dirty      bool            // it may have changed, and has to be persisted
	delivery   *resultDelivery // how its results reach the output; nil if that is not tracked

	tasks        []coordinator.BackgroundTask // to be done, in order
	runningTasks bool                         // runTasks is running

	events           [][]byte           // JSON, lines of events.jsonl
	recent           [][]byte           // the latest events that are not routine, for Status
	digest           *report.Digest     // see eventDigest
	score            *parleyv1.JobScore // of the outcome
	summary          jobSummary
	changed          chan struct{}
	over             bool
	outcome          *parleyv1.Outcome
	orderedNodes     map[param.NodeID]bool // the nodes that have had orders
	orders           []coordinator.Order   // not sent yet: see mustPersistFirstLocked
	ordersAwaitWrite bool                  // the state that orders wait for is being written

	sharing        sharingState
	archived       bool // see archive
	notices        int  // how many of the last recent events are not in the log
	writesInFlight int  // the writes that are under way

	setAside       string // as in StoreChange
	unpinnedDigest string // the digest of spec before pin changed it, if the job has a run
}

// pin fixes the table versions that a scan has found, so that later writes do not affect the job.
func (r *jobRecord) pinTables(s coordinator.ScanResponse) {
	if tables := plan.TablesOf(s.Train, s.Test); tables != nil {
		if r.run != "" && r.unpinnedDigest == "" {
			r.unpinnedDigest = digestOf(r.job.AsWritten().Canonical())
		}
		r.job = tables.Pin(r.job)
		r.spec = r.job.Canonical()
	}
}

func digestOf(spec []byte) string { return fmt.Sprintf("%x", sha256.Sum256(spec)) }

// wasSubmittedAs reports whether a job file is the one that this job began with.
func (r *jobRecord) wasSubmittedAs(spec []byte) bool {
	return bytes.Equal(r.job.AsWritten().Canonical(), spec) || r.unpinnedDigest == digestOf(spec)
}

// keepEvents is the length of a job's event log beyond which further routine events are dropped. A job of trees keeps
// them all: programs read its validation curve from them, and model.trees bounds their number.
const keepEvents = 20000

// keepStreamEvents bounds the events of all kinds of a stream job. Its status still has the latest ones.
const keepStreamEvents = 5000

func newRecord(id param.JobID, j *job.Job, config Config, submitted, now time.Time) *jobRecord {
	hooks := config.hooksOf(j)
	return &jobRecord{id: id, job: j, hooks: hooks, machine: coordinator.New(id, j, hooks, config.Limits, now),
		version: config.Version, submitted: submitted, pass: rand.Text(),
		spec: j.Canonical(), changed: make(chan struct{}), orderedNodes: map[param.NodeID]bool{}}
}

// appendEvents keeps events and wakes the watchers.
func (r *jobRecord) appendEvents(events []coordinator.Event) {
	if len(events) == 0 {
		return
	}
	now := time.Now().UTC()
	for _, e := range events {
		r.eventDigest().Add(eventLine(now, e), e.Routine)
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

func (r *jobRecord) wakeWatchers() {
	close(r.changed)
	r.changed = make(chan struct{})
}

// notice adds a message about the delivery to the status, but not to the log, whose last event is the job's end.
func (r *jobRecord) addNotice(e coordinator.Event) {
	now := time.Now().UTC()
	r.recent = append(r.recent, mustMarshal(eventLine(now, e)))
	if r.notices++; !r.archived || r.digest != nil {
		r.eventDigest().Add(eventLine(now, e), false)
	}
}

// watchBytes bounds the events of one message of Watch, unless it is a single one.
const watchBytes = 4 << 20

// eventBatch returns events from number told on and before number end, as many as a message takes.
func (r *jobRecord) eventBatch(told, end int) [][]byte {
	n, bytes := told, 0
	for n < end && (n == told || bytes+len(r.events[n]) <= watchBytes) {
		bytes += len(r.events[n])
		n++
	}
	return r.events[told:n]
}

func eventLine(now time.Time, e coordinator.Event) artifact.Event {
	line := artifact.Event{Time: now, Kind: artifact.EventKind(e.Kind), Message: e.Message, Node: e.Node, Workers: e.Workers, Set: string(e.Set)}
	if e.Epoch > 0 {
		line.Epoch = &e.Epoch
	}
	if e.Round > 0 || len(e.Workers) > 0 {
		line.Round = &e.Round
	}
	line.Metrics, line.Rows, line.Tables = artifact.MetricValues(e.Metrics), e.Rows, e.Tables
	line.Code, line.ModelSHA256, line.Decision = e.Code, e.ModelSHA256, e.Decision
	return line
}

// finish builds the outcome of an ended job and frees its data, since the record is retained for long.
func (r *jobRecord) finish(config Config) {
	outcome := &parleyv1.Outcome{}
	if c := r.machine.Newest(); c != nil {
		outcome.HasCheckpoint, outcome.Checkpoint = true, uint64(c.Version)
	}
	phase := r.machine.Phase()
	_, cause := r.machine.Ended()
	switch {
	case phase == coordinator.Done && r.job.Task != nil:
		outcome.Task, outcome.Report = true, r.machine.TaskResult()
	case phase == coordinator.Done:
		result := r.machine.Result()
		outcome.Report = mustMarshal(report.New(r.job, r.hooks, result, r.version, len(r.orderedNodes)))
		outcome.Model = r.machine.ModelAt()
		if scores := report.Scores(result); scores != nil {
			outcome.Scores = mustMarshal(scores)
		}
	default:
		stop, _ := errors.AsType[coordinator.StopError](cause)
		outcome.Fault, outcome.NoCheckpoint = rpc.Fault(cause), new(errors.Is(cause, coordinator.ErrNoCheckpoint))
		outcome.Stopped, outcome.StopReason = phase == coordinator.Stopped, stop.Reason
		outcome.Early = r.machine.FailedOnInput()
	}
	r.end(outcome)
	r.summary.Window = windowOf(r.machine) // a job that has failed has no report to take it from
	r.machine.ReleaseData()
	config.Logger.Info("job ended", "job", r.id, "phase", phase, "cause", cause)
}

func (r *jobRecord) end(outcome *parleyv1.Outcome) {
	r.outcome, r.score = outcome, scoreOf(outcome)
	r.summary = summaryOf(outcome)
	if r.delivery != nil && r.delivery.Client && outcome.GetFault() != nil { // there are no results to wait for
		r.delivery = nil
	}
	r.over, r.ended, r.sharing = true, time.Now(), sharingState{}
	r.packed, r.manifests, r.parts = nil, [2][]byte{}, nil
	r.wakeWatchers()
}

func (c *Config) hooksOf(j *job.Job) kind.Hooks {
	if c.Hooks == nil {
		return nil
	}
	return c.Hooks(j)
}
