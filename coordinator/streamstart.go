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
	parleyv1 "parley/proto/parley/v1"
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
	// headFitted, or an error of the source, has given up on the stream.
	case s.failure != nil:
		s.fail(s.failure)
	// The storage has just failed, and it is too early to retry.
	case s.reopen.backsOff():
	// No server is searching yet, so one is asked.
	case !s.checkpointsSearched && b.probeWriter == "" && len(servers) > 0:
		servers[0].storage = storageProbing
		b.probeWriter = servers[0].Node
		s.send(b.probeWriter, &parleyv1.Probe{Write: true, Find: true, Restart: s.Restart})
	// There is nothing to resume, so a trainer is asked for the head, unless a response is still awaited (open), or the
	// pause after the last one lasts (next). Once s.Head is known, the same rows are fitted again, without waiting for
	// more.
	case s.checkpointsSearched && !s.source.request.open() && !s.now.Before(s.source.next):
		fit := &streamjob.FitHead{Origin: s.Origin}
		if s.Head == nil && s.awaitsHead() {
			fit.MinRows = enoughHeadRows
		}
		s.source.request = s.ask(s.placement.pick(s.placement.readers()), streamOrder(streamjob.Order{Fit: fit}))
	}
}

// awaitsHead reports whether the job still waits for a larger head.
func (s *streamWorkflow) awaitsHead() bool {
	// headSeen is when a trainer first found a row in the stream, and zero until then.
	seen := s.source.headSeen
	return s.isEndless() && (seen.IsZero() || s.now.Sub(seen) < min(s.job.Run.Publish.Interval(), headPatience))
}

// headFitted handles the result of fitting the features to the head of the stream. It begins the job, or keeps waiting
// if the head has too few rows or only one label.
func (s *streamWorkflow) headFitted(from *member, r StreamResponse) {
	// After an error, failed schedules a retry or the end of the job.
	if s.source.failed(from, r) {
		return
	}
	c := &s.source
	if r.Entry.Rows > 0 && c.headSeen.IsZero() {
		c.headSeen = s.now
	}
	c.next = s.now.Add(pollEvery)
	source := s.job.Data.Train.Path.String()
	if start, _ := s.job.Data.Train.Start.Parse(); !start.IsEarliest() { // the job is valid
		s.Start = r.Origin.Start // pin the position, or "latest" would advance while the job waits for rows
		source += ", from data.train.start on,"
	}
	// There is no manifest if the head has too few rows. Segment.Last says that a finite job has reached its end,
	// Rejected counts the messages that could not be decoded, and CaughtUp says that the source has no further rows
	// now. headFault tells the user why the job keeps waiting.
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
		// The first model is due one interval after the first row, so the wait for the head counts toward it.
		s.publish.due = s.now.Add(max(0, s.job.Run.Publish.Interval()-s.now.Sub(c.headSeen)))
		// The job begins as from a checkpoint that has learned nothing, and stands at the start position.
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
	s.planner.logSettings()
	// This creates the coordinator's view of the ranges and the workers.
	s.planner.partition(s.workers.minTerm)
	s.enter(Preparing)
	if err := s.job.CheckRequirements(); err != nil {
		s.fail(param.Errorf(param.Invalid, "run.publish.require: %w", err))
	}
	// This coordinator's first era and lowest term fence off whatever earlier coordinators have left on the nodes.
	// floor is the lowest term that the ranges accept.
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
	// The server reaches the checkpoint location, and has written the probe file by which the others verify that they
	// share it.
	from.storage = storageVisible
	b.probeWritten = true
	s.checkpointsSearched = true
	for _, d := range p.Damaged {
		s.emit(Event{Kind: "failure", Message: "skipping a corrupt checkpoint: " + d})
	}
	s.publish.versions = p.Versions
	newest := newestLineage(p)
	switch {
	// A new job that has nothing to continue, or must not, begins a lineage of its own.
	case s.Lineage.IsZero() && (s.Restart || newest.IsZero()):
		s.Lineage = NextLineage(s.now, newest)
	// The output has a newer lineage than the job, which may have none yet. The job drops its own state, and must
	// continue from a checkpoint of that lineage.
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
		// There never was a checkpoint, so open goes on to fit the head. The history records where the lineage began.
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
	// restartJob is the job as this coordinator got it, before any checkpoint changed it. Run.Rules is the version of
	// Parley's training behavior. The checkpoint's version is kept, since it determines how the parameters are scaled.
	// Checkpoints that name none have firstStreamRules.
	began := *s.restartJob
	began.Run.Rules = cmp.Or(mark.Rules, firstStreamRules)
	s.job = &began
	s.settings = began.Public().StreamSettings()
	if key := changedSetting(mark.Settings, s.settings); key != "" {
		s.fail(param.Errorf(param.Invalid, "%s is %s, but was %s when the stream in %s was begun: "+
			"restore it to continue, choose another output, or train with --force to start from scratch. "+
			"With model.init and data.train.start, a new job keeps the weights and skips the rows that they "+
			"have learned",
			key, cmp.Or(s.settings[key], "not set"), cmp.Or(mark.Settings[key], "not set"), s.job.Output))
		return
	}
	if s.Lineage.IsZero() { // this job continues an earlier one, whose rows and events are not its own
		// Continued counts the rows of the earlier jobs, and up to the round Reported their bad rows are not logged
		// again.
		s.Lineage = mark.Lineage
		s.Continued = mark.Progress.Total.Rows
		s.Reported = mark.Progress.Round
	}
	// restore sets s.learned, the round and the position in the stream, to those of the checkpoint. applyHistory takes
	// over how the lineage began, and markSaved sets s.Saved.
	s.restore(mark)
	s.applyHistory(mark.History)
	s.markSaved()
	s.publish.due = s.now
	// until is the end of the rounds that have been started, so none is running now.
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
