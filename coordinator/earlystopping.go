package coordinator

// This file decides at which round training ends, and implements run.stop. The trainingWorkflow asks
// earlyStopping.target how far the workers are to train, and calls scoreEpoch with each validation. cut.go adds the
// ends that a time limit sets.
//
// An epoch has plan.PerEpoch rounds, and the whole run at most plan.Rounds. The job has these settings and states:
//   - StopByEvaluation is run.stop if the coordinator has to apply it. It is nil if the method validates within its
//     own rounds (Method().Validates), and in the second fit of data.refit, which trains on all rows.
//   - ChosenEpochs is the number of epochs that such a second fit has taken over from the first, and otherwise 0.
//   - A cut is an earlier end that run.time_limit or run.cut sets. isCut says that it comes no later than the uncut
//     target.
//   - A trial is one of the training runs of a hyperparameter search, whose score is a loss.

import (
	"fmt"
	"math"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
)

// earlyStopping decides in which round training ends. With run.stop the model is evaluated after each
// epoch. When the metric has not improved for run.stop.patience consecutive epochs, the job ends with the
// model of the best epoch. The decision depends only on the scores, which are deterministic, so a job that
// is rolled back or resumed makes the same decision.
type earlyStopping struct {
	// data points to the job's data, so that it always has the current plan.
	data *jobData
	// scores has the validation metric of each epoch so far, in order.
	scores []Score
	// best is the epoch with the best score, counting from 1. It is 0 while there is none.
	best int
	// decided says that no more epochs are validated: the job ends with the model of epoch best.
	decided bool
	// convergedAt is the round at which the method has converged by itself, and 0 until then.
	convergedAt param.Round

	// timeCut is the round at which run.time_limit ends training, and 0 until that is near.
	timeCut param.Round
}

// Score is a metric. In JSON it keeps all of its bits, and may be NaN or infinite.
type Score = param.LosslessFloat

// active reports whether evaluations are per-epoch validations rather than the final evaluation.
func (j *earlyStopping) active() bool {
	return j.data.plan.Job.StopByEvaluation() != nil && !j.decided && !j.isCut()
}

// target returns the round up to which the workers train now: the end of the next epoch to validate, or the
// end of the run.
func (j *earlyStopping) target() param.Round {
	if j.isCut() {
		return j.cut()
	}
	return j.uncutTarget()
}

// uncutTarget is target for a job that nothing cuts short.
func (j *earlyStopping) uncutTarget() param.Round {
	p := j.data.plan
	switch {
	case j.convergedAt > 0:
		return j.convergedAt
	case p.Job.ChosenEpochs() > 0 && !p.Job.Method().Validates: // such a method has put the number into its plan
		return min(p.Rounds, p.PerEpoch*param.Round(p.Job.ChosenEpochs()))
	case p.Job.StopByEvaluation() == nil:
		return p.Rounds
	case j.decided:
		return j.bestRound()
	}
	return p.PerEpoch * param.Round(len(j.scores)+1)
}

// bestRound returns the round at which the best epoch ends.
func (j *earlyStopping) bestRound() param.Round { return j.data.plan.PerEpoch * param.Round(j.best) }

// epochs returns how many whole epochs the model has learned at the target.
func (j *earlyStopping) epochs() int { return int(j.target() / j.data.plan.PerEpoch) }

// scoreEpoch records the validation score of an epoch, then starts the next epoch or keeps the best one. sums has the
// sums from which the metrics of each evaluated set of rows follow. If it has plan.SetWeighted, the validation rows
// weighted by their classes, that one decides.
func (t *trainingWorkflow) scoreEpoch(sums map[plan.Set]*metric.Summary) {
	j := &t.stopping
	stop := t.job.Run.Stop
	// The validation rows are the test data, or else the holdout.
	set := plan.StopSet(t.job)
	weighted := sums[plan.SetWeighted]
	delete(sums, plan.SetWeighted)
	// Metrics such as accuracy then count predicted classes as the saved model would: with its decision threshold
	// (model.threshold), and corrected for any downsampling of negative rows.
	choice.ApplyThreshold(t.job, sums)
	metrics := sums[set].Metrics()
	x, ok := metrics[stop.Metric]
	name := stop.Metric
	if weighted != nil {
		name = "weighted_" + name
		x, ok = weighted.Metrics()[stop.Metric]
		if ok {
			metrics[name] = x
		}
	}
	if !ok { // NaN metrics are omitted
		x = math.NaN()
	}
	j.addScore(stop, Score(x))
	n := len(j.scores)
	t.ranges.emitValidation(n, set, metrics)
	t.units.reset() // the units are the pieces of the evaluation that has just ended
	// The job returns to its best epoch when patience or epochs are used up. A time limit may have it return earlier,
	// or not at all if that epoch has to be trained again and the time does not suffice.
	returns := t.budget.limitStopping(j.exhausted())
	if !returns {
		if j.best == n {
			t.checkpoints.keep(param.Version(j.bestRound()))
		}
		t.workers.unassignAll() // the next epoch begins on the ranges as they are
		t.enter(Training)
		return
	}
	t.keepBest(fmt.Sprintf("%s was best after epoch %d, of %d: its model is kept", name, j.best, n))
}

