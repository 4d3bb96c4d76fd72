package coordinator

// This file is the workflow of a job that trains on a dataset. The Machine calls it through the interface workflow,
// which describes most of the methods here. They dispatch to the workflow's parts, each of which has a file of its own.
// The file also chooses the checkpoints from which a job resumes.
//
// These terms recur:
//   - A manifest describes a dataset: its files, rows and fitted features. The phase Scanning, which users see as
//     profiling, makes the first one, and Fitting completes it. A unit is a piece of such work on the data.
//   - A fit is a whole run from scanning to evaluating. With data.refit a first fit holds rows out, and a second one
//     trains on all rows (refit.go).
//   - A search is a series of training runs within the job, its trials, that choose hyperparameters (trials.go). The
//     scores are the validation results of the trials, or else of the epochs under run.stop. They determine the plan
//     and the last epoch, so checkpoints store them.
//   - stopping.target is the round at which the workers end for now, and stopping.decided says that early stopping has
//     settled on its best epoch. A cut is an earlier end that run.time_limit sets, and a pause a halt for validation.
//   - The probe file is written by one server, so that the others can verify that they share the checkpoint location.
//     That server also searches for checkpoints. A job that publishes (run.publish) adds versions to its output, and is
//     usually run again and again.

import (
	"fmt"
	"slices"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// trainingWorkflow trains a model on a dataset: it scans the data, fits the features, runs the trials of a search and
// then the epochs, evaluates the model and saves it.
type trainingWorkflow struct {
	jobParts
	// fitter runs the phase Fitting.
	fitter fitter
	// recall is nil unless the fitted data is being read from a checkpoint, and hasRecalled says that it was.
	recall      *dataRecall
	hasRecalled bool
	// stopping knows the round at which training ends.
	stopping earlyStopping
	// trials is the hyperparameter search, and zero if there is none.
	trials trialSearch
	// pace measures how fast trainingProgress advances, for the time left in the status.
	pace pace
	// budget estimates the time of the remaining steps, for run.time_limit.
	budget timeBudget
	// curve pauses training now and then to validate the model.
	curve validationCurve

	// refitSkipped says that the job ends with its first fit, despite data.refit.
	refitSkipped bool

	// seed has the initial weights from a checkpoint of a solver that this release no longer has, or is nil.
	seed *plan.Seed
}

// reset gives the workflow the state with which a fit begins, and returns it.
func (t *trainingWorkflow) reset(p jobParts) *trainingWorkflow {
	*t = trainingWorkflow{
		jobParts: p,
		stopping: earlyStopping{data: &p.data},
		fitter:   fitter{jobParts: p, done: t.prepare},
	}
	t.budget = timeBudget{jobParts: p, stopping: &t.stopping, fitter: &t.fitter}
	t.curve = validationCurve{jobParts: p, stopping: &t.stopping, budget: &t.budget}
	return t
}

// advance takes the next step of the current phase. From Training on, it also takes the checkpoints.
func (t *trainingWorkflow) advance() {
	switch t.phase {
	case Waiting, Scanning:
		// await reports whether the job has both a trainer and a server, and otherwise returns it to Waiting.
		if t.scan.await(couldTrain, isServer) {
			t.scan.advance(t.placement)
		}
	case Fitting:
		if t.recall != nil {
			t.askToRecall()
		}
		if t.phase == Fitting {
			t.fitter.advance()
		}
	default:
		// A pause or a cut is a round at which all workers are told to end. If one had passed it already, checkPause
		// gives the pause up, and postponeCut chooses a later cut. nextHalt is the round of the pause, or else the
		// target.
		t.curve.checkPause()
		t.postponeCut()
		t.takeCheckpoints()
		switch { // the job may have stopped
		case t.phase == Training && t.workers.finished():
			t.startEvaluation()
		case t.phase == Training:
			t.placement.placeWorkers()
		// A long job first writes a checkpoint of its final model, in case the evaluation fails.
		case t.phase == Evaluating && !t.awaitsLastCheckpoint():
			t.placeUnits()
		}
	}
}

// whileIdle takes the checkpoints, which fall due by the clock alone.
func (t *trainingWorkflow) whileIdle() { t.takeCheckpoints() }

// takeCheckpoints begins a checkpoint if one is due. A worker that takes many steps in a round would skip a version
// within one, so it is released there. It then goes on under a new term, while the checkpoint is written.
func (t *trainingWorkflow) takeCheckpoints() {
	b := t.checkpoints
	if !t.job.StepsOnWorker() {
		b.takePeriodic(t.nextHalt(), stepProgress{})
		return
	}
	running := b.running
	b.takePeriodic(t.nextHalt(), t.workers.stepProgress())
	if b.running != nil && b.running != running && !b.running.atRoundEnd {
		t.workers.releaseAt(param.Round(b.running.Version))
	}
}

// tick measures the speed of training, and makes the decisions that depend on the clock.
func (t *trainingWorkflow) tick() {
	if t.phase == Training {
		t.placement.measureSpeeds(t.stopping.target())
	}
	// working says that the job trains or validates an epoch. Only then is its speed measured: in pace for the status,
	// and in budget.rounds for the time limit.
	if !t.working() {
		t.pace = pace{}
	} else if done, _, _ := t.trainingProgress(); done > 0 { // the first round includes the start-up
		t.pace.note(t.now, done)
	}
	if t.working() && t.ranges.version() > 0 {
		t.budget.rounds.note(t.now, float64(t.ranges.version()))
	}
	t.watchTimeLimit()
	if t.phase == Training {
		t.curve.schedulePause()
	}
}

// handle passes a response to the part of the workflow that has asked for it.
func (t *trainingWorkflow) handle(from *member, r Response) {
	switch r := r.(type) {
	case ScanResponse:
		t.startFitting(r)
	case FitResponse:
		t.fitter.add(from, r)
	case ProbeStorageResponse:
		t.probed(from, r)
	case *parleyv1.Committed:
		t.checkpoints.announce(from.Node)
	case *parleyv1.Saved:
		// The response to an order that has written the model never gets here. This one has compared the model with the
		// output's current version, or has measured that of a first fit, or is an error.
		if len(r.Comparison) > 0 {
			t.compared(r.Comparison)
			return
		}
		if r.Fault == nil {
			t.endFirstFit(r.Measured)
			return
		}
		// Some kinds keep a part of the model on the trainers, such as the users of als. An error gets here only if
		// such a trainer was lost during the save. Evaluating again has its successor rebuild that part.
		t.startEvaluation()
	case divergence:
		t.diverged(r.err)
	case *parleyv1.WorkerEnd:
		// Released says that the coordinator has asked the worker to end, so a worker that ends early without it has
		// nothing left to do.
		if !r.Released && r.Round < t.stopping.target() { // the method has converged, for all workers alike
			t.stopping.convergedAt = r.Round
		}
	}
}

// progress has no target until the job has ranges.
func (t *trainingWorkflow) progress() progress {
	p := progress{scores: t.scores(), continued: t.checkpoints.resumedFrom > 0}
	if len(t.ranges.status) > 0 {
		p.target = t.stopping.target()
		p.pause = t.curve.pause.round
		p.learned = lossTotals{Rows: t.ranges.status[0].Rows, Loss: t.ranges.status[0].Loss}
	}
	return p
}

// lose has the order of a recall repeated. The Machine reassigns the units.
func (t *trainingWorkflow) lose(node param.NodeID) {
	if t.recall != nil && t.recall.server == node {
		t.recall.server = ""
	}
}

// rewind drops the evaluation and the pause, which were of the lost parameters.
func (t *trainingWorkflow) rewind() {
	t.model.sums = nil
	t.curve.pause.round = 0
}

// release drops the search, the statistics and the first fit.
func (t *trainingWorkflow) release() {
	t.trials = trialSearch{}
	t.fitter.fitting = nil
	t.recall = nil
	t.firstFit = nil
}

// persist adds the scores, from which the next coordinator repeats the decisions of the search and of early stopping.
func (t *trainingWorkflow) persist(s *PersistentState) {
	s.Rules = t.job.Run.Rules
	s.Scores = t.scores()
	s.Trial = t.inTrial()
	s.FirstFit = t.firstFit
}

// reload adopts the work on the nodes if the job was past Preparing and not in a trial. It makes the same plan again
// from the stored manifests and scores.
func (t *trainingWorkflow) reload(s PersistentState, data jobData) takeoverMode {
	t.firstFit = s.FirstFit
	if s.FirstFit != nil {
		t.job = t.submitted.SecondFit(s.FirstFit.Refitted)
	}
	// Rules is the version of the training rules: a release's arithmetic and its division of the work. If they have
	// changed, this release would not make the same plan. Only the checkpoints are of use.
	if s.Rules != job.RunRules {
		t.checkpoints.resume = s.Resume || len(s.Checkpoints) > 0
		return startOver
	}
	if data.train == nil || s.Trial || !slices.Contains([]Phase{Training, Recovering, Evaluating, Saving}, s.Phase) {
		return startOver
	}
	t.job = t.job.Renewed() // the submitted job may name earlier rules than those that it has trained by
	t.data = jobData{
		train: data.train,
		test:  data.test,
		plan:  t.planner.complete(t.planner.shape(data.train, data.plan)),
	}
	t.openSearch(s.Scores) // the last coordinator has logged its decisions
	// Servers has an entry for each range. Their number may have been chosen for another cluster, and must stay.
	t.planner.keepRanges(len(s.Servers))
	t.stopping.restore(s.Scores, param.Version(t.data.plan.Rounds))
	t.stopping.decided = t.stopping.exhausted() && !t.hasTimeLimit() // a time limit may have had the job go on
	// A server that lacks the copy of the best epoch says so when it is to restore it.
	if t.stopping.best > 0 {
		t.checkpoints.kept = keptCopy{version: param.Version(t.stopping.bestRound()), servers: slices.Clone(s.Servers)}
	}
	return adoptWork
}

// tunes reports whether the trainers are trying settings on a sample, as they do for als (plan.TuningRound).
func (t *trainingWorkflow) tunes() bool {
	return t.phase == Fitting && t.fitter.fitting.sample.round != nil
}

// waitsFor explains the phases Fitting and Evaluating.
func (t *trainingWorkflow) waitsFor() (owner, why string) {
	switch {
	case t.recall != nil:
		return string(t.recall.server), "reads the fitted features from a checkpoint"
	case t.tunes():
		return orTrainer(t.units.readers(), "tunes the hyperparameters")
	case t.phase == Fitting && t.fitter.fitting.concluding:
		return "coordinator", "builds the features from the data statistics"
	case t.phase == Fitting && t.fitter.fitting.sources != nil:
		return orTrainer(t.units.readers(), "merges the counts of categories")
	case t.phase == Fitting:
		return orTrainer(t.units.readers(), "reads all rows: fits features, checks quality")
	case t.phase == Evaluating:
		return orTrainer(t.units.readers(), "evaluates the model")
	}
	return "", ""
}

// manifests returns those of the current pass in the phase Fitting, and otherwise nil.
func (t *trainingWorkflow) manifests() (train, test *plan.Manifest) {
	if t.phase != Fitting {
		return nil, nil
	}
	return t.fitter.fitting.trainScan, t.fitter.fitting.testScan
}

// prepare plans the job over its final manifests, and enters Preparing. like is nil, or a plan over train whose counts
// of rows can be reused.
func (t *trainingWorkflow) prepare(train, test *plan.Manifest, like *plan.Plan) {
	if !t.planner.planFor(train, test, like, profileEvent(t.scan.scanner, train, test)) { // it has failed the job
		return
	}
	if !t.mayMigrate() { // otherwise the checkpoints first have to show whether the job gets these settings
		t.planner.logSettings()
	}
	// The requirements are those of run.publish. The job fails unless they name something that will be measured.
	mayContinue := t.checkpoints.resume && !t.job.Publishes() // then the search for checkpoints decides
	if t.checkRequirements() && (mayContinue || t.checkStart()) {
		t.emit(t.openSearch(nil)...)
		// For a job with a search, openSearch has done this already.
		if t.trials.initialPlan == nil { // initialPlan is the plan that a search starts from
			t.fitToCluster()
		}
		// The trainers' speeds at reading are forgotten unless the method is full-batch, where later measurements
		// correct them. partition then creates the plan's ranges and workers.
		t.placement.reviewSpeeds()
		t.planner.partition(t.workers.minTerm)
		t.enter(Preparing)
	}
}

// fitToCluster limits the job to one node if the current plan would be slower on several, and adapts the number of
// ranges to the servers.
func (t *trainingWorkflow) fitToCluster() {
	if len(t.members) > 0 { // a coordinator that takes the job over has none yet, and keeps the earlier choice
		t.placement.gather()
		t.planner.followServers(t.placement.servers())
	}
}

// probed takes the response of the server that has written the probe file.
func (t *trainingWorkflow) probed(from *member, p ProbeStorageResponse) {
	switch b := t.checkpoints; {
	case p.Err == nil:
		from.storage = storageVisible
		b.probeWritten = true
		if b.searchesCheckpoints() {
			t.chooseCheckpoints(p)
		}
		if t.phase == Preparing {
			t.planner.logSettings()
		}
	// The error is fatal if the job depends on earlier checkpoints: it is to resume, or has been taken over from
	// another coordinator. A job that publishes always looks for checkpoints, so resume does not say that it needs one.
	case b.resume && !t.job.Publishes() || b.probeInherited:
		t.fail(t.errorAt(from.Node, fmt.Errorf("run.checkpoint.to: %w", p.Err)))
	default:
		// This turns checkpoints off if training has not begun, and otherwise leaves the server without ranges.
		b.exclude(from, p.Err)
	}
}

// ErrNoCheckpoint fails a job that is to resume, if it finds checkpoints but can use none of them.
var ErrNoCheckpoint = param.Errorf(param.Invalid, "no checkpoint to resume from")

// chooseCheckpoints takes the checkpoints that a job is resumed from: those of the same plan, or else those that an
// earlier release has written for the job. A found checkpoint is Optional if it is of another run or of a finished one,
// so that a different plan is no error.
func (t *trainingWorkflow) chooseCheckpoints(p ProbeStorageResponse) {
	if t.job.Publishes() { // the checkpoints of finished runs are of no use to it, and there are some on most days
		p.Found = slices.DeleteFunc(slices.Clone(p.Found), func(f FoundCheckpoint) bool { return f.Optional })
	}
	// If a checkpoint has the results of a matching first fit, the job skips to the second fit.
	if t.resumeSecondFit(p.Found) {
		return
	}
	for _, d := range p.Damaged {
		t.emit(Event{Kind: "failure", Message: "skipping a corrupt checkpoint: " + d})
	}
	b := t.checkpoints
	others := 0 // the checkpoints of this run that belong to another plan
	for _, f := range p.Found {
		// planAfter repeats the search's decisions from the stored scores, which gives the plan that the checkpoint
		// must have. A plan with Run.Validation is that of a trial, and trials have no checkpoints.
		if at := t.planAfter(f.Scores); f.PlanHash != at.Hash() || at.Job.Run.Validation != nil {
			if !f.Optional {
				others++
			}
			continue
		}
		// The job had returned to its best epoch.
		if t.stopping.decided && param.Round(f.Version) > t.stopping.target() {
			continue
		}
		t.emit(t.searchFrom(f.Scores)...)
		// The earlier checkpoints are of a run on another cluster.
		if f.Ranges > 0 && f.Ranges != len(t.data.plan.Ranges) {
			t.planner.keepRanges(f.Ranges)
			t.ranges.resize(len(t.data.plan.Ranges))
			b.complete = nil
		}
		b.complete = append(b.complete, f.Checkpoint)
		t.stopping.resume(f.Scores, f.Version)
		if t.stopping.decided {
			b.complete = slices.DeleteFunc(b.complete, func(c Checkpoint) bool { return c.Version > f.Version })
		}
		t.ranges.loggedEpochs, _ = t.data.plan.Position(param.Round(f.Version)) // earlier epochs are logged already
	}
	switch {
	case len(b.complete) > 0:
	case t.job.Publishes(): // it starts over if the rows or the settings have changed since an interruption
		b.resumedFrom = 0
		return
	// migrate reports whether there are checkpoints of this job from an earlier release. If that used a solver that is
	// gone, at most their weights are kept, in seed, and b.complete stays empty.
	case t.migrate(p.Found):
		if len(b.complete) == 0 {
			return
		}
	case others > 0:
		t.fail(fmt.Errorf("%w in %s: the %d found belong to a different plan, because the data or settings have "+
			"changed; use parley train to start from scratch", ErrNoCheckpoint, t.job.Run.Checkpoint.To, others))
		return
	case len(p.Damaged) > 0:
		t.fail(fmt.Errorf("%w in %s: all are corrupt; use parley train to start from scratch",
			ErrNoCheckpoint, t.job.Run.Checkpoint.To))
		return
	case !t.checkStart():
		return
	default:
		b.resumedFrom = 0
		t.emit(Event{Kind: "resume", Message: "there is no checkpoint yet: the job starts from scratch"})
		return
	}
	b.resumedFrom = b.newest().Version
	at := param.Round(b.resumedFrom)
	t.emit(Event{
		Kind:    "resume",
		Round:   at,
		Message: fmt.Sprintf("the job resumes from the checkpoint of round %d", at),
	})
}
