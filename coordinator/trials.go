package coordinator

import (
	"math"
	"slices"

	"parley/internal/choice"
	"parley/internal/metric"
	"parley/internal/plan"
)

// trialSearch is the hyperparameter search of a job that does not set run.epochs (job.Search). Each trial
// is a separate training run that ends with its validation loss. The model kind picks the next trial. After
// the last one the model is trained on all rows.
//
// Trials have no checkpoints. Those of the final run store the scores, which determine its settings.
type trialSearch struct {
	open     *plan.Plan // of the job with its search; nil if it has none
	searcher choice.Searcher
	scores   []Score
	told     int // candidates that there were events for
}

// step returns where a search with the given scores stands.
func (t *trialSearch) step(scores []Score) choice.SearchStep {
	values := make([]float64, len(scores))
	for i, x := range scores {
		values[i] = float64(x)
	}
	return t.searcher.Search(t.open, values)
}

// inTrial reports whether the training that runs is a trial.
func (d *jobContext) inTrial() bool { return d.job.Run.Validation != nil }

// scores returns what a checkpoint or another coordinator needs to decide as this one did. A job has
// run.stop or a search, never both.
func (m *Machine) scores() []Score {
	if m.trials.open != nil {
		return m.trials.scores
	}
	return m.stopping.scores
}

// planAfter returns the plan of the job that has come so far as to have the given scores.
func (m *Machine) planAfter(scores []Score) *plan.Plan {
	if m.trials.open == nil {
		return m.jobData.plan
	}
	return m.jobData.plan.For(m.trials.step(scores).Job)
}

// searchFrom makes the job the one that follows the scores, and returns what there is to tell of it.
func (m *Machine) searchFrom(scores []Score) (news []Event) {
	t := &m.trials
	if t.open == nil || len(t.scores) > 0 && !m.inTrial() {
		return nil
	}
	step := t.step(scores)
	m.job, m.jobData.plan = step.Job, m.jobData.plan.For(step.Job)
	m.ranges.resize(len(m.jobData.plan.Ranges))
	m.workers.resize(m.job.Run.Workers)
	for _, text := range step.Tried[t.told:] {
		news = append(news, Event{Kind: "decision", Message: "tried " + text})
	}
	for _, d := range step.Decisions {
		news = append(news, Event{Kind: "decision", Message: d.String()})
	}
	t.scores, t.told = scores, len(step.Tried)
	if m.chosen = append(slices.Clip(m.chosen), step.Decisions...); len(scores) == 0 && !m.inTrial() {
		t.open = nil // it needs no trials
	}
	return news
}

// SavedPlan returns the plan that describes the saved model. That is Plan, unless the search of a
// network has chosen the linear model: linear then says that this is what the servers have.
func (m *Machine) SavedPlan() (p *plan.Plan, linear bool) {
	if m.trials.open == nil || m.job.Model.Kind == m.trials.open.Job.Model.Kind {
		p := *m.jobData.plan
		p.Job = m.job // with the penalty that was found
		return &p, false
	}
	p = m.jobData.plan.For(m.trials.searcher.SavedAs(m.trials.open, m.job))
	if trained := m.jobData.plan.Scaling; trained != nil {
		s := *trained
		s.Shape, p.Scaling = p.Scaling.Shape, &s
	}
	return p, true
}

// emitAll notes events.
func (m *Machine) emitAll(events []Event) {
	for _, e := range events {
		m.emit(e)
	}
}

// scoreTrial ends a trial whose validation rows have been evaluated.
func (m *Machine) scoreTrial() {
	sums, err := m.units.merge(&m.jobData)
	if err != nil {
		m.fail(err)
		return
	}
	s := sums[plan.SetValidation]
	if s.Kind == metric.Counts { // the search compares ratios of losses, so a perfect model must have 0
		m.nextTrial(Score(s.Deviance / 2))
		return
	}
	m.nextTrial(Score(s.Loss))
}

// failTrial ends a trial that has diverged. If the first one does, so would the others.
func (m *Machine) failTrial() (goesOn bool) {
	if goesOn = m.inTrial() && len(m.trials.scores) > 0; goesOn {
		m.nextTrial(Score(math.Inf(1)))
	}
	return goesOn
}

// nextTrial takes the score of a trial, and begins the training after it: servers make their ranges
// anew, and trainers get the new job.
func (m *Machine) nextTrial(score Score) {
	m.ranges.newEra(m.workers.restart())
	m.emitAll(m.searchFrom(append(slices.Clip(m.trials.scores), score)))
	m.units.reset()
	m.ranges.epochs, m.stopping.ended = 0, 0
	for i := range m.ranges.status {
		m.ranges.status[i].Tallies, m.ranges.status[i].Version = nil, 0
	}
	m.recovery.until, m.recovery.from = 0, 0
	for _, x := range m.members {
		switch x.trainer {
		case asked:
			x.outdated = true
		case prepared:
			x.trainer, x.outdated = unasked, true
		}
	}
	first := m.times[Preparing]
	m.enter(Preparing)
	m.times[Preparing] = first // reading the data has ended then
}
