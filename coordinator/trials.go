package coordinator

// This file runs a hyperparameter search within one job (docs/adr/0035-trials.md). The trainingWorkflow calls nextTrial
// with the score of each trial. The next job and plan are a function of the scores so far, so the scores are all that
// has to be stored.
//
// A candidate is one choice of settings, and may take several trials. A job with Run.Validation is a trial (inTrial):
// it holds out a fold of the training rows, and its score is its loss on that fold. A choice.SearchStep has the Job to
// train next, a description of each candidate that was Tried, and, once the search is over, its Decisions.
// skippedTrial, which is -Inf, is the score of the trial at which run.time_limit or run.cut has ended the search. The
// searches of package runner are different: they submit a job for each trial.

import (
	"cmp"
	"slices"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/plan"
	"parley/internal/plan/choice"
)

// trialSearch is the hyperparameter search of a job that does not set run.epochs (job.Search). Each trial
// is a separate training run that ends with its validation loss. The model kind picks the next trial. After
// the last one the model is trained on all rows.
//
// Trials have no checkpoints. Those of the final run store the scores, which determine its settings.
type trialSearch struct {
	// initialPlan is the plan before the search has fixed any setting. It is nil without a search.
	initialPlan *plan.Plan
	// searcher is the hook of the model kind that picks the trials.
	searcher choice.Searcher
	// scores has the validation loss of each finished trial, in order.
	scores []Score
	// logged is the number of candidates that have had an event.
	logged int
}

// step returns the state of the search after the given scores.
func (t *trialSearch) step(scores []Score) choice.SearchStep {
	return choice.Replay(t.searcher.Search, t.initialPlan, buffer.Map(scores, func(x Score) float64 { return float64(x) }))
}

// scores returns the validation scores so far: one for each trial of a search, or else one for each epoch under
// run.stop. A job never has both. Checkpoints and the persisted state store them, so that a resumed job or a new
// coordinator chooses the same hyperparameters and stops at the same epoch.
func (t *trainingWorkflow) scores() []Score {
	if t.trials.initialPlan != nil {
		return t.trials.scores
	}
	return t.stopping.scores
}

// planAfter returns the plan that follows the trials with the given scores.
func (t *trainingWorkflow) planAfter(scores []Score) *plan.Plan {
	if t.trials.initialPlan == nil {
		return t.data.plan
	}
	return t.data.plan.For(t.trials.step(scores).Job)
}

// searchFrom sets the job and plan that follow the scores, and returns the events of the new decisions.
func (t *trainingWorkflow) searchFrom(scores []Score) (news []Event) {
	search := &t.trials
	// There is no search, or it is over.
	if search.initialPlan == nil || (len(search.scores) > 0 || search.isStandIn(t.job)) && !t.inTrial() {
		return nil
	}
	step := search.step(scores)
	// run.cut repeats a run that the time limit has cut short. cut is the first trial that it skipped, counted from 1,
	// or 0. If that trial comes next, the search ends here.
	if cut, _ := t.job.CutOfFit(); cut == len(scores)+1 && step.Job.Run.Validation != nil {
		return t.searchFrom(append(slices.Clip(scores), skippedTrial))
	}
	t.job = step.Job
	t.data.plan = t.data.plan.For(step.Job)
	// The new job may differ in size, so its nodes and its number of ranges are chosen anew. originalRanges is
	// run.ranges from before it was adapted to the servers, and 0 if it has not been adapted.
	t.planner.originalRanges = 0
	t.fitToCluster()
	t.ranges.resize(len(t.data.plan.Ranges))
	t.workers.resize(t.job.Run.Workers)
	for _, text := range step.Tried[search.logged:] {
		news = append(news, Event{Kind: "decision", Code: artifact.CodeTrial, Message: "tried " + text})
	}
	news = append(news, buffer.Map(step.Decisions, settingEvent)...)
	search.scores = scores
	search.logged = len(step.Tried)
	// chosen lists all settings that were chosen automatically.
	t.planner.chosen = append(slices.Clip(t.planner.chosen), step.Decisions...)
	// The job needs no trials. If it has taken a linear model from model.start_from, SavedPlan still needs that plan.
	if len(scores) == 0 && !t.inTrial() && !search.isStandIn(t.job) {
		search.initialPlan = nil
		t.restartJob = nil
	}
	return news
}

