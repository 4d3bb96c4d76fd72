package coordinator

// This file runs one step of a stream job, which covers some shards of a logged segment. Trainers first score the rows
// with the current model, as one work unit for each worker. Then the workers run the step's rounds on the same rows,
// and the scores are added to the job's progress. streamWorkflow.train calls it.
//
// A segment is a run of the stream's rows, and is pending until it is fully learned. A step's order.First is its first
// shard within the segment. Scoring gives a streamjob.Scored, with the sums behind the metrics and the counts of rows.
// Bad rows are left out and reported (quarantined), and a segment's Rejected messages, which could not even be decoded,
// count as such. s.learned is the progress before the step. It groups the scores into windows of consecutive rows.
// s.failure ends the job once what it has learned is saved.
//
// s.Log lists the segments in order, from that of the newest checkpoint on. The pending ones are at its end, so
// shortening it by their number drops them.

import (
	"cmp"
	"fmt"

	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/stream/streamjob"
)

// streamStep is the step in progress.
type streamStep struct {
	// order tells the trainers which rows the step has.
	order streamjob.Step
	// ticket identifies the step in orders and responses.
	ticket uint64
	// until is the round before which its workers end.
	until param.Round
	// rows counts its rows, including bad ones.
	rows int64
	// scored has the report of each worker's rows, or nil while that is pending.
	scored []*streamjob.Report
	// trains says that all rows are scored, and the rounds have begun.
	trains bool
	// sum is the sum of these reports, once trains is set.
	sum streamjob.Scored
}

// beginStep plans the next step of a segment, and creates the units that score its rows.
func (s *streamWorkflow) beginStep(e logEntry) {
	p := s.data.plan
	// The step begins after the Shards of the segment that are learned already. Its size grows with the rows learned
	// so far: it has about a quarter as many, within fixed bounds, and never goes beyond its segment.
	step := p.NextStep(e.Number, e.Rows, s.learned.Shards, s.learned.Total.Rows, s.learned.Round)
	// This is the plan of the step alone. Its rounds continue the numbers of those before it.
	made, _ := p.ForStep(step)
	s.step = &streamStep{
		order:  streamjob.Step{Step: step, Entry: e.Entry},
		ticket: s.ticket(),
		until:  made.Rounds,
		rows:   made.TrainRows,
		scored: make([]*streamjob.Report, len(s.workers.all)),
	}
	// Trainers judge outliers by the recent values of their columns.
	s.step.order.History = s.learned.Values
	s.units.reset()
	for i := range s.step.scored {
		// Unit i has the rows of worker i. The 0 says that its size is unknown.
		s.units.push(plan.SetTrain, i, 0)
	}
}

// runStep has the rows of the step scored, and then learned from.
func (s *streamWorkflow) runStep() {
	step := s.step
	for _, x := range s.members {
		// Each trainer that has opened the data is told the step once, before any order that refers to it.
		if x.trainer == prepared && x.step != step.ticket {
			x.step = step.ticket
			s.sendOrder(x.Node, streamOrder(streamjob.Order{Ticket: step.ticket, Step: &step.order}))
		}
	}
	if !step.trains {
		score := func(units []plan.Unit) Order {
			return streamOrder(streamjob.Order{Ticket: step.ticket, Score: units})
		}
		// distribute returns true only once all units are done.
		if !s.units.distribute(s.placement.trainers(), score) || !s.beginRounds(step) {
			return
		}
	}
	if s.workers.finished() {
		s.finishStep(step)
	} else {
		s.placement.placeWorkers()
	}
}

// stepScored keeps the scores of a worker's rows. Nothing has been learned from the step yet, so it can be given up.
func (s *streamWorkflow) stepScored(from *member, r StreamResponse) {
	// u is nil if the unit is done, or has been given to another trainer since.
	u := s.units.findHeld(*r.Unit, from.Node)
	if s.step == nil || s.step.ticket != r.Ticket || u == nil {
		return
	}
	switch {
	case r.Err == nil:
		s.units.finish(u)
		s.step.scored[u.Number] = &r.Report
		return
	// The source cannot be reached, so the step begins anew after a pause.
	case param.IsUnavailable(r.Err):
		s.source.noteWaiting(s.now, from.Node, r.Err)
		s.retryAt = s.now.Add(pollEvery)
	case param.KindOf(r.Err) == param.Diverged:
		s.fail(s.errorAt(from.Node, r.Err))
	// The error is transient, and the unit will be assigned again.
	case s.units.failed(u, r.Err) == nil:
		return
	default: // the job saves what it has learned, drops the segments that it has not, and then fails
		s.failure = s.errorAt(from.Node, fmt.Errorf("data.train: %w", r.Err))
		s.Log = s.Log[:len(s.Log)-len(s.pending())]
	}
	s.step = nil
	s.units.reset()
}

