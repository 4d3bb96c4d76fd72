package drift

import (
	"math/rand/v2"
	"reflect"
	"testing"

	"parley/internal/feature"
	"parley/internal/rows/batch"
)

// A skipped row makes Add count each cell by itself.
func TestWholeColumnsAreCountedAsSingleCells(t *testing.T) {
	const rows, width = 700, 11
	rng := rand.New(rand.NewPCG(8, 9))
	c := &Counter{baseline: new(Baseline), byName: map[string]int{"x": width}}
	for j := range width + 1 {
		column := Column{Type: "number", Edges: []float64{-1, 0.1, float64(j + 1)}, Counts: make([]int64, 4)}
		c.baseline.Columns = append(c.baseline.Columns, column)
	}
	c.features = []int32{3, 1, -1, 0, 4, 5, 6, 7, 8, 10}
	matrix := &batch.CSR{Offsets: []uint32{0}, Labels: make([]float32, rows+1)}
	input := feature.InputValues{Name: "x", Type: "number", States: make([]feature.ValueState, rows+1)}
	for i := range rows + 1 {
		row := make([]float32, width)
		for j := range row {
			row[j] = []float32{-1, 0.1, 1, 5, 20}[rng.IntN(5)]
		}
		if i%170 < 2 {
			row[i%width] = 0
		}
		matrix.AppendDense(row)
		input.Numbers = append(input.Numbers, float64(row[1]))
	}
	var got, want Counts
	skip := make([]bool, rows+1)
	skip[rows] = true
	c.Add(&want, matrix, []feature.InputValues{input}, skip)
	matrix.Labels = matrix.Labels[:rows]
	input.States = input.States[:rows]
	c.Add(&got, matrix, []feature.InputValues{input}, skip[:rows])
	if !reflect.DeepEqual(got, want) || got.Rows != rows {
		t.Errorf("got %v, want %v", got, want)
	}
}
