package coordinator

// This file estimates how far a job is and how long it will still take. It has the type pace, which measures the speed
// of any work, and the part of a Status that a trainingWorkflow fills in.
//
// Training is measured in rounds, of which an epoch has plan.PerEpoch and the whole run at most plan.Rounds. It may
// end sooner, or take longer, in these ways:
//   - A full-batch Optimizer, or a method with a tolerance, converges. ranges.convergence estimates how close it is,
//     from 0 to 1. A method may also report its own estimate with each epoch, as Step.Done, or have an EndEstimator.
//   - run.stop ends the job when patience epochs have followed the best one (stopping.best). It has then decided, and
//     trains up to that epoch again.
//   - The time limit cuts training (stopping.isCut). In both cases stopping.target is the last round.
//   - A hyperparameter search first makes trial runs, whose number is unknown. Tuning is such a search on a sample.
//   - With data.refit a second fit on all rows follows, for the ChosenEpochs of the first if that has chosen any.
//     budget.leftOfJob adds its time to that of the current fit, and caps the sum at the time limit.

import (
	"fmt"
	"time"

	"parley/internal/job/kind"
	"parley/internal/param"
	"parley/internal/plan"
)

// Outlook says how far a job has come, and how long its training or scoring will still take.
type Outlook struct {
	// Left is the estimated remaining time if the amount of work is known, and otherwise 0. It includes the second fit
	// of data.refit, and ends at run.time_limit.
	Left time.Duration `json:"-"`
	// LeftAtMost replaces Left for a job that may end early, and is the time needed to reach run.epochs. That can be
	// hundreds of times the real time, so only the API reports it.
	LeftAtMost time.Duration `json:"-"`
	// Progress is from 0 to 1, and nil if it is unknown.
	Progress *float64 `json:",omitempty"`
	// Converges says that the job ends by convergence or early stopping, so its epochs are only a limit.
	Converges bool `json:",omitempty"`
	// Stage says what the job does within its phase, if that is not obvious.
	Stage string `json:"-"`
}

// pace measures how fast some work gets done, over the recent past. The zero value has no measurement.
type pace struct {
	// began is the time of the first measurement.
	began time.Time
	// marks are the measurements in the current window, about leastSpan or more apart. The last one is the latest
	// progress.
	marks []paceMark
	// resumed is when the last stall ended, as after the loss of a node.
	resumed time.Time
}

// paceMark is one measurement of a pace.
type paceMark struct {
	// at is when the progress was seen.
	at time.Time
	// done is the amount of work done by then, in the caller's unit.
	done float64
}

const (
	// shortestWindow is the lower bound of the window over which the pace is measured, which is the second half of the
	// time so far. A shorter one would make the estimate jump.
	shortestWindow = 10 * time.Second
	// longestWindow is its upper bound, so that the estimate of a long job still follows a change of speed.
	longestWindow = 3 * time.Minute
	// leastSpan is the time that the measurements must span for an estimate. It covers several heartbeats.
	leastSpan = time.Second
	// stallAfter is the time without progress, beyond three times the usual interval between updates, after which no
	// estimate is given.
	stallAfter = 5 * time.Second
)

// note takes the amount of work that is done. If that has fallen, the measurement starts anew.
func (p *pace) note(now time.Time, done float64) {
	n := len(p.marks)
	switch {
	case n > 0 && done == p.marks[n-1].done:
		return
	case n == 0 || done < p.marks[n-1].done:
		p.began = now
		p.marks = nil
	case p.isStalled(now):
		p.resumed = now
	case n > 1 && p.marks[n-1].at.Sub(p.marks[n-2].at) < leastSpan: // replace the last mark, to bound their number
		p.marks = p.marks[:n-1]
	}
	p.marks = append(p.marks, paceMark{now, done})
	window := min(max(now.Sub(p.began)/2, shortestWindow), longestWindow)
	for len(p.marks) > 2 && now.Sub(p.marks[1].at) >= window {
		p.marks = p.marks[1:]
	}
}

