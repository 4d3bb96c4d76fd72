package lanczos

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/mat"

	"parley/internal/linalg"
)

var (
	firstSeed = flag.Int("first", 0, "the seed of the first matrix of TestDenseSVD")
	matrices  = flag.Int("matrices", 500, "the number of matrices of TestDenseSVD")
	sizeScale = flag.Float64("size", 1, "a factor for the sizes and topics of TestDenseSVD")
)

type generator struct{ *rand.Rand }

func seeded(seed int) generator { return generator{rand.New(rand.NewPCG(uint64(seed), 17))} }

// between returns a number whose logarithm is uniform.
func (g generator) between(lo, hi float64) float64 { return lo * math.Pow(hi/lo, g.Float64()) }

func filled(rows, columns int, f func(i, j int) float64) *mat.Dense {
	a := mat.NewDense(rows, columns, nil)
	a.Apply(func(i, j int, _ float64) float64 { return f(i, j) }, a)
	return a
}

func (g generator) normal(rows, columns int) *mat.Dense {
	return filled(rows, columns, func(_, _ int) float64 { return g.NormFloat64() })
}

// ordinary returns normal numbers or sparse counts.
func (g generator) ordinary(rows, columns int) *mat.Dense {
	if g.IntN(2) == 0 {
		return g.normal(rows, columns)
	}
	return filled(rows, columns, func(_, j int) float64 { return math.Floor(g.ExpFloat64() * (0.3 + 3/float64(1+j))) })
}

// orthonormal returns random orthonormal rows.
func (g generator) orthonormal(rows, columns int) *mat.Dense {
	a := g.normal(rows, columns)
	for i := range rows {
		x := a.RawRowView(i)
		for j := range i {
			floats.AddScaled(x, -floats.Dot(x, a.RawRowView(j)), a.RawRowView(j))
		}
		floats.Scale(1/floats.Norm(x, 2), x)
	}
	return a
}

// withValues returns a matrix with the given singular values and random vectors.
func (g generator) withValues(rows, columns int, value func(i int) float64) *mat.Dense {
	n, a := min(rows, columns), new(mat.Dense)
	v := g.orthonormal(n, columns)
	for i := range n {
		floats.Scale(value(i), v.RawRowView(i))
	}
	a.Mul(g.orthonormal(n, rows).T(), v)
	return a
}

// spread returns a ratio of scales, most often within the range in which lsi must not warn.
func (g generator) spread() float64 {
	if g.IntN(4) == 0 {
		return g.between(1e4, 1e10)
	}
	return g.between(30, 1e4)
}

func (g generator) withLargeRows(a *mat.Dense) *mat.Dense {
	for range 1 + g.IntN(3) {
		floats.Scale(g.spread(), a.RawRowView(g.IntN(a.RawMatrix().Rows)))
	}
	return a
}

var families = []struct {
	name string
	make func(g generator, rows, columns, k int) *mat.Dense
}{
	{"large rows", func(g generator, rows, columns, _ int) *mat.Dense { return g.withLargeRows(g.ordinary(rows, columns)) }},
	{"large columns", func(g generator, rows, columns, _ int) *mat.Dense {
		return mat.DenseCopyOf(g.withLargeRows(mat.DenseCopyOf(g.ordinary(rows, columns).T())).T())
	}},
	{"mixed units", func(g generator, rows, columns, k int) *mat.Dense {
		ratio := g.spread()
		return filled(rows, columns, func(_, j int) float64 {
			return (3 + g.NormFloat64()) * math.Pow(ratio, -min(1.2, float64(j)/float64(k)))
		})
	}},
	{"large mean", func(g generator, rows, columns, _ int) *mat.Dense {
		mean := g.between(10, 3e6)
		return filled(rows, columns, func(_, _ int) float64 { return mean + g.NormFloat64() })
	}},
	{"steep", func(g generator, rows, columns, k int) *mat.Dense {
		ratio := g.spread()
		return g.withValues(rows, columns, func(i int) float64 { return math.Pow(ratio, -float64(i)/float64(k)) })
	}},
	{"clustered", func(g generator, rows, columns, k int) *mat.Dense {
		size, width, step := 2+g.IntN(70), g.between(1e-7, 1e-2), 1+g.between(0.01, 100)
		return g.withValues(rows, columns, func(i int) float64 {
			return math.Pow(step, -float64(i/size)) * (1 + width*g.Float64())
		})
	}},
	{"plateau", func(g generator, rows, columns, k int) *mat.Dense {
		first, size, width, top := g.IntN(k), 10+g.IntN(90), g.between(1e-9, 1e-2), g.between(1.1, 5e3)
		return g.withValues(rows, columns, func(i int) float64 {
			if i < first {
				return g.between(1, top)
			} else if i < first+size {
				return 1 + width*g.Float64()
			}
			return 0.95 * g.Float64()
		})
	}},
	{"one-hot", func(g generator, _, columns, _ int) *mat.Dense {
		distinct, a := int(g.between(1, 30)), mat.NewDense(columns, columns, nil)
		for j := range columns {
			a.Set(j, j, math.Sqrt(float64(1+g.IntN(distinct))))
		}
		return a
	}},
	{"equal blocks", func(g generator, rows, columns, _ int) *mat.Dense {
		n := 2 + g.IntN(8)
		block := g.normal(n, n)
		return filled(rows, columns, func(i, j int) float64 {
			if i/n != j/n {
				return 0
			}
			return block.At(i%n, j%n)
		})
	}},
	{"low rank", func(g generator, rows, columns, k int) *mat.Dense {
		rank, ratio := max(1, k+2-g.IntN(6)), g.between(1, 1e4)
		return g.withValues(rows, columns, func(i int) float64 {
			if i >= rank {
				return 0
			}
			return g.between(1, ratio)
		})
	}},
	{"repeated columns", func(g generator, rows, columns, k int) *mat.Dense {
		rank := 1 + g.IntN(k+k/2)
		a := g.ordinary(rows, rank)
		return filled(rows, columns, func(i, j int) float64 { return a.At(i, j%rank) })
	}},
}

