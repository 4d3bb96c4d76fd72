package boost

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/trainer"
)

// The defaults are those of docs/guides/gbdt.md.
func TestDefaults(t *testing.T) {
	type settings struct {
		leaves, minRows, bins, fits, patience int
		rate, rows, columns, validated        float64
	}
	for _, c := range []struct {
		rows, features int
		keys           string
		want           settings
	}{
		{500, 5, "", settings{8, 5, 63, 6, 60, 0.05, 0.7, 1, 500}},
		{501, 6, "", settings{16, 5, 63, 6, 60, 0.05, 0.7, 0.6, 501}},
		{20_000, 6, "", settings{24, 10, 255, 4, 60, 0.05, 0.8, 0.7, 12_000}},
		{100_000, 6, "", settings{48, 20, 255, 2, 50, 0.06, 0.8, 0.8, 20_000}},
		{400_000, 6, "", settings{127, 20, 255, 1, 37, 0.08, 1, 0.8, 20_000}},
		{20_000_000, 6, "", settings{255, 20, 255, 1, 30, 0.1, 1, 0.8, 500_000}},
		{200, 6, "model.trees=9 model.depth=2", settings{4, 10, 255, 1, 0, 0.1, 1, 1, 0}},
	} {
		p := newProblem(t, recipe{loss: "logistic", features: "b", rows: 50, keys: c.keys})
		larger := p.plan.For(p.given)
		larger.TrainRows = int64(c.rows)
		s := newSetup(larger, p.all, c.features, nil)
		got := settings{s.Leaves, int(s.MinRows), s.Bins, len(s.Folds), s.Stop.Patience, s.Rate, s.RowFraction, s.ColumnFraction, 0}
		if s.Stop.RowShare > 0 {
			got.validated = math.Round(1 / s.Stop.RowShare)
		}
		if got != c.want {
			t.Errorf("%d rows have the defaults %+v, want %+v", c.rows, got, c.want)
		}
	}
}

func TestLargeDataValidatesOnAPartOfAFold(t *testing.T) {
	p := newProblem(t, recipe{loss: "mse", features: "b", rows: 4000})
	l, rows := &loader{host: trainer.NewHost(trainer.Config{Plan: p.plan}), setup: &setup{FoldShare: 0.25}}, 0.0
	for i := range p.all.Rows() {
		if l.foldOf(p.all, i) == 1 {
			rows++
		}
	}
	if !near(rows, 200, 0.2) {
		t.Errorf("%g of 4000 rows validate, want about 5%%", rows)
	}
	p.all.Groups = make([]uint64, p.all.Rows())
	validates := map[uint64]bool{}
	for i := range p.all.Groups {
		group := uint64(i % 40)
		if p.all.Groups[i] = group; p.plan.Part(p.all, i) != 1 {
			continue
		}
		if earlier, seen := validates[group]; seen && earlier != (l.foldOf(p.all, i) == 1) {
			t.Fatalf("only a part of group %d validates", group)
		}
		validates[group] = l.foldOf(p.all, i) == 1
	}
}

// The default penalty of counts is the Hessian of the rows that have one event between them.
func TestDefaultPenaltyOfCounts(t *testing.T) {
	p := newProblem(t, recipe{loss: "poisson", features: "a", keys: "model.trees=1"})
	var sum, events float64
	for _, label := range p.all.Labels {
		sum, events = sum+float64(label), events+min(1, float64(label))
	}
	if got := p.plan.Job.Model.L2; !near(got, sum/events, 1e-6) {
		t.Errorf("model.l2 is %g, want %g", got, sum/events)
	}
}

func TestBinsHaveSimilarSizes(t *testing.T) {
	const rows, zeros, bins = 3000, 1200, 16
	r := rand.New(rand.NewPCG(1, 2))
	values := generate(rows-zeros, func() float32 { return float32(r.ExpFloat64() - 0.5) })
	edges := edgesOf(countValues(values, rows), bins)
	sizes := make([]int, len(edges)+1)
	for _, x := range values {
		bin, _ := slices.BinarySearch(edges, x)
		sizes[bin]++
	}
	zero, _ := slices.BinarySearch(edges, 0)
	others := slices.Delete(slices.Clone(sizes), zero, zero+1)
	const even = (rows - zeros) / (bins - 1)
	if len(sizes) != bins || sizes[zero] > 0 || slices.Min(others) < even*7/10 || slices.Max(others) > even*13/10 {
		t.Errorf("the bins have %v values besides the zeros, which should have bin %d to themselves", sizes, zero)
	}
}

// Values that lie far out share no bin with ordinary ones, whether or not the sample has any of them.
func TestOutliersHaveTheirOwnBins(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for name, draw := range map[string]func() float64{"normal": r.NormFloat64, "uniform": r.Float64} {
		for _, sampled := range [][]float32{nil, {9}, {-10, -8, 8, 9, 11}} {
			values := generate(20_000, func() float32 { return float32(draw()) })
			distinct := countValues(slices.Concat(values, sampled), len(values)+len(sampled))
			edges := withOutlierBins(edgesOf(distinct, 61), distinct)
			low, high := edges[0], edges[len(edges)-1]
			outside := len(slices.DeleteFunc(values, func(x float32) bool { return x > low && x <= high }))
			if len(edges) != 62 || !slices.IsSorted(edges) || low < -7 || high > 7 || outside > 4 {
				t.Errorf("%s with %v: %d ordinary values are outside of %v", name, sampled, outside, edges)
			}
		}
	}
}
