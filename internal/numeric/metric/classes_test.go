package metric

import (
	"math"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/param"
)

// TestClasses: by hand, with a fourth class that no row has; merged of two parts.
func TestClasses(t *testing.T) {
	all, part := NewSummary(5), NewSummary(5)
	all.AddClasses(MulticlassRows{Losses: []float64{1, 2}, Actual: []int{0, 0}, Predicted: []int{0, 1}, Weights: []float32{1, 0.5}})
	part.AddClasses(MulticlassRows{Losses: []float64{0, 1, 1}, Actual: []int{1, 1, 2}, Predicted: []int{1, 1, 1}, Weights: []float32{1, 1, 1}})
	for _, err := range []error{all.Merge(part), all.Merge(NewSummary(5)), part.Merge(part)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	want := map[string]float64{"logloss": 4 / 4.5, "accuracy": 0.6, "precision": (1 + 0.5 + 0) / 3, "recall": (0.5 + 1 + 0) / 3, "f1": (2./3 + 4./6 + 0) / 3}
	got := all.Metrics()
	for name, v := range want {
		if math.Abs(got[name]-v) > 1e-15 {
			t.Errorf("%s: %v, want %v", name, got[name], v)
		}
	}
	if len(got) != len(want) {
		t.Errorf("%+v: %v", all, got)
	}
	empty := NewSummary(5)
	if empty.AddClasses(MulticlassRows{}); len(empty.Metrics()) != 0 {
		t.Errorf("metrics of no rows: %v", empty.Metrics())
	}
}

func TestMergeRefusesConfusion(t *testing.T) {
	good := func() *Summary {
		s := NewSummary(5)
		s.AddClasses(MulticlassRows{Losses: []float64{1}, Actual: []int{0}, Predicted: []int{1}})
		return s
	}
	for name, spoil := range map[string]func(*Summary){
		"negative":   func(s *Summary) { s.Confusion = Confusion{0: 2, 1: -1} },
		"other rows": func(s *Summary) { s.Rows++ },
		"no matrix":  func(s *Summary) { s.Confusion = nil },
		"other kind": func(s *Summary) { s.Kind = Regression },
	} {
		into, bad := good(), good()
		spoil(bad)
		if err := into.Merge(bad); param.KindOf(err) != param.Invalid {
			t.Errorf("%s: %v", name, err)
		}
		if diff := cmp.Diff(good(), into); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

// A class that is predicted but that no row has counts as 0 in the macro averages, as in scikit-learn.
// Class 1 occurs nowhere, so it does not count.
func TestMacroAveragesIncludePredictedClasses(t *testing.T) {
	s := NewSummary(0)
	s.AddClasses(MulticlassRows{Losses: []float64{1, 1, 1}, Actual: []int{0, 0, 2}, Predicted: []int{0, 3, 2}})
	got := s.Metrics()
	for name, want := range map[string]float64{"precision": 2. / 3, "recall": 0.5, "f1": 5. / 9} {
		if !(math.Abs(got[name]-want) <= 1e-15) {
			t.Errorf("%s: %v, want %v", name, got[name], want)
		}
	}
}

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