// beginRounds adds up the scores, in the order of the workers, and reports whether the job goes on.
func (s *streamWorkflow) beginRounds(step *streamStep) bool {
	var bad []plan.BadRow
	for _, r := range step.scored {
		// This adds the report to the step's sum, including the counts of values from which drift, a change of the
		// data's distribution, is measured.
		if err := s.drift.add(&step.sum, &r.Scored); err != nil {
			s.fail(err)
			return false
		}
		bad = append(bad, r.Bad...)
	}
	if e := s.pending()[0]; step.order.First == 0 { // the first step of a segment counts its rejected messages
		step.sum.Bad += e.Rejected
		bad = append(e.bad[:len(e.bad):len(e.bad)], bad...)
		// Changed lists the columns in which rows differ from the head of the stream, such as new or absent ones.
		step.sum.Changed = step.sum.Changed.With(e.Changed)
	}
	s.reportStep(step, bad)
	if err := cmp.Or(s.checkColumns(step), s.checkBadRows(step, bad)); err != nil {
		// The step is given up and the pending segments are dropped, so that the job saves what it has learned and then
		// fails. The next job reads these rows again.
		s.failure = err
		s.step = nil
		s.Log = s.Log[:len(s.Log)-len(s.pending())]
		s.units.reset()
		return false
	}
	s.source.noteAvailable()
	step.trains = true
	s.until = step.until
	s.units.reset()
	// Workers end with each step. This has runStep place them again, to run up to the round until.
	s.workers.unassignAll()
	return true
}

// finishStep counts a step whose rounds are all applied.
func (s *streamWorkflow) finishStep(step *streamStep) {
	if err := s.learned.add(step, &s.drift); err != nil {
		s.fail(err)
		return
	}
	s.step = nil
	// A window is full when it has a quarter as many rows as came before it, but at least 1,000 and at most 2²⁰.
	// Closing it records its metrics.
	if s.learned.windowIsFull() {
		s.learned.closeWindow(s.now, &s.drift)
	}
	// This has a trainer find the end of the next segment, if few enough are pending.
	s.source.cutAhead()
}

// reportStep emits the events of a step's bad rows and skipped offsets, unless it is being repeated. Reported is the
// round up to which there have been such events, and Examples counts the bad rows in them.
func (s *streamWorkflow) reportStep(step *streamStep, bad []plan.BadRow) {
	if step.until <= s.Reported {
		return
	}
	if step.order.First == 0 {
		// Skipped describes rows that the source had deleted before they could be read.
		for _, gone := range step.order.Entry.Segment.Skipped {
			s.Reported = step.until
			s.emit(Event{Kind: "quarantine", Message: "skipped: " + gone.Message})
		}
	}
	// The status shows the latest statusBadRows (5) bad rows, and the events list the first maxReportedRows (1,000).
	s.quarantine = append(s.quarantine, bad...)
	s.quarantine = append([]plan.BadRow(nil), s.quarantine[max(0, len(s.quarantine)-statusBadRows):]...)
	bad = bad[:min(len(bad), maxReportedRows-s.Examples)]
	if len(bad) == 0 {
		return
	}
	s.Reported = step.until
	s.Examples += len(bad)
	text := fmt.Sprintf("%d bad rows of the stream are quarantined, such as %s", step.sum.Bad, describeBadRow(bad[0]))
	if s.Examples == maxReportedRows {
		text += "; further ones are only counted"
	}
	// All such events but the job's first are Routine, which keeps them out of the recent events in the status.
	s.emit(Event{Kind: "quarantine", Set: plan.SetTrain, Rows: bad, Message: text, Routine: s.Examples > len(bad)})
}

// describeBadRow says where a bad row is, and what is wrong with it.
func describeBadRow(b plan.BadRow) string { return b.Place + ": " + b.Reason }
