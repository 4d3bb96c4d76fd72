package job

import (
	"strings"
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
		"optimizer=adagrad":   {Given: true, L2: true, Batch: true, Rate: true, Workers: true},
		"optimizer=sgd":       {Given: true, L2: true, Batch: true, Rate: true, Workers: true},
		"optimizer=ftrl":      {Given: true, Batch: true, Rate: true, Workers: true, Beta: true},
		"run.tolerance=0.1":   {Given: true, SelectedBy: "run.tolerance"},
		"optimizer=newton":    {Given: true, L2: true},
		"optimizer=lbfgs":     {Given: true, L2: true},

		"optimizer=newton run.tolerance=0.1":          {Given: true},
		"optimizer=lbfgs model.l2=0":                  nil,
		"optimizer=adam optimizer.rate=1":             {Given: true, Batch: true, Workers: true},
		"optimizer=ftrl optimizer.rate=1 run.batch=8": nil,
		"model.l1=0.1 run.batch=8":                    {Given: true, Rate: true, Workers: true, Beta: true, SelectedBy: "run.batch"},
	} {
		if want != nil {
			want.Rules = AutoRules
		}
		j, err := Decode(parsed(t, minimal, strings.Fields(override)...).Canonical())
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, j.Auto); diff != "" {
			t.Errorf("%s: -want +got\n%s", override, diff)
		}
	}
}

// A job that 0.6.0 has begun left nothing to its data once it named ftrl. It must still be the same job, to be resumed.
func TestEarlierDefaultsMakeNoOtherJob(t *testing.T) {
	j := parsed(t, minimal, "optimizer=ftrl")
	earlier := *j
	earlier.Auto, earlier.Run.Rules = nil, 12
	if !j.WithDefaultsOf(&earlier).SameSettings(&earlier) {
		t.Error("the same job file gives another job")
	}
	if parsed(t, minimal, "optimizer=ftrl", "run.batch=8").WithDefaultsOf(&earlier).SameSettings(&earlier) {
		t.Error("another batch size gives the same job")
	}
}

// Under 0.6.0, the name of an optimizer gave an fm the squared loss, and denied a network its linear baseline.
func TestEarlierLossAndBaselineMakeNoOtherJob(t *testing.T) {
	for kind, asEarlier := range map[string]func(*Job){
		"fm":  func(j *Job) { j.Auto, j.Model.OpenLoss.Squared = nil, true },
		"mlp": func(j *Job) { j.Search.Baseline = false },
	} {
		j := parsed(t, minimal, "model="+kind, "optimizer=adam")
		earlier := parsed(t, minimal, "model="+kind, "optimizer=adam")
		earlier.Run.Rules = 12
		asEarlier(earlier)
		if j.SameSettings(earlier) || !j.WithDefaultsOf(earlier).SameSettings(earlier) {
			t.Errorf("%s: the job must differ from the earlier one only by the defaults", kind)
		}
	}
}
