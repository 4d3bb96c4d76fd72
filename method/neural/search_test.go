package neural

import (
	"math"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/plan/choice"
)

// labelled returns a manifest whose labels count up from first, with so many rows each.
func labelled(first float32, rows ...int64) *plan.Manifest {
	m := &plan.Manifest{Columns: 7, Least: &plan.Label{Value: first}}
	for i, n := range rows {
		m.Labels, m.Rows = append(m.Labels, plan.Label{Value: first + float32(i), Rows: n}), m.Rows+n
	}
	m.Shards = plan.Shards{{Rows: m.Rows}}
	return m
}

func shaped(t *testing.T, m *plan.Manifest, overrides ...string) *job.Job {
	t.Helper()
	j, err := job.Parse("a.yaml", []byte("{data: {train: a.svm}, model: {kind: mlp}, output: out}"), overrides)
	if err == nil {
		j, _ = (Hooks{}).Shape(j, m)
		err = j.Validate()
	}
	if err != nil {
		t.Fatalf("%v: %v", overrides, err)
	}
	return j
}

func TestShapeOfNetworks(t *testing.T) {
	ratings, named := labelled(1, 600, 1100, 2700, 3400, 2100), labelled(0, 600, 1100, 2700, 3400, 2100)
	for i := range named.Labels {
		named.Labels[i].Name = string(rune('a' + i))
	}
	for _, c := range []struct {
		name      string
		of        *plan.Manifest
		overrides []string
		loss      string
		layers    []int
	}{
		{"two labels", labelled(0, 90, 10), nil, "logistic", []int{7, 64, 1}},
		{"codes", labelled(0, 50, 50, 50), nil, "softmax", []int{7, 64, 3}},
		{"uneven codes", labelled(1, 2110, 2830, 350, 27, 95, 170, 200), nil, "softmax", []int{7, 64, 7}},
		{"names", named, nil, "softmax", []int{7, 64, 5}},
		{"ratings", ratings, nil, "mse", []int{7, 64, 1}},
		{"counts", labelled(0, 5000, 900, 100, 8, 1, 2), nil, "mse", []int{7, 64, 1}},
		{"fractions", labelled(0.5, 50, 50, 50), nil, "mse", []int{7, 64, 1}},
		{"hardly repeated", labelled(25, 1, 2, 1, 1, 3, 1), nil, "mse", []int{7, 64, 1}},
		{"weighted classes", ratings, []string{"model.class_weight=balanced"}, "softmax", []int{7, 64, 5}},
		{"metric of numbers", labelled(0, 90, 10), []string{"data.holdout=0.1", "run.stop.metric=mae"}, "mse", []int{7, 64, 1}},
		{"default metric", ratings, []string{"data.holdout=0.1", "run.stop.patience=3"}, "mse", []int{7, 64, 1}},
		{"hidden layers", labelled(0, 50, 50, 50), []string{"model.hidden=[5, 4]"}, "softmax", []int{7, 5, 4, 3}},
		{"two outputs", labelled(0, 90, 10), []string{"model.layers=[7, 2]"}, "softmax", []int{7, 2}},
		{"an output a rating", ratings, []string{"model.layers=[7, 5]"}, "softmax", []int{7, 5}},
		{"one output", labelled(0, 50, 50, 50), []string{"model.layers=[7, 1]"}, "mse", []int{7, 1}},
		{"wide_deep of two", labelled(0, 90, 10), []string{"model.kind=wide_deep"}, "logistic", []int{64, 32}},
		{"wide_deep of three", labelled(0, 50, 50, 50), []string{"model.kind=wide_deep"}, "softmax", []int{64, 32}},
	} {
		if m := shaped(t, c.of, c.overrides...).Model; string(m.Loss) != c.loss || !slices.Equal(m.Layers, c.layers) {
			t.Errorf("%s: %s with %v, want %s with %v", c.name, m.Loss, m.Layers, c.loss, c.layers)
		}
	}
}

