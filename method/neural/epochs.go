package neural

import (
	"math"

	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/plan/choice"
)

// SearchEpochs is Hooks.Search for a user's own model, of which it chooses only the epochs. No penalty keeps such a
// model from overfitting, so the search also goes below its first trial. Nor is one epoch known to be enough for any
// number of rows, as it is for Parley's own networks.
func SearchEpochs(p *plan.Plan, t *choice.Trials) (*job.Job, []choice.Decision) {
	s := newSearch(p, t)
	first := candidate{epochs: (firstSteps + s.steps() - 1) / s.steps()}
	if s.job.Model.Init != "" { // a warm start has little left to learn
		first.epochs = 1
	}
	if s.rows < leastSearched {
		return s.with(first), s.untried(first)
	}
	if j, decisions := s.reuse(p, nil); j != nil {
		return j, decisions
	}
	best := s.bestEpochs(s.try(first))
	if best.epochs == first.epochs {
		best = s.fewerEpochs(best)
	}
	return s.with(best), s.found(best)
}

// fewerEpochs halves the epochs until the validation loss stops falling.
func (s *networkSearch) fewerEpochs(best candidate) candidate {
	for best.epochs > 1 && !math.IsInf(best.loss, 1) {
		shorter := s.try(candidate{epochs: best.epochs / 2})
		if !shorter.beats(best, 0) {
			break
		}
		best = shorter
	}
	return best
}
