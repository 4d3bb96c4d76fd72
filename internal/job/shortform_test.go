package job

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/param"
)

// TestShortForms has jobs that say the same in few and in many words.
func TestShortForms(t *testing.T) {
	const long = "data:\n  train: {path: a.csv}\n  test: {path: b.csv}\n  label: {column: bought}\n  weight: {column: w}\n  hash: {bits: 12}\n" +
		"model: {kind: logistic}\noptimizer: {kind: sgd}\noutput: o\n"
	const short = "data:\n  train: a.csv\n  test: b.csv\n  label: bought\n  weight: w\n  hash: 12\nmodel: logistic\noptimizer: sgd\noutput: o\n"
	const least = "data: {train: a.csv}\nmodel: linear\noutput: o\n"
	for _, c := range []struct {
		text, same      string
		overrides, also []string
	}{
		{text: short, same: long},
		{text: "data: a.csv\nmodel: linear\noutput: o\n", same: least},
		{least, long, []string{"data.test=b.csv", "data.label=bought", "data.weight = w", "data.hash=12", "model=logistic", "optimizer=sgd"}, nil},
		{"data: '*.csv'\nmodel: linear\noutput: o\n", least, []string{"data.label.above=3"}, []string{"data.train.path=*.csv", "data.label.above=3"}},
		{short, long, []string{"data.label.map.yes=1", "data.train.format=tsv", "model.l2=1"}, []string{"data.label={column: bought, map: {yes: 1}}", "data.train={path: a.csv, format: tsv}", "model.l2=1"}},
		{least, least, []string{"model=kind: logistic", "data= {train: {path: b.csv}}"}, []string{"model.kind=logistic", "data.train.path=b.csv"}},
		{least, least, []string{"data=*.csv"}, []string{"data.train=*.csv"}},
	} {
		got, err := Parse("j.yaml", []byte(c.text), c.overrides)
		want, wanted := Parse("j.yaml", []byte(c.same), c.also)
		if (err == nil) != (wanted == nil) || err != nil && err.Error() != wanted.Error() {
			t.Errorf("%s %q: %v, want %v", c.text, c.overrides, err, wanted)
		} else if err == nil && string(got.Canonical()) != string(want.Canonical()) {
			t.Errorf("%s %q: %s", c.text, c.overrides, cmp.Diff(string(want.Canonical()), string(got.Canonical())))
		}
	}
}

func TestSpacesAroundEquals(t *testing.T) {
	for _, c := range []struct{ given, want string }{
		{"run.epochs = 3", "run.epochs=3"}, {"run.epochs|=|3", "run.epochs=3"}, {"run.epochs=|3", "run.epochs=3"}, {"run.epochs|=3", "run.epochs=3"},
		{"a|run.epochs = 3|output|=|x y|name=b", "a|run.epochs=3|output=x y|name=b"},
		// What was valid before stays as it was: spaces may belong to names.
		{"output= x", "output= x"}, {"data.label.map.a =1", "data.label.map.a =1"}, {"data.label.column= x ", "data.label.column= x "},
		{"run.epochs|3", "run.epochs|3"}, {"output=|x=1", "output=|x=1"}, {" = ", " = "}, {"=", "="},
	} {
		if got := strings.Join(normalizeOverrides(strings.Split(c.given, "|")), "|"); got != c.want {
			t.Errorf("%q: %q, want %q", c.given, got, c.want)
		}
	}
	if j, err := Parse("j.yaml", []byte(minimal), []string{"run.epochs", "=", "7", "output = runs/a"}); err != nil || j.Run.Epochs != 7 || j.Output != "runs/a" {
		t.Errorf("%+v, %v", j, err)
	}
}

// TestHome has paths of the home folder in a file and in overrides.
func TestHome(t *testing.T) {
	dir := t.TempDir()
	home := filepath.Join(dir, "home")
	t.Setenv("HOME", home)
	path := filepath.Join(dir, "job.yaml")
	if err := os.WriteFile(path, []byte("data: {train: ~/d/*.csv, test: ~none.csv}\nmodel: linear\noutput: ~/runs/a\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		overrides []string
		want      []string // data, test, output, checkpoints
	}{
		{nil, []string{home + "/d/*.csv", dir + "/~none.csv", home + "/runs/a", home + "/runs/a/checkpoints"}},
		{[]string{"output=~/b", "run.checkpoint.to=~/c", "data.test.path=x/~/y.csv"}, []string{home + "/d/*.csv", dir + "/x/~/y.csv", home + "/b", home + "/c"}},
		{[]string{"output=./~/b", "data.test=s3://buk/~/a.csv"}, []string{home + "/d/*.csv", "s3://buk/~/a.csv", dir + "/~/b", dir + "/~/b/checkpoints"}},
	} {
		j, err := Load(path, c.overrides)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(c.want, []string{j.Data.Train.Path.Full(), j.Data.Test.Path.Full(), j.Output, j.Run.Checkpoint.To}); diff != "" {
			t.Errorf("%q (-want +got)\n%s", c.overrides, diff)
		}
	}
	t.Setenv("HOME", "")
	if _, err := Load(path, nil); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), "output: ~/runs/a: cannot determine your home directory") {
		t.Error(err)
	}
	j := parsed(t, minimal, "output=~/a")
	if err := j.Confine([]string{"/models"}); err == nil || !strings.Contains(err.Error(), "output: is in a home directory, which a submitted job cannot refer to") {
		t.Error(err)
	}
}

// TestLoadOfData says how to get a job where data is given in its place.
func TestLoadOfData(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"rows.csv": "y,x\n1,2\n", "rows.jsonl": "{\"a\": 1}\n", "rows.csv.gz": "\x1f\x8b\x08\x00", "rows.svm": "1 1:2\n", "rows.txt": "1 2 3\n"} {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		if _, err := Load(path, nil); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), "parley data profile "+path+" --job > job.yaml drafts one") {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := Load(filepath.Join(dir, "none.csv"), nil); err == nil || !strings.Contains(err.Error(), "there is no such file") {
		t.Error(err)
	}
	if _, err := Load("s3://buk/rows.csv", nil); err == nil || !strings.Contains(err.Error(), "parley data profile s3://buk/rows.csv --job") {
		t.Error(err)
	}
	job := filepath.Join(dir, "job.csv") // a name is no reason to refuse a job
	if err := os.WriteFile(job, []byte(minimal), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := Load(job, nil); err != nil {
		t.Error(err)
	}
}
