package coordinator

import (
	"fmt"
	"slices"
	"time"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/streamjob"
)

// streamRun is the state of a stream job (docs/adr/0041-streams.md). A trainer cuts segments ahead of training, and
// they are logged. Each is learned from in steps: trainers score the rows of a step, and then workers run its rounds.
// Checkpoints and publications happen between two steps.
type streamRun struct {
	StreamState
	submitted *job.Job       // before it was completed for the head
	at        streamProgress // what the ranges have learned, but for the step in progress
	history   streamHistory
	// marks are the progress of each checkpoint, as JSON.
	marks       map[param.Version][]byte
	recalled    bool              // the checkpoints of earlier jobs or coordinators have been looked for
	settings    map[string]string // job.Job.StreamSettings
	era         int               // of the first ranges under this coordinator
	saving      int64             // the segment that the last checkpoint was begun in
	checkpoints int               // that this coordinator has completed
	tickets     uint64

	reopen  reopenRetry
	source  sourceState
	step    *streamStep // nil between two steps
	retry   time.Time   // no step begins before
	publish publisher
	failure error // that ends the job, once what was learned is saved
	drift   driftCounter
	// quarantine has the latest bad rows.
	quarantine []plan.BadRow
}

// StreamState is what a coordinator persists of a stream job. The checkpoints have the rest.
type StreamState struct {
	// Lineage is when the first job of this model began. Checkpoints with another one are not continued.
	Lineage time.Time `json:",omitzero"`
	// Restart says that the job ignores the checkpoints of earlier jobs.
	Restart bool `json:",omitempty"`
	streamjob.Origin
	// Saved says that the lineage has had a checkpoint. Start and Head are nil then.
	Saved bool `json:",omitempty"`
	// Log has the segments that were cut, from that of the newest checkpoint on.
	Log []logEntry `json:",omitempty"`
	// Continued is the number of rows learned before this job, and Reported the round up to which bad rows and
	// skipped offsets have had their events. Examples counts these rows.
	Continued int64       `json:",omitempty"`
	Reported  param.Round `json:",omitempty"`
	Examples  int         `json:",omitempty"`
}

// markSaved notes that a checkpoint has the start and the head.
func (s *StreamState) markSaved() {
	s.Saved = true
	s.Origin = streamjob.Origin{End: s.End}
}

// logEntry is a segment with the hash of all before it, which proves what it follows.
type logEntry struct {
	streamjob.Entry
	Follows string
	bad     []plan.BadRow // its first rejected messages
}

// streamStep is the step in progress.
type streamStep struct {
	order  streamjob.Step
	ticket uint64
	until  param.Round
	rows   int64               // including bad ones
	scored []*streamjob.Report // by worker
	trains bool                // all rows are scored
	sum    streamjob.Scored
}

// isEndless reports whether the job runs until it is stopped. Once it has begun, it waits for nodes to come back for as
// long as it waits for its source.
func (m *Machine) isEndless() bool { return m.job.Run.Until == job.UntilForever }

// ticket returns a number that no other order of the job has had, under any coordinator.
func (m *Machine) ticket() uint64 {
	m.stream.tickets++
	return uint64(m.incarnation)<<termBits | m.stream.tickets
}

// StreamResponse is the response to an order of package streamjob.
type StreamResponse struct {
	streamjob.Report
	Err error
}

func (r StreamResponse) apply(m *Machine, from *member) {
	switch s := m.stream; {
	case s == nil:
	case r.Waiting:
		s.source.noteWaiting(m.now, from.Node, r.Err)
	case r.Unit != nil:
		m.stepScored(from, r)
	case s.source.request.answeredBy(from, r):
		if s.source.request = (streamRequest{}); m.jobData.plan == nil {
			m.headFitted(from, r)
		} else {
			m.segmentCut(from, r)
		}
	case s.publish.request.answeredBy(from, r):
		s.publish.request = streamRequest{}
		m.publicationAdvanced(from, r)
	}
}

// streamRequest is an order whose response is awaited. Its zero value is none.
type streamRequest struct {
	node   param.NodeID
	ticket uint64
}

func (q streamRequest) open() bool { return q.node != "" }

func (q streamRequest) answeredBy(from *member, r StreamResponse) bool {
	return q.node == from.Node && q.ticket == r.Ticket
}

func (m *Machine) ask(node param.NodeID, o StreamOrder) streamRequest {
	o.Ticket = m.ticket()
	m.send(node, Order{Stream: &o})
	return streamRequest{node, o.Ticket}
}

// trainStream takes the steps of a stream job in the phase Training.
func (m *Machine) trainStream() {
	s := m.stream
	m.cutAhead()
	if s.step != nil {
		m.runStep()
	}
	if s.step != nil || m.phase != Training {
		return
	}
	if m.advancePublication(); m.phase != Training || s.publish.holdsTraining() || m.streamEnds() {
		return
	}
	m.checkpointStream(false)
	if next := s.pending(); len(next) > 0 && !m.now.Before(s.retry) {
		m.beginStep(next[0])
		m.runStep()
	}
}

// streamEnds reports whether no more steps follow.
func (m *Machine) streamEnds() bool {
	s := m.stream
	return m.checkpoints.stop != "" || len(s.pending()) == 0 && (s.source.last || s.failure != nil)
}

