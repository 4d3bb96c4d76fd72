package coordinator

// This file runs the phase Evaluating of a trainingWorkflow. The rows are divided into work units, trainers measure the
// model on them, and the merged metrics decide what follows: more training, the next trial, or the phase Saving. The
// same steps serve the validation of an epoch, a trial of a search, and the final evaluation.
//
// A work unit is some shards of one set of rows, and its result is a metric.Summary: sums that can be merged, from
// which the metrics follow. The sets are the training rows, the test data, the holdout, the rows on which a trial is
// scored (SetValidation), and the rows of run.stop weighted by their classes (SetWeighted). What an evaluation is for
// shows in these conditions:
//   - inTrial: the run is one of the trials of a hyperparameter search, and needs only its score.
//   - validates: training goes on afterwards. Either run.stop validates each epoch (stopping.active), or the workers
//     have paused for a point of the validation curve (curve.pause.round > 0).
//   - Otherwise the evaluation is final. With data.refit, that of the first fit is followed by a second fit on all
//     rows.

import (
	"cmp"
	"fmt"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// startEvaluation enters the phase Evaluating, and creates the work units of each dataset to evaluate. It is called
// once all workers have finished their rounds.
func (t *trainingWorkflow) startEvaluation() {
	t.enter(Evaluating)
	t.units.reset()
	// Each evaluation may begin the early write of the model once: see saveAhead in placeUnits.
	t.model.aheadSent = false
	if !t.validates() && !t.inTrial() {
		t.addEvaluation(plan.SetTrain, t.data.plan.Train)
	}
	switch {
	case t.inTrial():
		t.addEvaluation(plan.SetValidation, t.data.plan.Train)
	case t.data.test != nil:
		t.addEvaluation(plan.SetTest, t.data.test)
	case t.data.plan.HeldOut > 0:
		t.addEvaluation(plan.SetHoldout, t.data.plan.Train)
	}
	// WeighsStop says that run.stop watches the loss with class weights, which is what training minimizes.
	if p := t.data.plan; t.stopping.active() && p.WeighsStop() {
		t.addEvaluation(plan.SetWeighted, cmp.Or(t.data.test, p.Train))
	}
	// The result is used only once the ranges have reported their last version, so they are asked for it now.
	t.ranges.poll()
}

// addEvaluation adds the work units that evaluate a dataset. A unit that consists of one worker's shards prefers that
// worker's trainer, which has the rows in its cache.
func (t *trainingWorkflow) addEvaluation(set plan.Set, data *plan.Manifest) {
	p := t.data.plan
	// byWorker says that each unit of this set consists of one worker's shards. Otherwise any trainer will do.
	if _, byWorker := p.WorkerOf(plan.Unit{Set: set}); !byWorker {
		t.units.add(set, data)
		return
	}
	for i := range p.EvaluationUnits(set, data) {
		w, _ := p.WorkerOf(plan.Unit{Set: set, Number: i})
		t.units.push(set, i, 0).preferred = t.workers.find(w).node
	}
}

// placeUnits distributes the units of an evaluation, and acts on its result when all are done.
func (t *trainingWorkflow) placeUnits() {
	// settled says that all ranges have reached the round at which the workers have ended, and that none is moving.
	settled := t.ranges.settledAt(t.nextHalt())
	// Workers that were told to end early, by the time limit or for a pause, do not wait until the ranges have applied
	// their last round, so the evaluation must. timeCut is the round at which run.time_limit ends training, or 0.
	if !settled && (t.stopping.timeCut > 0 || t.curve.pause.round > 0) {
		return
	}
	// distribute sends out the units that have no trainer yet, and reports whether all units are done.
	evaluated := t.units.distribute(t.placement.trainers(), func(list []plan.Unit) Order {
		return NewOrder(&parleyv1.Evaluate{Units: buffer.Map(list, parleyv1.UnitOf)})
	})
	if !evaluated && settled && !t.inTrial() && !t.validates() && !t.job.Data.Refits() {
		// These parameters are final, so the coordinator's node may begin to write them during the evaluation.
		t.model.saveAhead()
	}
	if !evaluated || !settled {
		return
	}
	sums, err := t.units.merge(&t.data)
	switch {
	case t.curve.pause.round > 0:
		t.curve.reportPause(sums)
	// The parameters are intact, so the job first tries to write a checkpoint, from which it can be resumed.
	case err != nil:
		t.checkpoints.failAfterCheckpoint(err)
	case t.inTrial():
		// The score is the loss above that of perfect predictions, so that ratios of scores are meaningful.
		t.nextTrial(Score(sums[plan.SetValidation].ExcessLoss()))
	// scoreEpoch starts the next epoch, or settles on the best one.
	case t.stopping.active():
		t.scoreEpoch(sums)
	default:
		t.save(sums)
	}
}

// applyEvaluated records the metrics of a unit. After a transient error the unit is distributed again.
func applyEvaluated(m *Machine, from *member, e EvaluateResponse) {
	// u is nil for a late response, whose unit is done or has gone to another trainer.
	u := m.units.findHeld(e.Unit, from.Node)
	switch {
	case m.phase != Evaluating || u == nil:
	case e.Err != nil:
		// failed returns nil if the unit will be retried.
		if err := m.units.failed(u, fmt.Errorf("evaluate the %s data: %w", u.Set, e.Err)); err != nil {
			m.checkpoints.failAfterCheckpoint(err)
		}
	default:
		// save may need this trainer's address, to fetch a part of the model from it.
		u.address = from.Bind
		m.units.evaluated(u, e.Summary)
	}
}

// save checks that every row was counted exactly once, and has the model written. sums has the merged final evaluation.
// A job with run.publish first has the model compared with the current version.
func (t *trainingWorkflow) save(sums map[plan.Set]*metric.Summary) {
	// target is the round at which training has ended, and epochs the number of whole epochs up to it. verifyRows fails
	// the job unless each range has counted exactly these rows.
	rows := t.data.plan.TrainRows * int64(t.stopping.epochs())
	if t.stopping.target()%t.data.plan.PerEpoch != 0 { // an epoch was cut short, so the ranges only have to agree
		rows = max(rows, t.ranges.status[0].Rows)
	}
	if !t.ranges.verifyRows(rows) {
		return
	}
	// The weight of a Completion summary counts tokens, not sample weights, so it may be 0.
	if s := sums[plan.SetTrain]; s.Rows > 0 && s.Weight == 0 && s.Kind != metric.Completion {
		t.fail(param.Errorf(param.Invalid, "data.weight: all %d training rows have sample weight 0, "+
			"so nothing was learned: give some of them a positive weight", s.Rows))
		return
	}
	if !linalg.FiniteScalar(sums[plan.SetTrain].Loss) {
		// Servers reject contributions that are not finite, but their sum in the last round can still overflow.
		t.fail(param.Errorf(param.Diverged, "the training loss is not finite: the model has diverged: "+
			"lower optimizer.rate or scale the features"))
		return
	}
	t.enter(Saving)
	// If the method has chosen the L2 strength itself, recordL2 copies it into the job that is saved with the model.
	// record keeps the metrics, and derives the decision threshold of a classifier that sets model.threshold.
	t.planner.recordL2()
	t.model.record(sums)
	// The checkpoint lets the job be resumed with another model.threshold. A candidate of a draft needs only its score.
	if err := t.model.threshold.Err; err != nil && !t.job.Candidate {
		t.checkpoints.failAfterCheckpoint(err)
		return
	}
	// In a kind such as als, each worker holds a part of the model, which must be fetched from the trainer that has
	// evaluated its rows. The first units are those of the training rows, one for each worker.
	if t.job.Model.About().PartsOnWorkers {
		t.model.trainers = buffer.Map(t.units.list[:t.job.Run.Workers], func(u *workUnit) string { return u.address })
	}
	t.emit(buffer.Map(t.model.threshold.Decisions, settingEvent)...)
	if t.compares() {
		t.askToCompare()
		return
	}
	t.endFit()
}

// endFit has the evaluated model written, or goes on to the second fit of data.refit.
func (t *trainingWorkflow) endFit() {
	// A kind with this hook has a method that chooses the number of epochs by validation while it trains.
	_, chooses := t.hooks.(EpochChooser)
	refits := t.job.Data.Refits() && t.model.sums[plan.SetHoldout] != nil
	// The second fit is skipped if the first was cut short, if run.cut says so, or if the time left is too short.
	t.refitSkipped = refits && t.budget.skipsRefit(0)
	switch {
	case !refits || t.refitSkipped:
		t.model.save(t.stopping.epochs())
	case chooses: // the second fit needs the number of epochs, which only the assembled model tells
		// With measureOnly the model is assembled for its statistics, but not written.
		t.model.measureOnly = true
		t.model.askToSave()
	default:
		// This begins the second fit.
		t.endFirstFit(nil)
	}
}
