package job

import (
	"strings"
	"testing"
)

func TestL1ChoosesItsOptimizer(t *testing.T) {
	for keys, want := range map[string]string{
		"": "lbfgs", "run.epochs=50": "lbfgs", "run.batch=8": "ftrl", "run.consistency=asp": "ftrl",
		"run.until=now model.init=/old": "ftrl", "model.kind=fm": "", "model.kind=mlp": "",
	} {
		j, err := Parse("a.yaml", []byte("{data: a.svm, model: {kind: linear, l1: 0.1}, output: out}"), strings.Fields(keys))
		switch {
		case want == "" && (err == nil || !strings.Contains(err.Error(), "use model.l2")):
			t.Errorf("%q: the error is %v", keys, err)
		case want != "" && (err != nil || j.Optimizer.Kind != want):
			t.Errorf("%q does not select %s: %v", keys, want, err)
		}
	}
}
