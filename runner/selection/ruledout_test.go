package selection

import (
	"slices"
	"testing"

	"parley/internal/job"
)

func TestRuledOut(t *testing.T) {
	type sizes = map[string]float64
	const trees = "gbdt, random splits"
	for name, c := range map[string]struct {
		space  Space
		refuse job.Family
		errors sizes // a constant misses the signal by 2
		want   job.Family
	}{
		"far better trees": {Space{Rows: 5000}, job.TreeFamily, sizes{"gam": 1.4, trees: 0}, job.TreeFamily},
		"on few rows":      {Space{Rows: 100}, job.TreeFamily, sizes{"gam": 1.2, trees: 0}, job.TreeFamily},
		"in a forecast": {Space{Rows: 5000, ByTime: true}, job.TreeFamily,
			sizes{"gam": 1.4, trees: 0, "constant": 2}, job.TreeFamily},
		"far better curves": {Space{Rows: 5000}, job.AdditiveFamily,
			sizes{"linear": 1.4, trees: 3, "gam": 0}, job.AdditiveFamily},
		"a little better trees":   {Space{Rows: 5000}, job.TreeFamily, sizes{"gam": 0.5, trees: 0}, ""},
		"worse trees":             {Space{Rows: 5000}, job.TreeFamily, sizes{"gam": 1.4, trees: 2}, ""},
		"trees that are too slow": {Space{Rows: 5000, Outputs: 50}, job.TreeFamily, sizes{"gam": 1.4, trees: 0}, ""},
		"nothing is ruled out":    {Space{Rows: 5000}, "", sizes{"gam": 1.4, trees: 0}, ""},
	} {
		c.space.Losses, c.space.Outputs = []string{""}, max(1, c.space.Outputs)
		trainer := &simulated{rows: c.space.Rows, signal: 2, errors: c.errors, refuse: c.refuse}
		found, err := Choose(t.Context(), c.space, trainer)
		if err != nil || (found.RuledOut == nil) != (c.want == "") || c.want != "" && found.RuledOut.Family != c.want {
			t.Errorf("%s: %+v is ruled out, want %q (%v)", name, found.RuledOut, c.want, err)
		}
		if slices.ContainsFunc(found.Candidates, func(x job.Candidate) bool { return x.Family == c.refuse }) {
			t.Errorf("%s: the family that is ruled out is among the candidates", name)
		}
	}
}
