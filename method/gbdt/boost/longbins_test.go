package boost

import (
	"math"
	"math/rand/v2"
	"testing"

	"parley/internal/job"
)

// rootSplit takes so many copies of some rows through a trainer, the message, so many ranges and a grower. Each row has
// a word with the codes of two features. It returns the split of the root, and the grower after it.
func rootSplit(t *testing.T, rows []derivatives, words []uint64, copies int64, ranges int) (candidate, *grower) {
	t.Helper()
	features := []binning{{Edges: make([]float32, 199)}, {Edges: make([]float32, 199)}}
	for i := range features {
		features[i].Numeric, features[i].End = true, 1
	}
	n := copies * int64(len(rows))
	b := &booster{setup: &setup{Features: features, Rows: n, Long: n >= longRows,
		Leaves: 2, Folds: []int{0}, Bias: []float32{0},
		Outputs: 1, ColumnFraction: 1, MaxValue: math.MaxFloat32, limits: limits{MinRows: 1, MinHessian: 1e-9}}}
	b.beginStep()
	totals := make([]float64, b.totals())
	for _, d := range rows {
		totals[firstTreeTotal] += math.Abs(float64(d.gradient)) * float64(copies)
		totals[firstTreeTotal+1] += float64(d.hessian) * float64(copies)
	}
	b.requestRoots(totals)

	l, k := b.layout(), &block{rows: len(rows), codes: []codes{{words: words}}, trees: []blockTree{{derivatives: rows, order: make([]uint16, len(rows))}}}
	k.reset(&k.trees[0], 0)
	histogram := new(scratch).build(l, &b.requests[0], []*block{k})
	for i := range histogram {
		histogram[i] *= copies // which is exactly what adding the pushes does
	}
	var all report
	for i, columns := range l.columnsOfRanges(ranges, false) {
		var received task
		sent := task{phase: splitting, limits: b.limits, requests: b.requests, columns: columns}
		sent.integers = sent.histogramWords()
		if err := decode(encode(sent.code), received.code); err != nil {
			t.Fatal(err)
		}
		s, size := &server{job: new(job.Job), histograms: map[nodeID][]int64{}}, received.histogramWords()
		own := report{candidates: s.search(&received, &contribution{integers: histogram[:size]})}
		histogram = histogram[size:]
		if i == 0 {
			all = own
		}
		_ = all.merge(&own) // both have one candidate
	}
	g := b.growers[0]
	g.propose(0, &all.candidates[0])
	g.split(0)
	return all.candidates[0], g
}

// The first byte of a row's word says whether the row is of the special kind, and the second is noise.
func TestSumsAreRightUpToTheLimitOfRows(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	constant := func(x float32) func() float32 { return func() float32 { return x } }
	for name, c := range map[string]struct {
		every          int // one of so many rows is special
		special, usual func() float32
	}{
		"squared loss":      {2, constant(1), constant(1)},
		"a rare class":      {100, constant(0.25), constant(1e-5)},
		"a very rare class": {10_000, constant(0.2), constant(1e-7)},
		"a few small ones":  {20_000, constant(1e-3), constant(0.25)},
		"unequal ones":      {7, func() float32 { return r.Float32() / 4 }, func() float32 { return float32(math.Exp(2*r.NormFloat64() - 14)) }},
	} {
		rows, words := make([]derivatives, 1<<15-1), make([]uint64, 1<<15-1)
		var want [2]struct{ gradient, hessian, rows float64 }
		for i := range rows {
			side, h := 0, c.usual()
			rows[i] = derivatives{h, h}
			if i%c.every == 0 {
				side, h = 1, c.special()
				rows[i] = derivatives{-4 * h, h}
			}
			words[i] = uint64(side) | r.Uint64N(200)<<8
			want[side].gradient += float64(rows[i].gradient)
			want[side].hessian += float64(h)
			want[side].rows++
		}
		for _, copies := range []int64{1, 63, 257, 1 << 12, 1 << 15, 1 << 16, maxRows / int64(len(rows))} {
			best, g := rootSplit(t, rows, words, copies, 1)
			tolerance := 1e-3
			if g.nodes[0].rows > math.MaxInt32 { // the last doubling of the rows leaves each one bit less
				tolerance *= 2
			}
			for side, w := range want {
				n, times := &g.nodes[1+side], float64(copies)
				if !near(n.hessian, w.hessian*times, tolerance) || !near(n.value, -w.gradient/w.hessian, tolerance) || n.rows != int64(w.rows)*copies {
					t.Errorf("%s, %d rows: a leaf has %d rows, the Hessians %g and the value %g, want %g, %g and %g",
						name, g.nodes[0].rows, n.rows, n.hessian, n.value, w.rows*times, w.hessian*times, -w.gradient/w.hessian)
				}
			}
			if other, _ := rootSplit(t, rows, words, copies, 2); other.gain != best.gain || other.sides != best.sides {
				t.Errorf("%s, %d rows: one range finds %+v, and two %+v", name, g.nodes[0].rows, best, other)
			}
		}
	}
}
