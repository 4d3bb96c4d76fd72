package job

import (
	"strings"
	"testing"
)

// TestFactorsFaults: what fm cannot have, and what only fm has.
func TestFactorsFaults(t *testing.T) {
	fm := strings.Replace(minimal, "kind: logistic", "kind: fm", 1)
	for _, c := range []struct{ text, override, want string }{
		{fm, "model.rank=0", "model.rank=0: must be at least 1, not 0"},
		{fm, "model.rank=257", "model.rank=257: must be at most 256, not 257"},
		{fm, "model.loss=hinge", `unknown value "hinge"; use squared, logistic, softmax, poisson, gamma, tweedie, quantile, pinball, mse or lambdarank`},
		{fm, "model.init_scale=0", "must be more than 0, not 0"},
		{fm, "optimizer.kind=lbfgs", "convex"},
		{fm, "optimizer.kind=ftrl", "start at 0 and stay there"},
		{fm, "model.topics=3", "does nothing for model.kind fm, only for lda, lsi or nmf"},
		{minimal, "model.rank=8", "does nothing for model.kind logistic, only for als or fm"},
		{minimal, "model.loss=squared", "does nothing for model.kind logistic, only for fm"},
	} {
		if _, err := Parse("j.yaml", []byte(c.text), []string{c.override}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", c.override, err, c.want)
		}
	}
	j, err := Parse("j.yaml", []byte(fm), nil)
	if err != nil || j.Model.Rank != 8 || j.Model.Loss != "squared" || j.Model.InitScale != 0.03 {
		t.Fatalf("%+v, %v", j, err)
	}
	j.Model.Rank = 0
	if err := j.Validate(); err == nil || !strings.Contains(err.Error(), "model.rank") {
		t.Errorf("a job that was not parsed, without a rank: %v", err)
	}
}

// TestUntuned: fm leaves the method to its data, unless the job says anything that is for an update
// rule. gibbs and stagewise take nothing that they would ignore.
func TestUntuned(t *testing.T) {
	fm := strings.Replace(minimal, "kind: logistic", "kind: fm", 1)
	for open, overrides := range map[bool][]string{
		true:  {"model.rank=4", "run.workers=2", "run.seed=3", "run.ranges=7", "model.loss=logistic", "data.hash=12", "model.init=earlier", "optimizer.kind=stagewise"},
		false: {"run.epochs=5", "run.batch=64", "optimizer.rate=0.1", "optimizer.kind=adagrad", "model.l2=0", "model.init_scale=0.1", "run.consistency=asp", "run.wire=f16"},
	} {
		for _, override := range overrides {
			if j, err := Parse("j.yaml", []byte(fm), []string{override}); err != nil || (j.Auto != nil && !j.Auto.Given) != open {
				t.Errorf("%s: %+v, %v", override, j, err)
			}
		}
	}
	for _, override := range []string{"model.l2=1e-4", "run.epochs=3", "run.tolerance=1e-3", "run.batch=64"} {
		if _, err := Parse("j.yaml", []byte(fm), []string{"optimizer.kind=stagewise", override}); err == nil || !strings.Contains(err.Error(), "does nothing for optimizer.kind stagewise") {
			t.Errorf("%s: %v", override, err)
		}
	}
	for override, want := range map[string]string{
		"model.l2=1e-4":        "does nothing for optimizer.kind gibbs",
		"model.init_scale=0.1": "does nothing for optimizer.kind gibbs",
		"run.tolerance=1e-3":   "does nothing for optimizer.kind gibbs",
		"run.stop={}":          "does nothing for optimizer.kind gibbs",
		"run.batch=64":         "run.batch",
		"optimizer.rate=0.1":   "optimizer.rate",
		"model.loss=softmax":   "softmax is not for optimizer.kind gibbs",
		"model.init=earlier":   "is not for optimizer.kind gibbs",
		"model={kind: linear}": "gibbs is only for model.kind fm, and this is linear",
		"run.consistency=asp":  "must be bsp for optimizer.kind gibbs",
	} {
		if _, err := Parse("j.yaml", []byte(fm), []string{"optimizer.kind=gibbs", override}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", override, err, want)
		}
	}
}
