package coordinator

// This file decides by the clock where run.time_limit ends the steps of a job. cut.go carries that out.
//
// None of these decisions is stored while it is pending. A coordinator that takes the job over has the same deadline,
// and decides again.

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/internal/param"
)

// fitClock has the measurements from which the remaining time of a fit is estimated.
type fitClock struct {
	rounds       pace
	trialBegan   time.Time // of the current trial of a search; zero between trials
	longestTrial float64   // in seconds, including the current one
}

// secondsLeft returns the time until the limit of a job that has one. Its time in the queue does not count.
func (d *jobContext) secondsLeft() float64 {
	return (d.submitted.Run.Limit() - d.submitted.Spent - elapsed(d.started, d.now)).Seconds()
}

func (d *jobContext) hasTimeLimit() bool { return d.submitted.Run.TimeLimit != "" && d.phase != Queued }

// watchTimeLimit ends the search or the training if it is time to, and fails a job that has no model at its limit.
func (t *trainingWorkflow) watchTimeLimit() {
	switch {
	case !t.hasTimeLimit():
	case t.secondsLeft() <= 0 && t.lacksModel():
		t.fail(t.limitError())
	case t.inTrial() && t.phase == Training:
		t.limitSearch()
	case t.job.Method().FinishesOnRequest:
		t.askToFinish()
	case !t.inTrial() && t.working() && !t.job.Method().ModelAtEnd:
		t.limitRounds()
	}
}

// lacksModel reports whether the job has not come far enough to be worth saving. A second fit always goes on, since
// failing would lose the first too.
func (t *trainingWorkflow) lacksModel() bool {
	switch {
	case t.firstFit != nil:
		return false
	case t.inTrial():
		return true
	case t.phase == Evaluating || t.phase == Saving:
		return false
	}
	return t.ranges.epochs < leastEpochs(t.job) || t.job.Method().ModelAtEnd
}

func (t *trainingWorkflow) limitError() error {
	if r := &t.job.Run; t.ranges.epochs > 0 && t.job.Method().ModelAtEnd {
		return fmt.Errorf("run.time_limit: %s was enough for %d passes, but model.inference has no model "+
			"before its last one: raise the limit", r.TimeLimit, t.ranges.epochs)
	}
	if t.ranges.epochs > 0 && t.job.Method().FinishesOnRequest {
		return fmt.Errorf("run.time_limit: %s was enough for %d passes, but it takes %d to find a vector for each topic: "+
			"raise the limit or model.block, or lower model.topics", t.job.Run.TimeLimit, t.ranges.epochs, leastEpochs(t.job))
	}
	return t.submitted.Run.LimitTooShort("the job was " + string(t.phase))
}

// limitSearch ends a search while there is still time to train its best candidate. That takes about as long as the
// candidate's trial, but on a quarter more rows.
func (t *trainingWorkflow) limitSearch() {
	const finalPerTrial = 1.3
	c := &t.clock
	c.trialBegan = cmp.Or(c.trialBegan, t.now)
	c.longestTrial = max(c.longestTrial, t.now.Sub(c.trialBegan).Seconds())
	if t.secondsLeft() <= float64(finalPerTrial*c.longestTrial)+t.secondsToSave()+orderDelay {
		t.nextTrial(skippedTrial)
	}
}

// endsTuning reports whether the trainers should stop tuning on a sample. That leaves a third of the time for training,
// even if the next round of trials, which cannot be interrupted, is as long as the last.
func (d *jobContext) endsTuning(lastRound time.Duration) bool {
	return d.hasTimeLimit() && d.secondsLeft() <= (d.submitted.Run.Limit()/3+lastRound).Seconds()
}

// orderDelay is the number of seconds by which a cut lies ahead of the workers. It covers the age of their last
// heartbeat, and the way of the order.
const orderDelay = 0.75

// reachableRound returns the first round at which an order that is sent now can end training.
func (t *trainingWorkflow) reachableRound() param.Round {
	ahead := t.furthestRound() + 1
	if perRound := t.clock.rounds.secondsEach(); perRound > 0 {
		ahead += param.Round(orderDelay / perRound)
	}
	return t.stopping.boundary(ahead)
}

// limitRounds cuts the training at the next possible round, once that ends closer to the limit than a later one.
func (t *trainingWorkflow) limitRounds() {
	if t.secondsLeft() > t.submitted.Run.Limit().Seconds()/2 { // a slow start must not end the job
		return
	}
	at, next, perRound := t.ranges.version(), t.reachableRound(), t.clock.rounds.secondsEach()
	// The holdout metrics of the first fit must hold for the second. That is so only if it is complete, or lacks a few
	// of its last trees.
	if t.firstFit != nil && (!t.job.Model.About().VariableSize || 4*next < 3*t.stopping.last()) {
		return
	}
	halfway := float64(next+t.stopping.boundary(next+1))/2 - float64(at)
	if next < t.stopping.last() && float64(perRound*halfway)+t.secondsToFinish() >= t.secondsLeft() {
		t.stopping.timeCut = next
		t.releaseAt(next)
	}
}

// askToFinish tells a method with kind.Method.FinishesOnRequest to finish, once the time left is just enough for that.
// The request is repeated until the method has ended, since a worker may move to a trainer that has not had it.
func (t *trainingWorkflow) askToFinish() {
	if t.phase != Training || t.secondsLeft() > t.submitted.Run.Limit().Seconds()/2 { // a slow start must not end the job
		return
	}
	rounds := t.job.Model.FinishingWork() * float64(t.data.plan.PerEpoch)
	if float64(rounds*t.clock.rounds.secondsEach())+t.secondsToFinish() >= t.secondsLeft() {
		t.releaseAt(t.reachableRound())
	}
}

