package coordinator

// This file begins a stream job, in the phase Scanning. A server first searches the output for checkpoints. If there is
// one of the newest lineage (see streamHistory), the job resumes from it. Otherwise a trainer fits the features to the
// first rows of the stream, its head. Both ways end in prepare, which makes the plan.
//
// streamWorkflow.advance calls open, and the responses come to probed and headFitted. These terms recur:
//   - A lineage is the run of checkpoints and published versions since a start from scratch or a user's rollback. It is
//     identified by the time at which it began. s.Lineage is zero until the job has one, and s.Saved says that it has
//     had a checkpoint. s.Restart has the job ignore those of earlier jobs.
//   - A mark is the coordinator's part of a checkpoint: its lineage, the job's settings and its position in the stream.
//   - The probe is the order by which a server, the probeWriter, tests the checkpoint location and searches it.
//   - The Origin has the positions Start and End of the job in the stream, and the segment of its Head. The trainer
//     determines those that are nil.
//   - A manifest describes the rows of the head and their fitted features. An endless job has run.until: forever.

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/stream/streamjob"
)

const (
	// enoughHeadRows is the number of rows for which a job with run.until: forever waits before it fits its features.
	// More would give better categories and scales, which stay fixed, but delay the first model.
	enoughHeadRows = 10_000
	// headPatience is how long after the first row it makes do with fewer, unless run.publish.every is shorter.
	headPatience = time.Minute
)

// RestartStream makes a stream job start from scratch, whatever its output holds. It is called before anything else.
func (m *Machine) RestartStream() {
	if s, ok := m.flow.(*streamWorkflow); ok {
		s.Restart = true
	}
}

// open has a server search for checkpoints to continue from. If there are none, a trainer fits the features to the head
// of the stream.
func (s *streamWorkflow) open() {
	b := s.checkpoints
	if s.phase != Scanning {
		s.enter(Scanning)
	}
	switch servers := s.placement.wantedServers(); {
	case s.failure != nil:
		s.fail(s.failure)
	// The storage has just failed, and it is too early to retry.
	case s.reopen.backsOff():
	case !s.checkpointsSearched && b.probeWriter == "" && len(servers) > 0:
		servers[0].storage = storageProbing
		b.probeWriter = servers[0].Node
		s.send(b.probeWriter, Order{Probe: &ProbeStorageOrder{Write: true, Find: true, Restart: s.Restart}})
	case s.checkpointsSearched && !s.source.request.open() && !s.now.Before(s.source.next):
		fit := &streamjob.FitHead{Origin: s.Origin}
		if s.Head == nil && s.awaitsHead() {
			fit.MinRows = enoughHeadRows
		}
		s.source.request = s.ask(s.placement.pick(s.placement.readers()), StreamOrder{Order: streamjob.Order{Fit: fit}})
	}
}

// awaitsHead reports whether the job still waits for a larger head.
func (s *streamWorkflow) awaitsHead() bool {
	seen := s.source.headSeen
	return s.isEndless() && (seen.IsZero() || s.now.Sub(seen) < min(s.job.Run.Publish.Interval(), headPatience))
}

