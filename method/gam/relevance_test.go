package gam

import (
	"math"
	"testing"

	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// TestRelevance: the groups have the weights 4, 2 and 2, and the means 4, 8 and 0, so ANOVA gives 2·4² + 2·4².
func TestRelevance(t *testing.T) {
	j, err := job.Parse("a.yaml", []byte("{data: a.svm, model: linear, output: out}"), nil)
	if err != nil {
		t.Fatal(err)
	}
	rows := &batch.CSR{Offsets: []uint32{0, 1, 2, 3, 3}, Columns: []uint32{0, 0, 0}, Values: []float32{1, 1, 2},
		Labels: []float32{1, 5, 8, 0}, Weights: []float32{1, 3, 2, 2}}
	s := &Sample{Plan: &plan.Plan{Job: j, Train: &plan.Manifest{}, Width: 1}, Rows: rows}
	if got := s.newRelevance(indexColumns(rows, 1)).of(0); math.Abs(got-64) > 1e-9 {
		t.Errorf("the column explains %v, want 64", got)
	}
}
