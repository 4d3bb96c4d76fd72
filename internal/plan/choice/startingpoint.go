package choice

import (
	"fmt"

	"parley/internal/job"
	"parley/internal/plan"
)

// Reuse returns the decision about a setting that is taken from an earlier search.
func Reuse(key string, value any, s *job.Searched) Decision {
	return Decision{key, value, fmt.Sprintf("from the search on %d rows that model.start_from has passed on", s.Rows)}
}

// ScaledL2 returns the L2 strength of an earlier search for the rows of a plan. The penalty is added to the mean loss,
// so the same prior on the weights has a strength in inverse proportion to the rows.
func ScaledL2(s *job.Searched, p *plan.Plan) float64 {
	return s.L2 * (float64(s.Rows) / float64(p.TrainRows))
}

// reusePenalty replaces the search for model.l2 that j is set up for by the result of an earlier search, if there is
// one.
func (x *Problem) reusePenalty(j *job.Job, p *plan.Plan) []Decision {
	searched, solver := p.Reuse().Searched(), j.Run.Solver
	if searched == nil || searched.L2 == 0 || !p.Job.Auto.L2 {
		return nil
	}
	if searched.Epochs > 0 { // it is the penalty of a network, and this job is the baseline of a new search
		return nil
	}
	oneFold := j.Run.Parts == 1
	j.Model.L2 = ScaledL2(searched, p)
	j.Run.Parts = 0
	solver.Criterion = false
	if path := solver.Path; path != nil {
		path.OneFold = oneFold
		path.Strengths = nil
		path.Strong = 0
		path.Usual = 0
		x.setStrengths(path, j)
	}
	decision := Reuse("model.l2", j.Model.L2, searched)
	decision.Why += " (in standardized units)"
	return []Decision{decision}
}

// StartFrom returns the decision that says what a completed job takes from model.start_from, if it has that key.
func StartFrom(p *plan.Plan) []Decision {
	const key = "model.start_from"
	if p.Job.Model.StartFrom == "" {
		return nil
	}
	if why := p.Reuse().WhyFromScratch(); why != "" {
		return []Decision{{key, "from scratch", why}}
	}
	whySearch, whyNot := p.Reuse().WhySearch(), p.Reuse().WhyNotParameters()
	taken, why := "settings and parameters", fmt.Sprintf("the earlier model is %.12s", p.Job.StartingPoint.SHA256())
	switch {
	case whySearch != "" && whyNot != "":
		taken = "nothing"
	case whySearch != "":
		taken = "parameters"
	case whyNot != "":
		taken = "settings"
	}
	if whySearch != "" {
		why += "; its settings are not taken, since " + whySearch
	}
	if whyNot != "" {
		why += "; its parameters are not taken, since " + whyNot
	}
	return []Decision{{key, taken, why}}
}
