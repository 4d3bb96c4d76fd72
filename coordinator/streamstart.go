package coordinator

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/kind"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/streamjob"
)

// A job without an end begins when its stream has enoughHeadRows, or has had some rows for run.publish.every or
// for headPatience.
const enoughHeadRows, headPatience = 10_000, time.Minute

// RestartStream makes a stream job start from scratch, whatever its output holds. It is called before anything else.
func (m *Machine) RestartStream() {
	if m.stream != nil {
		m.stream.Restart = true
	}
}

// openStream is scan for a stream job. A server looks for checkpoints to continue from. If there are none, a
// trainer fits the features to the head of the stream.
func (m *Machine) openStream() {
	s, b := m.stream, &m.checkpoints
	if m.phase != Scanning {
		m.enter(Scanning)
	}
	switch servers := m.wantedServers(); {
	case s.failure != nil:
		m.fail(s.failure)
	case m.backsOff():
	case !s.recalled && b.writer == "" && len(servers) > 0:
		servers[0].storage, b.writer = storageProbing, servers[0].Node
		m.send(b.writer, Order{Probe: &ProbeStorageOrder{Write: true, Find: true, Restart: s.Restart}})
	case s.recalled && !s.source.request.open() && !m.now.Before(s.source.next):
		fit := &streamjob.Fit{Origin: s.Origin}
		if s.Head == nil && m.awaitsHead() {
			fit.MinRows = enoughHeadRows
		}
		s.source.request = m.ask(Place(m.id, m.readers(), make([]param.NodeID, 1), m.otherWorkers)[0], StreamOrder{Order: streamjob.Order{Fit: fit}})
	}
}

// awaitsHead reports whether a small head is still worth waiting with.
func (m *Machine) awaitsHead() bool {
	seen := m.stream.source.headSeen
	return m.isEndless() && (seen.IsZero() || m.now.Sub(seen) < min(m.job.Run.Publish.Interval(), headPatience))
}

// headFitted begins the job with the manifest of the head, or waits for a better one.
func (m *Machine) headFitted(from *member, r StreamResponse) {
	if m.sourceFailed(from, r) {
		return
	}
	s, c := m.stream, &m.stream.source
	if r.Entry.Rows > 0 && c.headSeen.IsZero() {
		c.headSeen = m.now
	}
	c.next = m.now.Add(pollEvery)
	source := job.Shown(m.job.Data.Train.Path)
	if start, _ := m.job.Data.Train.Start.Parse(); !start.IsEarliest() { // the job is valid
		s.Start = r.Origin.Start // or latest would move on while the job waits for rows
		source += ", from data.train.start on,"
	}
	switch head := r.Manifest; {
	case head == nil && r.Entry.Segment.Last:
		s.failure = param.Errorf(param.Invalid, "data.train: %s has no rows%s: wait until it has some, or use run.until forever", source, rejectedHint(r))
	case head == nil && r.Entry.Rejected >= enoughHeadRows:
		s.failure = param.Errorf(param.Invalid, "data.train: %s begins with no usable rows%s: check data.train.format", source, rejectedHint(r))
	case head == nil:
		c.headFault = fmt.Sprintf("has %d rows%s; training begins at %d, or %v after the first one", r.Entry.Rows, rejectedHint(r), enoughHeadRows, min(m.job.Run.Publish.Interval(), headPatience))
	case m.lacksClass(head) && r.Entry.Segment.Lag.CaughtUp():
		c.headFault = fmt.Sprintf("has %d rows, all with the same label; training begins when there is another", head.Rows)
	default:
		s.Origin, c.next = r.Origin, time.Time{}
		s.publish.due = m.now.Add(max(0, m.job.Run.Publish.Interval()-m.now.Sub(c.headSeen)))
		s.restore(streamMark{Progress: streamProgress{streamCursor: streamCursor{Position: *s.Start}}})
		m.planStream(from, head)
	}
}

func rejectedHint(r StreamResponse) string {
	if len(r.Bad) == 0 {
		return ""
	}
	return fmt.Sprintf(" and %d malformed messages, such as %s", r.Entry.Rejected, describeBadRow(r.Bad[0]))
}

// lacksClass reports whether a job without an end needs a second label, which may still come.
func (m *Machine) lacksClass(head *plan.Manifest) bool {
	return m.isEndless() && m.job.Model.RowLoss().Labels != kind.Ignored && len(head.Labels) == 1
}

// planStream completes the job for the head of its stream.
func (m *Machine) planStream(from *member, head *plan.Manifest) {
	s := m.stream
	err := checkManifest(head)
	if err == nil {
		own := *head
		own.Transform, err = feature.WithQuality(head.Transform, m.job.Data.Quality, head.Names)
		head = &own
	}
	if err == nil {
		s.drift, err = newDriftCounter(m.job, head)
	}
	if err != nil {
		m.fail(m.errorAt(from.Node, err))
		return
	}
	s.source.headFault, m.scanner = "", from.Node
	if m.startPreparing(head, nil, nil); m.over() {
		return
	}
	if err := m.job.CheckRequirements(); err != nil {
		m.fail(param.Errorf(param.Invalid, "run.publish.require: %w", err))
	}
	m.ranges.era, m.ranges.floor = s.era, m.workers.minTerm
}

