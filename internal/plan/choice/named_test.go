package choice

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
)

// completed returns a logistic job for sparse rows of 1,000 columns, on which pilot fits have doubled the rate.
func completed(t *testing.T, rows int64, rules int, keys string) *job.Job {
	t.Helper()
	j, err := job.Parse("a.yaml", []byte("{data: a.svm, model: logistic, output: out}"), strings.Fields(keys))
	if err != nil {
		t.Fatal(err)
	}
	j.Run.Rules = rules
	stats := &scaling.Statistics{Rows: rows, Effective: 1, MeanWeight: 1, Rest: 1, Classes: []float64{1, 1}, Used: 1000,
		Nonzeros: 12, Squares: 144, RateFactor: 2}
	m := &plan.Manifest{Rows: rows, Columns: stats.Used, Shards: plan.Shards{{Rows: rows}}, Statistics: stats,
		Labels: []plan.Label{{Value: 0, Rows: rows / 2}, {Value: 1, Rows: rows / 2}}}
	j, _ = Of(nil, plan.New(j, m))
	return j
}

func TestStepsFollowTheOptimizer(t *testing.T) {
	const now, earlier = job.RunRules, 12
	for _, c := range []struct {
		rules      int
		keys, want string
	}{
		{now, "optimizer=ftrl", "1×100, rate 1, beta 0.01, l2 0"},
		{now, "optimizer=ftrl run.epochs=1", "1×20, rate 1, beta 0.05, l2 0"},
		{now, "optimizer=ftrl run.batch=25", "8×25, rate 1, beta 0.005, l2 0"},
		{now, "optimizer=ftrl run.workers=4 optimizer.beta=3", "4×25, rate 1, beta 3, l2 0"},
		{now, "model.l1=1e-4 optimizer.rate=0.1", "1×100, rate 0.1, beta 0.01, l2 0"},
		{now, "optimizer=adam", "1×100, rate 0.06, beta 0, l2 0.00133 cooldown"},
		{now, "optimizer=adam optimizer.schedule=cosine model.l2=0", "1×100, rate 0.06, beta 0, l2 0 cosine"},
		{now, "optimizer=sgd", "8×37, rate 0.1, beta 0, l2 0.00133"},
		{now, "optimizer=adagrad", "4×75, rate 1.4, beta 0, l2 0.00133"},
		{now, "run.epochs=5", "4×75, rate 1.4, beta 0, l2 0.00133"},
		// Jobs that fix their steps, and warm starts, are trained as they say.
		{now, "optimizer=ftrl optimizer.rate=0.1 run.batch=64", "8×64, rate 0.1, beta 1, l2 0"},
		{now, "optimizer=adam optimizer.rate=0.1 run.batch=64", "8×64, rate 0.1, beta 0, l2 0"},
		{now, "optimizer=ftrl model.init=/old", "8×1024, rate 0.5, beta 1, l2 0"},
		// A stream keeps the settings that it has begun with.
		{now, "optimizer=ftrl run.until=now", "4×32, rate 0.5, beta 0.00781, l2 0"},
		{earlier, "optimizer=ftrl run.until=now", "4×1024, rate 0.5, beta 1, l2 0"},
	} {
		j := completed(t, 6000, c.rules, c.keys)
		got := fmt.Sprintf("%d×%d, rate %.3g, beta %.3g, l2 %.3g %s",
			j.Run.Workers, j.Run.Batch, j.Optimizer.Rate, j.Optimizer.Beta, j.Model.L2, j.Optimizer.Schedule)
		if got = strings.TrimSpace(got); got != c.want {
			t.Errorf("%s: %s, want %s", c.keys, got, c.want)
		}
	}
}

func TestNamedSolversSelectAPenaltyForFewRows(t *testing.T) {
	for _, name := range []string{"newton", "lbfgs"} {
		for _, c := range []struct {
			rows     int64
			keys     string
			searches bool
		}{
			{6000, "", true}, {600_000, "", false},
			{6000, "model.l2=0", false}, {6000, "run.tolerance=1e-4", false}, {6000, "run.epochs=5", false},
		} {
			j := completed(t, c.rows, job.RunRules, "optimizer="+name+" "+c.keys)
			if j.Optimizer.Kind != name || (j.Run.Parts > 0) != c.searches || (j.Model.L2 > 0) != c.searches {
				t.Errorf("%s, %+v: %s with %d folds and l2 %g", name, c, j.Optimizer.Kind, j.Run.Parts, j.Model.L2)
			}
		}
	}
}

func TestSGDCoolsDownOnlyAnAutomaticRate(t *testing.T) {
	for keys, want := range map[string]bool{"optimizer=sgd": true, "optimizer=sgd run.batch=64": true,
		"optimizer=sgd optimizer.rate=0.1": false, "optimizer=sgd model.init=/old": false, "optimizer=adagrad": false} {
		if got := completed(t, 6000, job.RunRules, keys).Optimizer.Cooled; got != want {
			t.Errorf("%s: cooled is %v", keys, got)
		}
	}
}
