package coordinator

import (
	"cmp"
	"fmt"
	"math"
	"sort"
	"strings"
	"time"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/segment"
	"parley/internal/streamjob"
)

const (
	// pollEvery is how often a source is asked that had nothing more, or was unavailable.
	pollEvery = time.Second
	// A checkpoint is due when the log has logForCheckpoint segments, and none are cut beyond maxLog, which it
	// reaches only while checkpoints fail.
	logForCheckpoint, maxLog = 64, 512
	// maxReportedRows bounds the bad rows that a job writes to quarantine.jsonl, and statusBadRows those of its status.
	maxReportedRows, statusBadRows = 1000, 5
)

// sourceState is what the coordinator knows of the source of a stream.
type sourceState struct {
	request streamRequest // for the head or a segment
	next    time.Time     // no request is made before
	last    bool          // the log reaches the end of a job that has one
	lag     segment.Lag
	grew    time.Time // when it last had new rows
	reached bool      // it has responded to this job
	// err is why the node waiter cannot read it, since then; nil if all can.
	err    error
	waiter param.NodeID
	since  time.Time
	// The job waits for a better head since headSeen, because of headFault.
	headSeen  time.Time
	headFault string
}

// noteWaiting notes that a node retries after an error, or that it no longer does if that is nil.
func (c *sourceState) noteWaiting(now time.Time, node param.NodeID, err error) {
	if c.err == nil {
		c.since = now
	}
	c.err, c.waiter = err, node
}

func (c *sourceState) available() { c.err, c.waiter = nil, "" }

// pending returns the segments that are not wholly learned from. That is all of a recovered log until its
// checkpoint is found.
func (s *streamRun) pending() []logEntry {
	first := sort.Search(len(s.Log), func(i int) bool { return s.Log[i].Number >= s.at.Segment })
	return s.Log[first:]
}

// cutAhead has the next segment cut while the one before it is learned from.
func (m *Machine) cutAhead() {
	s, c := m.stream, &m.stream.source
	if c.request.open() || c.last || s.failure != nil || m.checkpoints.stop != "" || m.now.Before(c.next) || len(s.pending()) > 1 || len(s.Log) >= maxLog {
		return
	}
	if trainers := m.trainers(); len(trainers) > 0 {
		tip := s.tip()
		cut := &streamjob.Cut{Number: tip.Segment, From: tip.Position, End: s.End}
		cut.Rows, cut.Bytes = m.jobData.plan.SegmentLimit(tip.Scanned)
		c.request = m.ask(trainers[0], StreamOrder{Order: streamjob.Order{Cut: cut}})
	}
}

// tip returns the cursor after the last segment of the log.
func (s *streamRun) tip() streamCursor {
	tip := s.at.streamCursor
	for _, e := range s.pending() {
		tip = tip.after(e.Entry)
	}
	return tip
}

// sourceFailed reports whether a response is an error, and decides what follows from it.
func (m *Machine) sourceFailed(from *member, r StreamResponse) bool {
	s, c := m.stream, &m.stream.source
	if r.Origin.End != nil {
		s.End = r.Origin.End
	}
	switch {
	case r.Err == nil && r.Entry != nil:
		c.reached, c.lag = true, r.Entry.Segment.Lag
		if c.waiter == from.Node {
			c.available()
		}
		return false
	case r.Err == nil:
		s.failure = m.errorAt(from.Node, param.Errorf(param.Invalid, "malformed response about the stream"))
	case param.IsUnavailable(r.Err):
		c.noteWaiting(m.now, from.Node, r.Err)
		c.next = m.now.Add(pollEvery)
	default:
		s.failure = m.errorAt(from.Node, fmt.Errorf("data.train: %w", r.Err))
	}
	return true
}

// segmentCut logs a segment. No trainer learns from it before the log is persisted: see Order.Durable.
func (m *Machine) segmentCut(from *member, r StreamResponse) {
	if m.stream.failure != nil || m.sourceFailed(from, r) { // after a failure the log lacks the segments before this one
		return
	}
	s, c, cut := m.stream, &m.stream.source, r.Entry.Segment
	if c.last = cut.Last; cut.Empty() || cut.Lag.Behind == 0 && s.End == nil {
		c.next = m.now.Add(pollEvery)
	}
	if cut.Empty() && len(cut.Skipped) == 0 {
		if len(s.pending()) == 0 {
			m.recovery.forgive()
		}
		return
	}
	c.grew = m.now
	e := logEntry{Entry: *r.Entry, Follows: s.tip().Hash, bad: r.Bad}
	e.Segment.Lag = segment.Lag{}
	s.Log = append(s.Log, e)
	for _, node := range m.trainers() {
		if node != from.Node {
			m.send(node, Order{Stream: &StreamOrder{Order: streamjob.Order{Prefetch: &e.Entry}}})
		}
	}
}

