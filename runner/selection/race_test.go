package selection

import (
	"strings"
	"testing"

	"parley/internal/job"
)

func TestExplainGivesOnlyTheReasonThatDecided(t *testing.T) {
	const gam, trees = job.AdditiveFamily, job.TreeFamily
	for name, c := range map[string]struct {
		space         Space
		chosen, other job.Family
		otherLoss     float64 // that of the chosen candidate is 1
		want          string
	}{
		"the lowest has won":    {Space{ByTime: true, Doublings: 2}, trees, gam, 1.1, ""},
		"trees with a credit":   {Space{ByTime: true, Doublings: 2}, trees, gam, 0.99, "trees gain more"},
		"trees on later rows":   {Space{ByTime: true, Doublings: 2}, gam, trees, 0.99, "luck of one period"},
		"ids beyond the sample": {Space{IDGain: 0.1}, gam, trees, 0.99, "so many weights"},
		"two kinds of trees":    {Space{Doublings: 2}, trees, trees, 0.99, "too uncertain"},
	} {
		got := c.space.Explain([]job.Candidate{
			{Name: "failed", Error: "it diverged"},
			{Name: "other", Variant: job.Variant{Family: c.other}, Value: &c.otherLoss},
			{Name: "chosen", Variant: job.Variant{Family: c.chosen}, Value: new(1.0), Chosen: true},
		})
		namesRival := strings.Contains(got, `"other"`)
		if !strings.Contains(got, c.want) || namesRival != (c.want != "") {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
