package coordinator

import (
	"fmt"
	"time"

	"parley/internal/choice"
	"parley/internal/job"
	"parley/internal/kind"
	"parley/internal/param"
)

// Phase says how far a job has come.
type Phase string

// The phases of a job, in order. Done, Failed and Stopped are ends.
const (
	Queued     Phase = "queued"    // waits until other jobs have ended
	Waiting    Phase = "waiting"   // waits for a server and a trainer
	Scanning   Phase = "profiling" // trainers find the rows; people see "profiling"
	Fitting    Phase = "fitting"   // all trainers read all rows, if more must be known of them
	Preparing  Phase = "preparing" // servers make the ranges, trainers open the data
	Training   Phase = "training"
	Recovering Phase = "recovering" // the ranges go back to a checkpoint; after that comes Training again
	Evaluating Phase = "evaluating"
	Scoring    Phase = "scoring" // trainers apply models to the rows; a task has no other phase after Scanning
	Saving     Phase = "saving"
	Done       Phase = "done"
	Failed     Phase = "failed"
	Stopped    Phase = "stopped"
)

// steps has what a job does in each phase. After every input, the machine tries the steps of
// its phase in this order. A step does nothing until it can. When a step enters another
// phase, the machine goes on with the steps of that phase.
var steps = map[Phase][]func(*Machine){
	Waiting:    {(*Machine).scan},
	Scanning:   {(*Machine).scan},
	Fitting:    {(*Machine).fit},
	Preparing:  {(*Machine).prepareServers, (*Machine).prepareTrainers, (*Machine).train},
	Recovering: {(*Machine).prepareServers, (*Machine).prepareTrainers, (*Machine).restored},
	Training:   {(*Machine).prepareServers, (*Machine).prepareTrainers, (*Machine).moveRanges, (*Machine).maintainReplicas, (*Machine).checkpoint, (*Machine).placeWorkers},
	Evaluating: {(*Machine).prepareServers, (*Machine).prepareTrainers, (*Machine).moveRanges, (*Machine).maintainReplicas, (*Machine).checkpoint, (*Machine).placeUnits},
	Scoring:    {(*Machine).runTask},
	Saving:     {(*Machine).checkpoint},
}

// deadlines end waits that have taken too long. Tick calls them all.
var deadlines = []func(*Machine){
	(*Machine).checkStart, (*Machine).checkTrainers, (*Machine).checkServers, (*Machine).checkMove, (*Machine).checkWorkers,
	(*Machine).checkCheckpoint, (*Machine).checkStop, (*Machine).checkSource,
}

// Machine runs one job from submission to completion. The package comment lists its inputs and outputs. Its
// parts have their own files: workerSet places the workers, rangeSet the parameter ranges, checkpointer
// takes checkpoints, and earlyStopping decides where training ends.
type Machine struct {
	*jobContext

	phase   Phase
	entered bool      // a phase has just begun, and none of its steps was tried yet
	idle    bool      // the steps have found nothing to do: see isIdle
	tried   time.Time // when all of them were tried last
	cause   error     // why the job has failed or was stopped
	// times says when each phase began last. For Training it says when it began first, since
	// a job continues to train after a recovery.
	times   map[Phase]time.Time
	started time.Time // when it first left the queue, under any coordinator

	scanner    param.NodeID // the trainer that lists the data or assembles its manifests; empty while nobody does
	sharedScan *ScanOrder   // the scan that all trainers share; nil before it and in other phases than Scanning
	fitting    *featureFit  // what was found in the rows so far; nil in other phases than Fitting
	task       *taskRun     // nil unless the job is a task whose data is scanned
	units      workUnitSet  // parts of the data that trainers read, to fit or to evaluate
	jobData
	chosen []choice.Decision // how the job trains, where it leaves that open

	ranges      *rangeSet
	workers     *workerSet
	checkpoints checkpointer
	stopping    earlyStopping
	trials      trialSearch
	stream      *streamRun // nil unless the job trains on a stream
	recovery    recoveryStats
	result      jobOutcome

	// incarnation counts the coordinators that the job has had before this one.
	incarnation int
	takeover    *coordinatorTakeover // what nodes tell a coordinator that was away; nil when that is over
	finished    finishedJob

	pace        pace
	timeline    timelineRecorder
	wait        waitReason
	upgrading   bool      // the job has waited while there were nodes that needed an upgrade to run it
	trainerless time.Time // since when there is no trainer; zero while there is one
	serverless  time.Time // since when there is no server; zero while there is one
}

// New returns the machine of a submitted job. Join tells it which nodes are there.
func New(id param.JobID, j *job.Job, hooks kind.Hooks, limits Limits, now time.Time) *Machine {
	d := &jobContext{id: id, job: j, hooks: hooks, limits: limits, bounds: NodeLimits{j.Run.MaxServers, j.Run.MaxTrainers}, now: now, reportedWorkers: map[param.NodeID]string{}}
	m := &Machine{jobContext: d, started: now, times: map[Phase]time.Time{}, units: workUnitSet{jobContext: d}, wait: waitReason{since: now}}
	m.stopping.data = &m.jobData
	if j.IsStream() {
		m.stream = &streamRun{submitted: j, settings: j.Public().StreamSettings(), marks: map[param.Version][]byte{}}
	}
	m.partition(0, 0, 0)
	m.enter(Waiting)
	if j.Run.Checkpoint.Interval() == 0 {
		m.checkpoints.off = "run.checkpoint is off"
	}
	return m
}