// checkSource ends a job that has an end and cannot read its source. One without an end waits.
func (m *Machine) checkSource() {
	if m.stream == nil || m.job.Run.Until != job.UntilNow || m.stream.source.err == nil {
		return
	}
	c, limit := &m.stream.source, m.limits.Start
	if c.reached {
		limit = m.limits.Trainer
	}
	if m.now.Sub(c.since) > limit {
		m.fail(m.errorAt(c.waiter, fmt.Errorf("data.train: gave up after %v: %w", limit, c.err)))
	}
}

// reportStep emits the events of a step's bad rows and skipped offsets, unless it is being repeated.
func (m *Machine) reportStep(step *streamStep, bad []plan.BadRow) {
	s := m.stream
	if step.until <= s.Reported {
		return
	}
	if step.order.First == 0 {
		for _, gone := range step.order.Entry.Segment.Skipped {
			s.Reported = step.until
			m.emit(Event{Kind: "quarantine", Message: "skipped: " + gone.Message})
		}
	}
	s.quarantine = append(s.quarantine, bad...)
	s.quarantine = append([]plan.BadRow(nil), s.quarantine[max(0, len(s.quarantine)-statusBadRows):]...)
	if bad = bad[:min(len(bad), maxReportedRows-s.Examples)]; len(bad) == 0 {
		return
	}
	s.Reported, s.Examples = step.until, s.Examples+len(bad)
	text := fmt.Sprintf("%d bad rows of the stream are quarantined, such as %s", step.sum.Bad, describeBadRow(bad[0]))
	if s.Examples == maxReportedRows {
		text += "; further ones are only counted"
	}
	m.emit(Event{Kind: "quarantine", Set: plan.SetTrain, Rows: bad, Message: text, Routine: s.Examples > len(bad)})
}

func describeBadRow(b plan.BadRow) string { return b.Place + ": " + b.Reason }

// maxBadRows returns data.quality.max_bad_rows. There is no limit if it is only the default of 0, which it is taken to be
// if something else explains why the job has data.quality.
func (m *Machine) maxBadRows() int64 {
	q := m.job.Data.Quality
	if q == nil || q.MaxBadRows == 0 && (len(q.Range)+len(q.Labels) > 0 || m.job.Model.ClassWeight != "") {
		return math.MaxInt64
	}
	return q.MaxBadRows
}

func (m *Machine) tooManyBadRows(n int64, bad []plan.BadRow) error {
	example := ""
	if len(bad) > 0 {
		example = ", such as " + describeBadRow(bad[0])
	}
	return param.Errorf(param.Invalid, "data.train: %d rows are bad%s, but data.quality.max_bad_rows is %d: raise or remove it, and run the job again to continue", n, example, m.job.Data.Quality.MaxBadRows)
}

// waitsForStream says what a stream job waits for, or "" where that is as for other jobs.
func (m *Machine) waitsForStream() (owner, why string) {
	s, c := m.stream, &m.stream.source
	source := job.Shown(m.job.Data.Train.Path)
	switch {
	case m.phase != Training && m.backsOff():
		return string(s.reopen.node), fmt.Sprintf("retries every %v: %v", pollEvery, s.reopen.err)
	case m.phase == Scanning && !s.recalled:
		return string(m.checkpoints.writer), "looks for checkpoints to continue from"
	case m.phase != Scanning && (m.phase != Training || m.ranges.moving != nil):
		return "", ""
	case s.step == nil && s.publish.holdsTraining():
		return cmp.Or(string(s.publish.request.node), joined(m.ranges.nodes())), s.publish.stage.String()
	case c.err != nil && (s.step == nil || len(s.pending()) > 0 && m.now.Sub(c.since) > pollEvery):
		return source, fmt.Sprintf("is unavailable, and is retried every %v: %v", pollEvery, c.err)
	case s.step != nil && s.step.trains:
		return "", ""
	case s.step != nil:
		return orTrainer(m.units.readers(), "scores the next rows before they are learned from")
	case c.headFault != "":
		return source, c.headFault
	case m.phase == Scanning:
		return string(c.request.node), "reads the head of the stream, and fits the features to it"
	case len(s.Log) >= maxLog:
		return joined(m.ranges.nodes()), "must write a checkpoint before more rows are read"
	case len(c.lag.Unavailable) > 0:
		return source, "has no new rows, but these partitions are unavailable: " + strings.Join(c.lag.Unavailable, ", ")
	case c.lag.Behind > 0 && c.request.open() && m.now.Sub(c.grew) < pollEvery || !c.reached:
		return string(c.request.node), "reads the next segment of the stream"
	case c.lag.Total() > 0:
		return source, fmt.Sprintf("has %d %s that cannot be read yet, such as an incomplete file or an open transaction", c.lag.Total(), c.lag.Unit)
	}
	return source, "is idle: no partition has new rows"
}
