package alstrain

import (
	"math/rand/v2"
	"slices"
	"testing"

	"gonum.org/v1/gonum/mat"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/plan"
)

func TestNearestRotationAttainsTheNuclearNorm(t *testing.T) {
	const k = 7
	r := rand.New(rand.NewPCG(1, 2))
	random := func(rows, columns int) *mat.Dense {
		m := mat.NewDense(rows, columns, nil)
		m.Apply(func(int, int, float64) float64 { return r.NormFloat64() }, m)
		return m
	}
	for _, rank := range []int{k, 3, 0} {
		m := mat.NewDense(k, k, nil)
		if rank > 0 {
			m = product(random(k, rank), random(rank, k))
		}
		q := mat.NewDense(k, k, nearestRotation(slices.Clone(m.RawMatrix().Data)))
		if d := distance(product(q.T(), q), mat.NewDiagDense(k, slices.Repeat([]float64{1}, k))); !(d < 1e-9) {
			t.Errorf("rank %d: QᵀQ differs from the identity by %v", rank, d)
		}
		// The best rotation maximizes the trace of QᵀM, which is then the sum of the singular values.
		var svd mat.SVD
		svd.Factorize(m, mat.SVDNone)
		if got, want := mat.Trace(product(q.T(), m)), linalg.Sum(svd.Values(nil)); got < want-1e-6 {
			t.Errorf("rank %d: the trace is %v, want %v", rank, got, want)
		}
	}
}

func TestCrossMatrixIsTheSameOnAnyRanges(t *testing.T) {
	const items = 2*leafItems + 300
	o, r := settings{Rank: 5}, rand.New(rand.NewPCG(3, 4))
	draw := func() []float32 {
		values := make([]float32, items*o.Rank)
		for i := range values {
			values[i] = float32(r.NormFloat64())
		}
		return restride(values, o.Rank, o.width())
	}
	vectors, anchors := draw(), draw()
	var first square
	for _, ends := range [][]int{{items}, {100, leafItems, items}, {2*leafItems + 1, items}} {
		p, lo := &plan.Plan{Train: &plan.Manifest{Columns: items}}, 0
		var shares [][]float32
		for _, hi := range ends {
			own := vectors[lo*o.width() : hi*o.width()]
			s := &itemSolver{settings: o, anchors: anchors[lo*o.width() : hi*o.width()]}
			shares = append(shares, append(o.gramShare(lo, own), s.crossShare(lo, own)...))
			keys := param.Span{Lo: param.Key(lo * o.Rank), Hi: param.Key(hi * o.Rank)}
			p.Ranges = append(p.Ranges, plan.Range{Span: keys})
			lo = hi
		}
		cross, err := o.joinCross(p, shares)
		check(t, err)
		want := product(matrixOf(vectors, o.Rank).T(), matrixOf(anchors, o.Rank))
		if first == nil {
			first = cross
		}
		if d := distance(mat.NewDense(o.Rank, o.Rank, cross), want); !(d < 1e-5) || !slices.Equal(cross, first) {
			t.Errorf("ranges that end at %v: the error is %v, or the bits differ", ends, d)
		}
	}
}
