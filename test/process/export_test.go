package process

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"parley/internal/report/explain"
)

// TestExportLiblinear: liblinear's own program predicts as parley does, on the
// bundled data, and on the features that are made of a table.
func TestExportLiblinear(t *testing.T) {
	program, err := exec.LookPath("liblinear-predict")
	if err != nil {
		t.Skip("liblinear-predict is missing (Debian: liblinear-tools)")
	}
	t.Parallel()
	p := newPlace(t)
	p.write("t.csv", peopleData())
	p.write("table.yaml", peopleJob)
	bundled := jobFile(t)
	p.ok("train", bundled, "output="+p.path("a9a"))
	p.ok("train", "table.yaml")
	for _, c := range []struct {
		model, rows, negative, positive string
		want                            int
	}{
		{"a9a", filepath.Join(filepath.Dir(bundled), "a9a.t.svm.zst"), "-1", "1", 16281},
		{"out", "t.csv", "0", "1", 60},
	} {
		p.ok("data", "convert", c.rows, c.model+".svm", "--model", c.model)
		if said := p.ok("model", "export", c.model, "--to", "liblinear", "--out", c.model+".txt"); said != "" {
			t.Errorf("export said %q", said)
		}
		if said, err := exec.Command(program, "-b", "1", p.path(c.model+".svm"), p.path(c.model+".txt"), p.path("predictions")).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", c.model, err, said)
		}
		ours := strings.Fields(p.ok("predict", c.model, c.rows))
		theirs := strings.Split(strings.TrimSuffix(p.read("predictions"), "\n"), "\n")
		if head := "labels " + c.positive + " " + c.negative; theirs[0] != head || len(ours) != c.want || len(theirs) != 1+c.want {
			t.Fatalf("%s: %d predictions, and %d of liblinear under %q, want %d and %q", c.model, len(ours), len(theirs)-1, theirs[0], c.want, head)
		}
		for i, line := range theirs[1:] {
			got := strings.Fields(line) // label, probability of the positive class, of the other
			probability, err := strconv.ParseFloat(ours[i], 64)
			if err != nil {
				t.Fatal(err)
			}
			class := c.negative
			if probability > 0.5 {
				class = c.positive
			}
			if q, err := strconv.ParseFloat(got[1], 64); err != nil || got[0] != class || math.Abs(q-probability) > 1e-5 {
				t.Errorf("%s, row %d: liblinear predicts %s, parley class %s with %v", c.model, i+1, line, class, probability)
			}
		}
	}
}

// TestExportLiblinearClasses: of classes that were learned each against the rest,
// liblinear's own program predicts labels and probabilities as parley does.
func TestExportLiblinearClasses(t *testing.T) {
	program, err := exec.LookPath("liblinear-predict")
	if err != nil {
		t.Skip("liblinear-predict is missing (Debian: liblinear-tools)")
	}
	t.Parallel()
	labels := []string{"2", "3", "7", "11"}
	rng := rand.New(rand.NewPCG(1, 2))
	var rows strings.Builder
	for range 500 {
		class := rng.IntN(len(labels))
		fmt.Fprintf(&rows, "%s %d:1 %d:%.3f\n", labels[class], 1+(class+rng.IntN(2))%len(labels), 5+rng.IntN(3), rng.NormFloat64()+float64(class))
	}
	p := newPlace(t)
	p.write("rows.svm", rows.String())
	for _, classes := range []int{len(labels), 2} {
		p.write("job.yaml", "data: {train: {path: rows.svm}}\nmodel: {kind: softmax, multi_class: ovr}\noutput: out\n")
		if classes == 2 {
			p.write("rows.svm", strings.NewReplacer("\n7 ", "\n2 ", "\n11 ", "\n3 ").Replace(rows.String()))
		}
		p.ok("train", "job.yaml", "--force")
		p.ok("model", "export", "out", "--to", "liblinear", "--out", "model.txt")
		if said, err := exec.Command(program, "-b", "1", p.path("rows.svm"), p.path("model.txt"), p.path("predictions")).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, said)
		}
		named := strings.Fields(p.ok("predict", "out", "rows.svm"))
		ours := strings.Split(strings.TrimSpace(p.ok("predict", "out", "rows.svm", "--probabilities")), "\n")
		theirs := strings.Split(strings.TrimSpace(p.read("predictions")), "\n")
		order := strings.Fields(theirs[0])[1:] // of their columns; ours ascend
		if len(named) != 500 || len(ours) != 500 || len(theirs) != 501 || len(order) != classes {
			t.Fatalf("%d labels, %d rows of probabilities, and %d lines of liblinear under %q", len(named), len(ours), len(theirs), theirs[0])
		}
		for i, line := range theirs[1:] {
			got, want := strings.Fields(line), strings.Fields(ours[i])
			if got[0] != named[i] {
				t.Errorf("%d classes, row %d: liblinear predicts %s, parley %s", classes, i+1, got[0], named[i])
			}
			for k, label := range order {
				q, err := strconv.ParseFloat(got[1+k], 64)
				p, also := strconv.ParseFloat(want[slices.Index(labels, label)], 64)
				if err != nil || also != nil || math.Abs(p-q) > 1e-5 {
					t.Errorf("%d classes, row %d, class %s: liblinear has %v, parley %v", classes, i+1, label, q, p)
				}
			}
		}
	}
}

