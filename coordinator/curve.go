package coordinator

// This file has the validation curve of a job that would otherwise be evaluated only at its end. Now and then its
// workers pause after an epoch, and the validation rows are evaluated. When that happens depends on the clock, but the
// model does not: the workers go on as they would after a move. So a pause is never stored, and anything that disturbs
// it ends it.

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

// curvePause is the next pause of a fit.
type curvePause struct {
	round param.Round  // at which the workers were ordered to end; 0 until then
	terms []param.Term // of the workers that got that order
	since time.Time    // the end of the last pause
	cost  float64      // its seconds; 0 until a pause has been completed
}

const (
	// A job trains for trainingPerPause times as long as it pauses, which bounds the cost of its curve.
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

// mayPause reports whether a job needs pauses, and is not busy with its end or with moving a range.
func (t *trainingWorkflow) mayPause() bool {
	return t.job.PausesForCurve() && t.job.Run.Curve != job.CurveOff && !t.inTrial() && t.data.validationRows() > 0 &&
		t.stopping.timeCut == 0 && t.stopping.ended == 0 && t.checkpoints.stopReason == "" && t.ranges.moving == nil
}

// schedulePause orders a pause at the end of the next epoch that the order can reach, if one is due by then.
func (t *trainingWorkflow) schedulePause() {
	c, p, perRound := &t.pause, t.data.plan, t.clock.rounds.secondsEach()
	isUnsettled := func(w *worker) bool { return w.state != assigned }
	if c.round > 0 || perRound == 0 || !t.mayPause() || t.checkpoints.running != nil ||
		slices.ContainsFunc(t.workers.all, isUnsettled) {
		return
	}
	since, cost := cmp.Or(c.since, t.changed), c.cost
	if cost == 0 { // the rows may have to be read as in the phase Fitting, and predicting is half of training
		ofAllRows := t.secondsIn(Fitting) + perRound*float64(p.PerEpoch)/2
		cost = ofAllRows * float64(t.data.validationRows()) / float64(p.TrainRows)
	}
	round := t.reachableRound()
	round += (p.PerEpoch - round%p.PerEpoch) % p.PerEpoch
	trained := t.now.Sub(since).Seconds() + float64(perRound*float64(round-t.furthestRound()))
	if c.since.IsZero() && !t.converges() { // the first point matters most, so the whole fit may pay for it
		trained = perRound * float64(t.stopping.target())
	}
	due := t.job.Run.Curve == job.CurveFull || trained >= trainingPerPause*(cost+restartSeconds)
	if due && round < t.stopping.target() {
		c.round, c.terms = round, buffer.Map(t.workers.all, func(w *worker) param.Term { return w.term })
		t.releaseAt(round)
	}
}

// checkPause gives up a pause at which some worker will not end.
func (t *trainingWorkflow) checkPause() {
	c := &t.pause
	if c.round == 0 || t.phase != Training {
		return
	}
	hasOrder := func(w *worker, term param.Term) bool {
		return w.term == term && (w.state == assigned || w.state == finished)
	}
	if !t.mayPause() || t.furthestRound() > c.round || !slices.EqualFunc(t.workers.all, c.terms, hasOrder) {
		t.endPause(c.cost)
	}
}

// endPause has the workers go on that have paused. The others are assigned again once they report their release.
func (t *trainingWorkflow) endPause(cost float64) {
	for _, w := range t.workers.all {
		if w.state == finished && w.status.Round == t.pause.round {
			w.unassign()
		}
	}
	t.pause = curvePause{since: t.now, cost: cost}
}

// reportPause logs the result of a pause, and resumes training. sums is nil if the model cannot be evaluated yet.
func (t *trainingWorkflow) reportPause(sums map[plan.Set]*metric.Summary) {
	if set := plan.StopSet(t.job); sums != nil {
		choice.ApplyThreshold(t.job, sums)
		t.ranges.emitValidation(int(t.pause.round/t.data.plan.PerEpoch), set, sums[set].Metrics())
	}
	t.endPause(t.now.Sub(t.changed).Seconds())
	t.units.reset()
	t.enter(Training)
}

// validates reports whether the next or current evaluation is that of an epoch, after which training goes on.
func (t *trainingWorkflow) validates() bool { return t.stopping.active() || t.pause.round > 0 }

// nextHalt returns the round at which the workers will next end.
func (t *trainingWorkflow) nextHalt() param.Round {
	if t.pause.round > 0 {
		return t.pause.round
	}
	return t.stopping.target()
}
