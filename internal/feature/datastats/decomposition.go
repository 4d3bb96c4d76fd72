package datastats

import (
	"slices"
	"strings"

	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
)

// ignoresLabels reports whether a job is a decomposition that has no use for labels, not even to check them.
func ignoresLabels(s fitting.Spec) bool {
	return s.Decomposition != nil && (s.Quality == nil || s.Quality.Labels == nil)
}

// UnusedLabel returns the column that a decomposition leaves out because it is named like a label, or "". Its cells may
// be anything.
func UnusedLabel(s fitting.Spec, names []string) string {
	column := namedLikeLabel(s, names)
	lists := func(f job.Feature) bool { return slices.Contains(f.Columns(), column) }
	if !ignoresLabels(s) || slices.ContainsFunc(s.Features, lists) || s.Text == nil && !choosesColumns(s) {
		return ""
	}
	return column
}

// choosesColumns reports whether columns that a job does not name may be features, by inference or by a pattern.
func choosesColumns(s fitting.Spec) bool {
	hasPattern := func(f job.Feature) bool { return strings.ContainsAny(strings.Join(f.Columns(), ""), "*?[") }
	return s.Automatic() || slices.ContainsFunc(s.Features, hasPattern)
}

// withoutUnusedLabel keeps the column of UnusedLabel out of the features.
func withoutUnusedLabel(s fitting.Spec, names []string) fitting.Spec {
	if column := UnusedLabel(s, names); column != "" && choosesColumns(s) {
		s.Features = append(slices.Clip(s.Features), job.Feature{Ignore: column})
	}
	return s
}

// undecomposedLabel warns of a column that a decomposition leaves out only because of its name, such as the y of points.
func undecomposedLabel(s fitting.Spec, m *plan.Manifest) []param.Warning {
	column := UnusedLabel(s, m.Names)
	if column == "" || s.Text != nil || m.Sparse {
		return nil
	}
	return []param.Warning{param.Warningf("label_left_out", "column %s is named like a label, so the model leaves it out: "+
		`to use it, name it in data.features, as in {numeric: ["*", %[1]q]}, or else confirm this with {ignore: %[1]q}`, column)}
}