// TestDenseSVD compares the default job with LAPACK's SVD, as gonum has it, on seeded matrices.
func TestDenseSVD(t *testing.T) {
	n := *matrices
	if testing.Short() {
		n = 4 * len(families)
	}
	for seed := *firstSeed; seed < *firstSeed+n; seed++ {
		family := families[seed%len(families)]
		t.Run(fmt.Sprintf("%d %s", seed, family.name), func(t *testing.T) {
			g := seeded(seed)
			rows, columns := int(*sizeScale*g.between(60, 600)), 3+g.IntN(int(*sizeScale*300))
			if g.IntN(2) == 0 {
				rows, columns = columns, rows
			}
			s := svdJob{topics: min(rows, columns, 1+g.IntN(int(*sizeScale*100))), center: g.IntN(3) == 0,
				overrides: []string{fmt.Sprintf("run.seed=%d", seed)}}
			s.matrix = family.make(g, rows, columns, s.topics)
			s.matrix.Scale(g.between(1e-3, 1e3), s.matrix)
			if g.IntN(5) == 0 {
				r, _ := s.run(t) // a job that is refused leaves nothing to update
				s.earlier, s.matrix = r.parameters, family.make(g, rows, columns, s.topics)
			}
			if g.IntN(5) == 0 {
				for range s.matrix.RawMatrix().Rows {
					s.weights = append(s.weights, float32(float64(min(1, g.IntN(20)))*g.between(0.01, 100)))
				}
			}
			s.compare(t)
		})
	}
}

// reference returns the matrix that the job must decompose.
func (s svdJob) reference() *mat.Dense {
	rows, columns := s.matrix.Dims()
	a := filled(rows, columns, func(i, j int) float64 { return float64(float32(s.matrix.At(i, j))) })
	weights := linalg.Doubles(s.weights)
	for len(weights) < rows {
		weights = append(weights, 1)
	}
	data, stride := a.RawMatrix().Data, len(s.earlier)/(columns+2)
	if s.center && s.earlier != nil { // the earlier mean is a row with the weight of all earlier rows
		for j := range columns {
			data = append(data, float64(s.earlier[j*stride+s.topics]))
		}
		weights = append(weights, float64(s.earlier[columns*stride+s.topics]))
	}
	mean := make([]float64, columns)
	for i := 0; s.center && i < len(weights); i++ {
		floats.AddScaled(mean, weights[i]/floats.Sum(weights), data[i*columns:][:columns])
	}
	for i := range data {
		data[i] = (data[i] - mean[i%columns]) * math.Sqrt(weights[i/columns])
	}
	for i := 0; s.earlier != nil && i < s.topics; i++ {
		for j := range columns {
			data = append(data, float64(s.earlier[columns*stride+i])*float64(s.earlier[j*stride+i]))
		}
	}
	return mat.NewDense(len(data)/columns, columns, data)
}

// compare checks that the result is right, or beyond a ratio of 10⁴ that it is right or has a warning.
func (s svdJob) compare(t *testing.T) svdResult {
	a, k := s.reference(), s.topics
	var svd mat.SVD
	if !svd.Factorize(a, mat.SVDNone) {
		t.Fatal("no reference")
	}
	want := svd.Values(nil)
	r, err := s.run(t)
	rows, columns := a.Dims()
	ratio := want[0] / want[k-1]
	t.Logf("%d×%d, %d topics, ratio %.1e, centered %t, update %t, %d passes, error %v, warning %q",
		rows, columns, k, ratio, s.center, s.earlier != nil, r.passes, err, r.NotConverged)
	right := k
	switch {
	case err != nil:
		var rank int
		must(fmt.Sscanf(err.Error(), "model.topics %d: the data has only %d", new(int), &rank))
		if want[rank] > 6e-8*want[0] || rank > 0 && want[rank] > want[rank-1]/30 {
			t.Errorf("the rank is not %d: the values are %.3g", rank, want[:rank+1])
		}
		return r
	case r.NotConverged != "" && ratio <= 1e4:
		t.Error("it warns")
		fallthrough
	case r.NotConverged != "":
		must(fmt.Sscanf(r.NotConverged, "%d of", &right))
		right = k - right
	}
	stride := len(r.parameters) / (columns + 2)
	v := filled(columns, k, func(i, j int) float64 { return float64(r.parameters[i*stride+j]) })
	var scores, gram mat.Dense
	scores.Mul(a, v)
	gram.Mul(v.T(), v)
	for i, value := range r.values[:right] {
		length := mat.Norm(scores.ColView(i), 2)
		if !(math.Abs(float64(value)/want[i]-1) <= 1e-4 && math.Abs(length/want[i]-1) <= 1e-4) {
			t.Fatalf("value %d is %v, and that of its vector %v, want %v", i, value, length, want[i])
		}
	}
	if !mat.EqualApprox(&gram, mat.NewDense(k, k, identity(k)), 1e-5) {
		t.Error("the vectors are not orthonormal")
	}
	return r
}
