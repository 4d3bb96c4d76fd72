package datashard

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/plan"
)

// describeHeldOut fits a table of 200 rows of which a quarter is held out. row gives the cells between the semicolons.
func describeHeldOut(t *testing.T, spec fitting.Spec, header string, row func(i int, held bool) string) *plan.Manifest {
	t.Helper()
	lines := []string{header + ";label"}
	for i := range 200 {
		lines = append(lines, fmt.Sprintf("%s;%d", row(i, plan.HeldOut(int64(i), 0.25, 0)), i%2))
	}
	spec.Rules, spec.Holdout, spec.FitsTrainingRows = feature.Rules, 0.25, true
	path := write(t, "a.csv", strings.Join(lines, "\n")) + "/a.csv"
	d, err := openAs(t, Source{Path: job.Location(path), Format: "csv", Spec: spec}, Options{}).Describe(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return d.manifest
}

// Held-out rows do not shape the features, but a job must not fail because of what only they have.
func TestHeldOutRowsStayReadable(t *testing.T) {
	only := func(heldOut, trained string) func(int, bool) string {
		return func(i int, held bool) string {
			return fmt.Sprintf("%d;%s", i%7, strings.ReplaceAll(map[bool]string{true: heldOut, false: trained}[held], "#", fmt.Sprint(i%5)))
		}
	}
	for _, c := range []struct {
		row      func(int, bool) string
		features []job.Feature
		want     string
	}{
		{only("#,5", "#"), nil, "x"},
		{only("code#", "#"), nil, "x=4"},
		{only("#", ""), []job.Feature{{Numeric: "a"}, {Numeric: "x"}}, "x"},
		{only("#", ""), []job.Feature{{Numeric: "a"}, {Numeric: "x", Bins: 3}}, "a"},
		{only("#", ""), []job.Feature{{Category: "x"}}, "x=(missing)"},
	} {
		names := namesOf(t, describeHeldOut(t, fitting.Spec{Features: c.features}, "a;x", c.row))
		if !slices.Contains(names, c.want) || slices.Contains(names, "x=code1") {
			t.Errorf("%+v: the columns are %q, want %q", c.features, names, c.want)
		}
	}
}

func TestRowNumbersAreFoundBesideAHoldout(t *testing.T) {
	m := describeHeldOut(t, fitting.Spec{}, "id", func(i int, _ bool) string { return fmt.Sprint(i + 1) })
	if names := namesOf(t, m); !slices.Equal(names, []string{"id"}) {
		t.Errorf("the columns are %q", names)
	}
}
