package selfcheck

import (
	"strings"
	"testing"

	"parley/internal/numeric/metric"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
)

func TestLearnedLittle(t *testing.T) {
	train := regression(0.5, 0)
	null := train.M2 / train.Weight / 2
	gain := null - train.MeanLoss()
	for attainable, want := range map[float64]string{0: "", 1.05 * gain: "", 1.3 * gain: "poor_settings"} {
		m := &plan.Manifest{Statistics: &scaling.Statistics{AttainableGain: attainable}}
		got := OfResult(&Result{Plan: &plan.Plan{Job: parsed(t, "optimizer.rate=1e-3"), Train: m}, Fixed: true,
			Summaries: map[plan.Set]*metric.Summary{plan.SetTrain: train}})
		if codes(got) != want || want != "" && !strings.Contains(got[0].Message, "optimizer.rate") {
			t.Errorf("a gain of %g where %g is attainable: %v", gain, attainable, got)
		}
	}
}
