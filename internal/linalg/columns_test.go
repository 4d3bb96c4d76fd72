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
			p := make([]float64, n)
			return fmt.Sprint(Softmax(p, x), p, least, most, sum, remains, rest, high, low, singles,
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

// Both counts end at the first number that fails their test, wherever it is.
func TestLeadingCounts(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	for n := range 40 {
		for at := range n + 1 {
			for _, stop := range []float64{1, 2, 0.125, 2.001, 1e300, math.NaN()} {
				x := make([]float64, n+1)
				for i := range x {
					x[i] = 1 + r.Float64()
				}
				x[at] = stop
				check := func() {
					if a, b := LeadingBetween(x[:n], 1, 2), LeadingWithMoreDecimals(x[:n], 1e3); a != at || b != at {
						t.Fatalf("%v at %d of %d numbers: the counts are %d and %d", stop, at, n, a, b)
					}
				}
				check()
				portably(check)
			}
		}
	}
}
