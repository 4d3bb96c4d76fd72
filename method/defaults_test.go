package method

import (
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/plan/scaling"
	"parley/method/neural"
)

func TestWorkersFollowTheData(t *testing.T) {
	for _, c := range []struct {
		rows      int64
		nonzeros  float64 // 0: no statistics
		overrides []string
		workers   int
		decided   bool
	}{
		{32_561, 14, nil, 4, false},
		{32_561, 14, []string{"optimizer.kind=ftrl"}, 1, true},
		{1_400_000, 8, nil, 16, true},
		{1_400_000, 8, []string{"run.epochs=2"}, 4, false},
		{2_000_000, 39, nil, 64, true},
		{2_000_000, 39, []string{"run.epochs=2"}, 8, true},
		{2_000_000, 39, []string{"optimizer.kind=lbfgs"}, 64, true},
		{2_000_000, 39, []string{"model.kind=fm"}, 8, true},
		{2_000_000, 39, []string{"model.kind=mlp"}, 8, true},
		{2_000_000, 0, []string{"model.kind=lsi"}, 64, true},
		{20_000_000, 39, nil, 128, true},
		{20_000_000, 39, []string{"optimizer.kind=newton"}, 128, true},
		{20_000_000, 39, []string{"model.kind=fm", "model.loss=squared"}, 32, true},
		{20_000_000, 39, []string{"run.batch=1000"}, 32, true},
		{50_000_000, 39, nil, 256, true},
		{4_000_000_000, 39, nil, 1024, true},
		{40_000, 10_000, nil, 8, true},
		{40_000, 10_000, []string{"model.kind=mlp"}, 4, false},
		{20_000_000, 39, []string{"run.workers=3"}, 3, false},
		{20_000_000, 39, []string{"run.workers=3", "model.kind=fm", "model.loss=squared"}, 3, false},
		{20_000_000, 39, []string{"optimizer.kind=adam", "run.batch=100"}, 8, false}, // the job says what a step is
	} {
		j, decisions := complete(planOf(t, c.rows, c.nonzeros, c.overrides...))
		decided := slices.ContainsFunc(decisions, func(d choice.Decision) bool { return d.Key == "run.workers" && d.Value == c.workers })
		if j.Run.Workers != c.workers || decided != c.decided || j.AutoWorkers {
			t.Errorf("%+v: %d workers, decisions %v", c, j.Run.Workers, decisions)
		}
	}
}

func TestManyWorkersKeepLargeBatches(t *testing.T) {
	if j, _ := complete(planOf(t, 2_000_000, 39, "run.epochs=1")); j.Run.Batch != 8192 {
		t.Errorf("adagrad: a batch of %d", j.Run.Batch)
	}
	p := planOf(t, 20_000_000, 39, "model.kind=wide_deep")
	j, _ := complete(p)
	if r := choice.Replay(neural.Hooks{}.Search, p.For(j), nil).Job.Run; r.Workers != 32 || r.Batch != 256 {
		t.Errorf("wide_deep: %d workers with a batch of %d", r.Workers, r.Batch)
	}
}

// planOf returns the plan of a logistic regression, or of what the overrides make of it.
func planOf(t *testing.T, rows int64, nonzeros float64, overrides ...string) *plan.Plan {
	t.Helper()
	j, err := job.Parse("a.yaml", []byte("{data: a.svm, model: {kind: logistic}, output: out}"), overrides)
	if err != nil {
		t.Fatal(err)
	}
	m := &plan.Manifest{Rows: rows, Columns: 1 << 16, Labels: []plan.Label{{Value: 0}, {Value: 1}}, Shards: plan.Shards{{Rows: rows}}}
	if nonzeros > 0 {
		m.Statistics = &scaling.Statistics{Rows: 1000, Effective: 1, MeanWeight: 1, LabelDeviation: 1, Rest: 1, Classes: []float64{500, 500}, Used: m.Columns, Nonzeros: nonzeros, Squares: nonzeros * nonzeros}
	}
	j, _ = choice.Shape(HooksOf(j), j, m)
	return plan.New(j, m)
}

func complete(p *plan.Plan) (*job.Job, []choice.Decision) { return choice.Of(HooksOf(p.Job), p) }
