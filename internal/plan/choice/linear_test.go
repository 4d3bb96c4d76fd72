package choice

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
)

// method describes how a job trains.
func method(j *job.Job) string {
	s := j.Run.Solver
	if s == nil {
		return fmt.Sprintf("%s, %d epochs, %d workers, batch %d, l2 %g", j.Optimizer.Kind, j.Run.Epochs, j.Run.Workers, j.Run.Batch, j.Model.L2)
	}
	text := map[bool]string{true: "exact", false: "iterative"}[s.Exact]
	if j.Run.FollowsPath() {
		text = j.Optimizer.Kind
		if s.Path.Tolerance > 0 {
			text += fmt.Sprintf(" to %g in %d epochs", s.Path.Tolerance, j.Run.Epochs)
		}
	}
	switch {
	case s.Criterion:
		text += ", criterion"
	case j.Run.Parts > 0:
		text += fmt.Sprintf(", %d folds", j.Run.Parts)
	default:
		text += fmt.Sprintf(", l2 %g", j.Model.L2)
	}
	return text + map[bool]string{true: ", prior"}[s.Prior]
}

func TestLinear(t *testing.T) {
	for _, c := range []struct {
		rows, positives, columns, nonzeros int64
		keys, want                         string
	}{
		{100, 50, 10, 10, "", "exact, 5 folds"},
		{10_000, 5000, 10, 10, "", "exact, criterion"},
		{10_000_000, 1000, 10, 10, "", "exact, criterion"},
		{100_000, 10, 10, 10, "", "exact, 5 folds"},
		{1_000_000, 500, 1200, 10, "", "exact, 5 folds"},
		{1_000_000, 500, 1400, 10, "", "quasi_newton, 5 folds"},
		{600_000, 30_000, 309, 9, "model.l2=5e-6", "exact, l2 5e-06"},
		{600_000, 30_000, 309, 9, "run.tolerance=1e-6", "exact, l2 0"},
		{100_000, 50_000, 1500, 1500, "", "quasi_newton, 1 folds"},
		{100_000, 50_000, 50_000, 40, "", "quasi_newton, 1 folds"},
		{10_000, 5000, 10, 10, "model.init=earlier", "exact, criterion, prior"},
		{10_000, 5000, 10, 10, "model.init=earlier model.l2=1", "quasi_newton, 5 folds, prior"},
		{10_000, 5000, 10, 10, "model.init=earlier model.l2=1 optimizer=newton", "exact, l2 1"},
		{10_000_000, 2_000_000, 50_000, 40, "", "quasi_newton, 1 folds"},
		{100_000, 50_000, 50_000, 40, "run.tolerance=1e-6", "iterative, l2 0"},
		{100_000, 50_000, 50_000, 40, "model.l1=1e-5", "quasi_newton, l2 0"},
		{100_000, 50_000, 50_000, 40, "model.l1=1e-5 run.tolerance=1e-6", "lbfgs to 1e-06 in 500 epochs, l2 0"},
		{100, 50, 10, 10, "model.l1=1e-5", "lbfgs to 1e-06 in 500 epochs, l2 0"},
		{100, 50, 10, 10, "optimizer=lbfgs run.workers=2 model.l2=0", "lbfgs to 1e-06 in 500 epochs, l2 0"},
		{100, 50, 10, 10, "optimizer=quasi_newton", "quasi_newton, 5 folds"},
		{100, 50, 10, 10, "optimizer=quasi_newton run.tolerance=1e-4 run.epochs=70", "quasi_newton to 0.0001 in 70 epochs, 5 folds"},
		{400, 200, 4, 4, "run.epochs=10", "adagrad, 10 epochs, 1 workers, batch 40, l2 0"},
		{400, 200, 4, 4, "run.epochs=10 run.workers=2", "adagrad, 10 epochs, 2 workers, batch 20, l2 0"},
		{8000, 2000, 30_000, 40, "run.epochs=10", "adagrad, 10 epochs, 4 workers, batch 200, l2 0.001"},
		{8000, 2000, 30_000, 40, "run.epochs=10 optimizer=adagrad optimizer.rate=0.7 run.batch=64", "adagrad, 10 epochs, 4 workers, batch 64, l2 0"},
	} {
		j, err := job.Parse("a.yaml", []byte("{data: a.svm, model: logistic, output: out}"), strings.Fields(c.keys))
		if err != nil {
			t.Fatal(err)
		}
		m := &plan.Manifest{Rows: c.rows, Columns: c.columns, Shards: plan.Shards{{Rows: c.rows}}, Labels: []plan.Label{{Rows: c.rows - c.positives}, {Value: 1, Rows: c.positives}},
			Statistics: &scaling.Statistics{Rows: c.rows, Effective: 1, MeanWeight: 1, Rest: 1, Classes: []float64{1, 1}, Used: c.columns, Nonzeros: float64(c.nonzeros), Squares: float64(c.nonzeros * c.nonzeros)}}
		chosen, decisions := Of(nil, plan.New(j, m))
		if got := method(chosen); got != c.want || chosen.Validate() != nil {
			t.Errorf("%+v: %s (%v)", c, got, chosen.Validate())
		}
		if chosen.Optimizer.NamesPath() {
			named, err := job.Parse("a.yaml", []byte("{data: a.svm, model: logistic, optimizer: quasi_newton, output: out}"), strings.Fields(c.keys))
			if err != nil {
				t.Fatal(err)
			}
			named, _ = Of(nil, plan.New(named, m))
			named.Run.Batch = chosen.Run.Batch // which a full-batch method does not use
			if string(named.Canonical()) != string(chosen.Canonical()) {
				t.Errorf("%+v: naming the optimizer gives\n%s\ninstead of\n%s", c, named.Canonical(), chosen.Canonical())
			}
		}
		p := plan.New(chosen, m)
		if again, more := Of(nil, p); again != chosen || more != nil || strings.HasPrefix(c.want, "exact") && len(p.Ranges) != 1 {
			t.Errorf("%+v: %d ranges, and still open: %v", c, len(p.Ranges), more)
		}
		if c.keys == "run.epochs=10" && !strings.HasPrefix(decisions[0].String(), "optimizer.kind: adagrad: run.epochs selects it") {
			t.Errorf("%+v: the first decision is %q", c, decisions[0])
		}
		if said := strings.Contains(fmt.Sprint(decisions), "model.l2: 0: run.tolerance turns off"); said != (c.keys == "run.tolerance=1e-6") {
			t.Errorf("%+v: the decisions are %q", c, decisions)
		}
	}
}
