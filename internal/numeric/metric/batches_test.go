package metric

import (
	"math"
	"testing"
)

func TestBatchesAreWeightedByTheirRows(t *testing.T) {
	first, second := NewSummary(0), NewSummary(0)
	first.AddBatch(30, 1)
	second.AddBatch(10, 5)
	if err := first.Merge(second); err != nil {
		t.Fatal(err)
	}
	if got := first.Metrics(); len(got) != 1 || got["loss"] != 2 || first.Rows != 40 {
		t.Errorf("%d rows have the metrics %v, want 40 with only the loss 2", first.Rows, got)
	}
	if got, want := first.LossError(), math.Hypot(30*(1-2), 10*(5-2))/40; math.Abs(got-want) > 1e-12 {
		t.Errorf("the standard error is %v, want %v", got, want)
	}
}
