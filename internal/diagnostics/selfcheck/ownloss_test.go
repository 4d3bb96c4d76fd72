package selfcheck

import (
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
)

// The warnings about a model's own loss must not depend on its unit or its offset.
func TestOwnLoss(t *testing.T) {
	for name, c := range map[string]struct {
		epochs                []float64
		train, holdout, refit float64
		batches               int
		want                  []string
	}{
		"a gap that does no harm": {epochs: []float64{1, 0.3}, train: 0.2, holdout: 0.9, batches: 20},
		"worse than at first":     {epochs: []float64{1, 0.3}, train: 0.2, holdout: 1.3, batches: 20, want: []string{"overfits"}},
		"within the noise":        {epochs: []float64{1, 0.3}, train: 0.2, holdout: 1.03, batches: 20},
		"one batch":               {epochs: []float64{1, 0.3}, train: 0.2, holdout: 3, batches: 1},
		"one epoch":               {epochs: []float64{1}, train: 0.9, holdout: 1.3, batches: 20},
		"nothing learned":         {epochs: []float64{1, 1.4}, train: 1.4, holdout: 1.4, batches: 20},
		"a good second fit":       {epochs: []float64{1, 0.3}, train: 0.2, holdout: 0.5, refit: 0.55, batches: 20},
		"a bad second fit":        {epochs: []float64{1, 0.9}, train: 0.2, holdout: 0.5, refit: 0.9, batches: 20, want: []string{refitIsWorse}},
	} {
		for _, unit := range []struct{ scale, offset float64 }{{1, 0}, {1e-3, 0}, {50, -1000}, {1, 100}} {
			loss := func(x float64) float64 { return x*unit.scale + unit.offset }
			summary := func(mean float64) *metric.Summary {
				s := metric.NewSummary(0)
				for i := range c.batches {
					s.AddBatch(64, loss(mean+0.1*float64(i%2*2-1)))
				}
				return s
			}
			r := &Result{Plan: &plan.Plan{Job: &job.Job{Model: job.Model{Kind: "custom"}}}, Losses: buffer.Map(c.epochs, loss),
				Summaries: map[plan.Set]*metric.Summary{plan.SetTrain: summary(c.train), plan.SetHoldout: summary(c.holdout)}}
			if c.refit != 0 {
				r.FirstTrain = summary(c.train)
				r.Summaries[plan.SetTrain] = summary(c.refit)
			}
			got := buffer.Map(OfResult(r), func(w param.Warning) string { return w.Code })
			if !slices.Equal(got, c.want) {
				t.Errorf("%s, in the unit %v: the warnings are %v, want %v", name, unit, got, c.want)
			}
		}
	}
}
