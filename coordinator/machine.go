package coordinator

import (
	"fmt"
	"time"

	"parley/internal/choice"
	"parley/internal/job"
	"parley/internal/param"
)

// Phase says how far a job has come.
type Phase string

// The phases of a job, in order. Done, Failed and Stopped are ends.
const (
	Queued     Phase = "queued"    // waits until other jobs have ended
	Waiting    Phase = "waiting"   // waits for a server and a trainer
	Scanning   Phase = "profiling" // a trainer finds the rows; people see "profiling"
	Fitting    Phase = "fitting"   // all trainers read all rows, if more must be known of them
	Preparing  Phase = "preparing" // servers make the ranges, trainers open the data
	Training   Phase = "training"
	Recovering Phase = "recovering" // the ranges go back to a checkpoint; after that comes Training again
	Evaluating Phase = "evaluating"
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
	Training:   {(*Machine).prepareServers, (*Machine).prepareTrainers, (*Machine).moveRanges, (*Machine).keepCopies, (*Machine).checkpoint, (*Machine).placeWorkers},
	Evaluating: {(*Machine).prepareServers, (*Machine).prepareTrainers, (*Machine).moveRanges, (*Machine).keepCopies, (*Machine).checkpoint, (*Machine).placeUnits},
	Saving:     {(*Machine).checkpoint},
}

// deadlines end waits that have taken too long. Tick calls them all.
var deadlines = []func(*Machine){
	(*Machine).checkStart, (*Machine).checkTrainers, (*Machine).checkServers, (*Machine).checkMove, (*Machine).checkWorkers,
	(*Machine).checkCheckpoint, (*Machine).checkStop,
}

// Machine takes one job from its submission to its end. The package comment says what goes in
// and out. Its parts have files of their own: crew places the workers, ranges the ranges,
// backup the checkpoints, and judge says where the job ends.
type Machine struct {
	*desk

	phase   Phase
	entered bool      // a phase has just begun, and none of its steps was tried yet
	calm    bool      // the steps have found nothing to do: see calms
	tried   time.Time // when all of them were tried last
	cause   error     // why the job has failed or was stopped
	// times says when each phase began last. For Training it says when it began first, since
	// a job continues to train after a recovery.
	times map[Phase]time.Time

	scanner param.NodeID // the trainer that finds the rows; empty while nobody does
	fitting *fitting     // what was found in the rows so far; nil in other phases than Fitting
	units   units        // parts of the data that trainers read, to fit or to evaluate
	data
	chosen []choice.Decision // how the job trains, where it leaves that open

	ranges   *ranges
	crew     *crew
	backup   backup
	judge    judge
	trials   trials
	recovery recovery
	result   outcome

	// incarnation counts the coordinators that the job has had before this one.
	incarnation int
	takeover    *takeover // what nodes tell a coordinator that was away; nil when that is over
	past        past

	waiter      waiter
	trainerless time.Time // since when there is no trainer; zero while there is one
	serverless  time.Time // since when there is no server; zero while there is one
}

// New returns the machine of a submitted job. Join tells it which nodes are there.
func New(id param.JobID, j *job.Job, limits Limits, now time.Time) *Machine {
	d := &desk{id: id, job: j, limits: limits, bounds: Bounds{j.Run.MaxServers, j.Run.MaxTrainers}, now: now, told: map[param.NodeID]string{}}
	m := &Machine{desk: d, times: map[Phase]time.Time{}, units: units{desk: d}, waiter: waiter{since: now}}
	m.judge.data = &m.data
	m.divide(0, 0, 0)
	m.enter(Waiting)
	if j.Run.Checkpoint.Interval() == 0 {
		m.backup.off = "run.checkpoint is off"
	}
	return m
}

// divide gives the job a number of ranges and of workers. No worker gets a term below
// least.
func (m *Machine) divide(ranges, workers int, least param.Term) {
	m.ranges = newRanges(m.desk, ranges)
	m.crew = newCrew(m.desk, m.ranges, workers, least)
	m.backup.desk, m.backup.ranges = m.desk, m.ranges
}

// Step takes the answer of a node. It changes nothing if the node is no member, or if the job
// is over.
func (m *Machine) Step(now time.Time, node param.NodeID, a Answer) {
	m.now = now
	from := m.members.find(node)
	if from == nil || m.over() {
		return
	}
	if _, held := a.(Held); m.takeover != nil && !held {
		m.takeover.answers = append(m.takeover.answers, func() { m.Step(m.now, node, a) })
		return
	}
	a.take(m, from)
	if _, heartbeat := a.(Progress); heartbeat && m.calms() { // most of what a coordinator hears: Tick does the rest
		m.waiter.begin(m.ranges.version(), now)
		return
	}
	if f, is := a.(Fenced); is && f.Err == nil && m.calms() && m.crew.awaits(f.Fences) { // each server answers for each lost node
		return
	}
	m.advance()
}

// Tick lets time pass. It is called a few times a second.
func (m *Machine) Tick(now time.Time) {
	m.now = now
	if m.takeover == nil { // else it has a deadline of its own
		for _, check := range deadlines {
			if !m.over() {
				check(m)
			}
		}
	}
	if m.calms() && now.Sub(m.tried) < tryEvery {
		m.try()
		return
	}
	m.advance()
}

// tryEvery is how often all steps of a job are tried to which nothing happens. They look at all nodes, and a coordinator
// may have many nodes and jobs.
const tryEvery = time.Second

// calms reports whether nothing has happened to a job that trains, since its steps have found nothing to do.
func (m *Machine) calms() bool {
	return m.calm && m.phase == Training && m.takeover == nil && len(m.orders)+len(m.events) == 0
}

// advance does what the job can do now. Every input ends with it, but for those that change nothing for a job that is calm.
func (m *Machine) advance() {
	m.calm, m.tried = false, m.now
	m.try()
}

// try takes the steps of the phase, and of those that they enter.
func (m *Machine) try() {
	said, began := len(m.orders)+len(m.events), m.phase
	for m.entered = true; m.entered; {
		m.entered = false
		for _, step := range m.steps() {
			if step(m); m.entered {
				m.calm = false
				break
			}
		}
	}
	m.calm = m.phase == began && len(m.orders)+len(m.events) == said
	m.watchWaiter()
}

func (m *Machine) steps() []func(*Machine) {
	switch {
	case m.takeover != nil && !m.over():
		return []func(*Machine){(*Machine).reconcile}
	case m.calm:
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
		end := &End{Reason: reason}
		if p == Done && m.backup.off == "" && x.Node == m.ranges.servers[0] {
			end.DonePlan = m.data.plan.Hash()
		}
		m.send(x.Node, Order{End: end})
	}
	m.note(Event{Kind: "end", Message: reason})
	m.fitting = nil
}

func (m *Machine) over() bool { return m.phase == Done || m.phase == Failed || m.phase == Stopped }

// Phase returns how far the job has come.
func (m *Machine) Phase() Phase { return m.phase }

// Ended reports whether the job is over. The error says why it was stopped or has failed, and
// is nil if it was done.
func (m *Machine) Ended() (bool, error) { return m.over(), m.cause }
