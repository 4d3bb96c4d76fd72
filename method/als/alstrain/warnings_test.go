package alstrain

import (
	"testing"

	"parley/internal/diagnostics/selfcheck"
	"parley/internal/numeric/metric"
	"parley/internal/plan"
)

func TestGainWithinNoiseWarns(t *testing.T) {
	for gain, want := range map[float64]int{0.0005: 1, 0.05: 0} { // the standard error is about 0.003
		ranking := &metric.Ranking{Users: 1000, Items: 10, SquaredGains: 10}
		ranking.Popular.NDCG, ranking.Model.NDCG = 276, 276+1000*gain
		r := &selfcheck.Result{Plan: &plan.Plan{Train: new(plan.Manifest)}, Summaries: map[plan.Set]*metric.Summary{plan.SetHoldout: {Ranking: ranking}}}
		if got := (Hooks{}).Warnings(r); len(got) != want {
			t.Errorf("a gain of %v has the warnings %v", gain, got)
		}
	}
}