// partition gives the job a number of ranges and of workers. No worker gets a term below
// least.
func (m *Machine) partition(ranges, workers int, least param.Term) {
	m.ranges = newRangeSet(m.jobContext, ranges)
	m.ranges.view = param.ReplicaView(m.incarnation * viewsPerIncarnation) // an earlier coordinator's replicas may still be there
	m.workers = newWorkerSet(m.jobContext, m.ranges, workers, least)
	m.checkpoints.jobContext, m.checkpoints.ranges = m.jobContext, m.ranges
}

// Step applies a node's response. It does nothing if the node is not a member or the job has ended.
func (m *Machine) Step(now time.Time, node param.NodeID, a Response) {
	m.now = now
	from := m.members.find(node)
	if from == nil || m.over() {
		return
	}
	if _, held := a.(NodeInventory); m.takeover != nil && !held {
		m.takeover.deferred = append(m.takeover.deferred, func() { m.Step(m.now, node, a) })
		return
	}
	a.apply(m, from)
	if _, heartbeat := a.(NodeProgress); heartbeat && m.isIdle() { // most of what a coordinator hears: Tick does the rest
		m.wait.begin(m.ranges.version(), now)
		return
	}
	if f, is := a.(FenceResponse); is && f.Err == nil && m.isIdle() && m.workers.awaits(f.Fences) { // each server answers for each lost node
		return
	}
	m.advance()
}

// Tick lets time pass. It is called a few times a second.
func (m *Machine) Tick(now time.Time) {
	m.now = now
	if m.takeover == nil { // else it has a deadline of its own
		m.measurePace()
		m.recordTimeline()
		for _, check := range deadlines {
			if !m.over() {
				check(m)
			}
		}
	}
	if m.isIdle() && now.Sub(m.tried) < tryEvery {
		m.try()
		return
	}
	m.advance()
}

// tryEvery is how often all steps of a job are tried to which nothing happens. They look at all nodes, and a coordinator
// may have many nodes and jobs.
const tryEvery = time.Second

// isIdle reports whether nothing has happened to a training job since its steps last found nothing to do.
func (m *Machine) isIdle() bool {
	return m.idle && m.phase == Training && m.stream == nil && m.takeover == nil && len(m.orders)+len(m.events) == 0
}

// advance does what the job can do now. Every input ends with it, but for those that change nothing for a job that is idle.
func (m *Machine) advance() {
	m.idle, m.tried = false, m.now
	m.try()
}

// try takes the steps of the phase, and of those that they enter.
func (m *Machine) try() {
	said, began := len(m.orders)+len(m.events), m.phase
	for m.entered = true; m.entered; {
		m.entered = false
		for _, step := range m.steps() {
			if step(m); m.entered {
				m.idle = false
				break
			}
		}
	}
	m.idle = m.phase == began && len(m.orders)+len(m.events) == said
	m.updateWaitReason()
}

func (m *Machine) steps() []func(*Machine) {
	switch {
	case m.takeover != nil && !m.over():
		return []func(*Machine){(*Machine).reconcile}
	case m.idle && m.stream == nil:
		return []func(*Machine){(*Machine).checkpoint} // which is due at a time of its own
	}
	return steps[m.phase]
}

// enter begins a phase. Nothing else changes the phase.
func (m *Machine) enter(p Phase) {
	m.phase, m.entered = p, true
	if _, again := m.times[p]; !again || p != Training {
		m.times[p] = m.now
	}
}

// fail ends the job with a cause.
func (m *Machine) fail(err error) {
	if !m.over() {
		err = m.withOffsets(err)
		m.cause = err
		m.end(Failed, err.Error())
	}
}

// stop ends the job on request.
func (m *Machine) stop(reason string) {
	m.cause = fmt.Errorf("stopped: %s", reason)
	m.end(Stopped, m.cause.Error())
}

func (m *Machine) end(p Phase, reason string) {
	m.enter(p)
	for _, x := range m.members {
		end := &EndJobOrder{Reason: reason}
		if p == Done && m.checkpoints.off == "" && x.Node == m.ranges.servers[0] {
			end.DonePlan = m.jobData.plan.Hash()
		}
		m.send(x.Node, Order{End: end})
	}
	m.emit(Event{Kind: "end", Message: reason})
	m.fitting = nil
}

func (m *Machine) over() bool { return m.phase == Done || m.phase == Failed || m.phase == Stopped }

// Phase returns how far the job has come.
func (m *Machine) Phase() Phase { return m.phase }

// Ended reports whether the job is over. The error says why it was stopped or has failed, and
// is nil if it was done.
func (m *Machine) Ended() (bool, error) { return m.over(), m.cause }
