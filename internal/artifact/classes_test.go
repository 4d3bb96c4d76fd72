package artifact

import (
	"slices"
	"testing"

	"parley/internal/job"
)

func TestClassNames(t *testing.T) {
	for _, c := range []struct {
		label *job.Label
		want  []string
	}{
		{nil, nil},
		{&job.Label{Map: map[string]float64{"0": 0, "1": 1}}, nil},
		{&job.Label{Map: map[string]float64{"won": 1, "draw": 1, "*": 0}}, []string{"(other)", "draw or won"}},
		{&job.Label{Column: "delay", Above: new(15.0)}, []string{"delay <= 15", "delay > 15"}},
	} {
		if got := ClassNames(c.label, []string{"0", "1"}); !slices.Equal(got, c.want) {
			t.Errorf("%v: got %q, want %q", c.label, got, c.want)
		}
	}
}