func (m *Machine) beginStep(e logEntry) {
	s, p := m.stream, m.jobData.plan
	step := p.NextStep(e.Number, e.Rows, s.at.Shards, s.at.Total.Rows, s.at.Round)
	made, _ := p.ForStep(step)
	s.step = &streamStep{order: streamjob.Step{Step: step, Entry: e.Entry}, ticket: m.ticket(), until: made.Rounds, rows: made.TrainRows, scored: make([]*streamjob.Report, len(m.workers.all))}
	s.step.order.History = s.at.Values
	m.units.reset()
	for i := range s.step.scored {
		m.units.push(plan.SetTrain, i, 0)
	}
}

// runStep has the rows of the step scored, and then learned from.
func (m *Machine) runStep() {
	step := m.stream.step
	for _, x := range m.members {
		if x.trainer == prepared && x.step != step.ticket {
			x.step = step.ticket
			m.send(x.Node, Order{Stream: &StreamOrder{Order: streamjob.Order{Ticket: step.ticket, Step: &step.order}}})
		}
	}
	if !step.trains {
		score := func(units []plan.Unit) Order {
			return Order{Stream: &StreamOrder{Order: streamjob.Order{Ticket: step.ticket, Score: units}}}
		}
		if !m.units.distribute(m.trainers(), score) || !m.beginRounds(step) {
			return
		}
	}
	if m.workers.finished() {
		m.finishStep(step)
	} else if trainers := m.trainers(); len(trainers) > 0 && m.ranges.moving == nil {
		m.workers.place(trainers)
	}
}

// stepScored keeps the scores of a worker's rows. Nothing has been learned from the step yet, so it can be given up.
func (m *Machine) stepScored(from *member, r StreamResponse) {
	s := m.stream
	u := m.units.held(*r.Unit, from.Node)
	if s.step == nil || s.step.ticket != r.Ticket || u == nil {
		return
	}
	switch {
	case r.Err == nil:
		m.units.finish(u)
		s.step.scored[u.Number] = &r.Report
		return
	case param.IsUnavailable(r.Err):
		s.source.noteWaiting(m.now, from.Node, r.Err)
		s.retry = m.now.Add(pollEvery)
	case param.KindOf(r.Err) == param.Diverged:
		m.fail(m.errorAt(from.Node, r.Err))
	case m.units.failed(u, r.Err) == nil:
		return
	default:
		s.failure, s.Log = m.errorAt(from.Node, fmt.Errorf("data.train: %w", r.Err)), s.Log[:len(s.Log)-len(s.pending())]
	}
	s.step = nil
	m.units.reset()
}

// beginRounds adds up the scores, in the order of the workers, and reports whether the job goes on.
func (m *Machine) beginRounds(step *streamStep) bool {
	s := m.stream
	var bad []plan.BadRow
	for _, r := range step.scored {
		if err := s.drift.add(&step.sum, &r.Scored); err != nil {
			m.fail(err)
			return false
		}
		bad = append(bad, r.Bad...)
	}
	if e := s.pending()[0]; step.order.First == 0 {
		step.sum.Bad, bad = step.sum.Bad+e.Rejected, append(e.bad[:len(e.bad):len(e.bad)], bad...)
		step.sum.Changed = step.sum.Changed.With(e.Changed)
	}
	m.reportStep(step, bad)
	if s.at.Total.Bad+step.sum.Bad > m.maxBadRows() {
		s.failure, s.step = m.tooManyBadRows(s.at.Total.Bad+step.sum.Bad, bad), nil
		s.Log = s.Log[:len(s.Log)-len(s.pending())]
		m.units.reset()
		return false
	}
	s.source.available()
	step.trains, m.stopping.ended = true, step.until
	m.units.reset()
	m.workers.unassignAll()
	return true
}

// finishStep counts a step whose rounds are all applied.
func (m *Machine) finishStep(step *streamStep) {
	s := m.stream
	if err := s.at.add(step, &s.drift); err != nil {
		m.fail(err)
		return
	}
	if s.step = nil; s.at.windowIsFull() {
		s.at.closeWindow(m.now, &s.drift)
	}
	m.cutAhead()
}

// rewindStream puts the progress back to the newest checkpoint, as the ranges are.
func (m *Machine) rewindStream() {
	s := m.stream
	s.step, s.source.request, s.source.last, s.failure = nil, streamRequest{}, false, nil
	s.publish.abandon()
	m.checkpoints.reprobe() // a server may have mounted the storage since
	var mark streamMark
	if c := m.checkpoints.newest(); c != nil {
		mark, _ = decodeMark(s.marks[c.Version]) // it was decoded or encoded before
	} else if s.Saved {
		m.fail(param.Errorf(param.Corrupt, "no checkpoint in %s is usable, %s", m.job.Public().Run.Checkpoint.To, cannotContinue))
		return
	} else {
		mark.Progress.Position = *s.Start
	}
	s.restore(mark)
	m.stopping.ended = s.at.Round
}

// loseStreamNode has others asked for what a lost node has not delivered.
func (m *Machine) loseStreamNode(node param.NodeID) {
	s := m.stream
	if s.source.request.node == node {
		s.source.request = streamRequest{}
	}
	if s.source.waiter == node {
		s.source.available()
	}
	if p := &s.publish; p.request.node == node || p.stage == staging && slices.Contains(m.ranges.servers, node) {
		s.publish.abandon()
	}
}