// headFitted handles the result of fitting the features to the head of the stream. It begins the job, or keeps waiting
// if the head has too few rows or only one label.
func (s *streamWorkflow) headFitted(from *member, r StreamResponse) {
	if s.source.failed(from, r) {
		return
	}
	c := &s.source
	if r.Entry.Rows > 0 && c.headSeen.IsZero() {
		c.headSeen = s.now
	}
	c.next = s.now.Add(pollEvery)
	source := job.Shown(s.job.Data.Train.Path)
	if start, _ := s.job.Data.Train.Start.Parse(); !start.IsEarliest() { // the job is valid
		s.Start = r.Origin.Start // pin the position, or "latest" would advance while the job waits for rows
		source += ", from data.train.start on,"
	}
	// There is no manifest if the head has too few rows. Segment.Last says that a finite job has reached its end,
	// Rejected counts the messages that could not be decoded, and CaughtUp says that the source has no further rows
	// now.
	switch head := r.Manifest; {
	case head == nil && r.Entry.Segment.Last:
		s.failure = param.Errorf(param.Invalid, "data.train: %s has no rows%s: wait until it has some, "+
			"or use run.until forever", source, rejectedHint(r))
	case head == nil && r.Entry.Rejected >= enoughHeadRows:
		s.failure = param.Errorf(param.Invalid, "data.train: %s begins with no usable rows%s: check data.train.format",
			source, rejectedHint(r))
	case head == nil:
		c.headFault = fmt.Sprintf("has %d rows%s; training begins at %d, or %v after the first one", r.Entry.Rows,
			rejectedHint(r), enoughHeadRows, min(s.job.Run.Publish.Interval(), headPatience))
	case s.lacksClass(head) && r.Entry.Segment.Lag.CaughtUp():
		c.headFault = fmt.Sprintf("has %d rows, all with the same label; training begins when there is another",
			head.Rows)
	default:
		s.Origin = r.Origin
		c.next = time.Time{}
		s.publish.due = s.now.Add(max(0, s.job.Run.Publish.Interval()-s.now.Sub(c.headSeen)))
		s.restore(streamMark{Progress: streamProgress{streamCursor: streamCursor{Position: *s.Start}}})
		s.prepare(from, head)
	}
}

// rejectedHint describes the malformed messages of a response as the end of a sentence, or returns "" if it has none.
func rejectedHint(r StreamResponse) string {
	if len(r.Bad) == 0 {
		return ""
	}
	return fmt.Sprintf(" and %d malformed messages, such as %s", r.Entry.Rejected, describeBadRow(r.Bad[0]))
}

// lacksClass reports whether a job without an end needs a second label, which may still come.
func (s *streamWorkflow) lacksClass(head *plan.Manifest) bool {
	return s.isEndless() && s.job.Model.RowLoss().Labels != objective.Ignored && len(head.Labels) == 1
}

// prepare completes the job for the head of its stream.
func (s *streamWorkflow) prepare(from *member, head *plan.Manifest) {
	err := checkManifest(head)
	if err == nil {
		// The transform, which turns raw rows into features, gets the rules of this job's data.quality.
		own := *head
		own.Transform, err = fitting.WithQuality(head.Transform, s.job.Data.Quality, head.Names)
		head = &own
	}
	if err == nil {
		s.drift, err = newDriftCounter(s.job, head)
	}
	if err != nil {
		s.fail(s.errorAt(from.Node, err))
		return
	}
	s.source.headFault = ""
	profile := profileEvent(from.Node, head, nil)
	profile.Message = "the head of the stream, which fixes the features and their scales: " + head.Describe()
	if !s.planner.planFor(head, nil, nil, profile) {
		return
	}
	// This creates the coordinator's view of the ranges and the workers.
	s.planner.partition(s.workers.minTerm)
	s.enter(Preparing)
	if err := s.job.CheckRequirements(); err != nil {
		s.fail(param.Errorf(param.Invalid, "run.publish.require: %w", err))
	}
	s.ranges.era = s.era
	s.ranges.floor = s.workers.minTerm
}