// isStandIn reports whether j is a linear model that the search has put in place of the requested kind.
func (t *trialSearch) isStandIn(j *job.Job) bool {
	return t.initialPlan != nil && j.Model.Kind != t.initialPlan.Job.Model.Kind
}

// SavedPlan returns the plan that describes the saved model. That is normally Plan. If the hyperparameter search has
// fallen back to a linear model, linear is true: the servers then hold linear weights, and p describes the model of the
// requested kind that they are saved as.
func (m *Machine) SavedPlan() (p *plan.Plan, linear bool) {
	t, ok := m.flow.(*trainingWorkflow)
	if !ok || !t.trials.isStandIn(m.job) {
		p := *m.data.plan
		p.Job = m.planner.asSaved(m.job, ok && t.refitSkipped) // with the penalty that was found
		return &p, false
	}
	p = m.data.plan.For(m.planner.asSaved(t.trials.searcher.SavedAs(t.trials.initialPlan, m.job), t.refitSkipped))
	// The rows were standardized as for the linear model. Only the Shape, which says what role each parameter has, is
	// that of the saved model.
	if trained := m.data.plan.Scaling; trained != nil {
		s := *trained
		s.Shape = p.Scaling.Shape
		p.Scaling = &s
	}
	return p, true
}

// asSaved returns a job as its model stores it, which must depend neither on the cluster nor on the clock. It has the
// run.ranges from before they followed the servers, and no data.refit if that was skipped. refitSkipped is as in
// trainingWorkflow.
func (x *planner) asSaved(j *job.Job, refitSkipped bool) *job.Job {
	saved := *j
	saved.Run.Ranges = cmp.Or(x.originalRanges, j.Run.Ranges)
	// Spent is the time that the command had used before it submitted the job.
	saved.Spent = 0
	if refitSkipped {
		saved.Data.Refit = false
	}
	return &saved
}

// nextTrial records a trial's score and starts the next run, with new ranges and newly prepared trainers.
func (t *trainingWorkflow) nextTrial(score Score) {
	// As in a rollback, all workers get higher terms and the ranges a new era, so that late messages of the last trial
	// are rejected. What follows forgets that trial's logged epochs, convergence, speed and recovery.
	t.ranges.newEra(t.workers.restart())
	t.emit(t.searchFrom(append(slices.Clip(t.trials.scores), score))...)
	t.units.reset()
	t.ranges.forgetTrial()
	t.stopping.convergedAt = 0
	t.budget.beginTrial()
	t.recovery.resumedVersion = 0
	t.recovery.rolledBackFrom = 0
	for _, x := range t.members {
		// A trainer that has opened the data (prepared) must do so again for the new job. One that is still at it
		// (asked) is marked, and is asked again after its response. outdated also has a trainer prepared that the new
		// job does not need, so that none keeps the earlier job.
		switch x.trainer {
		case asked:
			x.outdated = true
		case prepared:
			x.trainer = unasked
			x.outdated = true
		}
	}
	first := t.times[Preparing]
	t.enter(Preparing)
	t.times[Preparing] = first // keep the first start of Preparing, which marks the end of reading the data
}

// openSearch begins the search of a newly planned job, if it has one. The rest is as for searchFrom.
func (t *trainingWorkflow) openSearch(scores []Score) []Event {
	if t.job.Search != nil {
		t.trials = trialSearch{initialPlan: t.data.plan, searcher: t.hooks.(choice.Searcher)}
		// A new coordinator begins with this job, and repeats the decisions from the scores.
		t.restartJob = t.job
	}
	return t.searchFrom(scores)
}
