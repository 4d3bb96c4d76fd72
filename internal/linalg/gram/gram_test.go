package gram

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"gonum.org/v1/gonum/mat"
)

// TestSum compares with gonum's Kronecker product, on a mix of empty, sparse and dense rows.
func TestSum(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, c := range []struct{ columns, outputs int }{{1, 1}, {16, 1}, {33, 1}, {50, 1}, {1, 2}, {12, 3}, {7, 7}} {
		keys := c.columns * c.outputs
		got, want := make([]float64, keys*keys), mat.NewDense(keys, keys, nil)
		sum := New(got, keys, c.outputs)
		for row := range 200 {
			index, values, triangle := []uint32{}, []float32{}, []float64{}
			x, curvatures := mat.NewVecDense(c.columns, nil), mat.NewSymDense(c.outputs, nil)
			x.SetVec(c.columns-1, 1)
			for j := range c.columns - 1 {
				if v := float32(r.NormFloat64()); r.IntN(4) < row%5 {
					index, values = append(index, uint32(j)), append(values, v)
					x.SetVec(j, float64(v))
				}
			}
			for k := range c.outputs {
				for l := k; l < c.outputs; l++ {
					curvatures.SetSym(k, l, r.Float64())
					triangle = append(triangle, curvatures.At(k, l))
				}
			}
			sum.Add(index, values, triangle...)
			var outer, product mat.Dense
			outer.Outer(1, x, x)
			product.Kronecker(&outer, curvatures)
			want.Add(want, &product)
		}
		sum.Finish()
		for at, x := range got {
			if i, j := at/keys, at%keys; i <= j && math.Abs(x-want.At(i, j)) > 1e-11 {
				t.Fatalf("%+v: element %d, %d is %g, want %g", c, i, j, x, want.At(i, j))
			}
		}
	}
}

func BenchmarkDenseRow(b *testing.B) {
	for _, c := range []struct{ columns, outputs int }{{30, 1}, {200, 1}, {9, 7}} {
		b.Run(fmt.Sprintf("%dx%d", c.columns, c.outputs), func(b *testing.B) {
			index, values, keys := make([]uint32, c.columns), make([]float32, c.columns), (c.columns+1)*c.outputs
			for j := range index {
				index[j], values[j] = uint32(j), 1
			}
			sum, curvatures := New(make([]float64, keys*keys), keys, c.outputs), make([]float64, c.outputs*(c.outputs+1)/2)
			for b.Loop() {
				sum.Add(index, values, curvatures...)
			}
		})
	}
}
