package linalg

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// curvatureOf returns what AddCurvature makes of some rows, and the sums and the matrix that
// it stands for.
func curvatureOf(rng *rand.Rand, rank, rows int) (sums []float64, gradient, matrix []float64) {
	const stride = 50
	width := 1 + rank
	sums, gradient, matrix = make([]float64, (3+rank/2)*stride), make([]float64, width), make([]float64, width*width)
	for range rows {
		h := make([]float64, width)
		for f := range h {
			h[f] = rng.NormFloat64()
		}
		slope, curve := rng.NormFloat64(), rng.Float64()
		AddCurvature(sums, stride, h[0], slices.Concat(h[1:], h[1:]), slope, curve)
		for i, x := range h {
			gradient[i] += slope * x
			for j, y := range h {
				matrix[i*width+j] += curve * x * y
			}
		}
	}
	return sums, gradient, matrix
}

// TestCurvature: the diagonals hold the symmetric matrix, and a system with it is solved.
func TestCurvature(t *testing.T) {
	rng := rand.New(rand.NewPCG(7, 8))
	for rank := 1; rank < 20; rank++ {
		width := 1 + rank
		sums, gradient, matrix := curvatureOf(rng, rank, 30)
		least := make([]float64, width)
		a := make([]float64, width*width)
		Curvature(a, width, Singles(sums[50:]), 50, 2)
		for i := range width {
			least[i] = 0.5
			a[i*width+i] += least[i]
			matrix[i*width+i] += least[i] / 2
			if math.Abs(sums[i]-gradient[i]) > 1e-9 {
				t.Fatalf("rank %d: gradient %v, want %v", rank, sums[:width], gradient)
			}
		}
		for i := range width {
			for j := range i + 1 {
				if want := 2 * matrix[i*width+j]; math.Abs(a[i*width+j]-want) > 1e-5*(1+math.Abs(want)) {
					t.Fatalf("rank %d: element %d, %d is %v, want %v", rank, i, j, a[i*width+j], want)
				}
			}
		}
		x := slices.Clone(gradient)
		Factor(a, width, least)
		SolveFactor(a, x)
		SolveTransposed(a, x)
		for i := range width {
			sum := 0.0
			for j, v := range x {
				sum += 2 * matrix[i*width+j] * v
			}
			if math.Abs(sum-gradient[i]) > 1e-3 {
				t.Fatalf("rank %d: row %d times the solution is %v, want %v", rank, i, sum, gradient[i])
			}
		}
	}
}

// TestFactorHoldsOn: rounding cannot make a matrix indefinite.
func TestFactorHoldsOn(t *testing.T) {
	a := []float64{1, 0, 1 + 1e-9, 1}
	Factor(a, 2, []float64{0.25, 0.25})
	if a[3] != 0.5 {
		t.Errorf("%v", a)
	}
}

func TestCurvatureKernelGivesTheBitsOfThePortableOne(t *testing.T) {
	if !useSIMD {
		t.Skip("the portable kernels are the only ones here")
	}
	for rank := 1; rank < 35; rank++ {
		sums, _, _ := curvatureOf(rand.New(rand.NewPCG(1, uint64(rank))), rank, 3)
		var twin []float64
		portably(func() { twin, _, _ = curvatureOf(rand.New(rand.NewPCG(1, uint64(rank))), rank, 3) })
		if !slices.Equal(sums, twin) {
			t.Fatalf("rank %d: other bits", rank)
		}
	}
}

// TestRotation: a matrix that was turned is turned back, and directions that nothing is known of
// stay.
func TestRotation(t *testing.T) {
	rng := rand.New(rand.NewPCG(9, 1))
	const n, rows = 5, 40
	y, turn := make([]float64, rows*n), make([]float64, n*n)
	for i := range turn {
		turn[i] = rng.NormFloat64()
	}
	Rotation(turn, n)
	for i := range y {
		y[i] = rng.NormFloat64()
	}
	x, products := make([]float64, rows*n), make([]float64, n*n)
	for r := range rows { // x = y·turnᵀ, so x·turn = y
		for i := range n {
			x[r*n+i] = Dot(y[r*n:(r+1)*n], turn[i*n:(i+1)*n])
		}
		for i := range n {
			AddScaled(products[i*n:(i+1)*n], y[r*n:(r+1)*n], x[r*n+i])
		}
	}
	Rotation(products, n)
	for i := range products {
		if math.Abs(products[i]-turn[i]) > 1e-5 {
			t.Fatalf("got %v, want %v", products, turn)
		}
	}
	for _, unknown := range [][]float64{make([]float64, n*n), {3, 0, 0, 0, 0}} {
		a := append(slices.Clone(unknown), make([]float64, n*n-len(unknown))...)
		Rotation(a, n)
		for i := range a {
			if want := float64((i/n - i%n + 1) % 2); i/n == i%n && math.Abs(a[i]-want) > 1e-9 || i/n != i%n && math.Abs(a[i]) > 1e-9 {
				t.Fatalf("of nothing comes %v", a)
			}
		}
	}
}