// probed takes the response of the server that has looked for checkpoints. It decides which lineage the job belongs to,
// and resumes from that lineage's last checkpoint if there is one.
func (s *streamWorkflow) probed(from *member, p ProbeStorageResponse) {
	b := s.checkpoints
	if p.Err != nil && isTransient(p.Err) && s.reopen.retries(from.Node, p.Err) {
		from.storage = storageUnknown
		b.probeWriter = ""
		return
	}
	if p.Err != nil {
		s.fail(s.errorAt(from.Node, p.Err))
		return
	}
	from.storage = storageVisible
	b.probeWritten = true
	s.checkpointsSearched = true
	for _, d := range p.Damaged {
		s.emit(Event{Kind: "failure", Message: "skipping a corrupt checkpoint: " + d})
	}
	s.publish.versions = p.Versions
	newest := newestLineage(p)
	switch {
	case s.Lineage.IsZero() && (s.Restart || newest.IsZero()):
		s.Lineage = NextLineage(s.now, newest)
	case newest.After(s.Lineage): // also if the output was rolled back while the job had no coordinator
		s.StreamState = StreamState{Saved: true}
	}
	mark, head := s.chooseCheckpointsOf(cmp.Or(s.Lineage, newest), p.Found)
	switch {
	case head != nil:
		s.resume(from, mark, head)
	case s.Saved:
		s.fail(param.Errorf(param.Corrupt, "the checkpoints in %s are gone, %s", s.job.Public().Run.Checkpoint.To,
			cannotContinue))
	default:
		s.history.Start = s.job.Data.Train.Start
	}
}

// cannotContinue ends the error of a stream job that has lost its checkpoints.
const cannotContinue = "so the stream cannot be continued: restore them and run the job again, " +
	"return to a version with parley model rollback, or train with --force to start from scratch"

// NextLineage returns the start time that identifies a new lineage. It is after last, even if the clock is behind.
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
func (s *streamWorkflow) chooseCheckpointsOf(lineage time.Time,
	found []FoundCheckpoint) (last streamMark, head *plan.Manifest) {
	b := s.checkpoints
	b.complete = nil
	for _, f := range found {
		if mark, err := decodeMark(f.Stream); err == nil && f.Head != nil && mark.Lineage.Equal(lineage) {
			// A checkpoint replaces those before it in the list that have the same or a later version.
			b.dropAfter(f.Version - 1)
			b.complete = append(b.complete, f.Checkpoint)
			s.marks[f.Version] = f.Stream
			last, head = mark, f.Head
		}
	}
	return last, head
}

// resume begins the job at a checkpoint.
func (s *streamWorkflow) resume(from *member, mark streamMark, head *plan.Manifest) {
	began := *s.restartJob // keep the checkpoint's training rules, which determine how its parameters are scaled
	began.Run.Rules = cmp.Or(mark.Rules, firstStreamRules)
	s.job = &began
	s.settings = began.Public().StreamSettings()
	if key := changedSetting(mark.Settings, s.settings); key != "" {
		s.fail(param.Errorf(param.Invalid, "%s is %s, but was %s when the stream in %s was begun: "+
			"restore it to continue, choose another output, or train with --force to start from scratch. "+
			"With model.init and data.train.start, a new job keeps the weights and skips the rows that they "+
			"have learned",
			key, cmp.Or(s.settings[key], "not set"), cmp.Or(mark.Settings[key], "not set"), job.Shown(s.job.Output)))
		return
	}
	if s.Lineage.IsZero() { // this job continues an earlier one, whose rows and events are not its own
		s.Lineage = mark.Lineage
		s.Continued = mark.Progress.Total.Rows
		s.Reported = mark.Progress.Round
	}
	s.restore(mark)
	s.applyHistory(mark.History)
	s.markSaved()
	s.publish.due = s.now
	s.until = s.learned.Round
	// An endless job publishes the checkpoint's model at once. A finite one publishes at its end anyway.
	if s.job.Run.Until == job.UntilNow {
		s.publish.due = s.now.Add(s.job.Run.Publish.Interval())
	}
	s.emit(Event{
		Kind:  "resume",
		Round: s.learned.Round,
		Message: fmt.Sprintf("the job continues from the checkpoint of round %d, after %d rows of the stream",
			s.learned.Round, s.rows()),
	})
	s.prepare(from, head)
}

// changedSetting returns the first key whose values differ, or "".
func changedSetting(before, now map[string]string) string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(now))
	if keys = slices.DeleteFunc(keys, func(key string) bool { return before[key] == now[key] }); len(keys) == 0 {
		return ""
	}
	return slices.Min(keys)
}
