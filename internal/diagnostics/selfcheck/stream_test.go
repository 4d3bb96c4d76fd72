package selfcheck

import (
	"testing"

	"parley/internal/plan"
	"parley/internal/plan/scaling"
)

func TestLabelScaleWithOffset(t *testing.T) {
	head := &scaling.Statistics{LabelMean: 500, LabelDeviation: 0.01, Offset: &scaling.RowOffset{InLabel: true}}
	if err := CheckLabelScale(head, regression(1, 0.01)); err != nil {
		t.Errorf("a good fit: %v", err)
	}
	if CheckLabelScale(head, regression(1, 5)) == nil {
		t.Error("errors of 500 deviations are accepted")
	}
}

func TestStreamWithClassWeights(t *testing.T) {
	p := &plan.Plan{Job: parsed(t, "model.kind=logistic model.class_weight=balanced run.until=now"),
		Train: &plan.Manifest{Labels: []plan.Label{{Value: 0, Rows: 990}, {Value: 1, Rows: 10}}}}
	for probability, want := range map[float64]string{0.5: "", 0.9: "worse_than_null"} {
		if got := OfStream(p, rare(probability), nil, ""); codes(got) != want {
			t.Errorf("probability %v: %v", probability, got)
		}
	}
}
