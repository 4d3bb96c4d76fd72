package datastats

import (
	"slices"
	"strings"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
)

// needsNoLabel reports whether a decomposition of a table says itself what becomes of a column that is named like a
// label. Otherwise the column is the label, which keeps it out of the inferred features and of patterns.
func needsNoLabel(s feature.Spec, column string) bool {
	if s.Decomposition == nil || s.Text != nil || s.Quality != nil && s.Quality.Labels != nil {
		return false
	}
	names := func(f job.Feature) bool { return slices.Contains(f.Columns(), column) }
	hasPattern := func(f job.Feature) bool { return strings.ContainsAny(strings.Join(f.Columns(), ""), "*?[") }
	return slices.ContainsFunc(s.Features, names) || !s.Automatic() && !slices.ContainsFunc(s.Features, hasPattern)
}

// undecomposedLabel warns of a column that a decomposition leaves out only because of its name, such as the y of points.
func undecomposedLabel(s feature.Spec, m *plan.Manifest) []param.Warning {
	if s.Decomposition == nil || s.Text != nil || m.Sparse || UsualLabel(s, m.Names) == "" {
		return nil
	}
	return []param.Warning{param.Warningf("label_left_out", "column %s is named like a label, so the model leaves it out: "+
		`to use it, name it in data.features, as in {numeric: ["*", %[1]q]}, or else confirm this with {ignore: %[1]q}`, UsualLabel(s, m.Names))}
}
