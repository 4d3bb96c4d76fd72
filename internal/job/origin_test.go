package job

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/process/panics"
)

// received returns a job as the web UI has it.
func received(j *Job) *Job {
	got := panics.Must(Decode(j.Public().Canonical()))
	got.Origin.Text = j.Origin.Public()
	return got
}

// TestFile: a job's file gives the same job, with or without its origin, and is about as short as the original.
func TestFile(t *testing.T) {
	const data = "data: {train: /d/a.csv, label: y, holdout: 0.2}, "
	for _, text := range []string{
		data + "model: logistic",
		data + "model: {kind: logistic, l2: 0}",
		data + "model: logistic, optimizer: adagrad",
		data + "model: logistic, run: {epochs: 5}",
		data + "model: logistic, optimizer: {kind: sgd, rate: 0.05}, run: {epochs: 60, stop: {}, workers: 4, checkpoint: off}",
		data + "model: {kind: linear, l1: 1e-5}, optimizer: lbfgs, run: {seed: 18446744073709551615}",
		data + "model: {kind: poisson, inference: true}",
		data + "model: {kind: logistic, gam: true, threshold: f1}",
		data + "model: fm",
		data + "model: {kind: fm, rank: 8, loss: squared}",
		data + "model: mlp",
		data + "model: {kind: wide_deep, dim: 4}, run: {epochs: 2}",
		"data: /d/a.csv, model: logistic, run: {until: forever, publish: {every: 2s, require: 'auc>=0.7'}}",
		`data: {train: "/d/<a> \"b\": #ש.csv", test: /d/t.parquet, label: {column: "no", map: {"yes": 1, "a.b": 0, "*": 0}}, hash: 20,
			features: [{numeric: [a, b], transform: [log1p]}, {category: "c*", min_count: 5}, {cross: [c1, c2]}]}, model: hinge`,
		"data: {train: {path: /d/a.txt, format: text}, text: {}}, model: lda",
		"data: {train: /d/a.jsonl, text: body}, model: {kind: lsi, topics: 20}",
		"data: /d/a.svm, model: {kind: nmf, topics: 100}",
		data + "model: {kind: gbdt, trees: 7}",
		"data: {train: /d/a.csv, user: u, item: i}, model: als",
	} {
		j := panics.Must(Parse("j.yaml", []byte("{"+text+", output: /out}"), nil))
		for _, from := range []*Job{received(j), j.Public()} {
			file, exact := from.File()
			again, err := Parse("job.yaml", []byte(file), nil)
			if err != nil || !exact || !bytes.Equal(again.Canonical(), j.Canonical()) ||
				strings.Count(file, ":") > 2*strings.Count(text, ":")+4 {
				t.Errorf("%s: %v, exact: %t:\n%s", text, err, exact, file)
			}
		}
	}
}

func TestFileFollowsChanges(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.yaml")
	text := `# password: hunter2
data: {train: a.csv, test: "https://me:hunter2@host/t.csv", label: y} # hunter2
model: logistic
run: {ranges: 4, checkpoint: {keep: 7, to: kept}}
output: out`
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		change func(j *Job)
		has    string
		exact  bool
	}{
		{func(*Job) {}, filepath.Join(filepath.Dir(path), "a.csv"), true},
		{func(j *Job) {
			j.Data.Test, j.Data.Holdout, j.Data.Fold = nil, 0.25, 2
			j.Output, j.Run.Checkpoint = "/fold", &Checkpoint{Every: off, Keep: 1, To: DefaultCheckpoints("/fold")}
		}, "fold: 2", true},
		{func(j *Job) { j.Data.Quality = &Quality{MaxBadRows: 9} }, "max_bad_rows: 9", true},
		{func(j *Job) { j.Model.Init, j.Model.InitSHA256 = "/m", strings.Repeat("a", 64) }, "init: /m", false},
		{func(j *Job) { j.Run.Rules-- }, "seed: 5", false},
	} {
		j := panics.Must(Load(path, []string{"run.seed=5", "data.test=https://host/t.csv?key=hunter2"}))
		c.change(j)
		file, exact := received(j).File()
		if exact != c.exact || !strings.Contains(file, c.has) || strings.Contains(file+j.Origin.Public(), "hunter2") {
			t.Errorf("want %q, exact: %t; got %t:\n%s", c.has, c.exact, exact, file)
		}
	}
}

// TestFileOfWrongOrigin: a client may send any text beside its job.
func TestFileOfWrongOrigin(t *testing.T) {
	for _, text := range []string{"# nothing", "[", "[a]", "a: &x [*x]", "data: [1]", "run: 3", "model: lda", "x: 1"} {
		j := parsed(t, minimal)
		j.Origin.Text = text
		if file, exact := received(j).File(); exact && !parsed(t, file).SameSettings(j) {
			t.Errorf("%q gives another job:\n%s", text, file)
		}
	}
}
