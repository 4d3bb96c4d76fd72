package linalg

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// drawMatrix returns normal float64s.
func drawMatrix(rng *rand.Rand, n int) []float64 {
	m := make([]float64, n)
	for i := range m {
		m[i] = rng.NormFloat64()
	}
	return m
}

// TestPanels compares products of many shapes with triple loops, and the kernels
// with the portable ones, which must have the same bits.
func TestPanels(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		rows, m, n := rng.IntN(40), rng.IntN(30), 1+rng.IntN(36)
		stride := m + rng.IntN(5)
		a := drawMatrix(rng, max(rows*stride, 1))
		s := Singles(a)
		if rng.IntN(2) == 0 {
			a = Doubles(s)
		}
		b, h, sum := drawMatrix(rng, rows*n), drawMatrix(rng, m*n), drawMatrix(rng, m*n)
		for name, product := range map[string]func(sum, b []float64){
			"float32": func(sum, b []float64) {
				AddMulTransposed(sum, s, stride, m, b, n)
				AddMul(b, s, stride, m, h, n)
			},
			"float64": func(sum, b []float64) {
				AddMulTransposed(sum, a, stride, m, b, n)
				AddMul(b, a, stride, m, h, n)
			},
		} {
			gotSum, gotB := slices.Clone(sum), slices.Clone(b)
			product(gotSum, gotB)
			portSum, portB := slices.Clone(sum), slices.Clone(b)
			portably(func() { product(portSum, portB) })
			if !slices.Equal(gotSum, portSum) || !slices.Equal(gotB, portB) {
				t.Fatalf("%s, %d rows, %d×%d, stride %d: other bits than the portable products", name, rows, m, n, stride)
			}
			from := a
			if name == "float32" {
				from = Doubles(s)
			}
			for i := range m {
				for j := range n {
					want := sum[i*n+j]
					for r := range rows {
						want += from[r*stride+i] * b[r*n+j]
					}
					near(t, "AddMulTransposed", gotSum[i*n+j], want)
				}
			}
			for r := range rows {
				for j := range n {
					want := b[r*n+j]
					for i := range m {
						want += from[r*stride+i] * h[i*n+j]
					}
					near(t, "AddMul", gotB[r*n+j], want)
				}
			}
		}
	}
}

func near(t *testing.T, what string, got, want float64) {
	t.Helper()
	if math.Abs(got-want) > 1e-12*(1+math.Abs(want))*10 {
		t.Fatalf("%s: %v, want %v", what, got, want)
	}
}

// TestRowsTwins compares AddRows and ScatterRows with the portable ones for
// each width.
func TestRowsTwins(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	for width := 1; width < 140; width++ {
		index, values := []uint32{4, 0, 9, 4}, Singles(drawMatrix(rng, 4))
		matrix, sums := Singles(drawMatrix(rng, 10*width)), drawMatrix(rng, width)
		big, row := drawMatrix(rng, 10*width), drawMatrix(rng, width)
		s1, s2, b1, b2 := slices.Clone(sums), slices.Clone(sums), slices.Clone(big), slices.Clone(big)
		AddRows(s1, index, values, matrix)
		ScatterRows(b1, index, values, row)
		portably(func() {
			AddRows(s2, index, values, matrix)
			ScatterRows(b2, index, values, row)
		})
		if !slices.Equal(s1, s2) || !slices.Equal(b1, b2) {
			t.Errorf("width %d: other bits than the portable kernels", width)
		}
	}
}

// TestAddProductOfSomeRows begins behind the first row, and includes an empty one.
func TestAddProductOfSomeRows(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	rows := NewRows([]uint32{0, 1, 5, 5, 7}, []uint32{3, 0, 4, 8, 9, 4, 9}, Singles(drawMatrix(rng, 7)))
	for width := 1; width < 40; width++ {
		matrix, got := Singles(drawMatrix(rng, 10*width)), drawMatrix(rng, 3*width)
		want := slices.Clone(got)
		rows.AddProduct(got, 1, 4, matrix, width)
		portably(func() { rows.AddProduct(want, 1, 4, matrix, width) })
		if !slices.Equal(got, want) {
			t.Errorf("width %d: other bits than the portable kernel", width)
		}
	}
}

