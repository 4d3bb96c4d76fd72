package coordinator

// This file decides by the clock where run.time_limit ends the steps of a job. cut.go carries that out. The
// trainingWorkflow calls watchTimeLimit with each Tick. The factors in the estimates are rough: too high a one leaves
// time unused, and too low a one overruns the limit.
//
// A job may have these steps, each of which the limit can shorten:
//   - Tuning (als): in the phase Fitting, trainers try settings on a sample. A round of tuning is one trial on each of
//     several trainers, and no round of training (sample.go).
//   - A search (fm and networks): the job itself runs trials, each a training run that holds out a fold and ends with
//     its loss on that fold, and then trains the best candidate (trials.go). The searches of package runner are
//     different: they submit a job for each trial.
//   - Training, which ends early at a round called the cut, stopping.timeCut. stopping.boundary(r) is the first round
//     from r on that can be one: the job must have done leastEpochs, after which it first has a model, and a full-batch
//     method must be at the end of an epoch. stopping.lastRound is where training would end at the latest.
//     leastEpochs is 2 for a full-batch optimizer, which keeps a step only once the next pass has confirmed it. For lsi
//     it is the passes that find a vector for each topic, and otherwise 1.
//   - With data.refit, a second fit. A fit is here a whole run from scanning to evaluating. The first holds rows out to
//     measure the model, and the second, in which firstFit is not nil, trains on all rows.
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

// timeBudget measures the speed of a fit, and estimates from it how long its remaining steps will take. A
// trainingWorkflow has one for each fit. The estimates also serve the status of a job without a time limit.
type timeBudget struct {
	jobParts
	// stopping is the workflow's, and knows the round at which training ends. The budget sets its timeCut.
	stopping *earlyStopping
	// fitter is the workflow's, and knows how long tuning has taken.
	fitter *fitter

	// rounds measures how fast the version of the ranges grows. Its secondsEach is the time of a round, or 0 while that
	// is unknown.
	rounds pace
	// trialBegan is when the current trial of a search was first seen, and zero between trials.
	trialBegan time.Time
	// longestTrial is in seconds, and includes the current one.
	longestTrial float64
}

// beginTrial forgets the speed of the last trial, since the next training run has other settings.
func (b *timeBudget) beginTrial() {
	b.rounds = pace{}
	b.trialBegan = time.Time{}
}

// secondsLeft returns the time until the limit of a job that has one. Its time in the queue does not count. Spent is
// the part of the limit that the command had used before it submitted the job.
func (d *jobContext) secondsLeft() float64 {
	return (d.submitted.Run.Limit() - d.submitted.Spent - elapsed(d.started, d.now)).Seconds()
}

// hasTimeLimit reports whether run.time_limit is set, and its clock has started.
func (d *jobContext) hasTimeLimit() bool { return d.submitted.Run.TimeLimit != "" && d.phase != Queued }

// watchTimeLimit ends the search or the training if it is time to, and fails a job that has no model at its limit.
func (t *trainingWorkflow) watchTimeLimit() {
	switch {
	case !t.hasTimeLimit():
	case t.secondsLeft() <= 0 && t.budget.lacksModel():
		t.fail(t.budget.limitError())
	case t.inTrial() && t.phase == Training:
		if t.budget.endsSearch() {
			// This score abandons the trial, and ends the search with the best of the earlier ones.
			t.nextTrial(skippedTrial)
		}
	// Such a method (lanczos, for lsi) cannot be cut, since it needs some more passes to turn its state into a model.
	case t.job.Method().FinishesOnRequest:
		t.budget.askToFinish()
	// The job is working while it trains, or validates between two epochs. A method with ModelAtEnd (irls, for
	// model.inference) cannot be cut either, since it has no model before it has converged.
	case !t.inTrial() && t.working() && !t.job.Method().ModelAtEnd:
		t.budget.limitRounds()
	}
}

// lacksModel reports whether the job has not come far enough to be worth saving. A second fit always goes on, since
// failing would lose the first too. The model of a trial is never saved. loggedEpochs is the number of epochs that are
// complete.
func (b *timeBudget) lacksModel() bool {
	switch {
	case b.firstFit != nil:
		return false
	case b.inTrial():
		return true
	case b.phase == Evaluating || b.phase == Saving:
		return false
	}
	return b.ranges.loggedEpochs < leastEpochs(b.job) || b.job.Method().ModelAtEnd
}

// limitError returns the error of a job that has no model at its limit.
func (b *timeBudget) limitError() error {
	if r := &b.job.Run; b.ranges.loggedEpochs > 0 && b.job.Method().ModelAtEnd {
		return fmt.Errorf("run.time_limit: %s was enough for %d passes, but model.inference has no model before its "+
			"last one: raise the limit", r.TimeLimit, b.ranges.loggedEpochs)
	}
	if b.ranges.loggedEpochs > 0 && b.job.Method().FinishesOnRequest {
		return fmt.Errorf("run.time_limit: %s was enough for %d passes, but it takes %d to find a vector for each "+
			"topic: raise the limit or model.block, or lower model.topics", b.job.Run.TimeLimit, b.ranges.loggedEpochs,
			leastEpochs(b.job))
	}
	return b.submitted.Run.LimitTooShort("the job was " + string(b.phase))
}

