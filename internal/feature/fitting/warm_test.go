package fitting

import (
	"slices"
	"testing"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/process/panics"
)

// A warm start continues a feature with slopes only if its numbers are still numeric features.
func TestWarmStartKeepsSlopesOnlyWithTheirNumbers(t *testing.T) {
	x, c, cross := job.Feature{Numeric: "x"}, job.Feature{Category: "c"}, job.Feature{Cross: []string{"c", "x"}}
	earlier := sizes().transform(t, Spec{Rules: feature.Rules, Features: []job.Feature{cross, x, c}})
	packed := panics.Must((&feature.WarmStartModel{Transform: earlier, Columns: earlier.Columns()}).Pack())
	for _, test := range []struct {
		name     string
		features []job.Feature
		rows     *data
		keeps    bool
	}{
		{"the same features", []job.Feature{x, c, cross}, sizes(), true},
		{"inferred features", nil, sizes(), true},
		{"x in bins", []job.Feature{{Numeric: "x", Bins: 3}, c, cross}, sizes(), false},
		{"x only in the cross", []job.Feature{c, cross}, sizes(), false},
		{"x ignored", []job.Feature{{Ignore: "x"}}, sizes(), false},
		{"data without x", nil, parse("c", "a", "b"), false},
	} {
		t.Run(test.name, func(t *testing.T) {
			spec := Spec{Rules: feature.Rules, Features: test.features, Earlier: packed}
			tr := test.rows.transform(t, spec)
			hasSlopes := func(f feature.Feature) bool { return f.Slope != "" }
			if got := slices.ContainsFunc(tr.Definition().Config.Features, hasSlopes); got != test.keeps {
				t.Fatalf("has slopes: %v, want %v", got, test.keeps)
			}
			test.rows.apply(t, saved(t, tr))
			same(t, slices.Contains(test.rows.fit(t, spec).plan.warm.dropped, "x×c"), !test.keeps)
		})
	}
}
