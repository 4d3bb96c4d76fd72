package coordinator

// This file records the course of a job for the charts of its web page: when each phase began, and how many rows were
// learned from in each slice of time. The Machine records with each Tick. lanes.go adds what each node was doing.
//
// The workflow's progress has the cumulative rows and loss in learned. Its flag continued says that these include the
// rows of earlier runs, and so they do under a restarted coordinator, whose incarnation is above 0. A trial is a
// training run of the job's search for hyperparameters. m.finished has the final timeline of a job whose data is
// released, or that had ended before a restart.

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// Timeline says what a job and its nodes have done when. Its size is bounded, however long the job runs.
type Timeline struct {
	// Phases are in the order of their beginnings.
	Phases []PhaseStart `json:",omitempty"`
	// Slices are in order. If the coordinator was restarted, they begin there.
	Slices []TimeSlice `json:",omitempty"`
	// Lanes says how each node has divided its time.
	Lanes Lanes `json:",omitzero"`
}

// PhaseStart is the beginning of a phase. Training includes the validations and trials within it. Recovering lasts from
// a failure until training is beyond the round that it had reached, so it includes the repeated rounds.
type PhaseStart struct {
	// Phase is the one that begins.
	Phase Phase
	// At is the time since the job began.
	At time.Duration
}

// TimeSlice is an interval of a Timeline.
type TimeSlice struct {
	// From is its beginning, as the time since the job began.
	From time.Duration
	// To is its end.
	To time.Duration
	// Rows counts the rows that were learned from in it.
	Rows int64
	// Loss is the sum over these rows. It is 0 for streams, trials and full-batch methods.
	Loss float64 `json:",omitempty"`
}

const (
	// maxSlices bounds the size of a timeline. At this number, which must be even, neighbours are merged in pairs, and
	// later slices are twice as long.
	maxSlices = 48
	// firstSlice is the initial length, which spans two heartbeats.
	firstSlice = 500 * time.Millisecond
)

// timelineRecorder cuts the running time of a job into slices.
type timelineRecorder struct {
	jobParts

	// slices are the closed ones.
	slices []TimeSlice
	// merges counts how often their length has doubled.
	merges int
	// ticked says that record has been called since the job left the queue.
	ticked bool
	// from is the beginning of the open slice.
	from time.Duration
	// learned has the job's totals at that time.
	learned lossTotals
}

// lossTotals has a number of rows, and the sum of their losses.
type lossTotals struct {
	Rows int64
	Loss float64
}

// record closes the open slice if it is long enough. It is called with each tick.
func (r *timelineRecorder) record(p progress) {
	if r.phase == Queued {
		return
	}
	at := elapsed(r.begun(), r.now)
	// A restarted coordinator knows nothing of the time before it, so its first slice begins now.
	if !r.ticked && r.incarnation > 0 {
		r.from = at
	}
	r.ticked = true
	if at-r.from < firstSlice<<r.merges {
		return
	}
	r.slices = append(r.slices, r.openSlice(at, p))
	r.from = at
	r.learned = p.learned
	if len(r.slices) == maxSlices {
		r.merge()
	}
}

// openSlice returns the slice that would end now. Counts that have gone back, by a rollback or a new trial, add
// nothing.
func (r *timelineRecorder) openSlice(at time.Duration, p progress) TimeSlice {
	s := TimeSlice{From: r.from, To: at}
	fresh := r.incarnation == 0 && !p.continued // else the first count includes earlier runs
	if now := p.learned; now.Rows > r.learned.Rows && (fresh || r.learned.Rows > 0) {
		s.Rows = now.Rows - r.learned.Rows
		loss := now.Loss - r.learned.Loss
		isFinite := math.Abs(loss) < 1e300 // even when slices are merged, since JSON has no infinity
		if isFinite && !r.inTrial() && !r.job.Method().FullBatch() {
			s.Loss = loss
		}
	}
	return s
}

// merge joins the slices in pairs.
func (r *timelineRecorder) merge() {
	for i := range len(r.slices) / 2 {
		s := r.slices[2*i]
		next := r.slices[2*i+1]
		s.To = next.To
		s.Rows += next.Rows
		s.Loss += next.Loss
		r.slices[i] = s
	}
	r.slices = r.slices[:len(r.slices)/2]
	r.merges++
}

// maxRecoveries is how many recoveries a timeline shows, which bounds its size. Further ones appear as training.
const maxRecoveries = 32

// noteRecovery adds a recovery that has just ended to the timeline, if it has interrupted training. took is its
// duration.
func (c *recovery) noteRecovery(took time.Duration) {
	at := elapsed(c.begun(), c.now)
	// times has when each phase began, so this leaves out a stall that is older than the training.
	if c.phase == Training && took <= c.now.Sub(c.times[Training]) && len(c.stallPhases) < 2*maxRecoveries {
		c.stallPhases = append(c.stallPhases, PhaseStart{Recovering, at - took}, PhaseStart{Training, at})
	}
}

// Timeline returns the timeline up to now, or to the end of a job that is over.
func (m *Machine) Timeline(now time.Time) (t Timeline) {
	if m.over() {
		now = m.times[m.phase]
	}
	for _, p := range []Phase{Waiting, Scanning, Fitting, Preparing, Training, Scoring, Evaluating, Saving} {
		// An evaluation is shown only if it is the latest work, since earlier ones count as training.
		final := m.over() && m.phase == Done || m.phase == Saving || m.phase == Evaluating
		if at, ok := m.times[p]; ok && (p != Evaluating || final) {
			t.Phases = append(t.Phases, PhaseStart{p, elapsed(m.begun(), at)})
		}
	}
	t.Phases = append(t.Phases, m.recovery.stallPhases...)
	slices.SortStableFunc(t.Phases, func(a, b PhaseStart) int { return cmp.Compare(a.At, b.At) })
	t.Slices = m.finished.slices
	t.Lanes = m.finished.lanes
	// Without a final timeline, the recorder has the slices. A job that is still queued has none.
	if m.finished.status == nil && t.Slices == nil && m.phase != Queued {
		open := m.timeline.openSlice(elapsed(m.begun(), now), m.flow.progress())
		t.Slices = append(slices.Clone(m.timeline.slices), open)
		t.Lanes = m.usage.lanes()
	}
	return t
}