// secondsToSave is the margin for writing the model and ending the command.
func (t *trainingWorkflow) secondsToSave() float64 {
	const share, most, keysPerSecond = 0.02, 60, 30e6
	limit := t.submitted.Run.Limit().Seconds()
	return min(share*limit, most) + min(float64(t.data.plan.Keys)/keysPerSecond, 2*share*limit)
}

// secondsToFinish estimates the time of the final evaluation and of saving, if training ended now.
func (t *trainingWorkflow) secondsToFinish() float64 {
	// These are the costs of predicting a row, relative to training on it. Trees predict with the result of each epoch,
	// which costs up to a tenth for small trees, and much less for large ones.
	const ofEpoch, ofAllTrees = 0.5, 0.08
	p, k := t.data.plan, t.job.Model.About()
	rows := min(p.TrainRows, cmp.Or(k.MeasuredRows, p.TrainRows)) + p.HeldOut
	if t.data.test != nil {
		rows += t.data.test.Rows
	}
	rounds := ofEpoch * float64(p.PerEpoch)
	if k.VariableSize {
		rounds += float64(ofAllTrees * float64(t.ranges.version()))
	}
	// An evaluation does not wait for servers. Only half of that time is left out, since they may share the cores.
	if spent := t.workers.all[0].total(); spent.Total() > 0 {
		rounds *= (1 + float64(spent.Read+spent.Compute)/float64(spent.Total())) / 2
	}
	// The rows are read again, as in the phase Fitting. That phase may also have had a search, hence the bound.
	reading := min(t.secondsIn(Fitting)/2, 0.03*t.submitted.Run.Limit().Seconds())
	return reading + rounds*t.clock.rounds.secondsEach()*float64(rows)/float64(p.TrainRows) + t.secondsToSave()
}

// limitStopping decides whether early stopping returns to its best epoch now, which means training again from the
// checkpoint before it. wanted is what it would do without a time limit. If there is no time for the way back, the job
// keeps its last model.
func (t *trainingWorkflow) limitStopping(wanted bool) (returns bool) {
	j, perEpoch := &t.stopping, t.data.plan.PerEpoch
	best, at := perEpoch*param.Round(j.best), perEpoch*param.Round(len(j.scores))
	if !t.hasTimeLimit() || best == at {
		return wanted
	}
	repeated := best
	for _, c := range t.checkpoints.done {
		if param.Round(c.Version) <= best {
			repeated = best - param.Round(c.Version)
		}
	}
	// The pace includes the validations, which are not repeated.
	training, perRound := t.secondsIn(Training), t.clock.rounds.secondsEach()
	wayBack := float64(repeated) * perRound * training / max(training+t.secondsIn(Evaluating), 1e-3)
	spare := t.secondsLeft() - t.secondsToFinish() - wayBack
	lastChance := spare <= float64(float64(perEpoch)*perRound)+orderDelay
	switch {
	case spare < -t.secondsToSave() && wanted:
		j.timeCut = at
		return false
	// A best epoch that is recent may be so by chance, and is not worth a long way back.
	case spare >= -t.secondsToSave() && !wanted && lastChance && repeated <= 2*(at-best):
		j.timeCut = best
		return true
	}
	return wanted
}

func (d *jobContext) secondsIn(p Phase) float64 {
	return d.phaseClock(d.now)[slices.Index(workPhases[:], p)]
}

// secondsOfRefit estimates the time of the second fit of data.refit, if the first goes on for some more seconds.
func (t *trainingWorkflow) secondsOfRefit(more float64) float64 {
	first := elapsed(t.started, t.now).Seconds() + more
	if from := float64(t.checkpoints.from); from > 0 { // add the rounds before the job was resumed
		first += t.secondsIn(Training) * from / max(1, float64(t.ranges.version())-from)
	}
	if t.job.Model.SettingsToKeep() != nil { // the search is not repeated
		first = max(0, first-t.fitter.tuned.Seconds())
	}
	return first / (1 - t.job.Data.Holdout)
}

// skipsRefit reports whether the model of the first fit is saved despite data.refit. A complete fit of most rows is
// better than a part of a fit of all rows, and the holdout metrics are true of it.
func (t *trainingWorkflow) skipsRefit(more float64) bool {
	needed := t.secondsOfRefit(more)
	if t.job.Method().Optimizer { // it may take more passes than the first fit, and cannot be cut
		needed = float64(1.3 * needed)
	}
	cut := t.stopping.isCut() || t.ranges.status[0].outcome().Cut > 0
	return cut || t.job.Run.GivenCut().NoRefit || t.hasTimeLimit() && more+needed > t.secondsLeft()
}

// leftOfJob converts the time that the current fit has left to that of the whole job. Both are 0 if they are unknown.
func (t *trainingWorkflow) leftOfJob(ofFit time.Duration) time.Duration {
	const longest = 1e9 // seconds; avoids overflow
	left := ofFit.Seconds()
	if left > 0 && t.job.Data.Refits() && !t.skipsRefit(left) {
		left += min(t.secondsOfRefit(left), longest)
	}
	if t.hasTimeLimit() {
		left = max(0, min(left, t.secondsLeft()))
	}
	return time.Duration(left * float64(time.Second))
}
