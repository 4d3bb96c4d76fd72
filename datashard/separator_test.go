package datashard

import (
	"slices"
	"testing"

	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/job"
)

// TestNamesDecideAmbiguousHeaders: the columns that a job names say how a header is meant.
func TestNamesDecideAmbiguousHeaders(t *testing.T) {
	for _, c := range []struct {
		text, label string
		want        []string
	}{
		{"user item\nann tea\nbob jam\n", "item", []string{"user", "item"}},
		{"size in cm\n1 x 2\n3 x 4\n", "size in cm", []string{"size in cm"}},
		{"# y,x\n1,2\n0,3\n", "y", []string{"y", "x"}},
		{"# y,x\n1,2\n0,3\n", "# y", []string{"# y", "x"}},
		{"# of rooms,y\n1,2\n0,3\n", "y", []string{"# of rooms", "y"}},
	} {
		spec := fitting.Spec{Rules: feature.Rules, Label: &job.Label{Column: c.label}}
		d := openAs(t, Source{Path: job.Location(write(t, "a.csv", c.text)), Spec: spec, Fitted: &FittedInput{}}, Options{})
		if got := d.Schema().Columns(); !slices.Equal(got, c.want) {
			t.Errorf("%q with the label %q has the columns %q", c.text, c.label, got)
		}
	}
}