// secondsEach returns the time for one unit of work, or 0 if that is unknown.
func (p *pace) secondsEach() float64 {
	if len(p.marks) < 2 {
		return 0
	}
	first, last := p.marks[0], p.marks[len(p.marks)-1]
	return last.at.Sub(first.at).Seconds() / (last.done - first.done)
}

// sinceStall returns the marks after the last stall, whose length says nothing about the work that is left. step is the
// mean interval between them, and 0 if there are fewer than two.
func (p *pace) sinceStall() (marks []paceMark, step time.Duration) {
	marks = p.marks
	for len(marks) > 0 && marks[0].at.Before(p.resumed) {
		marks = marks[1:]
	}
	if n := len(marks); n > 1 {
		step = marks[n-1].at.Sub(marks[0].at) / time.Duration(n-1)
	}
	return marks, step
}

// isStalled reports whether the pace is known, and the next progress is long overdue.
func (p *pace) isStalled(now time.Time) bool {
	marks, step := p.sinceStall()
	if len(marks) < 2 {
		return false
	}
	first, last := marks[0].at, marks[len(marks)-1].at
	return last.Sub(first) >= leastSpan && now.Sub(last) > stallAfter+3*step
}

// until returns the time until an amount of work is done, or 0 if that is unknown.
func (p *pace) until(now time.Time, total float64) time.Duration {
	marks, step := p.sinceStall()
	if len(marks) < 2 {
		return 0
	}
	first, last := marks[0], marks[len(marks)-1]
	span := last.at.Sub(first.at)
	since := now.Sub(last.at)
	if span < leastSpan || p.isStalled(now) || last.done >= total {
		return 0
	}
	const century = 100 * 365 * 24 * float64(time.Hour) // avoids overflow: a Duration holds about 292 years
	left := time.Duration(min(century, float64(span)*(total-last.done)/(last.done-first.done)))
	// The estimate counts down between two updates, but for no longer than one usual interval, and never to 0.
	return max(left-min(since, step), left/10)
}

// trainingProgress returns the amount of training done and its total, in the same arbitrary unit. whole is 0 if it is
// unknown. limit is true if whole is only an upper bound, because the job may converge or stop early.
func (t *trainingWorkflow) trainingProgress() (done, whole float64, limit bool) {
	p := t.data.plan
	if p == nil || t.inTrial() {
		return 0, 0, false
	}
	// The method's own estimate is used, unless the job is closer to the end of run.epochs than that. Tallies has an
	// entry for each epoch that has ended, and lastStep is what the method has reported with the latest one. All ranges
	// report the same, so the first speaks for the job.
	if s := t.ranges.status[0].lastStep(); s != nil && s.Done > 0 &&
		s.Done*float64(t.job.Run.Epochs) >= float64(len(t.ranges.status[0].Tallies)) {
		return s.Done, 1, false
	}
	at := param.Round(t.ranges.version())
	end := p.Rounds
	stop := t.job.StopByEvaluation()
	if t.job.Method().FullBatch() { // the rounds of an epoch differ much
		at -= at % p.PerEpoch
	}
	if stop != nil && t.stopping.decided || t.job.ChosenEpochs() > 0 || t.stopping.isCut() {
		end = t.stopping.target()
	}
	expected := t.stopping.expectedEnd(t.hooks, t.ranges.version())
	if expected > 0 {
		return float64(at), float64(min(end, expected)), false
	}
	// With run.stop, the end is known once it is decided, or once the patience would outlast run.epochs.
	mayEndEarly := stop == nil || !t.stopping.decided && t.stopping.best+stop.Patience < t.job.Run.Epochs
	return float64(at), float64(end), t.converges() && mayEndEarly
}

// EndEstimator is the hook of a kind whose method usually converges within a few epochs of the first at which it may.
type EndEstimator interface {
	// EarliestEnd returns the fewest rounds in which a job can converge, or 0 if it does not end that way.
	EarliestEnd(*plan.Plan) param.Round
}

