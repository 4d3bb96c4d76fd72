package linalg

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// factorRow is a sparse row and the parameters of a factorization machine.
type factorRow struct {
	index              []uint32
	values, parameters []float32
	squares, sums      []float32
	gradient           float32
	rank, nonzeros     int
	pairs, linear      float64
	factorSquares      []float32
	gradientSum        []float32
}

func drawFactorRow(rng *rand.Rand, rank, nonzeros int) *factorRow {
	const columns = 40
	r := &factorRow{rank: rank, nonzeros: nonzeros, gradient: float32(rng.NormFloat64()), sums: make([]float32, rank), factorSquares: make([]float32, rank)}
	for _, c := range rng.Perm(columns)[:nonzeros] {
		r.index, r.values = append(r.index, uint32(c)), append(r.values, float32(rng.NormFloat64()))
	}
	for range columns * (1 + rank) {
		r.parameters, r.squares = append(r.parameters, float32(rng.NormFloat64())), append(r.squares, rng.Float32())
	}
	r.gradientSum = make([]float32, len(r.parameters))
	return r
}

func (r *factorRow) clone() *factorRow {
	c := *r
	c.parameters, c.squares, c.sums = slices.Clone(r.parameters), slices.Clone(r.squares), slices.Clone(r.sums)
	c.factorSquares, c.gradientSum = slices.Clone(r.factorSquares), slices.Clone(r.gradientSum)
	return &c
}

func (r *factorRow) all() {
	r.linear = FactorSums(r.sums, r.factorSquares, r.index, r.values, r.parameters)
	r.pairs = Pairs(r.sums, r.factorSquares)
	FactorsGradient(r.gradientSum, r.parameters, r.index, r.values, r.sums, r.gradient)
	FactorsSGD(r.parameters, r.index, r.values, r.sums, r.gradient, 0.1)
	FactorsAdaGrad(r.parameters, r.squares, r.index, r.values, r.sums, r.gradient, 0.1, 1e-8)
}

func TestFactorKernelsGiveTheBitsOfPortableOnes(t *testing.T) {
	if !useSIMD {
		t.Skip("the portable kernels are the only ones here")
	}
	rng := rand.New(rand.NewPCG(4, 4))
	for rank := 1; rank < 35; rank++ {
		for nonzeros := range 12 {
			r := drawFactorRow(rng, rank, nonzeros)
			p := r.clone()
			r.all()
			portably(p.all)
			if r.linear != p.linear || r.pairs != p.pairs || !slices.Equal(r.parameters, p.parameters) || !slices.Equal(r.squares, p.squares) {
				t.Fatalf("rank %d, %d nonzeros: other bits", rank, nonzeros)
			}
		}
	}
}

// TestPairs: the formula of linear time equals the double sum that it stands for.
func TestPairs(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 5))
	for _, rank := range []int{1, 3, 8, 17} {
		r := drawFactorRow(rng, rank, 9)
		linear, pairs, size := 0.0, 0.0, 0.0
		for a, i := range r.index {
			linear += float64(r.values[a]) * float64(r.parameters[int(i)*(1+rank)])
			for b, j := range r.index[:a] {
				for k := 1; k <= rank; k++ {
					p := float64(r.parameters[int(i)*(1+rank)+k]) * float64(r.parameters[int(j)*(1+rank)+k]) * float64(r.values[a]) * float64(r.values[b])
					pairs, size = pairs+p, size+math.Abs(p)
				}
			}
		}
		got := FactorSums(r.sums, r.factorSquares, r.index, r.values, r.parameters)
		if math.Abs(got-linear) > 1e-9 || math.Abs(Pairs(r.sums, r.factorSquares)-pairs) > 1e-6*size {
			t.Errorf("rank %d: %v and %v, want %v and %v", rank, got, Pairs(r.sums, r.factorSquares), linear, pairs)
		}
	}
}

// TestFactorsOutsideOfTheParameters: assembly must not write where Go would have refused.
func TestFactorsOutsideOfTheParameters(t *testing.T) {
	r := drawFactorRow(rand.New(rand.NewPCG(6, 6)), 8, 3)
	r.index[1] = 40
	for name, kernel := range map[string]func(){
		"sums":    func() { FactorSums(r.sums, r.factorSquares, r.index, r.values, r.parameters) },
		"sgd":     func() { FactorsSGD(r.parameters, r.index, r.values, r.sums, 1, 1) },
		"adagrad": func() { FactorsAdaGrad(r.parameters, r.squares, r.index, r.values, r.sums, 1, 1, 1) },
	} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s: no panic", name)
				}
			}()
			kernel()
		}()
	}
}

func BenchmarkFactors(b *testing.B) {
	r := drawFactorRow(rand.New(rand.NewPCG(7, 7)), 8, 39)
	b.Run("sums/rank=8/nonzeros=39", func(b *testing.B) {
		for b.Loop() {
			FactorSums(r.sums, r.factorSquares, r.index, r.values, r.parameters)
		}
	})
	b.Run("adagrad/rank=8/nonzeros=39", func(b *testing.B) {
		for b.Loop() {
			FactorsAdaGrad(r.parameters, r.squares, r.index, r.values, r.sums, 1e-3, 0.05, 1e-8)
		}
	})
}

// The derivatives are those of the double sum over pairs, and the kernel gives the bits of the portable code.
func TestFactorDerivatives(t *testing.T) {
	rng := rand.New(rand.NewPCG(6, 6))
	for rank := 1; rank < 20; rank++ {
		r := drawFactorRow(rng, rank, rank%7)
		FactorSums(r.sums, r.factorSquares, r.index, r.values, r.parameters)
		n, width := len(r.parameters), 1+rank
		derive := func() []float64 {
			sums := make([]float64, 2*n)
			for _, diagonal := range [][]float64{sums[n:], nil, sums[n:]} {
				f := FactorDerivatives{sums[:n], diagonal, r.parameters, width}
				f.Add(1, r.index, r.values, r.sums, 0.3, 0.7)
			}
			return sums
		}
		got, want := derive(), make([]float64, n)
		portably(func() {
			if !slices.Equal(got, derive()) {
				t.Errorf("rank %d: other bits", rank)
			}
		})
		for a, i := range r.index {
			for b, j := range r.index {
				for k := 1; k <= rank && a != b; k++ {
					want[int(i)*width+k] += float64(r.values[a] * r.values[b] * r.parameters[int(j)*width+k])
				}
			}
		}
		for i, d := range want {
			if math.Abs(got[i]-3*0.3*d) > 1e-4 || math.Abs(got[n+i]-2*0.7*d*d) > 1e-3 {
				t.Fatalf("rank %d, parameter %d: sums %v and %v for the derivative %v", rank, i, got[i], got[n+i], d)
			}
		}
	}
}
