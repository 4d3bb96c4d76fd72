package coordinator

// This file has the validation curve of a job that would otherwise be evaluated only at its end. Now and then its
// workers pause after an epoch, and the validation rows are evaluated. When that happens depends on the clock, but the
// model does not: the workers go on as they would after a move. So a pause is never stored, and anything that disturbs
// it ends it.
//
// The trainingWorkflow calls schedulePause with each Tick, checkPause as one of its steps, and reportPause with the
// metrics. The validation rows are the test data, or else the holdout. A fit is one training of the model, of which
// data.refit makes two.

import (
	"cmp"
	"slices"
	"time"

	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
)

// validationCurve schedules the pauses of one fit, for its trainingWorkflow.
type validationCurve struct {
	jobParts
	// stopping is the workflow's, and knows where training ends.
	stopping *earlyStopping
	// budget is the workflow's, and knows the speed of the rounds.
	budget *timeBudget

	// pause is the next or current pause.
	pause curvePause
}

// curvePause is the next pause of a fit, with what is known of the last one.
type curvePause struct {
	// round is where the workers were ordered to end. It is 0 while no pause is ordered.
	round param.Round
	// terms are those of the workers when they got that order. A worker with another term has not had it.
	terms []param.Term
	// since is the end of the last pause, and zero before the first.
	since time.Time
	// cost is the length of the last completed pause in seconds, and 0 before the first.
	cost float64
}

const (
	// trainingPerPause is how many times as long a job trains as it pauses, so its curve costs about 5% of its time.
	trainingPerPause = 20
	// restartSeconds is about the time for stopping the workers and assigning them again.
	restartSeconds = 0.1
)

// validationRows returns the number of rows of plan.StopSet.
func (d *jobData) validationRows() int64 {
	if d.test != nil {
		return d.test.Rows
	}
	return d.plan.HeldOut
}

// mayPause reports whether a job needs pauses, and is not busy with its end or with moving a range. PausesForCurve
// holds for supervised models that can be evaluated between epochs, unless run.stop or the method validates them
// anyway. The trials of a hyperparameter search have no curve, nor has a job that was asked to stop.
func (v *validationCurve) mayPause() bool {
	// timeCut and convergedAt are 0 until the time limit or convergence has fixed an earlier end of training.
	return v.job.PausesForCurve() && v.job.Run.Curve != job.CurveOff && !v.inTrial() && v.data.validationRows() > 0 &&
		v.stopping.timeCut == 0 && v.stopping.convergedAt == 0 && v.checkpoints.stopReason == "" &&
		v.ranges.moving == nil
}

// schedulePause orders a pause at the end of the next epoch that the order can reach, if one is due by then.
func (v *validationCurve) schedulePause() {
	c := &v.pause
	p := v.data.plan
	// perRound is the measured time of a round in seconds, or 0 while that is unknown.
	perRound := v.budget.rounds.secondsEach()
	// A worker is in the state assigned while it runs. No pause is ordered while one does not, or while a checkpoint is
	// being written.
	isUnsettled := func(w *worker) bool { return w.state != assigned }
	if c.round > 0 || perRound == 0 || !v.mayPause() || v.checkpoints.running != nil ||
		slices.ContainsFunc(v.workers.all, isUnsettled) {
		return
	}
	// enteredAt is when the current phase, Training, was entered.
	since := cmp.Or(c.since, v.enteredAt)
	cost := c.cost
	// The cost of the first pause is estimated for all training rows, and scaled to the validation rows. They may have
	// to be read as in the phase Fitting, and predicting them takes half as long as an epoch of training.
	if cost == 0 {
		ofAllRows := v.secondsIn(Fitting) + perRound*float64(p.PerEpoch)/2
		cost = ofAllRows * float64(v.data.validationRows()) / float64(p.TrainRows)
	}
	// This is the first round at which an order that is sent now can still end the workers.
	round := v.budget.reachableRound()
	round += (p.PerEpoch - round%p.PerEpoch) % p.PerEpoch // up to the end of an epoch
	// These are the seconds of training between the last pause and this one.
	trained := v.now.Sub(since).Seconds() + float64(perRound*float64(round-v.workers.furthestRound()))
	// The first point of the curve matters most, so its cost is set against the time of the whole fit, which ends at
	// the round stopping.target. That time is unknown if the job converges, which means that it may end before its last
	// epoch.
	if c.since.IsZero() && !v.converges() {
		trained = perRound * float64(v.stopping.target())
	}
	due := v.job.Run.Curve == job.CurveFull || trained >= trainingPerPause*(cost+restartSeconds)
	if due && round < v.stopping.target() {
		c.round = round
		c.terms = buffer.Map(v.workers.all, func(w *worker) param.Term { return w.term })
		// The workers keep running, and end before that round.
		v.workers.releaseAt(round)
	}
}

// checkPause gives up a pause at which some worker will not end.
func (v *validationCurve) checkPause() {
	c := &v.pause
	if c.round == 0 || v.phase != Training {
		return
	}
	// A worker that has the order either still runs (assigned), or has ended at the pause (finished).
	hasOrder := func(w *worker, term param.Term) bool {
		return w.term == term && (w.state == assigned || w.state == finished)
	}
	if !v.mayPause() || v.workers.furthestRound() > c.round || !slices.EqualFunc(v.workers.all, c.terms, hasOrder) {
		v.endPause(c.cost)
	}
}

// endPause has the workers go on that have paused. The others are assigned again once they report their release. cost
// becomes curvePause.cost.
func (v *validationCurve) endPause(cost float64) {
	for _, w := range v.workers.all {
		if w.state == finished && w.status.Round == v.pause.round {
			// The next placement restarts a worker that is unassigned.
			w.unassign()
		}
	}
	v.pause = curvePause{since: v.now, cost: cost}
}

// reportPause logs the result of a pause, and resumes training. sums is nil if the model cannot be evaluated yet.
func (v *validationCurve) reportPause(sums map[plan.Set]*metric.Summary) {
	if set := plan.StopSet(v.job); sums != nil {
		// The metrics of a classifier are to be those at the decision threshold that the saved model would have.
		choice.ApplyThreshold(v.job, sums)
		v.ranges.emitValidation(int(v.pause.round/v.data.plan.PerEpoch), set, sums[set].Metrics())
	}
	// The phase is Evaluating here, so the time since enteredAt is the length of the pause. The units are the pieces of
	// work of that evaluation.
	v.endPause(v.now.Sub(v.enteredAt).Seconds())
	v.units.reset()
	v.enter(Training)
}

// validates reports whether the next or current evaluation is that of an epoch, after which training goes on. That is
// so while run.stop has not decided, and for a pause.
func (t *trainingWorkflow) validates() bool { return t.stopping.active() || t.curve.pause.round > 0 }

// nextHalt returns the round at which the workers will next end.
func (t *trainingWorkflow) nextHalt() param.Round {
	if t.curve.pause.round > 0 {
		return t.curve.pause.round
	}
	return t.stopping.target()
}
