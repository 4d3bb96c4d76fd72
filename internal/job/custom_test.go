package job

import (
	"slices"
	"strings"
	"testing"
)

func TestKeysOfACustomModel(t *testing.T) {
	const text = "{data: a.csv, model: {kind: custom, torch: model.py:Net}, output: out}"
	for override, want := range map[string]string{
		"model.torch=null":              "model.torch: is required",
		"model.torch=model.py":          "such as model.py:Net",
		"model.command=[./net]":         "cannot be used together with model.torch",
		"model.tables={item: [a, a]}":   "model.tables.item",
		"model.timeout=5":               "model.timeout",
		"model.args.mlp.width=3":        "is no name of a Python argument",
		"model.args.rate=.inf":          "must be a finite number",
		"data.train=a.svm":              "needs a table with named columns",
		"data.label=y":                  "as an argument of the model's loss",
		"data.features=[{category: c}]": "name categorical columns in model.tables",
		"data.min_count=2":              "does nothing without model.tables",
		"optimizer.table_rate=0.1":      "does nothing without model.tables",
		"optimizer.kind=lbfgs":          "optimizer.kind",
		"model.device=gpu":              "did you mean cuda?",
		"model.precision=tf32":          "does nothing on a CPU",
		"run.steps=16":                  "does nothing unless the model is a PyTorch module with run.workers 1",
		"run.batch=1":                   "must be at least 2",
	} {
		if _, err := Parse("j.yaml", []byte(text), []string{override}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", override, err, want)
		}
	}
}

func TestArgumentsKeepTheirTypesAndOrder(t *testing.T) {
	const text = `{data: a.csv, output: out, model: {kind: custom, torch: net.py:Net,
		args: {width: 8, p: 1.0, sizes: {z: [1e-3, ~], a: "<1>"}, norm: True, act: relu}}}`
	j, err := Parse("j.yaml", []byte(text), []string{"model.args.width=16", `model.args.code="7"`})
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"net.py:Net", `act="relu"`, `code="7"`, "norm=true", "p=1.0",
		`sizes={"z":[0.001,null],"a":"\u003c1\u003e"}`, "width=16"}
	stored, err := Decode(j.Canonical())
	if err != nil || !slices.Equal(stored.Model.EntryPoint(), want) {
		t.Fatalf("the entry point is %v; %v", j.Model.EntryPoint(), err)
	}
	stored.Model.CodeSHA256 = "code"
	j.Model.Args["width"] = "8"
	if stored.Model.RunsSameCode(&j.Model.CustomOptions, "code") {
		t.Error("other arguments count as the same code")
	}
}

func TestJobOnAGPUHasOneWorker(t *testing.T) {
	const text = "{data: a.csv, model: {kind: custom, torch: model.py:Net, device: cuda}, output: out}"
	for override, want := range map[string]int{"run.steps=16": 1, "run.workers=3": 3} {
		j, err := Parse("j.yaml", []byte(text), []string{override})
		if err != nil {
			t.Fatal(err)
		}
		if j.Run.Workers != want || j.AutoWorkers || j.StepsOnWorker() != (want == 1) {
			t.Errorf("%s: %d workers, want exactly %d", override, j.Run.Workers, want)
		}
	}
}

// A program beside the job file travels with the job, and an installed one does not. Neither's entry point has a path of
// the user's machine.
func TestProgramOfACustomModel(t *testing.T) {
	for _, c := range []struct {
		program, entryPoint string
		files               []string
	}{
		{"./net", "./net", []string{"/jobs/net"}},
		{"/jobs/bin/net", "./net", []string{"/jobs/bin/net"}},
		{"/usr/bin/net", "/usr/bin/net", nil},
		{"net", "net", nil},
	} {
		o := CustomOptions{Command: []string{c.program, "-v"}}
		o.resolveCode("/jobs", "/jobs/out")
		if got := o.EntryPoint(); !slices.Equal(got, []string{c.entryPoint, "-v"}) || !slices.Equal(o.CodeFiles(), c.files) {
			t.Errorf("%s: the entry point is %v, and the files are %v", c.program, got, o.CodeFiles())
		}
	}
}

func TestCustomModelSearchesOnlyOpenEpochs(t *testing.T) {
	const text = "{data: {train: a.csv, holdout: 0.1}, model: {kind: custom, torch: model.py:Net}, output: out}"
	j := parsed(t, text)
	if j.Search == nil || parsed(t, text, "run.epochs=5").Search != nil || parsed(t, text, "run.stop={}").Search != nil {
		t.Error("only a job without run.epochs and run.stop is to search")
	}
	if _, exact := j.File(); !exact {
		t.Error("the job's file gives another job")
	}
	earlier := parsed(t, text, "run.epochs=5")
	earlier.Run.Rules = 19
	if !j.WithDefaultsOf(earlier).SameSettings(earlier) {
		t.Error("a job that an earlier release has begun is now another job")
	}
}
