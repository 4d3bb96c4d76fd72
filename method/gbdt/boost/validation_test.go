package boost

import (
	"encoding/json"
	"fmt"
	"math"
	"testing"

	"parley/internal/numeric/metric"
	"parley/internal/plan"
)

// curve returns the metrics that the first range has reported for a set after each iteration.
func (c *cluster) curve(t *testing.T, set plan.Set) (points []map[string]float64) {
	for _, step := range c.ranges[0].Steps() {
		var sets map[plan.Set]map[string]float64
		check(t, json.Unmarshal([]byte(step.Validation), &sets))
		points = append(points, sets[set])
	}
	return points
}

// withGaps returns a problem in which a feature is missing in every other row of the holdout, and in no training row.
func withGaps(t *testing.T, x recipe, keys string) *problem {
	x.keys += " data.holdout=0.3 model.leaves=6 " + keys
	p, cells := newProblem(t, x), x.draw()
	for i := 0; i < len(cells["a"]); i += 2 {
		if p.plan.Members(plan.SetHoldout, 0, nil)(i) {
			cells["a"][i] = math.NaN()
		}
	}
	p.apply(t, cells)
	return p
}

func TestCurveHasTheMetricsOfShorterModels(t *testing.T) {
	const trees = 3
	for _, x := range []recipe{
		{loss: "mse", features: "abm", weighted: true},
		{loss: "logistic", features: "akh"},
		{loss: "logistic", features: "ak", keys: "model.class_weight=balanced"},
		{loss: "logistic", features: "ak", keys: "model.class_weight=balanced run.stop.patience=9"},
		{loss: "softmax", features: "ac"},
		{loss: "softmax", features: "ac", keys: "model.class_weight=balanced run.stop.patience=9"},
		{loss: "poisson", features: "ad", exposed: true},
	} {
		c := withGaps(t, x, fmt.Sprint("run.curve=full model.trees=", trees)).newCluster(t)
		_, err := c.run(t, 2, c.plan.PerEpoch+1)
		check(t, err)
		c.restart(t, false)
		c.train(t)
		for n := 1; n <= trees; n++ {
			p := withGaps(t, x, fmt.Sprint("run.curve=off model.trees=", n))
			silent := p.newCluster(t)
			model, rows, sum := silent.train(t), p.selected(p.plan.Members(plan.SetHoldout, 0, nil)), metric.NewSummary(1)
			model.Observe(sum, rows, model.Margins(rows, model.tail))
			for name, want := range sum.Metrics() {
				if got := c.curve(t, plan.SetHoldout)[n-1][name]; math.Abs(got-want) > 1e-5 {
					t.Errorf("%v: %s after %d trees is %g, want %g", x, name, n, got, want)
				}
			}
			if silent.curve(t, plan.SetHoldout) != nil || n == trees && !sameBits(model, c.assemble(t)) {
				t.Errorf("%v: run.curve=off gives a curve, or another model", x)
			}
		}
	}
}

func TestFastCurveHasNoMetricsOfAnotherThreshold(t *testing.T) {
	c := withGaps(t, recipe{loss: "logistic", features: "a"}, "model.trees=1 model.threshold=0.2").newCluster(t)
	c.train(t)
	if got := c.curve(t, plan.SetHoldout)[0]; len(got) != 2 || got["logloss"] == 0 || got["ece"] == 0 {
		t.Errorf("the metrics are %v", got)
	}
}

func TestCurveOfTheFolds(t *testing.T) {
	p := newProblem(t, recipe{loss: "mse", features: "bdm", weighted: true, keys: "model.leaves=3"})
	p.reshape(t, func(s *setup) { s.Trees, s.Folds = 4, s.Folds[:3] })
	a, c := newAudit(t, p), p.newCluster(t)
	a.run(c.train(t))
	_, weight := a.sumLoss(0, filter(a.trains, func(i int) bool { return a.folds[i] <= 2 }))
	for i, loss := range a.scores[1:] {
		got, want := c.curve(t, plan.SetValidation)[i]["rmse"], math.Sqrt(2*loss*a.weightUnit/weight)
		if !near(got, want, 1e-5) {
			t.Errorf("the rmse after %d trees is %g, want %g", i+1, got, want)
		}
	}
}

func TestWarnsAtTheLimitOfTrees(t *testing.T) {
	for keys, warns := range map[string]bool{
		"":                                      true,
		"model.trees=12":                        false,
		"data.holdout=0.3 run.stop.patience=50": true,
		"data.holdout=0.3 run.stop.patience=50 optimizer.rate=1": false, // an early tree is the best
	} {
		p := newProblem(t, recipe{loss: "mse", features: "ax", keys: keys})
		p.reshape(t, func(s *setup) { s.Trees = 12 })
		if got := (Hooks{}).LimitWarnings(p.plan.Job, p.newCluster(t).train(t).measured); (got != nil) != warns {
			t.Errorf("%s: the warnings are %v", keys, got)
		}
	}
}
