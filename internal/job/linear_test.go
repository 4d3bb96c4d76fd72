package job

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestOpen: what a job leaves to its data, also after it was sent to another node.
func TestOpen(t *testing.T) {
	selected := func(key string) *AutoSettings {
		return &AutoSettings{Given: true, L2: true, Batch: key != "run.batch", Rate: key != "optimizer", Workers: true, SelectedBy: key}
	}
	for override, want := range map[string]*AutoSettings{
		"run.seed=2":          {L2: true},
		"run.workers=2":       {L2: true},
		"model.l2=0":          {},
		"model.kind=softmax":  {L2: true},
		"model.kind=hinge":    {L2: true},
		"model.init=old":      {L2: true},
		"run.epochs=5":        selected("run.epochs"),
		"run.batch=8":         selected("run.batch"),
		"run.consistency=asp": selected("run.consistency"),
		"run.wire=f16":        selected("run.wire"),
		"optimizer.rate=1":    selected("optimizer"),
		"optimizer=adagrad":   {Given: true, Batch: true, Rate: true},
		"run.tolerance=0.1":   {Given: true, SelectedBy: "run.tolerance"},
		"optimizer=newton":    {Given: true},
		"optimizer=lbfgs":     nil,
	} {
		if want != nil {
			want.Rules = OpenRules
		}
		j, err := Decode(parsed(t, minimal, override).Canonical())
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, j.Open); diff != "" {
			t.Errorf("%s: -want +got\n%s", override, diff)
		}
	}
}
