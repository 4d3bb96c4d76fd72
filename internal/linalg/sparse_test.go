package linalg

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// Sparse kernels go over a row 8 nonzeros at a time, up to a column that there is none of.
func TestWideSparseKernelsGiveTheBitsOfPortableOnes(t *testing.T) {
	if !useSIMD {
		t.Skip("the portable kernels are the only ones here")
	}
	const columns = 50
	rng := rand.New(rand.NewPCG(13, 14))
	for n := range 68 {
		for bad := -1; bad < n; bad++ {
			index, values, weights := make([]uint32, n), make([]float32, n), make([]float32, columns)
			for i := range values {
				index[i], values[i] = rng.Uint32N(columns), hostile(rng)
			}
			for i := range weights {
				weights[i] = hostile(rng)
			}
			if bad >= 0 {
				index[bad] = columns + rng.Uint32()>>uint(rng.IntN(32))%(math.MaxUint32-columns)
			}
			run := func() (sums [3 * columns]float64, panicked int) {
				for i, f := range []func(){
					func() { sums[0] = GatherDot(index, values, weights) },
					func() { ScatterAxpy(sums[columns:2*columns], index, values, 0.7) },
					func() { ScatterSquares(sums[2*columns:], index, values, 0.7) },
				} {
					func() {
						defer func() {
							if recover() != nil {
								panicked |= 1 << i
							}
						}()
						f()
					}()
				}
				return sums, panicked
			}
			sums, panicked := run()
			var want [3 * columns]float64
			portably(func() {
				var wantPanicked int
				if want, wantPanicked = run(); panicked != wantPanicked || (panicked == 7) != (bad >= 0) {
					t.Fatalf("%d nonzeros, number %d in no column: panics %b, portable %b", n, bad, panicked, wantPanicked)
				}
			})
			for i, v := range sums {
				if w := want[i]; math.Float64bits(v) != math.Float64bits(w) && (v == v || w == w) {
					t.Fatalf("%d nonzeros, number %d in no column: sum %d is %v, portable %v", n, bad, i, v, w)
				}
			}
		}
	}
}

// The last values of a row go other ways to the same sums.
func TestScatterOuter(t *testing.T) {
	rng := rand.New(rand.NewPCG(17, 18))
	for _, n := range []int{0, 1, 4, 7, 14, 73} {
		columns := n + 5
		index, values := make([]uint32, n), make([]float32, n)
		for i, column := range rng.Perm(columns)[:n] {
			index[i], values[i] = uint32(column), rng.Float32()
		}
		got, want := make([]float64, columns*columns), make([]float64, columns*columns)
		for range 2 {
			ScatterOuter(got, columns, index, values, 0.7)
			for j := range index {
				for k := j; k < n; k++ {
					want[int(index[j])*columns+int(index[k])] += float64(float64(0.7*float64(values[j])) * float64(values[k]))
				}
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%d values: %v, want %v", n, got, want)
		}
	}
}

// The columns of a row differ here.
func TestWideScatterScaledGivesTheBitsOfThePortableOne(t *testing.T) {
	if !useSIMD {
		t.Skip("the portable kernels are the only ones here")
	}
	rng := rand.New(rand.NewPCG(15, 16))
	for n := range 68 {
		for round := range 20 {
			o := drawOperands(rng, 100, 0)
			values := o.f[3][:n]
			index := make([]uint32, n)
			for i, column := range rng.Perm(100)[:n] {
				index[i] = uint32(column)
			}
			if n > 0 && round == 0 {
				index[rng.IntN(n)] = 100 // of no column
			}
			step := func(o operands) (panicked bool) {
				state := make([]ScaledWeight, 100)
				for i := range state {
					state[i] = ScaledWeight{Weight: o.f[0][i], Squares: o.f[1][i], Scale: o.f[2][i]}
				}
				defer func() {
					panicked = recover() != nil
					for i, s := range state {
						o.f[0][i], o.f[1][i], o.f[2][i] = s.Weight, s.Squares, s.Scale
					}
				}()
				if round > 0 {
					if got, want := ScaledDot(index, values, state), GatherDot(index, values, o.f[0]); got != want && (got == got || want == want) {
						t.Errorf("%d nonzeros: dot product %v, want %v", n, got, want)
					}
				}
				ScatterScaled(state, index, values, 0.3, 0.5, 1e-30)
				return false
			}
			p, panicked, want := o.clone(), false, n > 0 && round == 0
			portably(func() { panicked = step(p) })
			if got := step(o); got != want || panicked != want {
				t.Fatalf("%d nonzeros: panics %v, portable %v, want %v", n, got, panicked, want)
			}
			if diff := o.differs(p); diff != "" {
				t.Fatalf("%d nonzeros: %s", n, diff)
			}
		}
	}
}

func TestMaxMagnitudes(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	index, values, want := make([]uint32, 403), make([]float32, 403), make([]uint32, 9)
	want[4] = math.MaxInt32
	got, portable := slices.Clone(want), slices.Clone(want)
	for j := range index {
		index[j], values[j] = rng.Uint32N(9), float32(rng.NormFloat64())
		want[index[j]] = max(want[index[j]], math.Float32bits(max(values[j], -values[j])))
	}
	MaxMagnitudes(got, index, values)
	portably(func() { MaxMagnitudes(portable, index, values) })
	if !slices.Equal(got, want) || !slices.Equal(portable, want) {
		t.Errorf("%x, portable %x, want %x", got, portable, want)
	}
}

func TestLogisticDerivativesHasTheBitsOfItsParts(t *testing.T) {
	for _, margin := range []float64{-800, -30, -0.3, math.Copysign(0, -1), 0, 1e-9, 2.5, 40, math.Inf(1)} {
		for _, positive := range []bool{false, true} {
			loss, gradient := Logistic(margin, positive)
			p := Sigmoid(margin)
			if l, g, c := LogisticDerivatives(margin, positive); l != loss || g != gradient || c != float64(p*(1-p)) {
				t.Errorf("margin %v, positive %v: %v, %v, %v", margin, positive, l, g, c)
			}
		}
	}
}

func BenchmarkScatterAxpy(b *testing.B) {
	rng := rand.New(rand.NewPCG(7, 8))
	index, values := sparseRow(rng, 64, 1<<14)
	sums := make([]float64, 1<<14)
	for b.Loop() {
		ScatterAxpy(sums, index, values, 0.3)
	}
}
