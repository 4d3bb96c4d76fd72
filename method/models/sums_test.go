package models

import (
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/rows/batch"
	"parley/trainer"
)

// TestSumsInRuns checks that sums over several runs of columns give the bits of those over the whole model.
func TestSumsInRuns(t *testing.T) {
	checkSumsInRuns(t, 1)
	checkSumsInRuns(t, 1000) // nmf then fits the row closely, and refines it in float64
}

// checkSumsInRuns transforms a row of the last two columns, whose parameters are multiplied by scale.
func checkSumsInRuns(t *testing.T, scale float32) {
	const columns, width = 2*trainer.ScanAlignment + 100, 70
	for tail, m := range map[int]job.Model{width: {Kind: "nmf", L2: 0.1}, 2 * width: {Kind: "lsi"}} {
		if m.Topics = width; m.Kind == "lsi" {
			m.Topics, m.Center = width-1, true
		}
		whole, err := New(Settings{Model: m})
		if err != nil {
			t.Fatal(err)
		}
		g, weights := rand.New(rand.NewPCG(1, 2)), make([]float32, columns*width+tail)
		for i := range weights {
			weights[i] = g.Float32()
			if i >= (columns-2)*width {
				weights[i] *= scale
			}
		}
		read := func(run []uint32) ([]float32, error) { return weights[run[0]*width:], nil }
		summed, err := whole.(trainer.ColumnSummer).WithSums(trainer.ScanColumns(columns, width, read))
		if err != nil {
			t.Fatal(err)
		}
		row := &batch.CSR{Labels: []float32{0}, Offsets: []uint32{0, 2}, Columns: []uint32{columns - 2, columns - 1}, Values: []float32{3, 5}}
		want := whole.(Transformer).Transform(nil, row, weights)
		row.Own(columns)
		if got := summed.(Transformer).Transform(nil, row, weights[(columns-2)*width:]); !slices.Equal(got, want) {
			t.Errorf("%s: the vector is %v, want %v", m.Kind, got, want)
		}
	}
}
