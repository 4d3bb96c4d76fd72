package linalg

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// bothPaths runs f with this processor's kernels and with the portable ones.
func bothPaths(f func()) {
	f()
	portably(f)
}

func panics(f func()) (did bool) {
	defer func() { did = recover() != nil }()
	f()
	return false
}

// TestMulRows compares each width with the formula, and checks that the gaps between rows keep their values.
func TestMulRows(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	rows := SparseRows{N: 3, Step: 2, Bounds: []uint32{0, 3, 4, 4, 4, 6}, Index: []uint32{4, 0, 9, 7, 4, 4}, Values: Singles(drawMatrix(rng, 6))}
	for width := 1; width < 270; width++ {
		matrix, before := Strided{Singles(drawMatrix(rng, 10*width+9)), width + 1}, Singles(drawMatrix(rng, 3*width+6))
		want := slices.Clone(before)
		for i, nonzeros := range [][]int{{0, 1, 2}, {}, {4, 5}} {
			for k := range width {
				sum := float32(0)
				for _, j := range nonzeros {
					sum += float32(rows.Values[j] * matrix.Data[int(rows.Index[j])*matrix.Stride+k])
				}
				want[i*(width+2)+k] = sum
			}
		}
		bothPaths(func() {
			got := Strided{slices.Clone(before), width + 2}
			if MulRows(got, rows, matrix, width); !slices.Equal(got.Data, want) {
				t.Fatalf("%s, width %d: %v, want %v", Kernels(), width, got.Data, want)
			}
			few := rows
			few.Index, few.Values = few.Index[:5], few.Values[:5]
			short := Strided{matrix.Data[:len(matrix.Data)-1], matrix.Stride}
			if !panics(func() { MulRows(got, few, matrix, width) }) || !panics(func() { MulRows(got, rows, short, width) }) {
				t.Fatalf("%s, width %d: reads out of bounds", Kernels(), width)
			}
		})
	}
}

func TestTable(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 6))
	index := []uint32{1029, 1000, 1003, 1004, 1017, 1001, 1020, 1021, 1022, 1009, 1010, 1012, 1013, 1015}
	for w := 1; w < 35; w++ {
		table, packed := Singles(drawMatrix(rng, 30*w)), Singles(drawMatrix(rng, len(index)*w))
		for name, c := range map[string]struct {
			run     func(Table, []float32)
			element func(table, packed *float32)
		}{
			"Gather": {func(x Table, p []float32) { x.Gather(p, index) }, func(x, p *float32) { *p = *x }},
			"Take":   {func(x Table, p []float32) { x.Take(p, index) }, func(x, p *float32) { *p, *x = *x, 0 }},
			"Put":    {func(x Table, p []float32) { x.Put(index, p) }, func(x, p *float32) { *x = *p }},
			"Add":    {func(x Table, p []float32) { x.Add(index, p) }, func(x, p *float32) { *x += *p }},
		} {
			wantTable, wantPacked := slices.Clone(table), slices.Clone(packed)
			for i := range packed {
				c.element(&wantTable[int(index[i/w]-1000)*w+i%w], &wantPacked[i])
			}
			bothPaths(func() {
				x, p := slices.Clone(table), slices.Clone(packed)
				if c.run(Table{x, w, 1000}, p); !slices.Equal(x, wantTable) || !slices.Equal(p, wantPacked) {
					t.Fatalf("%s, %s, width %d: differs from the loop", Kernels(), name, w)
				}
				if !panics(func() { c.run(Table{x[:len(x)-1], w, 1000}, p) }) || !panics(func() { c.run(Table{x, w, 1001}, p) }) {
					t.Fatalf("%s, %s, width %d: takes a row that is out of bounds", Kernels(), name, w)
				}
			})
		}
	}
}

func TestIsSum(t *testing.T) {
	bothPaths(func() {
		for at := range 11 {
			for _, v := range []float64{0, -1e-45, -3, math.Copysign(0, -1), math.Inf(-1), math.NaN()} {
				x, sum := make([]float32, 11), make([]float32, 11)
				x[at] = float32(v)
				if want := BeginSum(sum, x) && math.Float32bits(sum[at]) == math.Float32bits(x[at]); IsSum(x) != want {
					t.Errorf("%s: %v at %d: want %v", Kernels(), v, at, want)
				}
			}
		}
	})
}