// searched runs a search over 20,000 rows whose validation loss is a function of log10(l2 · rows) and
// of the epochs, and returns those of its result.
func searched(t *testing.T, loss func(penalty, epochs float64) float64, overrides ...string) (penalty float64, epochs int) {
	t.Helper()
	m := labelled(0, 10_000, 10_000)
	p := plan.New(shaped(t, m, overrides...), m)
	for scores := []float64{}; len(scores) < 30; {
		j := choice.Replay(Hooks{}.Search, p, scores).Job
		if err := j.Validate(); err != nil || j.Search != nil {
			t.Fatalf("%+v: %v", j, err)
		}
		penalty, epochs = math.Log10(j.Model.L2*float64(m.Rows)), j.Run.Epochs
		if j.Run.Validation == nil {
			return penalty, epochs
		}
		scores = append(scores, loss(penalty, float64(epochs)))
	}
	t.Fatal("the search does not end")
	return 0, 0
}

func TestSearchFindsPenalty(t *testing.T) {
	for _, want := range []float64{-2.3, 0.2, 1, 2.6} {
		for name, ceiling := range map[string]float64{"a parabola": math.Inf(1), "the null model above": 4} {
			got, _ := searched(t, func(penalty, _ float64) float64 { return min(ceiling, 1+(penalty-want)*(penalty-want)) })
			if math.Abs(got-want) > 0.05 {
				t.Errorf("%s: the penalty is 10^%.2f, want 10^%v", name, got, want)
			}
		}
	}
	diverges := func(penalty, _ float64) float64 { return 1 + math.Sqrt(penalty+0.5) } // NaN below -0.5
	if got, _ := searched(t, diverges); math.Abs(got) > 1e-9 {
		t.Errorf("the penalty is 10^%v, want the weakest that does not diverge", got)
	}
}

func TestSearchStopsEarly(t *testing.T) {
	for _, want := range []int{1, 8, 64} {
		penalty, got := searched(t, func(_, epochs float64) float64 { return 1 + math.Abs(math.Log(epochs/float64(want))) }, "model.l2=0")
		if got != want || !math.IsInf(penalty, -1) {
			t.Errorf("%d epochs with the penalty 10^%v, want %d without any", got, penalty, want)
		}
	}
	barely := func(_, epochs float64) float64 { return 1 - epochs/1e4 }
	if penalty, epochs := searched(t, barely, "model.init=earlier"); !math.IsInf(penalty, -1) || epochs != 1 {
		t.Errorf("a warm start that gains nothing has %d epochs and the penalty 10^%v", epochs, penalty)
	}
}

// TestSearchEpochs: the search ends within a factor of 2 of the best epochs, on either side of its first trial.
func TestSearchEpochs(t *testing.T) {
	j, err := job.Parse("a.yaml", []byte("{data: {train: a.svm}, model: {kind: mlp, hidden: [2]}, output: out}"), nil)
	if err != nil {
		t.Fatal(err)
	}
	m := labelled(0, 5000, 5000)
	j, _ = (Hooks{}).Shape(j, m)
	j.Search = &job.Search{}
	p := plan.New(j, m)
	for _, offset := range []float64{0, -10} { // a user's loss may be negative
		for _, best := range []float64{1, 3, 15, 100} {
			var scores []float64
			step := choice.Replay(SearchEpochs, p, nil)
			for step.Job.Run.Validation != nil {
				scores = append(scores, offset+1+math.Abs(math.Log2(float64(step.Job.Run.Epochs)/best)))
				step = choice.Replay(SearchEpochs, p, scores)
			}
			got := float64(step.Job.Run.Epochs)
			if got <= best/2 || got >= 2*best || len(scores) > 7 || step.Job.Model.L2 != j.Model.L2 {
				t.Errorf("offset %v: %v epochs after %d trials, want about %v", offset, got, len(scores), best)
			}
		}
	}
}

func TestNegativeLossesNeedAGain(t *testing.T) {
	if (candidate{loss: -99}).beats(candidate{loss: -100}, 0.05) {
		t.Error("a higher loss has won")
	}
}
