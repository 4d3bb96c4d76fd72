package neural

import (
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/plan/scaling"
)

// lastJob returns the result of a search in which every network has one loss, and the linear model another.
func lastJob(t *testing.T, p *plan.Plan, network, linear float64) *job.Job {
	t.Helper()
	for scores := []float64{}; len(scores) < 100; {
		j := choice.Replay(Hooks{}.Search, p, scores).Job
		if err := j.Validate(); err != nil {
			t.Fatalf("%+v: %v", j, err)
		}
		switch {
		case j.Run.Validation == nil:
			return j
		case j.Model.Kind == "mlp":
			scores = append(scores, network)
		default:
			scores = append(scores, linear)
		}
	}
	t.Fatal("the search does not end")
	return nil
}

func TestLinearBaseline(t *testing.T) {
	for _, c := range []struct {
		name            string
		rows            int64
		weight          float64
		network, linear float64
		overrides       []string
		want            string
	}{
		{"a little better", 10_000, 1, 995, 1000, nil, "logistic"},
		{"clearly better", 10_000, 1, 985, 1000, nil, "mlp"},
		{"large weights", 10_000, 1000, 995e3, 1000e3, nil, "logistic"},
		{"few rows", 15, 1, 1, 2.5, nil, "mlp"},
		{"numbers, a little better", 10_000, 1, 0.997e-6, 1e-6, []string{"model.loss=mse"}, "linear"},
		{"numbers, clearly better", 10_000, 1, 0.99e-6, 1e-6, []string{"model.loss=mse"}, "mlp"},
		{"wide_deep", 10_000, 1, 1100, 1000, []string{"model.kind=wide_deep", "model.loss=softmax"}, "softmax"},
		{"hidden layers are asked for", 10_000, 1, 1100, 1000, []string{"model.hidden=[8]"}, "mlp"},
		{"an optimizer is named", 10_000, 1, 1100, 1000, []string{"optimizer.kind=sgd"}, "logistic"},
		{"a batch size is given", 10_000, 1, 1100, 1000, []string{"run.batch=64"}, "logistic"},
		{"a rate is given", 10_000, 1, 1100, 1000, []string{"optimizer.rate=0.1"}, "mlp"},
	} {
		m := labelled(0, c.rows, c.rows)
		m.Statistics = &scaling.Statistics{Rows: m.Rows, Effective: 1, MeanWeight: c.weight, LabelDeviation: 1, Classes: []float64{1, 1}, Used: 7, Nonzeros: 7, Squares: 49, Rest: 1}
		if j := lastJob(t, plan.New(shaped(t, m, c.overrides...), m), c.network, c.linear); j.Model.Kind != c.want {
			t.Errorf("%s: the model is %s, want %s", c.name, j.Model.Kind, c.want)
		}
	}
}

func TestAsNetworkHasTwoUnitsForEachClass(t *testing.T) {
	m := labelled(0, slices.Repeat([]int64{100}, 40)...)
	p := plan.New(shaped(t, m), m)
	linear, _ := choice.Baseline(p, nil)
	if j := (Hooks{}).SavedAs(p, linear); j.Validate() != nil || !slices.Equal(j.Model.Layers, []int{7, 80, 40}) {
		t.Errorf("the layers are %v: %v", j.Model.Layers, j.Validate())
	}
}

func TestBaselineKeepsThreshold(t *testing.T) {
	m := labelled(0, 1000, 1000)
	m.Statistics = &scaling.Statistics{Rows: m.Rows, Effective: 1, MeanWeight: 1, Classes: []float64{1, 1}, Used: 7, Nonzeros: 7, Squares: 49, Rest: 1}
	j := lastJob(t, plan.New(shaped(t, m, "model.threshold=f1"), m), 1100, 1000)
	if j.Model.Kind != "logistic" || j.Model.Threshold == nil {
		t.Errorf("the model is %s with the threshold %v", j.Model.Kind, j.Model.Threshold)
	}
}