// keepBest ends early stopping, and rolls back to the best epoch unless it is the last one.
func (t *trainingWorkflow) keepBest(why string) {
	j := &t.stopping
	j.decided = true
	t.emit(Event{Kind: "stop", Epoch: j.best, Message: why})
	// The ranges still have the best epoch's parameters, so the final evaluation can begin.
	if j.best == len(j.scores) && t.phase == Evaluating {
		t.startEvaluation()
		return
	}
	// The ranges roll back to the kept copy of that epoch (kept.go). Without it they roll back to the last checkpoint
	// that is not beyond it, or to the start, and the job trains up to it again.
	t.checkpoints.dropAfter(param.Version(t.stopping.target()))
	t.recovery.rollback()
	t.recovery.resumedVersion = 0 // training now ends at the best epoch, so recovery must not wait for a later round
}

// diverged handles NaN or Inf in the model. If an earlier epoch has a finite validation score, the job ends
// with the best epoch. Otherwise it fails and reports the last loss.
func (t *trainingWorkflow) diverged(err error) {
	if t.inTrial() && len(t.trials.scores) > 0 { // if the first trial diverges, so would the others
		t.nextTrial(Score(math.Inf(1)))
		return
	}
	if j := &t.stopping; t.stopping.active() && j.best > 0 && linalg.FiniteScalar(float64(j.scores[j.best-1])) {
		t.keepBest(fmt.Sprintf("%v; %s was best after epoch %d: its model is kept", err, t.job.Run.Stop.Metric, j.best))
		return
	}
	t.ranges.failDiverged(err)
}

// addScore records the validation metric of the next epoch. The epoch becomes the best one if it beats that by more
// than run.stop.min_delta, or if the best score is NaN.
func (j *earlyStopping) addScore(stop *job.EarlyStopping, x Score) {
	j.scores = append(j.scores, x)
	if j.best == 0 {
		j.best = 1
		return
	}
	gain := j.scores[j.best-1] - x
	if stop.HigherIsBetter() {
		gain = -gain
	}
	if math.IsNaN(float64(j.scores[j.best-1])) || float64(gain) > stop.MinDelta {
		j.best = len(j.scores)
	}
}

// restore rebuilds the state from the validation scores stored in a checkpoint. It ignores those of epochs that end
// after version v.
func (j *earlyStopping) restore(scores []Score, v param.Version) {
	*j = earlyStopping{data: j.data}
	p := j.data.plan
	for i, x := range scores {
		if p.Job.Run.Stop != nil && p.PerEpoch*param.Round(i+1) <= param.Round(v) {
			j.addScore(p.Job.Run.Stop, x)
		}
	}
}

// resume is restore for a job that begins at version v. If the scores had already ended the validation, and v is not
// beyond the best epoch, the later epochs are not trained again.
func (j *earlyStopping) resume(scores []Score, v param.Version) {
	p := j.data.plan
	j.restore(scores, param.Version(p.Rounds))
	j.decided = j.exhausted() && param.Round(v) <= j.bestRound()
	if !j.decided {
		j.restore(scores, v)
	}
}

// exhausted reports whether the epochs or the patience are used up.
func (j *earlyStopping) exhausted() bool {
	run := &j.data.plan.Job.Run
	return j.best > 0 && j.data.plan.Job.StopByEvaluation() != nil &&
		(len(j.scores) >= run.Epochs || len(j.scores)-j.best >= run.Stop.Patience)
}