// endsSearch reports whether a search must end now, to leave time for training its best candidate.
func (b *timeBudget) endsSearch() bool {
	// finalPerTrial is the time of that training, relative to a trial. It has a quarter more rows than a trial that
	// holds out one fold of five, and the rest is a margin.
	const finalPerTrial = 1.3
	b.trialBegan = cmp.Or(b.trialBegan, b.now)
	b.longestTrial = max(b.longestTrial, b.now.Sub(b.trialBegan).Seconds())
	return b.secondsLeft() <= float64(finalPerTrial*b.longestTrial)+b.secondsToSave()+orderDelay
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
func (b *timeBudget) reachableRound() param.Round {
	ahead := b.workers.furthestRound() + 1
	if perRound := b.rounds.secondsEach(); perRound > 0 {
		ahead += param.Round(orderDelay / perRound)
	}
	return b.stopping.boundary(ahead)
}

// limitRounds cuts the training at the next possible round, once that ends closer to the limit than a later one.
func (b *timeBudget) limitRounds() {
	if b.secondsLeft() > b.submitted.Run.Limit().Seconds()/2 { // a slow start must not end the job
		return
	}
	at := b.ranges.version()
	next := b.reachableRound()
	perRound := b.rounds.secondsEach()
	// The holdout metrics of the first fit must hold for the second. So a second fit is cut only if it is of boosted
	// trees, which VariableSize marks, and lacks at most the last quarter of them.
	if b.firstFit != nil && (!b.job.Model.About().VariableSize || 4*next < 3*b.stopping.lastRound()) {
		return
	}
	// halfway is the number of rounds to the middle between this possible cut and the one after it.
	halfway := float64(next+b.stopping.boundary(next+1))/2 - float64(at)
	if next < b.stopping.lastRound() && float64(perRound*halfway)+b.secondsToFinish() >= b.secondsLeft() {
		b.stopping.timeCut = next
		// The workers keep running, and end before that round.
		b.workers.releaseAt(next)
	}
}

// askToFinish tells a method with kind.Method.FinishesOnRequest to finish, once the time left is just enough for that.
// The order is the one that cuts other methods, but this one takes its round as the time to begin finishing. The
// request is repeated until the method has ended, since a worker may move to a trainer that has not had it.
func (b *timeBudget) askToFinish() {
	// A slow start must not end the job.
	if b.phase != Training || b.secondsLeft() > b.submitted.Run.Limit().Seconds()/2 {
		return
	}
	// FinishingWork is the time that finishing takes, in ordinary passes: 1 to complete the current one, and 1.5 times
	// the topics divided by the vectors of a pass, to multiply and evaluate the vectors of all topics. PerEpoch is the
	// number of rounds in a pass.
	rounds := b.job.Model.FinishingWork() * float64(b.data.plan.PerEpoch)
	if float64(rounds*b.rounds.secondsEach())+b.secondsToFinish() >= b.secondsLeft() {
		b.workers.releaseAt(b.reachableRound())
	}
}

// secondsToSave is the margin for writing the model and ending the command.
func (b *timeBudget) secondsToSave() float64 {
	const (
		// share is the part of the limit that is set aside for any model. Twice as much may be added for a large one.
		share = 0.02
		// most bounds the first part, in seconds.
		most = 60
		// keysPerSecond is the assumed speed of collecting and writing parameters.
		keysPerSecond = 30e6
	)
	limit := b.submitted.Run.Limit().Seconds()
	return min(share*limit, most) + min(float64(b.data.plan.Keys)/keysPerSecond, 2*share*limit)
}

// secondsToFinish estimates the time of the final evaluation and of saving, if training ended now.
func (b *timeBudget) secondsToFinish() float64 {
	const (
		// ofEpoch is the cost of predicting a row, relative to training on it for an epoch.
		ofEpoch = 0.5
		// ofAllTrees is the further cost for each round so far, since trees predict with the result of each epoch. It
		// is up to a tenth for small trees, and much less for large ones.
		ofAllTrees = 0.08
	)
	p := b.data.plan
	k := b.job.Model.About()
	// These are the rows to evaluate. A kind whose evaluation is costly measures only about MeasuredRows of the
	// training rows, and for other kinds that is 0.
	rows := min(p.TrainRows, cmp.Or(k.MeasuredRows, p.TrainRows)) + p.HeldOut
	if b.data.test != nil {
		rows += b.data.test.Rows
	}
	// rounds is the cost of evaluating as many rows as an epoch has, in rounds of training.
	rounds := ofEpoch * float64(p.PerEpoch)
	// VariableSize marks boosted trees, whose model grows with each epoch.
	if k.VariableSize {
		rounds += float64(ofAllTrees * float64(b.ranges.version()))
	}
	// spent divides the time of worker 0, which stands for all, into reading, computing and waiting for servers. An
	// evaluation does not wait for servers. Only half of that time is left out, since they may share the cores.
	if spent := b.workers.all[0].total(); spent.Total() > 0 {
		rounds *= (1 + float64(spent.Read+spent.Compute)/float64(spent.Total())) / 2
	}
	// The rows are read again, as in the phase Fitting. That phase may also have had a search, hence the bound.
	const mostReading = 0.03 // of the limit
	reading := min(b.secondsIn(Fitting)/2, mostReading*b.submitted.Run.Limit().Seconds())
	return reading + rounds*b.rounds.secondsEach()*float64(rows)/float64(p.TrainRows) + b.secondsToSave()
}

// limitStopping decides whether early stopping returns to its best epoch now. wanted is what it would do without a time
// limit. The job also returns before it wants to, if this is its last chance. Without the kept copy of that epoch, the
// way back is to train again from the checkpoint before it. If there is no time for that, the job keeps its last model.
// stopping.scores has an entry for each epoch so far.
func (b *timeBudget) limitStopping(wanted bool) (returns bool) {
	j := b.stopping
	perEpoch := b.data.plan.PerEpoch
	best := j.bestRound()
	at := perEpoch * param.Round(len(j.scores))
	if !b.hasTimeLimit() || best == at {
		return wanted
	}
	repeated := b.roundsToRepeat(best)
	// The pace includes the validations, which are not repeated.
	training := b.secondsIn(Training)
	perRound := b.rounds.secondsEach()
	wayBack := float64(repeated) * perRound * training / max(training+b.secondsIn(Evaluating), 1e-3)
	// spare is the time that would be left after returning and finishing. If the limit overrules wanted, timeCut is set
	// to the round whose model is saved.
	spare := b.secondsLeft() - b.secondsToFinish() - wayBack
	// After another epoch there would be no time for the way back.
	lastChance := spare <= float64(float64(perEpoch)*perRound)+orderDelay
	switch {
	case spare < -b.secondsToSave() && wanted && repeated > 0: // the way back would use up the margin too
		j.timeCut = at
		return false
	// A best epoch that is recent may be so by chance, and is not worth a long way back.
	case !wanted && lastChance && (repeated == 0 || spare >= -b.secondsToSave() && repeated <= 2*(at-best)):
		j.timeCut = best
		return true
	}
	return wanted
}

// roundsToRepeat returns how many rounds are trained again after a rollback that is to end at the given round.
func (b *timeBudget) roundsToRepeat(round param.Round) param.Round {
	if b.keptOn(round) != nil {
		return 0
	}
	repeated := round
	for _, c := range b.checkpoints.complete {
		if param.Round(c.Version) <= round {
			repeated = round - param.Round(c.Version)
		}
	}
	return repeated
}

// secondsIn returns the time that the job has spent in a phase under this coordinator. p must be one of workPhases.
func (d *jobContext) secondsIn(p Phase) float64 {
	return d.phaseClock(d.now)[slices.Index(workPhases[:], p)]
}

// secondsOfRefit estimates the time of the second fit of data.refit, if the first goes on for some more seconds.
// data.holdout is the fraction of the rows that the first holds out.
func (b *timeBudget) secondsOfRefit(more float64) float64 {
	first := elapsed(b.started, b.now).Seconds() + more
	if from := float64(b.checkpoints.resumedFrom); from > 0 { // add the rounds before the job was resumed
		first += b.secondsIn(Training) * from / max(1, float64(b.ranges.version())-from)
	}
	// A recommender (als) keeps the settings of its first fit, so the tuning is not repeated.
	if b.job.Model.SettingsToKeep() != nil {
		first = max(0, first-b.fitter.tuningTime.Seconds())
	}
	return first / (1 - b.job.Data.Holdout) // it also trains on the held-out rows
}

// skipsRefit reports whether the model of the first fit is saved despite data.refit. A complete fit of most rows is
// better than a part of a fit of all rows, and the holdout metrics are true of it.
func (b *timeBudget) skipsRefit(more float64) bool {
	needed := b.secondsOfRefit(more)
	// Optimizer marks the full-batch methods that run until they converge.
	if b.job.Method().Optimizer { // it may take more passes than the first fit, and cannot be cut
		const margin = 1.3 // trades skipping a fit that would end in time against overrunning the limit
		needed = float64(margin * needed)
	}
	// The first fit was cut short itself: by the coordinator, or by a method that reports the round in which it was
	// asked to finish. NoRefit is how run.cut repeats a run that has skipped the second fit.
	cut := b.stopping.isCut() || b.ranges.status[0].outcome().Cut > 0
	return cut || b.job.Run.GivenCut().NoRefit || b.hasTimeLimit() && more+needed > b.secondsLeft()
}

// leftOfJob converts the time that the current fit has left to that of the whole job. Both are 0 if they are unknown.
func (b *timeBudget) leftOfJob(ofFit time.Duration) time.Duration {
	const longest = 1e9 // seconds; avoids overflow
	left := ofFit.Seconds()
	if left > 0 && b.job.Data.Refits() && !b.skipsRefit(left) {
		left += min(b.secondsOfRefit(left), longest)
	}
	if b.hasTimeLimit() {
		left = max(0, min(left, b.secondsLeft()))
	}
	return time.Duration(left * float64(time.Second))
}
