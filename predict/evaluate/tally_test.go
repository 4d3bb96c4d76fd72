package evaluate

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"parley/internal/linalg"
	"parley/internal/numeric/metric"
)

func logisticRow(margin float64, positive bool, weight float32) *row {
	var outcomes []metric.Outcome
	loss, _ := linalg.Logistic(margin, positive)
	metric.NewRecorder(&outcomes).AddClassified([]float64{margin}, []float64{loss}, []bool{positive}, []float32{weight})
	r := newRow(&outcomes[0])
	return &r
}

// TestOracle compares the metrics with scikit-learn's. The rows go through several accumulators and their encoding.
func TestOracle(t *testing.T) {
	var cases []struct {
		Name            string
		Kind            metric.Kind
		Margins         []float64
		Labels, Weights []float32
		Metrics         map[string]float64
	}
	text, err := os.ReadFile("testdata/oracle.json")
	if err != nil || json.Unmarshal(text, &cases) != nil || len(cases) == 0 {
		t.Fatal("no oracle: ", err)
	}
	for _, c := range cases {
		var outcomes []metric.Outcome
		var means []float64
		for i, margin := range c.Margins {
			if means = append(means, math.Exp(margin)); c.Kind == metric.Classification {
				outcomes = append(outcomes, *logisticRow(margin, c.Labels[i] == 1, c.Weights[i]).Outcome)
				outcomes[i].Decide(0.3)
			}
		}
		switch recorder := metric.NewRecorder(&outcomes); c.Kind {
		case metric.Regression:
			recorder.AddMeans(c.Margins, c.Labels, c.Weights)
		case metric.Counts:
			recorder.AddCounts(c.Margins, means, c.Labels, c.Weights, nil)
		}
		var parts [3]Accumulator
		for i := range outcomes {
			r := newRow(&outcomes[i])
			parts[i%3].All.add(nil, &r, true)
		}
		var sum Partition
		for _, part := range parts {
			if err := sum.merge(&transmitted(t, &part).All, maxLevels, new(sorter)); err != nil {
				t.Fatal(err)
			}
		}
		sum.compact(maxLevels, new(sorter))
		if diff := cmp.Diff(c.Metrics, sum.Groups[""].metrics(0), cmpopts.EquateApprox(0, 1e-9)); diff != "" {
			t.Errorf("%s (-scikit-learn +got):\n%s", c.Name, diff)
		}
	}
}

