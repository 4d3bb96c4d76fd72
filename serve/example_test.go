package serve

import (
	"testing"

	"parley/internal/diagnostics/drift"
	"parley/internal/feature"
)

func TestTypicalValue(t *testing.T) {
	numbers := &drift.Column{Edges: []float64{1, 2.5, 7}, Counts: []int64{2, 4, 1, 3}}
	for want, got := range map[string]string{
		"2.5":  typicalValue(feature.Input{Type: "number"}, numbers),
		"3":    typicalValue(feature.Input{Type: "number", Written: "comma"}, numbers),
		"Oslo": typicalValue(feature.Input{Type: "category"}, &drift.Column{Values: []string{"Bern", "Oslo"}, Counts: []int64{1, 5, 9}}),
		"":     typicalValue(feature.Input{Type: "text"}, numbers) + typicalValue(feature.Input{Type: "number"}, nil),
	} {
		if got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestTypicalDate(t *testing.T) {
	b := drift.NewBuilder(new(drift.Baseline))
	b.Add([]feature.InputValues{{Name: "sold", Type: "time", States: make([]feature.ValueState, 3), Numbers: make([]float64, 3),
		Seconds: []int64{1.5e9, 1.48e9, 1.46e9}}}, []int{0, 1, 2})
	if got := typicalValue(feature.Input{Type: "time"}, &b.Baseline(true, nil).Columns[0]); got != "2016-11-24 15:06" {
		t.Errorf("got %q", got)
	}
}
