package runner

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/feature"
	"parley/internal/numeric/basis"
)

func TestCategoricalPairs(t *testing.T) {
	spans := []feature.Span{
		{First: 0, End: 1, Name: "number", Numeric: true},
		{First: 1, End: 3, Name: "site"},
		{First: 3, End: 9, Name: "ad"},
		{First: 9, End: 99, Name: "user"},
	}
	b := &basis.Basis{
		Axes: []basis.Axis{
			{First: 0, Knots: []float32{0, 1}, Shares: []float32{0.5, 0.5}},
			{First: 1, Levels: []uint32{0, 1}, Shares: []float32{0.5, 0.5}},
			{First: 3, Levels: []uint32{0}, Shares: []float32{0.7, 0.3}},
			{First: 9, Levels: []uint32{0}, Shares: []float32{0.1, 0.9}},
		},
		Terms: []basis.Term{{Axes: []int{0}}, {Axes: []int{1, 0}}, {Axes: []int{1, 2}}, {Axes: []int{3, 1}}},
	}
	if diff := cmp.Diff([][]string{{"ad", "site"}}, namesOfPairs(b.FrequentPairs(), spans)); diff != "" {
		t.Error(diff)
	}
}
