package httpapi

import (
	"bytes"
	"html"
	"strings"
	"testing"

	"parley/internal/job"
)

// TestJobFile: the file that is derived from a job gives the same job, and is about as short as the original.
func TestJobFile(t *testing.T) {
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
		data + "model: fm", data + "model: {kind: fm, rank: 8, loss: squared}", data + "model: mlp", data + "model: {kind: wide_deep, dim: 4}, run: {epochs: 2}",
		"data: /d/a.csv, model: logistic, run: {until: forever, publish: {every: 2s, require: 'auc>=0.7'}}",
		`data: {train: "/d/<a> \"b\": #ש.csv", test: /d/t.parquet, label: {column: "no", map: {"yes": 1, "a.b": 0, "*": 0}}, hash: 20,
			features: [{numeric: [a, b], transform: [log1p]}, {category: "c*", min_count: 5}, {cross: [c1, c2]}]}, model: hinge`,
		"data: {train: {path: /d/a.txt, format: text}, text: {}}, model: lda", "data: {train: /d/a.jsonl, text: body}, model: {kind: lsi, topics: 20}", "data: /d/a.svm, model: {kind: nmf, topics: 100}",
	} {
		j, err := job.Parse("job.yaml", []byte("{"+text+", output: /out}"), nil)
		if err != nil {
			t.Fatal(err)
		}
		if testing.Short() && len(text)%3 > 0 {
			continue
		}
		f := newJobFile(j.Canonical())
		again, err := job.Parse("job.yaml", []byte(f.Text()), nil)
		if err != nil || len(f.Differs) > 0 || !bytes.Equal(again.Canonical(), j.Canonical()) || strings.Count(f.Text(), ":") > 2*strings.Count(text, ":")+4 {
			t.Errorf("%s: %v, differs in %v after %d parses:\n%s", text, err, f.Differs, f.parses, f.Text())
		}
	}
}

func TestClonePage(t *testing.T) {
	j, err := job.Parse("j.yaml", []byte(`{data: "/d/</textarea>.svm", model: logistic, output: /out, run: {checkpoint: {to: /keep}}}`), nil)
	if err != nil {
		t.Fatal(err)
	}
	f := cluster()
	f.job.Spec = j.Canonical()
	checkText(t, ask(f.handler(), "GET", "/jobs/j-1/file", "").Body.String(), "output: /out\n", "to: /keep", "!open:", "!rules", "!may not reproduce")
	_, text, _ := strings.Cut(ask(f.handler(), "GET", "/jobs/j-1/clone", "").Body.String(), `autocapitalize="off">`)
	text, _, _ = strings.Cut(text, "</textarea>")
	if w := ask(f.handler(), "POST", "/v1/jobs", html.UnescapeString(text), asYAML); w.Code != 201 {
		t.Fatalf("%d %s", w.Code, w.Body)
	}
	if c := f.submitted[0]; c.Data.Train.Path != j.Data.Train.Path || !strings.HasPrefix(c.Output, "j-") || c.Run.Checkpoint.To != c.Output+"/checkpoints" {
		t.Errorf("%s", c.Canonical())
	}
}
