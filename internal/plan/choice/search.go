package choice

import (
	"math"
	"slices"

	"parley/internal/job"
	"parley/internal/plan"
)

// Searcher is the hook of a kind that tunes its settings by trial runs (job.Search).
type Searcher interface {
	// Search trains its trials with t, and returns the job that trains on all rows. It keeps no state and is replayed
	// after each trial, so the scores are all that a checkpoint has to store.
	Search(p *plan.Plan, t *Trials) (*job.Job, []Decision)
	// SavedAs returns the job that describes the saved model, if the search has chosen a linear model.
	SavedAs(p *plan.Plan, linear *job.Job) *job.Job
}

// Trials answers a search with the scores of the trials that have finished.
type Trials struct {
	scores []float64 // those that the search has not asked for yet
	next   *job.Job  // the first trial without a score
	tried  []string
}

// Score returns the summed validation loss of the job that trial returns, which has Run.Validation. It is +Inf if the
// trial has diverged or has not run, so the search ends with the best of the earlier ones.
func (t *Trials) Score(trial func() *job.Job) float64 {
	if len(t.scores) == 0 {
		if t.next == nil {
			t.next = trial()
		}
		return math.Inf(1)
	}
	score := t.scores[0]
	t.scores = t.scores[1:]
	return score
}

// Log describes the candidate that was scored last, unless one of its trials has not run.
func (t *Trials) Log(candidate string) {
	if t.next == nil {
		t.tried = append(t.tried, candidate)
	}
}

// SearchStep is how far the search of a job has come (job.Search).
type SearchStep struct {
	// Job is what to train next. With Run.Validation it is a trial, whose score is the summed loss of
	// its validation rows. Without, the search is over, and it is the job that trains on all rows.
	Job *job.Job
	// Tried describes each candidate whose trials are complete, with its loss.
	Tried []string
	// Decisions are those of a search that is over.
	Decisions []Decision
}

// Replay runs a Searcher's Search from its start, with the scores of the trials so far. A score of -Inf says that the
// search was cut short at that trial.
func Replay(search func(*plan.Plan, *Trials) (*job.Job, []Decision), p *plan.Plan, scores []float64) SearchStep {
	cut := slices.Index(scores, math.Inf(-1))
	if cut >= 0 {
		scores = scores[:cut]
	}
	t := &Trials{scores: scores}
	final, decisions := search(p, t)
	if t.next != nil && cut < 0 {
		return SearchStep{Job: t.next, Tried: t.tried}
	}
	for i := range decisions {
		if d := &decisions[i]; cut >= 0 && (d.Key == "run.epochs" || d.Key == "model.l2") {
			d.Why = "the best so far, when the search was cut short"
		}
	}
	return SearchStep{Job: final, Tried: t.tried, Decisions: decisions}
}
