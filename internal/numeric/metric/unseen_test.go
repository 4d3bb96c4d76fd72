package metric

import (
	"math"
	"testing"
)

func TestUnseenRowsAreErrors(t *testing.T) {
	two, unseen := NewSummary(4), NewSummary(4)
	two.AddClassified([]float64{1, -1}, []float64{0, 0}, []bool{true, false}, nil)
	unseen.AddClassified([]float64{1, -1}, []float64{0, 0}, []bool{false, false}, nil)
	two.AddUnseen(unseen, 2)

	three, unseen := NewSummary(4), NewSummary(4)
	three.AddClasses(MulticlassRows{Losses: []float64{0, 0}, Actual: []int{0, 2}, Predicted: []int{0, 2}})
	unseen.AddClasses(MulticlassRows{Losses: []float64{0, 0}, Actual: []int{0, 0}, Predicted: []int{0, 2}})
	three.AddUnseen(unseen, 3)

	for _, s := range []*Summary{two, three} {
		all := NewSummary(4)
		if err := all.Merge(s); err != nil {
			t.Fatal(err)
		}
		if m := all.Metrics(); m["accuracy"] != 0.5 || math.Abs(m["logloss"]+math.Log(1e-15)/2) > 1e-9 {
			t.Errorf("%s: %v", s.Kind, m)
		}
	}
}
