package fm

import (
	"math"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/rows/batch"
)

func clicks() *plan.Manifest {
	return &plan.Manifest{Rows: 100_000, Columns: 300_000, Nonzeros: 4_000_000, Labels: numbers(0, 1)}
}

func TestNeedsTrials(t *testing.T) {
	short, narrow, small, few := clicks(), clicks(), clicks(), clicks()
	short.Nonzeros /= 4
	narrow.Columns = 1000
	small.Columns = 10_000
	few.Rows, few.Nonzeros = 10_000, 400_000
	for name, j := range map[string]*job.Job{
		"short rows":   completed(t, short),
		"few columns":  completed(t, narrow, "model.rank=64"),
		"little work":  completed(t, small),
		"few rows":     completed(t, few),
		"too large":    completed(t, clicks(), "model.rank=256"),
		"text":         completed(t, clicks(), "data.text=body"),
		"a warm start": completed(t, clicks(), "model.init=earlier"),
		"asked for":    completed(t, clicks(), "optimizer.kind=stagewise"),
	} {
		if j.Search != nil || !j.Optimizer.Stagewise() {
			t.Errorf("%s: %s, search %v", name, j.Optimizer.Kind, j.Search)
		}
	}
}

func TestSearch(t *testing.T) {
	for _, c := range []struct {
		name, loss string
		trend      bool
		scores     []float64 // without and with factors for each penalty or length, and once of the linear model
		want       string
	}{
		{"overfitting", "logistic", false, []float64{100, 101, 100, 100.1}, "quasi_newton"},
		{"much overfitting", "poisson", false, []float64{100, 104, 100, 101, 100, 100.1}, "quasi_newton"},
		{"endless overfitting", "squared", false, []float64{100, 104, 100, 103, 100, 102, 100, 101}, "stagewise"},
		{"a hidden gain", "softmax", false, []float64{100, 101, 102, 101.9}, "stagewise"},
		{"factors that do not move", "logistic", false, []float64{100, 100.01, 100, 100.01}, "stagewise"},
		{"factors that overfit later", "logistic", false, []float64{100, 100.01, 99.9, 100.2, 99.8}, "quasi_newton"},
		{"factors that gain later", "logistic", false, []float64{100, 100.01, 100, 99}, "stagewise"},
		{"factors that beat the linear model later", "logistic", false, []float64{100, 100.01, 100, 99.6, 99.9}, "stagewise"},
		{"divergence", "tweedie", false, []float64{100, math.Inf(1)}, "stagewise"},
		{"later divergence", "gamma", false, []float64{100, 104, 100, math.Inf(1)}, "stagewise"},
		{"a small gain", "logistic", false, []float64{100, 99, 99.9}, "adagrad"},
		{"a large gain", "logistic", false, []float64{100, 90}, "stagewise"},
		{"a better linear model", "logistic", false, []float64{100, 99.8, 99.7, 99.9, 99.9}, "quasi_newton"},
		{"a much better linear model", "logistic", false, []float64{100, 99, 98}, "stagewise"},
		{"a wrong penalty", "logistic", false, []float64{100, 98, 99}, "stagewise"},
		{"a trend", "logistic", true, []float64{100, 99}, "stagewise"},
		{"a regression", "squared", false, []float64{100, 99}, "stagewise"},
	} {
		m := clicks()
		m.Fields = []batch.Field{{Trend: c.trend}}
		p := plan.New(completed(t, m, "model.loss="+c.loss), m)
		if p.Job.Search == nil {
			t.Fatalf("%s: no search", c.name)
		}
		for n := range len(c.scores) + 1 {
			j, over := choice.Replay(Hooks{}.Search, p, c.scores[:n]).Job, n == len(c.scores)
			_, err := job.Decode(j.Canonical())
			if err != nil || j.Search != nil || over != (j.Run.Validation == nil) || over && j.Optimizer.Kind != c.want {
				t.Errorf("%s, after %d trials: %v\n%s", c.name, n, err, j.Canonical())
			}
		}
	}
}

// The saved fm predicts what the evaluator of its linear twin has measured.
func TestLinearTwin(t *testing.T) {
	rows := &batch.CSR{Offsets: []uint32{0, 2, 3}, Columns: []uint32{0, 1, 1}, Values: []float32{1, 2, -9}, Labels: []float32{1, 1}}
	for _, labels := range [][]plan.Label{numbers(1, 3), numbers(0, 1, 2), numbers(1, 2, 5)} {
		m := &plan.Manifest{Rows: 1000, Columns: 2, Nonzeros: 2000, Labels: labels}
		p := plan.New(completed(t, m), m)
		j, _ := linearTwin(p, nil)
		twin, saved := p.For(j), Hooks{}.SavedAs(p, j)
		weights := []float32{0.1, 0.7, 0.3, -0.4, 0.2, 0.6, -0.8, 0.5, 0.9}[:twin.Keys]
		model, err := New(Settings{Loss: saved.Model.Objective(m.LabelValues()), Rank: saved.Model.Rank,
			Labels: m.LabelValues(), Clip: Clip(saved, m)}, nil)
		if err != nil {
			t.Fatal(err)
		}
		got := model.Predict(nil, rows, Hooks{}.FromLinear(saved, nil, weights))
		want := TwinEvaluator(twin).Predict(nil, rows, weights)
		if !slices.EqualFunc(got, want, func(a, b float32) bool { return math.Abs(float64(a-b)) < 1e-6 }) {
			t.Errorf("%s: predictions %v, want %v", saved.Model.Loss, got, want)
		}
		if metrics := j.Model.RowLoss().Metrics; !slices.Equal(metrics, saved.Model.RowLoss().Metrics) {
			t.Errorf("%s: metrics %v", saved.Model.Loss, metrics)
		}
	}
}
