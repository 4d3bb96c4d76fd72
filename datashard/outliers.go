package datashard

import (
	"math"
	"slices"

	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// withoutOutliers replaces the values that plan.Manifest.Absurd reports by 0, in a copy of the rows.
func withoutOutliers(rows *batch.CSR, m *plan.Manifest) *batch.CSR {
	if m == nil || m.Absurd() == "" {
		return rows
	}
	absurd := func(v float32) bool { return math.Abs(float64(v)) >= plan.AbsurdValue }
	if !slices.ContainsFunc(rows.Values, absurd) {
		return rows
	}
	clean := *rows
	clean.Values = slices.Clone(rows.Values)
	for i, v := range clean.Values {
		if absurd(v) {
			clean.Values[i] = 0
		}
	}
	return &clean
}
