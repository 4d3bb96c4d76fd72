package neural

import (
	"math"
	"testing"

	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/plan/choice"
)

// TestSearchEpochs: the search ends within a factor of 2 of the best epochs, on either side of its first trial.
func TestSearchEpochs(t *testing.T) {
	j, err := job.Parse("a.yaml", []byte("{data: {train: a.svm}, model: {kind: mlp, hidden: [2]}, output: out}"), nil)
	if err != nil {
		t.Fatal(err)
	}
	m := labelled(0, 5000, 5000)
	j, _ = (Hooks{}).Shape(j, m)
	j.Search = &job.Search{}
	p := plan.New(j, m)
	for _, offset := range []float64{0, -10} { // a user's loss may be negative
		for _, best := range []float64{1, 3, 15, 100} {
			var scores []float64
			step := choice.Replay(SearchEpochs, p, nil)
			for step.Job.Run.Validation != nil {
				scores = append(scores, offset+1+math.Abs(math.Log2(float64(step.Job.Run.Epochs)/best)))
				step = choice.Replay(SearchEpochs, p, scores)
			}
			got := float64(step.Job.Run.Epochs)
			if got <= best/2 || got >= 2*best || len(scores) > 7 || step.Job.Model.L2 != j.Model.L2 {
				t.Errorf("offset %v: %v epochs after %d trials, want about %v", offset, got, len(scores), best)
			}
		}
	}
}

func TestNegativeLossesNeedAGain(t *testing.T) {
	if (candidate{loss: -99}).beats(candidate{loss: -100}, 0.05) {
		t.Error("a higher loss has won")
	}
}