// TestExport: every format can be written, over an old file too, and what cannot be
// done is refused, says why and leaves nothing.
func TestExport(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.ok("train", "job.yaml")
	p.write("folder/kept", "")
	for _, c := range []struct {
		want string
		args []string
	}{
		{`unknown format "onx": choose one of liblinear, npz, onnx, csv, safetensors, sql, lightgbm`, []string{"out", "--to", "onx", "--out", "x"}},
		{"give --to FORMAT (liblinear, npz, onnx, csv, safetensors, sql, lightgbm) and --out FILE", []string{"out", "--to", "csv"}},
		{"folder is not a regular file: choose another name", []string{"out", "--to", "csv", "--out", "folder"}},
		{"none/x: cannot write there: no such file or directory: choose another location", []string{"out", "--to", "csv", "--out", "none/x"}},
		{"--out s3://bucket/x: export writes only local files: give a local path", []string{"out", "--to", "csv", "--out", "s3://bucket/x"}},
		{"none: there is no finished model here: neither model.json nor model/model.json is in it", []string{"none", "--to", "csv", "--out", "x"}},
	} {
		p.refused(exitUsage, c.want, append([]string{"model", "export"}, c.args...)...)
	}
	before := p.list(p.dir)
	p.refused(exitUsage, "Vowpal Wabbit loads only its own binary models (-i), whose layout is not documented; it cannot read the text models that it writes (--readable_model, --invert_hash): choose one of liblinear, npz, onnx, csv, safetensors, sql, lightgbm",
		"model", "export", "out", "--to", "vw", "--out", "x")
	if after := p.list(p.dir); after != before {
		t.Errorf("what was refused has left something: %q, was %q", after, before)
	}
	for _, format := range []string{"liblinear", "npz", "safetensors", "csv"} {
		p.ok("model", "export", "out/model", "--to", "onnx", "--out", "x")
		old := p.read("x")
		p.ok("model", "export", "out/model", "--to", format, "--out", "x")
		if p.read("x") == old {
			t.Errorf("%s: the old file is still there", format)
		}
	}
	if rows, err := csv.NewReader(strings.NewReader(p.read("x"))).ReadAll(); err != nil || len(rows) != 8 || rows[7][0] != "6" {
		t.Errorf("csv: %v, %q", err, rows)
	}
	params := []byte(p.read("out/model/params.safetensors"))
	params[len(params)-1] ^= 1
	p.write("out/model/params.safetensors", string(params))
	o := p.run("model", "export", "out", "--to", "csv", "--out", "y")
	if o.code != exitFailed || p.exists("y") || !strings.Contains(o.stderr, "out/model/params.safetensors was changed: its SHA-256 is ") {
		t.Errorf("a damaged model: exit code %d\n%s", o.code, o.stderr)
	}
}

// TestExportZeroBased: ids that start at 0 are not those of liblinear, which is said after the export is confirmed.
func TestExportZeroBased(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("train.svm", smallData()+"1 0:1\n")
	p.ok("train", "job.yaml")
	o := p.run("model", "export", "out", "--to", "liblinear", "--out", "x")
	const want = "exported the model to x (liblinear, ...B)\nparley: warning (export_incomplete): ... start at 0, ..."
	if o.code != exitDone || missingLine(o.stderr, want) != "" {
		t.Errorf("exit code %d\n%s", o.code, o.stderr)
	}
}

// TestShowHeaviest: names of columns stand beside the heaviest weights, in text and
// in JSON, as many as asked for.
func TestShowHeaviest(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("t.csv", "y,town,n\n1,Rome\x1b,3\n0,Oslo,1\n1,Rome\x1b,2\n0,Oslo,4\n")
	p.write("job.yaml", "data: {train: {path: t.csv}, label: {column: y}}\nmodel: {kind: logistic}\noutput: out\n")
	p.ok("train", "job.yaml")
	var shown struct {
		Kind     string
		Heaviest []explain.OutputWeights
	}
	if err := json.Unmarshal([]byte(p.ok("model", "show", "out", "--json", "--top", "1")), &shown); err != nil {
		t.Fatal(err)
	}
	if shown.Kind != "logistic" || len(shown.Heaviest) != 1 || len(shown.Heaviest[0].Positive) != 1 || len(shown.Heaviest[0].Negative) != 1 {
		t.Fatalf("shown: %+v", shown)
	}
	names := strings.Split(p.read("out/model/vocabulary.txt"), "\n")
	for _, w := range []explain.Weight{shown.Heaviest[0].Positive[0], shown.Heaviest[0].Negative[0]} {
		if names[w.Column] != w.Feature || !strings.HasPrefix(w.Feature, "town=") {
			t.Errorf("heaviest: %+v of %q", w, names)
		}
	}
	out := p.ok("model", "show", "out")
	for _, want := range []string{"\nheaviest weights (bias ", `"town=Rome\x1b"` + "\n", "  town=Oslo\n"} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}
	if out := p.ok("model", "show", "out", "--top", "0"); strings.Contains(out, "heaviest") {
		t.Errorf("--top 0 lists weights:\n%s", out)
	}
	p.refused(exitUsage, "--top must be at least 0", "model", "show", "out", "--top", "-1")
}

func TestLightGBMRefusesMissingCodes(t *testing.T) {
	t.Parallel()
	p := glmPlace(t)
	p.write("codes.csv", "x,y\n"+strings.Repeat("-999,1\n1.5,0\n2.5,0\n3.5,1\n", 50))
	p.write("codes.yaml", `{data: {train: codes.csv, label: y, missing: ["-999"]}, model: {kind: gbdt, trees: 2}, output: out}`)
	p.ok("train", "codes.yaml")
	p.refused(exitUsage, "LightGBM would take the numbers [-999] of data.missing for values: train on data that has empty "+
		"cells in their place, or export to onnx or sql", "model", "export", "out", "--to", "lightgbm", "--out", "model.txt")
}
