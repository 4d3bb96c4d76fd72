package linalg

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
)

// The kernels for dense columns give the bits of the portable code.
func TestColumnKernels(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for n := 1; n < 200; n++ {
		x, columns := make([]float64, n), make([][]float32, 1+r.IntN(ColumnGroup))
		for i := range x {
			x[i] = r.NormFloat64() * float64(r.IntN(3))
			for j := range columns {
				columns[j] = append(columns[j], r.Float32())
			}
		}
		if n%5 == 0 {
			x[r.IntN(n)] = []float64{math.NaN(), math.Inf(-1)}[n%2]
		}
		results := func() string {
			rest, high, low, singles := make([]float64, n), make([]float64, n), make([]float64, n), make([]float32, n)
			least, most := Bounds(x)
			sum, remains := CutHigh(rest, x, 4096)
			SplitSquares(high, low, x)
			Standardize(singles, x, float64(n%2)/3, 1.7)
			AddColumns(high, columns, []float32{0.1, -3, 7.7, 0.3})
			return fmt.Sprint(least, most, sum, remains, rest, high, low, singles,
				DotColumns(x, columns, false), DotColumns(x, columns, true))
		}
		got := results()
		portably(func() {
			if want := results(); got != want {
				t.Fatalf("%d rows give\n%s, want\n%s", n, got, want)
			}
		})
	}
}