func transmitted(t *testing.T, a *Accumulator) *Accumulator {
	t.Helper()
	data, err := a.Encode()
	if err == nil {
		a, err = Decode(data)
	}
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// TestCoarseRanks: a ranking stays within its limit, and its metrics within their bounds.
func TestCoarseRanks(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var exact, coarse Partition
	for range 20 {
		var part Partition
		for range 500 {
			margin := random.NormFloat64() - 2
			r := logisticRow(margin, random.Float64() < linalg.Sigmoid(margin), 1)
			part.add(nil, r, true)
			exact.add(nil, r, true)
		}
		if err := coarse.merge(&part, 600, new(sorter)); err != nil || coarse.Levels > 1200 {
			t.Fatal(coarse.Levels, err)
		}
	}
	exact.compact(maxLevels, new(sorter))
	coarse.compact(600, new(sorter))
	got, want := coarse.Groups[""].metrics(0), exact.Groups[""].metrics(0)
	bounds := coarse.Groups[""].errorBounds(coarse.Dropped)
	for _, name := range []string{"auc", "pr_auc"} {
		if off := math.Abs(got[name] - want[name]); off == 0 || off > bounds[name] || bounds[name] > 0.01 {
			t.Errorf("%s is off by %g, and its bound is %g", name, off, bounds[name])
		}
	}
	if b := exact.Groups[""].errorBounds(exact.Dropped); b != nil {
		t.Errorf("exact ranks have the bounds %v", b)
	}
}

func TestLift(t *testing.T) {
	var p Partition
	for i, margin := range []float64{4, 3, 2, 2, 2, 1, 0, -1} { // the tie stays in one group
		p.add(nil, logisticRow(margin, i < 3, 1), true)
	}
	p.compact(maxLevels, new(sorter))
	var got [][4]float64
	for _, g := range liftOf(p.Groups[""].Ranking, 4, 0) {
		got = append(got, [4]float64{float64(g.Rows), g.Share, *g.Lift, *g.Gain})
	}
	want := [][4]float64{{2, 0.25, 8.0 / 3, 2.0 / 3}, {3, 0.625, 8.0 / 9, 1}, {1, 0.75, 0, 1}, {2, 1, 0, 1}}
	if diff := cmp.Diff(want, got, cmpopts.EquateApprox(0, 1e-12)); diff != "" {
		t.Error(diff)
	}
}

// TestCoverage: the two models see a signal through equally strong noise, so that all true differences are 0. The seed is
// fixed. experiments/evaluation has the large simulation.
func TestCoverage(t *testing.T) {
	trials, least, most := 200, 0.9, 0.99
	if testing.Short() {
		trials, least, most = 40, 0.85, 1
	}
	random, covered := rand.New(rand.NewPCG(3, 4)), map[string]float64{"auc": 0, "pr_auc": 0, "logloss": 0, "f1": 0}
	for range trials {
		var folds [2]Partition
		for i := range int64(300) {
			signal := random.NormFloat64()
			positive := random.Float64() < linalg.Sigmoid(2*signal)
			for m := range folds {
				folds[m].add([]byte{foldOf(i) / 4}, logisticRow(signal+random.NormFloat64()/2, positive, 1), false)
			}
		}
		var metrics [2]map[string]float64
		var replicates [2][]map[string]float64
		for m := range folds {
			folds[m].compact(maxLevels, new(sorter))
			all := new(jackknife).union(foldsOf(&folds[m])...)
			metrics[m], replicates[m] = all.metrics(0), replicatesOf(&folds[m])
		}
		for name := range covered {
			if d := interval(name, metrics[0][name]-metrics[1][name], replicates); *d.Low <= 0 && 0 <= *d.High {
				covered[name]++
			}
		}
	}
	for name, n := range covered {
		if share := n / float64(trials); share < least || share > most {
			t.Errorf("the intervals of %s cover the truth in %.3f of the trials", name, share)
		}
	}
}

func TestCurve(t *testing.T) {
	// The first point is too close to the origin to matter, but a large tie begins there.
	r := Ranking{{Rows: 1}, {Rows: 999}, {Rows: 1999, Positives: 999}, {Rows: 1, Positives: 1}}
	same(t, "the curve", r.curve(), []CurvePoint{{0, 0.001, 1}, {0.5, 1, 0.5}, {0.9995, 1, 1000.0 / 2999},
		{1, 1, 1.0 / 3}})
	same(t, "one class", append(r[:2].curve(), r[3:].curve()...), nil)
}

func TestEdgesOfRankings(t *testing.T) {
	same(t, "the key of -0", keyOf(math.Copysign(0, -1)), keyOf(0))
	r := Ranking{{Rows: 2}, {Rows: 1, Weight: 1, Label: -1}}
	same(t, "weightless rows and a negative mean", liftOf(r, 10, 0), []LiftGroup{{Rows: 3, MeanLabel: -1, Share: 1}})

	var p, sum Partition
	unseen := logisticRow(0, true, 2)
	unseen.Unseen = true
	p.add(nil, unseen, true)
	same(t, "an unseen class", []any{p.Levels, p.Groups[""].Label, p.Groups[""].Prediction}, []any{0, 0.0, 1.0})
	p.Dropped = 3
	same(t, "merging", sum.merge(&p, maxLevels, new(sorter)), nil)
	same(t, "the dropped bits of a sum", sum.Dropped, 3)

	var expected, all Tally
	expected.add(new(newRow(&metric.Outcome{Kind: metric.Multiclass, Expected: true, Weight: 2, Prediction: 3, Label: 4})))
	same(t, "merging", all.merge(&expected), nil)
	same(t, "expected labels", []float64{all.metrics(0)["mean_prediction"], all.metrics(0)["mean_label"]}, []float64{3, 4})
}

func TestRandomChoicesAreUniform(t *testing.T) {
	orders, folds := map[[3]int32]int{}, map[byte]bool{}
	for i, order := range permutations(3, 6000) {
		orders[[3]int32(order)]++
		folds[foldOf(int64(i))] = true
	}
	same(t, "distinct orders and folds", []int{len(orders), len(folds)}, []int{6, 256})
	for order, n := range orders {
		if n < 900 || n > 1100 {
			t.Errorf("%v occurs %d times in 6000", order, n)
		}
	}
}