// streamProbed takes the response of the server that has looked for checkpoints.
func (m *Machine) streamProbed(from *member, p ProbeStorageResponse) {
	s, b := m.stream, &m.checkpoints
	if p.Err != nil && isTransient(p.Err) && m.retriesReopening(from.Node, p.Err) {
		from.storage = storageUnknown
		b.writer = ""
		return
	}
	if p.Err != nil {
		m.fail(m.errorAt(from.Node, p.Err))
		return
	}
	from.storage, b.probeWritten, s.recalled = storageVisible, true, true
	for _, d := range p.Damaged {
		m.emit(Event{Kind: "failure", Message: "skipping a corrupt checkpoint: " + d})
	}
	s.publish.versions = p.Versions
	newest := newestLineage(p)
	switch {
	case s.Lineage.IsZero() && (s.Restart || newest.IsZero()):
		s.Lineage = NextLineage(m.now, newest)
	case newest.After(s.Lineage): // also if the output was rolled back while the job had no coordinator
		s.StreamState = StreamState{Saved: true}
	}
	mark, head := m.chooseCheckpointsOf(cmp.Or(s.Lineage, newest), p.Found)
	switch {
	case head != nil:
		m.continueStream(from, mark, head)
	case s.Saved:
		m.fail(param.Errorf(param.Corrupt, "the checkpoints in %s are gone, %s", m.job.Public().Run.Checkpoint.To, cannotContinue))
	default:
		s.history.Start = m.job.Data.Train.Start
	}
}

// cannotContinue ends the error of a stream job that has lost its checkpoints.
const cannotContinue = "so the stream cannot be continued: restore them and run the job again, " +
	"return to a version with parley model rollback, or train with --force to start from scratch"

// NextLineage returns a lineage that follows another one, even if the clock is behind.
func NextLineage(now, last time.Time) time.Time {
	if !now.After(last) {
		now = last.Add(time.Millisecond)
	}
	return now.UTC().Round(0)
}

// newestLineage returns the newest lineage that has a checkpoint or a version, or zero.
func newestLineage(p ProbeStorageResponse) time.Time {
	all := []time.Time{{}}
	for _, f := range p.Found {
		mark, _ := decodeMark(f.Stream) // one that cannot be read is skipped later
		all = append(all, mark.Lineage)
	}
	if n := len(p.Versions); n > 0 {
		all = append(all, p.Versions[n-1].Began)
	}
	return slices.MaxFunc(all, time.Time.Compare)
}

// chooseCheckpointsOf keeps the checkpoints of a lineage. It returns the mark and the manifest of the last one.
func (m *Machine) chooseCheckpointsOf(lineage time.Time, found []FoundCheckpoint) (last streamMark, head *plan.Manifest) {
	s, b := m.stream, &m.checkpoints
	b.done = nil
	for _, f := range found {
		if mark, err := decodeMark(f.Stream); err == nil && f.Head != nil && mark.Lineage.Equal(lineage) {
			b.drop(f.Version - 1)
			b.done, s.marks[f.Version], last, head = append(b.done, f.Checkpoint), f.Stream, mark, f.Head
		}
	}
	return last, head
}

// continueStream begins the job at a checkpoint.
func (m *Machine) continueStream(from *member, mark streamMark, head *plan.Manifest) {
	s := m.stream
	began := *s.submitted // the rules decide the units of the checkpoint's parameters
	began.Run.Rules = cmp.Or(mark.Rules, firstStreamRules)
	m.job, s.settings = &began, began.Public().StreamSettings()
	if key := changedSetting(mark.Settings, s.settings); key != "" {
		m.fail(param.Errorf(param.Invalid, "%s is %s, but was %s when the stream in %s was begun: restore it to continue, choose another output, or train with --force to start from scratch. "+
			"With model.init and data.train.start, a new job keeps the weights and skips the rows that they have learned",
			key, orUnset(s.settings[key]), orUnset(mark.Settings[key]), job.Shown(m.job.Output)))
		return
	}
	if s.Lineage.IsZero() {
		s.Lineage, s.Continued, s.Reported = mark.Lineage, mark.Progress.Total.Rows, mark.Progress.Round
	}
	s.restore(mark)
	m.applyHistory(mark.History)
	s.markSaved()
	s.publish.due, m.stopping.ended = m.now, s.at.Round
	if m.job.Run.Until == job.UntilNow { // else the model of the checkpoint may have to wait long
		s.publish.due = m.now.Add(m.job.Run.Publish.Interval())
	}
	m.emit(Event{Kind: "resume", Round: s.at.Round, Message: fmt.Sprintf("the job continues from the checkpoint of round %d, after %d rows of the stream", s.at.Round, s.rows())})
	m.planStream(from, head)
}

// changedSetting returns the first key whose values differ, or "".
func changedSetting(before, now map[string]string) string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(now))
	if keys = slices.DeleteFunc(keys, func(key string) bool { return before[key] == now[key] }); len(keys) == 0 {
		return ""
	}
	return slices.Min(keys)
}

func orUnset(value string) string {
	if value == "" {
		return "not set"
	}
	return value
}

// recoverStream gives the machine of a new coordinator the log of a stream job. The job starts over from its
// checkpoints, and learns from the same segments again.
func (m *Machine) recoverStream(p PersistentState) {
	if p.Stream != nil {
		m.stream.StreamState = *p.Stream
	}
	m.stream.era, m.checkpoints.done = p.Era+1, p.Checkpoints
	m.ranges.era, m.workers.minTerm = m.stream.era, param.Term(m.incarnation)<<termBits
}