// expectedEnd estimates the rounds of a job with an EndEstimator, and returns 0 for others. A job that has not
// converged at the given version is expected to take at least one more epoch.
func (j *earlyStopping) expectedEnd(hooks kind.Hooks, at param.Version) param.Round {
	p := j.data.plan
	estimator, ok := hooks.(EndEstimator)
	if !ok || p == nil || p.Job.ChosenEpochs() > 0 {
		return 0
	}
	earliest := estimator.EarliestEnd(p)
	switch {
	case earliest == 0:
		return 0
	case j.convergedAt > 0:
		return j.convergedAt
	}
	return min(p.Rounds, max(earliest, param.Round(at)+p.PerEpoch))
}

// converges reports whether the job may end before its last epoch. ChoosesEpochs says that the model kind chooses
// their number by its own validation.
func (d *jobContext) converges() bool {
	j := d.job
	return j.ChosenEpochs() == 0 &&
		(j.Run.Stop != nil || j.Method().Optimizer || j.Model.Tolerance > 0 || j.Model.ChoosesEpochs())
}

// describe fills in the Outlook of a status.
func (t *trainingWorkflow) describe(o *Status, now time.Time) {
	o.Converges = t.data.plan != nil && t.converges()
	o.Stage = t.stage()
	end := t.stopping.expectedEnd(t.hooks, t.ranges.version())
	if end > 0 { // the limit would be several times as much
		perEpoch := t.data.plan.PerEpoch
		o.Rounds = end
		o.Epochs = int((end + perEpoch - 1) / perEpoch)
		o.Epoch = min(o.Epoch, o.Epochs)
	}
	done, whole, limit := t.trainingProgress()
	switch {
	// This is the final evaluation, and not the validation of an epoch or a trial, so training is complete.
	case t.phase == Evaluating && !t.validates() && !t.inTrial():
		o.Progress = new(1.0)
	case whole > 0 && !limit:
		o.Progress = new(min(1, done/whole))
	case whole > 0:
		// share is log(peak/least) / log(peak), at most 1. peak is the highest ratio so far of the method's convergence
		// measure to its tolerance, and least the lowest since then. The ratio falls by about a constant factor in each
		// epoch, so share is about linear in time.
		if share, ok := t.ranges.convergence(); ok {
			o.Progress = new(min(1, max(share, done/whole)))
		}
	}
	switch {
	case !t.working():
	case limit:
		o.LeftAtMost = t.budget.leftOfJob(t.pace.until(now, whole))
	default:
		o.Left = t.budget.leftOfJob(t.pace.until(now, whole))
	}
}

// StageStopping is the Stage of a job that was asked to stop, and has not ended yet.
const StageStopping = "writing a final checkpoint"

// stage returns Outlook.Stage.
func (t *trainingWorkflow) stage() string {
	switch {
	case t.tunes():
		return "tuning hyperparameters"
	// Scanning is the phase that users see as profiling. The units are the pieces of its work, or of that of Fitting.
	case (t.phase == Scanning || t.phase == Fitting) && len(t.units.list) > 1 && !t.units.allDone():
		return fmt.Sprintf("%d of %d parts done", t.units.finished(), len(t.units.list))
	case t.over() || t.data.plan == nil:
		return ""
	case t.inTrial():
		return fmt.Sprintf("tuning hyperparameters: trial %d", len(t.trials.scores)+1)
	case t.job.Run.Stop != nil && t.stopping.decided && t.phase != Evaluating && t.phase != Saving:
		return fmt.Sprintf("returning to the best epoch, %d", t.stopping.best)
	case t.job.Run.Stop != nil && t.stopping.best > 0:
		return fmt.Sprintf("early stopping: best %s after epoch %d, patience %d",
			t.job.Run.Stop.Metric, t.stopping.best, t.job.Run.Stop.Patience)
	}
	// Fold is above 0 while the method cross-validates the L2 strength. It is the part of the rows that is held out.
	if s := t.ranges.status[0].lastStep(); s != nil && s.Fold > 0 {
		return fmt.Sprintf("choosing the regularization: validation fold %d", s.Fold)
	}
	return ""
}

// working reports whether the job is training or validating an epoch, which is what trainingProgress measures.
func (t *trainingWorkflow) working() bool {
	return t.phase == Training || t.phase == Evaluating && t.validates()
}