func TestAddTransposedProduct(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	offsets, index, values := []uint32{0, 1, 1, 5, 7}, []uint32{3, 0, 4, 8, 9, 4, 9}, Singles(drawMatrix(rng, 7))
	rows := NewRows(offsets, index, values)
	for _, width := range []int{3, 8, 16, 20, 48} {
		matrix, got := Singles(drawMatrix(rng, rows.Len()*width)), drawMatrix(rng, 10*width)
		want := slices.Clone(got)
		rows.AddTransposedProduct(got, matrix, width)
		for i := range rows.Len() {
			for j := offsets[i]; j < offsets[i+1]; j++ {
				for k := range width {
					want[int(index[j])*width+k] += product(values[j], matrix[i*width+k])
				}
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("width %d: other bits than the loop", width)
		}
	}
}

func TestMultiplyDoubles(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	for n := range 20 {
		got, x, y := drawMatrix(rng, n), drawMatrix(rng, n), drawMatrix(rng, n)
		MultiplyDoubles(got, x, y)
		for i := range got {
			if got[i] != x[i]*y[i] {
				t.Errorf("element %d of %d is %v, want %v", i, n, got[i], x[i]*y[i])
			}
		}
	}
}

func BenchmarkPanels(b *testing.B) {
	rng := rand.New(rand.NewPCG(5, 6))
	const rows, m, n, stride = 256, 240, 16, 268
	a, h, sum, w := Singles(drawMatrix(rng, rows*stride)), drawMatrix(rng, m*n), make([]float64, m*n), drawMatrix(rng, rows*n)
	flops := float64(2 * rows * m * n)
	b.Run("AddMulTransposed", func(b *testing.B) {
		for b.Loop() {
			AddMulTransposed(sum, a, stride, m, w, n)
		}
		b.ReportMetric(flops*float64(b.N)/b.Elapsed().Seconds()/1e9, "GFLOP/s")
	})
	b.Run("AddMul", func(b *testing.B) {
		for b.Loop() {
			AddMul(w, a, stride, m, h, n)
			w[0] = 1
		}
		b.ReportMetric(flops*float64(b.N)/b.Elapsed().Seconds()/1e9, "GFLOP/s")
	})
}

// BenchmarkRows is a product of a sparse matrix like tf-idf and a panel, and of its
// transpose.
func BenchmarkRows(b *testing.B) {
	rng := rand.New(rand.NewPCG(7, 8))
	const d, n, nonzeros = 21217, 16, 82
	matrix, out, y := Singles(drawMatrix(rng, d*n)), make([]float64, d*n), make([]float64, n)
	var rows [][]uint32
	for range 2000 {
		row := make([]uint32, nonzeros)
		for j := range row {
			row[j] = uint32(float64(d) * math.Pow(rng.Float64(), 3))
		}
		slices.Sort(row)
		rows = append(rows, row)
	}
	values := Singles(drawMatrix(rng, nonzeros))
	flops := float64(2 * len(rows) * nonzeros * n)
	b.Run("AddRows", func(b *testing.B) {
		for b.Loop() {
			for _, r := range rows {
				AddRows(y, r, values, matrix)
			}
		}
		b.ReportMetric(flops*float64(b.N)/b.Elapsed().Seconds()/1e9, "GFLOP/s")
	})
	b.Run("ScatterRows", func(b *testing.B) {
		for b.Loop() {
			for _, r := range rows {
				ScatterRows(out, r, values, y)
			}
		}
		b.ReportMetric(flops*float64(b.N)/b.Elapsed().Seconds()/1e9, "GFLOP/s")
	})
}

// BenchmarkAddTransposed100k has Zipf's law over 100,000 columns, whose matrices exceed the cache of a core.
func BenchmarkAddTransposed100k(b *testing.B) {
	rng := rand.New(rand.NewPCG(7, 8))
	const d, n, nonzeros = 100_000, 16, 1 << 21
	offsets, index := []uint32{0}, make([]uint32, nonzeros)
	for j := range index {
		index[j] = uint32(10*math.Pow(d/10, rng.Float64())) * 7919 % d
		if j%25 == 0 && rng.IntN(3) == 0 {
			offsets = append(offsets, uint32(j))
		}
	}
	rows := NewRows(offsets, index, Singles(drawMatrix(rng, nonzeros)))
	matrix, sum := Singles(drawMatrix(rng, rows.Len()*n)), make([]float64, d*n)
	for b.Loop() {
		rows.AddTransposedProduct(sum, matrix, n)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/nonzeros, "ns/nonzero")
}

// TestConversions: the kernels round as Go does, at every length.
func TestConversions(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	special := []float64{0, math.Copysign(0, -1), math.Inf(1), math.Inf(-1), 1e-46, -1e-42, 1e39, 1 + 0x1p-24, 1 + 0x3p-24, math.MaxFloat32 * (1 + 0x1p-25)}
	for n := range 40 {
		x := append(slices.Clone(special), drawMatrix(rng, n)...)[:n]
		single := Singles(x)
		double := Doubles(single)
		for i, v := range x {
			if math.Float32bits(single[i]) != math.Float32bits(float32(v)) || math.Float64bits(double[i]) != math.Float64bits(float64(float32(v))) {
				t.Fatalf("element %d of %d: %v is %v and %v", i, n, v, single[i], double[i])
			}
		}
	}
}
