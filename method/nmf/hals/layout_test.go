package hals

import (
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/ps"
)

// TestLayout pins the order of the values in snapshots and handovers: H, the objective, and whether training has ended.
// A snapshot also has the Hessian, and then the stride, the slow steps and the solution of the extrapolation.
func TestLayout(t *testing.T) {
	m := Method{Job: new(job.Job), Tail: 2, ChunkCount: 1}
	m.Job.Model.Topics = 1
	r := ps.NewRange(ps.Spec{Span: param.Span{Hi: 3}, Width: 1, Workers: 1, PerTally: 1, Method: m})
	for round := range param.Round(2) {
		// XᵀW, and then WᵀW, the column sum of W, the squared norm of H, weight, loss, penalty, ½‖X‖² and two counts.
		change := linalg.AppendWords([]float32{4, 8}, []float64{2, 7, 1, 10, 3, 0.5, 20, 0, 0})
		if _, err := r.Push(ps.Push{Round: round, Change: change}); err != nil {
			t.Fatal(err)
		}
	}
	h := r.Handover()
	got := slices.Concat(h.Undo.Values, h.Snapshot.State, h.Snapshot.Memory)
	want := slices.Concat(linalg.AppendWords([]float32{2, 4}, []float64{8, 0}),
		linalg.AppendWords([]float32{2, 4, 7}, []float64{8, 1, 2, 1, 0}), []float32{2, 4})
	if !slices.Equal(got, want) {
		t.Errorf("the previous and the current version are %v, want %v", got, want)
	}
}
