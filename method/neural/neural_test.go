package neural

import (
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/numeric/objective"
	"parley/internal/plan"
)

// TestFullRows compares both ways of the first layer.
func TestFullRows(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 6))
	for range 50 {
		rows, columns, width := 1+rng.IntN(60), 1+rng.IntN(60), 1+rng.IntN(70)
		in := LayerInput{rows: csrMatrix{columns: columns, offsets: []uint32{0}}}
		for range rows {
			for c := range columns {
				if rng.Float64() < 0.7 {
					in.rows.index, in.rows.values = append(in.rows.index, uint32(c)), append(in.rows.values, float32(rng.NormFloat64()))
				}
			}
			in.rows.offsets = append(in.rows.offsets, uint32(len(in.rows.index)))
		}
		table, bias, dz := make([]float32, columns*width), make([]float32, width), make([]float32, rows*width)
		for _, x := range [][]float32{table, bias, dz} {
			for i := range x {
				x[i] = float32(rng.NormFloat64())
			}
		}
		in.prepare(true)
		in.rows.transpose(&in.transposed)
		z, dw := make([]float32, rows*width), make([]float32, columns*width)
		in.Forward(z, table, bias)
		in.Gradient(dw, dz, width)
		z2, dw2 := make([]float32, rows*width), make([]float32, columns*width)
		in.rows.mul(z2, table, width)
		addBias(z2, bias)
		in.transposed.mul(dw2, dz, width)
		if !slices.Equal(z, z2) || !slices.Equal(dw, dw2) {
			t.Fatalf("%d rows of %d columns, %d wide: other bits", rows, columns, width)
		}
	}
}

func TestRefused(t *testing.T) {
	good := Settings{Layers: plan.Layers{2, 3, 1}, Activation: "relu", Loss: lossOf("mse")}
	for i, change := range []func(s *Settings){
		func(s *Settings) { s.Layers = plan.Layers{2} },
		func(s *Settings) { s.Layers = plan.Layers{2, 0, 1} },
		func(s *Settings) { s.Layers = plan.Layers{2, 3, 2} },
		func(s *Settings) { s.Activation = "sine" },
		func(s *Settings) { s.Dropout = 1 },
		func(s *Settings) { s.Loss, s.Labels = lossOf("softmax"), []float32{0, 1} },
	} {
		s := good
		change(&s)
		if _, err := New(s); err == nil {
			t.Errorf("%d: accepted %+v", i, s)
		}
	}
	if _, err := New(good); err != nil {
		t.Error(err)
	}
}

func lossOf(name string) *objective.Objective {
	return objective.Of(name).New(objective.Settings{PositiveLabel: 1, Power: 1.5, Quantile: 0.8})
}
