package datashard

import (
	"slices"
	"testing"

	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// TestWithoutErrors: absurd values become 0 in a copy, and only where the manifest knows of some.
func TestWithoutErrors(t *testing.T) {
	rows := &batch.CSR{Offsets: []uint32{0, 3}, Columns: []uint32{0, 1, 2}, Values: []float32{1, -1e19, 1e14}, Labels: []float32{0}}
	m := &plan.Manifest{Files: []plan.File{{Path: "a.svm"}}, Largest: &plan.FeatureValue{Value: -1e19, Column: 1, Line: 1}}
	if got := withoutOutliers(rows, m); !slices.Equal(got.Values, []float32{1, 0, 1e14}) || rows.Values[1] != -1e19 {
		t.Errorf("%v of %v", got.Values, rows.Values)
	}
	m.Largest.Value = 1e14
	if withoutOutliers(rows, m) != rows || withoutOutliers(rows, nil) != rows {
		t.Error("rows without errors are copied")
	}
}
