package coordinator

// This file has the Machine and its main loop. Each input sets the time, changes some state, and ends with advance,
// which runs the steps of the current phase until none enters another phase.
//
// A step of a phase is a function that does one thing if its conditions hold, such as placing the workers. It is not
// to be confused with Step, the input for a node's response. The Machine embeds jobParts, the components that own the
// job's state: ranges, workers, checkpoints, placement, recovery and others. They queue their output in orders and
// events, and set entered when they change the phase.
//
// Rounds run without the coordinator, so a training job is mostly idle: its steps produce no output. Heartbeats then
// run no steps, and a Tick runs only the workflow's whileIdle, which takes the checkpoints. All steps still run once a
// second, and for other inputs that may change something.

import (
	"cmp"
	"time"

	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// Machine runs one job from submission to completion. The package comment lists its inputs and outputs. It handles
// membership, placement and recovery, which all jobs share, and leaves the rest to the job's workflow.
type Machine struct {
	jobParts
	// flow does what is particular to training, streams or scoring.
	flow workflow
	// takeover is nil unless a new coordinator waits for the nodes to reconnect.
	takeover *coordinatorTakeover

	// idler is the workflow if that implements idler, and otherwise nil.
	idler idler
	// idle says that the steps last found nothing to do: see isIdle.
	idle bool
	// lastAdvance is when all steps last ran.
	lastAdvance time.Time

	// wait knows whom the job waits for.
	wait waitTracker
	// usage measures how busy its nodes are.
	usage usageMeter
	// activity measures what it is doing, and how long that will take.
	activity activityMeter
	// timeline records how many rows it has learned from when.
	timeline timelineRecorder
	// finished is what remains of a job whose data is released, or that had ended before a restart. Otherwise it is
	// zero.
	finished finishedJob
}

// New returns the machine of a submitted job. Join tells it which nodes are there.
func New(id param.JobID, j *job.Job, hooks kind.Hooks, limits Limits, now time.Time) *Machine {
	// The jobContext is what all components share. submitted stays the job as it was given, while job gets the settings
	// that are chosen later.
	d := &jobContext{
		id:              id,
		job:             j,
		submitted:       j,
		hooks:           hooks,
		limits:          limits,
		otherLoad:       noLoad,
		now:             now,
		reportedWorkers: map[param.NodeID]string{},
	}
	d.unreachable = map[param.NodeID]Member{}
	d.lifecycle = lifecycle{started: now, times: map[Phase]time.Time{}}
	// The fitState has the components of one fit, that is, of one training of the model. reopen decides whether to
	// retry when the checkpoints or the data cannot be opened again after a failure.
	parts := jobParts{jobContext: d, fitState: newFitState(d), reopen: &reopenRetry{jobContext: d}}
	m := &Machine{jobParts: parts}
	m.flow = newWorkflow(m.jobParts)
	m.idler, _ = m.flow.(idler)
	m.recovery.flow = m.flow
	m.wait = waitTracker{jobParts: parts, flow: m.flow, waitReason: waitReason{since: now}}
	m.usage = usageMeter{jobParts: parts, processes: map[uint64]*processUse{}, created: now}
	m.activity = activityMeter{jobParts: parts, flow: m.flow, usage: &m.usage}
	m.timeline = timelineRecorder{jobParts: parts}
	m.placement.bounds = NodeLimits{Servers: j.Run.MaxServers, Trainers: j.Run.MaxTrainers}
	if needsGPU(j) && j.Task == nil { // each trainer takes a GPU, even one without a worker
		m.placement.bounds.Trainers = cmp.Or(j.Run.MaxTrainers, j.Run.Workers)
	}
	if j.Run.Checkpoint.Interval() == 0 {
		m.checkpoints.offReason = "run.checkpoint is off"
	}
	m.enter(Waiting)
	return m
}

// Step applies a node's response. It does nothing if the node is not a member, or the job is queued or has ended.
// During a takeover, all responses but inventories are deferred until its end.
func (m *Machine) Step(now time.Time, node param.NodeID, a Response) {
	m.now = now
	from := m.members.find(node)
	if from == nil || m.over() || m.phase == Queued { // a queued job may still hear of its last run
		return
	}
	// An inventory lists the ranges and workers that a node still has, which is what the takeover waits for.
	if _, held := a.(*parleyv1.Holding); m.takeover != nil && !held {
		m.takeover.deferred = append(m.takeover.deferred, func() { m.Step(m.now, node, a) })
		return
	}
	apply(m, from, a)
	// Heartbeats are the most frequent input. For an idle job they run no steps, and leave that to Tick.
	if _, heartbeat := a.(*parleyv1.JobProgress); heartbeat && m.isIdle() {
		// A new version begins a new wait, whose duration the status shows.
		m.wait.begin(m.ranges.version(), now)
		return
	}
	// Nothing can follow from a fence while other servers have yet to respond to it.
	if f, is := a.(*parleyv1.Fenced); is && f.Fault == nil && m.isIdle() && m.workers.awaits(f.Fences) {
		return
	}
	m.advance()
}

// Tick checks the deadlines. The driver calls it a few times a second.
func (m *Machine) Tick(now time.Time) {
	m.now = now
	if m.takeover == nil && !m.over() { // a takeover has its own deadline
		m.timeline.record(m.flow.progress())
		// Each check acts if the trouble that is named beside it has lasted too long.
		for _, check := range []func(){
			m.wait.checkStart,                               // no server or no trainer has come
			m.wait.checkFalseStart,                          // the only ones have proved unreachable
			m.placement.checkTrainers,                       // the last trainer is gone
			m.placement.checkServers,                        // there is no server for the first ranges
			m.recovery.checkMove,                            // the move of a range takes too long
			func() { m.recovery.checkWorkers(m.placement) }, // workers are stalled, and are to be moved
			m.checkpoints.checkWrite,                        // a checkpoint takes too long to write
			m.checkpoints.checkStop,                         // a stopping job lacks its last checkpoint
			m.flow.tick,
			// The job waits for the coordinator while a background task computes.
			func() { m.activity.measure(m.wait.owner == "coordinator") },
		} {
			if !m.over() {
				check()
			}
		}
	}
	if m.isIdle() && now.Sub(m.lastAdvance) < idleAdvanceEvery {
		m.runUntilSettled()
		return
	}
	m.advance()
}

// idleAdvanceEvery is how often an idle job runs all its steps. They visit every node, which is costly in a large
// cluster.
const idleAdvanceEvery = time.Second

// isIdle reports whether nothing has happened to a training job since its steps last found nothing to do.
func (m *Machine) isIdle() bool {
	return m.idle && m.phase == Training && m.idler != nil && m.takeover == nil && len(m.orders)+len(m.events) == 0
}

// advance runs all steps of the phase. Every input ends with it, unless it changes nothing for an idle job.
func (m *Machine) advance() {
	m.idle = false
	m.lastAdvance = m.now
	if m.takeover == nil && m.phase != Queued {
		// A job with a limit on its nodes updates its choice of them before the steps place anything.
		m.placement.reserve()
	}
	m.runUntilSettled()
}

// runUntilSettled runs the steps of the current phase, and of each phase that they enter. It notes whether they have
// found nothing to do, and updates the reason for which the job waits.
func (m *Machine) runUntilSettled() {
	output := len(m.orders) + len(m.events)
	began := m.phase
	for m.runSteps() {
		m.idle = false
	}
	m.idle = m.phase == began && len(m.orders)+len(m.events) == output
	m.wait.update(m.takeover)
}

// runSteps runs the steps of the current phase in order, and reports whether one has entered a phase, which ends the
// sequence. A step does nothing until its conditions hold.
func (m *Machine) runSteps() bool {
	var steps []func()
	switch {
	case m.over() || m.phase == Queued:
	case m.takeover != nil:
		// reconcile ends the takeover once the nodes have reported what they hold, or the wait for them is over.
		steps = []func(){m.reconcile}
	// The job is about to fail, and only writes a last checkpoint first.
	case m.checkpoints.failure != nil:
		steps = []func(){func() { m.checkpoints.finishFailure(m.flow.progress()) }}
	case m.idle && m.idler != nil:
		steps = []func(){m.idler.whileIdle}
	case m.phase == Preparing:
		steps = []func(){m.prepareServers, m.prepareTrainers, m.trainWhenPrepared}
	case m.phase == Recovering:
		steps = []func(){m.prepareServers, m.prepareTrainers, m.trainWhenRestored}
	case m.phase == Training || m.phase == Evaluating:
		steps = []func(){
			m.prepareServers,
			m.prepareTrainers,
			// holdsRanges forbids moves while a node reads the ranges to publish a stream's model.
			func() { m.placement.moveRanges(m.flow.progress().holdsRanges) },
			m.placement.maintainReplicas,
			m.flow.advance,
		}
	default:
		steps = []func(){m.flow.advance}
	}
	m.entered = false
	for _, step := range steps {
		if !m.entered {
			step()
		}
	}
	return m.entered
}
