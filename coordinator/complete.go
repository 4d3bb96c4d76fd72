package coordinator

import (
	"slices"

	"parley/internal/choice"
	"parley/internal/job"
	"parley/internal/plan"
)

// Job returns the job, with all that it leaves open once the data is known.
func (m *Machine) Job() *job.Job { return m.job }

// shape settles the loss and the sizes that the job leaves to its data, and returns a plan that
// the data can be checked against. like is nil, or a plan over the same manifest, whose row counts save time.
func (m *Machine) shape(train *plan.Manifest, like *plan.Plan) *plan.Plan {
	m.job, m.chosen = choice.Shape(m.hooks, m.job, train)
	var counts []choice.Decision
	m.job, counts = choice.Counts(m.job, train)
	if m.chosen = slices.Concat(counts, choice.Split(train.Folds), m.chosen); like != nil {
		return like.For(m.job)
	}
	return plan.New(m.job, train)
}

// complete settles how the job is trained, where it leaves that open, and returns the plan for it.
func (m *Machine) complete(p *plan.Plan) *plan.Plan {
	j, chosen := choice.Of(m.hooks, p)
	if m.chosen = append(m.chosen, chosen...); j != p.Job {
		m.job, p = j, p.For(j)
	}
	if m.trials = (trialSearch{}); j.Search != nil {
		m.trials = trialSearch{open: p, searcher: m.hooks.(choice.Searcher)}
	}
	return p
}

// recordL2 takes over the l2 that the method has found, so that the model says what it was
// trained with.
func (m *Machine) recordL2() {
	if solver := m.job.Run.Solver; m.job.Run.Parts == 0 && (solver == nil || !solver.Criterion) {
		return
	}
	j := *m.job
	j.Model.L2, j.Run.Parts = m.ranges.status[0].L2, 0
	found := choice.Penalty(m.job, j.Model.L2)
	m.job, m.chosen = &j, append(slices.Clip(m.chosen), found)
	m.emit(Event{Kind: "decision", Message: found.String()})
}
