package agent

import (
	"slices"
	"testing"

	"parley/internal/storage/record"
	"parley/ps"
)

func TestWeightsOfTheEarlierAdditiveSolver(t *testing.T) {
	objective, stepLength, backtracks, iterations := 9.0, 1.0, 0, 4
	best, gradient := []float64{1, 2, 3, 10, 20, 30}, slices.Repeat([]float64{-1}, 6) // of two outputs
	memory := record.Fields{&objective, &stepLength, &backtracks, &iterations, []float64{7, 7, 7}, best, gradient}
	s := &ps.Snapshot{State: make([]float32, 6), Memory: memory.Append(nil)}
	got := make([]float32, 6)
	if !copyModel(got, s, 2) || !slices.Equal(got, []float32{1, 10, 2, 20, 3, 30}) {
		t.Errorf("the weights are %v", got)
	}
	if copyModel(got[:4], s, 2) {
		t.Error("a snapshot of another size is accepted")
	}
}
