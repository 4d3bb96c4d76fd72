package linalg_test

import (
	"math/rand/v2"
	"runtime"
	"testing"

	"parley/internal/linalg"
	"parley/internal/linalg/gemm"
	"parley/internal/linalg/topicmath"
)

// BenchmarkKernels calls the kernels that take most of the time of default jobs. experiments/neon counts its instructions.
func BenchmarkKernels(b *testing.B) {
	for _, c := range append(linalgCalls(), topicCalls()...) {
		b.Run(c.name, func(b *testing.B) {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			for b.Loop() {
				traceMark()
				c.run()
				traceMark()
			}
			b.ReportMetric(float64(c.elements), "elements/op")
		})
	}
}

// traceMark shows in a trace of instructions where a call begins and ends.
//
//go:noinline
func traceMark() {}

type kernelCall struct {
	name     string
	elements int // of a vector, or the multiplications of a product
	run      func()
}

func uniform[T float32 | float64](n int) []T {
	rng, x := rand.New(rand.NewPCG(1, 2)), make([]T, n)
	for i := range x {
		x[i] = T(rng.Float64())
	}
	return x
}

// sparseRow has n nonzeros, in the columns 0 to n-1.
func sparseRow(n int) (index []uint32, values []float32) {
	for i := range uint32(n) {
		index = append(index, i)
	}
	return index, uniform[float32](n)
}

func linalgCalls() []kernelCall {
	const n = 1024
	x, y, x64, y64 := uniform[float32](n), uniform[float32](n), uniform[float64](n), uniform[float64](n)
	index, values := sparseRow(39)
	touched, _ := sparseRow(n)
	rows := linalg.NewRows([]uint32{0, 39}, index, values)
	step := linalg.NewAdamStep(linalg.GradientScale{Scale: 1}, 0.01, 0.9, 0.999, 1e-8, 1)
	return []kernelCall{
		{"Rows.AddProduct/39x3", 39 * 3, func() { rows.AddProduct(y64[:3], 0, 1, x, 3) }},
		{"Rows.AddProduct/39x16", 39 * 16, func() { rows.AddProduct(y64[:16], 0, 1, x, 16) }},
		{"ScatterRows/39x3", 39 * 3, func() { linalg.ScatterRows(y64, index, values, x64[:3]) }},
		{"ScatterRows/39x16", 39 * 16, func() { linalg.ScatterRows(y64, index, values, x64[:16]) }},
		{"Dot/1024", n, func() { linalg.Dot(x64, y64) }},
		{"DotSingles/1024", n, func() { linalg.DotSingles(x, y) }},
		{"Axpy/1024", n, func() { linalg.Axpy(y, x, x, 0.5) }},
		{"AddTo/1024", n, func() { linalg.AddTo(y, x) }},
		{"Finite/1024", n, func() { linalg.Finite(x) }},
		{"Adam/1024", n, func() { linalg.Adam([3][]float32{y, y, y}, [3][]float32{x, x, x}, x, touched, step) }},
		{"AddMul/float64/16x64x16", 16 * n, func() { linalg.AddMul(y64[:256], x64, 64, 64, x64, 16) }},
		{"AddMulTransposed/float32/16x64x16", 16 * n, func() { linalg.AddMulTransposed(y64[:256], x, 16, 16, x64, 16) }},
		{"AddMulSingles/64x16x16", 16 * n, func() { linalg.AddMulSingles(y, x, 16, x[:256], 16) }},
		{"MulTransposedSingles/16x64x16", 16 * n, func() { linalg.MulTransposedSingles(y[:256], x, 16, x, 16) }},
		{"gemm.Float32/32x32x32", 32 * n, func() { gemm.Float32(gemm.AsIs, gemm.AsIs, 32, 32, 32, x, 32, x, 32, y, 32) }},
	}
}

func topicCalls() []kernelCall {
	const terms, topics, n = 40, 48, 40 * 48
	table, out, theta, sums := uniform[float32](n+8), uniform[float32](n+8), uniform[float32](topics), uniform[float32](topics)
	index, counts := sparseRow(terms)
	var doc topicmath.Terms
	doc.Set(index, counts, topics)
	var some topicmath.Selection
	some.Set(theta, theta, 0.75)
	squares, weights := topicmath.NewLeastSquares(uniform[float64](20*20), 20, 20), make([]float32, terms)
	room := make(topicmath.SparseRows, 0, n)
	return []kernelCall{
		{"Expect/40x48", n, func() { doc.Expect(sums, table, theta, 0.01) }},
		{"Gather/40x48", n, func() { doc.Gather(sums, table) }},
		{"Scatter/40x48", n, func() { doc.Scatter(out, theta) }},
		{"Assign/40x48", n, func() { topicmath.Assign(out[:n], sums, weights, table[:n], counts, theta) }},
		{"Pack/40x48", terms * len(some.Topics), func() { some.Pack(out, table, &doc, terms, 0.01) }},
		{"Unpack/40x48", terms * len(some.Topics), func() { some.Unpack(out, table, &doc, terms, 1) }},
		{"Blend/1920", n, func() { topicmath.Blend(out[:n], table[:n], table[:n], 0.5, 0.5) }},
		{"AppendRounded/48", topics, func() {
			rows := room
			rows.AppendRounded(theta, topicmath.Rounding{Scale: 1, Least: 2})
		}},
		{"Sweep/20x20x64", 20 * 20 * 64, func() { squares.Sweep(out[:20*64], table[:20*64]) }},
	}
}
