package gemm

import (
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"testing"
)

// naive is the loop of the package's comment.
func naive(opA, opB Op, m, n, k int, a []float32, lda int, b []float32, ldb int, c []float32, ldc int) {
	at := func(op Op, x []float32, stride, i, j int) float32 {
		if op == Transposed {
			i, j = j, i
		}
		return x[i*stride+j]
	}
	for i := range m {
		for j := range n {
			x := float32(0)
			for p := range k {
				x += float32(at(opA, a, lda, i, p) * at(opB, b, ldb, p, j))
			}
			c[i*ldc+j] = x
		}
	}
}

// numbers are of all magnitudes, with some that overflow, vanish, or cancel.
func numbers(r *rand.Rand, n int, wild bool) []float32 {
	x := make([]float32, n)
	for i := range x {
		x[i] = float32(r.NormFloat64())
		if wild {
			x[i] = float32(math.Ldexp(r.NormFloat64(), r.IntN(120)-60))
			if r.IntN(20) == 0 {
				x[i] = 0
			}
		}
	}
	return x
}

// same compares with ==, but for NaN.
func same(a, b []float32) bool {
	for i := range a {
		if a[i] != b[i] && (a[i] == a[i] || b[i] == b[i]) {
			return false
		}
	}
	return true
}

// TestNaive compares each kernel with the naive loop, to the bit.
func TestNaive(t *testing.T) {
	trials := 300
	if testing.Short() {
		trials = 60
	}
	sizes := []int{0, 1, 2, 3, 5, 6, 7, 12, 13, 16, 23, 24, 25, 31, 32, 33, 47, 64, 65, 100, 255, 256, 257, 300}
	for name, kernel := range singleKernels() {
		r := rand.New(rand.NewPCG(1, 2))
		for trial := range trials {
			m, n, k := sizes[r.IntN(20)], sizes[r.IntN(20)], sizes[r.IntN(len(sizes))]
			opA, opB := Op(r.IntN(2) == 1), Op(r.IntN(2) == 1)
			lda, ldb, ldc := k+r.IntN(3), n+r.IntN(3), n+r.IntN(3)
			if opA {
				lda = m + r.IntN(3)
			}
			if opB {
				ldb = k + r.IntN(3)
			}
			wild := trial%3 == 0
			a, b := numbers(r, max(m, k)*lda+lda, wild), numbers(r, max(n, k)*ldb+ldb, wild)
			want := numbers(r, m*ldc+ldc, wild)
			got := append([]float32(nil), want...)
			naive(opA, opB, m, n, k, a, lda, b, ldb, want, ldc)
			multiply(kernel, opA, opB, m, n, k, a, lda, b, ldb, got, ldc)
			if !same(want, got) {
				t.Fatalf("%s, trial %d: %v×%v, m=%d n=%d k=%d differs from the naive loop", name, trial, opA, opB, m, n, k)
			}
		}
	}
}

// TestCores multiplies matrices of several blocks with one core and with more.
func TestCores(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	m, n, k := 70, packedFloats/300+52, 300
	a, b := numbers(r, m*k, true), numbers(r, k*n, true)
	var results [][]float32
	for _, cores := range []int{1, 2, 5} {
		before := runtime.GOMAXPROCS(cores)
		c := make([]float32, m*n)
		Float32(AsIs, Transposed, m, n, k, a, k, b, k, c, n)
		runtime.GOMAXPROCS(before)
		results = append(results, c)
	}
	want := make([]float32, m*n)
	if naive(AsIs, Transposed, m, n, k, a, k, b, k, want, n); !same(results[0], want) {
		t.Error("the product differs from the naive loop")
	}
	if !same(results[0], results[1]) || !same(results[0], results[2]) {
		t.Error("the product hangs on the number of cores")
	}
}

// TestBetaZero looks for what c held in a product that must not.
func TestBetaZero(t *testing.T) {
	c := []float32{float32(math.NaN())}
	Float32(AsIs, AsIs, 1, 1, 1, []float32{2}, 1, []float32{3}, 1, c, 1)
	if c[0] != 6 {
		t.Error(c)
	}
}

func TestOutside(t *testing.T) {
	defer func() {
		if recover() != badLength {
			t.Error("a matrix that is larger than its slice passes")
		}
	}()
	Float32(AsIs, AsIs, 2, 2, 2, make([]float32, 3), 2, make([]float32, 4), 2, make([]float32, 4), 2)
}

// BenchmarkSquare and BenchmarkLayer report what each kernel does, on as many cores
// as -cpu says.
func BenchmarkSquare(b *testing.B) {
	for name, kernel := range singleKernels() {
		benchmark(b, fmt.Sprintf("float32/1024/%s", name), kernel, AsIs, AsIs, 1024, 1024, 1024)
	}
}

// BenchmarkLayer is the largest layer of a small net, forward and its gradient.
func BenchmarkLayer(b *testing.B) {
	for name, kernel := range singleKernels() {
		benchmark(b, "forward/128x784x128/"+name, kernel, AsIs, Transposed, 128, 128, 784)
		benchmark(b, "gradient/128x784x128/"+name, kernel, Transposed, AsIs, 128, 784, 128)
	}
}

func benchmark(b *testing.B, name string, kernel *kernel, opA, opB Op, m, n, k int) {
	b.Run(name, func(b *testing.B) {
		r := rand.New(rand.NewPCG(5, 6))
		x, y, c := numbers(r, m*k, false), numbers(r, k*n, false), make([]float32, m*n)
		lda, ldb := k, n
		if opA {
			lda = m
		}
		if opB {
			ldb = k
		}
		for b.Loop() {
			multiply(kernel, opA, opB, m, n, k, x, lda, y, ldb, c, n)
		}
		b.ReportMetric(2*float64(m)*float64(n)*float64(k)*float64(b.N)/float64(b.Elapsed().Nanoseconds()), "GFLOP/s")
	})
}
