package process

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"parley/internal/artifact"
)

// placeWithTable has rows.csv, whose label is bought.
func placeWithTable(t *testing.T) *place {
	rows := "id,x,shop,note,bought\n"
	for i := range 90 {
		rows += fmt.Sprintf("%d,%d.5,%d,%s,%s\n", i, i%7, i%3, []string{"red wine", "white wine", "rye bread", "green tea"}[i%4],
			[]string{"no", "yes"}[(i%7+i%5)/6])
	}
	p := newPlace(t)
	p.write("rows.csv", rows)
	return p
}

func (p *place) trainReport(args ...string) (r artifact.Report) {
	p.t.Helper()
	if err := json.Unmarshal([]byte(p.ok(append([]string{"train", "--json", "--force"}, args...)...)), &r); err != nil {
		p.t.Fatal(err)
	}
	return r
}

func TestDraftTrainsAgain(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ args, output, saved string }{
		{"rows.csv --label bought", "runs/rows", "gam: true"},
		{"rows.csv --label shop data.read.x=category", "runs/rows", "kind: softmax"},
		{"r*.csv --label bought model.l1=0.01 data.test=rows.csv output=a/b", "a/b", "{kind: logistic, l1: 0.01}"},
		{"rows.csv --model lda data.text=note model.passes=2", "runs/rows", "kind: lda"},
		{"rows.csv --label bought --model gbdt model.trees=2", "runs/rows", "{numeric: x}"},
		{"train.svm", "runs/train", "# The labels"},
	} {
		p := placeWithTable(t)
		first, file := p.trainReport(strings.Fields(c.args)...), c.output+"/job.yaml"
		if !strings.Contains(p.read(file), c.saved) {
			t.Errorf("%s: the job lacks %q:\n%s", c.args, c.saved, p.read(file))
		}
		if len(first.Metrics.Holdout)+len(first.Metrics.Test)+len(first.Topics) == 0 {
			t.Errorf("%s: no held-out metrics", c.args)
		}
		if again := newPlace(t).trainReport(p.path(file)); again.ModelSHA256 != first.ModelSHA256 {
			t.Errorf("%s: the saved job trains another model", c.args)
		}
	}
}

func TestDraftKeepsEdits(t *testing.T) {
	t.Parallel()
	const file = "runs/rows/job.yaml"
	p := placeWithTable(t)
	p.trainReport("rows.csv", "--label", "x")
	p.trainReport("rows.csv", "--label", "bought")
	edited := p.read(file) + "# mine\n"
	p.write(file, edited)
	for _, args := range []string{"--label x", "--label note --model linear --force"} {
		if o := p.run(strings.Fields("train rows.csv " + args)...); o.code != exitUsage || p.read(file) != edited {
			t.Errorf("%s: exit code %d, and the job is\n%s", args, o.code, p.read(file))
		}
	}
	p.trainReport("rows.csv", "--label", "x")
	if p.read("runs/rows/job.edited-1.yaml") != edited || p.read(file) == edited {
		t.Error("the edited job was not set aside")
	}
}

func TestDraftHasNoSecrets(t *testing.T) {
	t.Parallel()
	p := placeWithTable(t)
	server := httptest.NewServer(http.FileServer(http.Dir(p.dir)))
	defer server.Close()
	p.trainReport(server.URL+"/rows.csv?key=sesame", "--label", "bought")
	if text := p.read("runs/rows/job.yaml"); strings.Contains(text, "sesame") {
		t.Error(text)
	}
}

func TestDraftMistakes(t *testing.T) {
	t.Parallel()
	p := placeWithTable(t)
	p.write("torn.csv", p.read("rows.csv")+strings.Repeat("1,2\n", 9))
	p.write("job.csv", smallJob)
	for args, want := range map[string]string{
		"rows.csv":                              "probably --label bought",
		"rows.csv --label bougth":               "did you mean bought?",
		"rows.csv --label x --model lda":        "remove --label",
		"rows.csv --label x --model lineal":     `--model: unknown value "lineal"; did you mean linear?`,
		"rows.csv --label x model.kind=gam":     "model.gam=true",
		"rows.csv --label x run.workers=-1":     "override run.workers=-1",
		"rows.csv torn.csv --label x":           "glob in quotes",
		"torn.csv --label x":                    "data.quality.max_bad_rows=9",
		"job.csv --label x":                     "data.label=COLUMN",
		"docs --model lda output=docs/runs/one": "part of the data",
	} {
		if o := p.run(strings.Fields("train " + args)...); o.code != exitUsage || !strings.Contains(o.stderr, want) || p.exists("runs") {
			t.Errorf("%s: exit code %d, want %q in %s", args, o.code, want, o.stderr)
		}
	}
}

func TestDryRunOfTrees(t *testing.T) {
	t.Parallel()
	text := placeWithTable(t).ok(strings.Fields("train rows.csv --label x --model gbdt model.leaves=7 --dry-run")...)
	for part, want := range map[string]bool{`"rate": "auto"`: true, `"leaves": 7`: true, "adagrad": false, "epochs": false} {
		if strings.Contains(text, part) != want {
			t.Errorf("has %s: want %v in\n%s", part, want, text)
		}
	}
}

func TestDraftExcludesRowNumbers(t *testing.T) {
	t.Parallel()
	p := placeWithTable(t)
	p.write("sample.csv", strings.NewReplacer("id,", "rownames,", "\n0,", "\n500,").Replace(p.read("rows.csv")))
	o := p.run("train", "sample.csv", "--label", "x", "--dry-run")
	if strings.Contains(o.stdout, "rownames") || !strings.Contains(o.stderr, "Column rownames is not a feature") {
		t.Error(o.stdout, o.stderr)
	}
}
