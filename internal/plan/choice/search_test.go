package choice

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/plan"
)

// bestOfThree tries 1 to 3 epochs, each on two folds.
func bestOfThree(_ *plan.Plan, t *Trials) (*job.Job, []Decision) {
	best, least := 1, math.Inf(1)
	for epochs := 1; epochs <= 3; epochs++ {
		loss := 0.0
		for fold := range 2 {
			run := job.Run{Epochs: epochs, Validation: &job.TrialFold{Folds: 2, Fold: fold}}
			loss += t.Score(func() *job.Job { return &job.Job{Run: run} })
		}
		t.Log(fmt.Sprint(loss))
		if loss < least {
			best, least = epochs, loss
		}
	}
	return &job.Job{Run: job.Run{Epochs: best}}, []Decision{Decide("run.epochs", best, "the best")}
}

func TestReplay(t *testing.T) {
	const cutShort = "the best so far, when the search was cut short"
	cut := math.Inf(-1)
	for _, c := range []struct {
		scores []float64
		next   string
		tried  []string
	}{
		{nil, "1 epochs: fold 0", nil},
		{[]float64{5, 4, 3}, "2 epochs: fold 1", []string{"9"}},
		{[]float64{5, 4, 3, 3, math.Inf(1), 1}, "2 epochs: the best", []string{"9", "6", "+Inf"}},
		{[]float64{5, 4, 3, 3, 0, cut}, "2 epochs: " + cutShort, []string{"9", "6"}},
		{[]float64{cut}, "1 epochs: " + cutShort, nil},
	} {
		step := Replay(bestOfThree, nil, c.scores)
		next := fmt.Sprintf("%d epochs: ", step.Job.Run.Epochs)
		if v := step.Job.Run.Validation; v != nil {
			next += fmt.Sprint("fold ", v.Fold)
		}
		for _, d := range step.Decisions {
			next += d.Why
		}
		if next != c.next || !slices.Equal(step.Tried, c.tried) {
			t.Errorf("%v: %q after %v, want %q after %v", c.scores, next, step.Tried, c.next, c.tried)
		}
	}
}
