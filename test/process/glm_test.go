package process

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"

	"parley/internal/artifact/inference"
)

// glmPlace has 40 rows of the group a and 60 of b. In a the amounts are 1, 2, 3, 4, 10 in turn, and in b three
// times as much. shifted is the amount plus shift, and grown the amount times exp(shift).
func glmPlace(t *testing.T) *place {
	p := newPlace(t)
	rows := "group,same,amount,shift,shifted,grown,claim\n"
	for i := range 100 {
		group, amount, shift := "a", []float64{1, 2, 3, 4, 10}[i%5], float64(i%7)/4
		if i >= 40 {
			group, amount = "b", 3*amount
		}
		rows += fmt.Sprintf("%s,%[1]s,%v,%v,%v,%v,%d\n", group, amount, shift, amount+shift, amount*math.Exp(shift), i/40*(i%2))
	}
	p.write("rows.csv", rows)
	p.write("glm.yaml", "data: {train: rows.csv, label: amount, features: [{category: group}]}\nmodel: {kind: gamma}\nrun: {checkpoint: off}\noutput: out\n")
	return p
}

func near(got, want, share float64) bool { return math.Abs(got-want) <= share*math.Abs(want) }

// TestFamilies: a model of one category predicts each group's mean or quantile, and adds the offset.
func TestFamilies(t *testing.T) {
	t.Parallel()
	p := glmPlace(t)
	p.write("new.csv", "group,shift\na,0\nb,0\na,2\n")
	for _, c := range []struct {
		keys string
		want [3]float64
	}{
		{"model.kind=tweedie model.power=1.2", [3]float64{4, 12, 4}},
		{"model.kind=gamma data.label=grown data.offset=shift data.hash=30", [3]float64{4, 12, 4 * math.E * math.E}},
		{"model.kind=quantile model.quantile=0.7 data.label=shifted data.offset=shift", [3]float64{4, 12, 6}},
	} {
		p.ok(append([]string{"train", "glm.yaml", "--force", "model.l2=0"}, strings.Fields(c.keys)...)...)
		for i, cell := range strings.Fields(p.ok("predict", "out", "new.csv")) {
			if x, _ := strconv.ParseFloat(cell, 64); !near(x, c.want[i], 1e-3) {
				t.Errorf("%s: row %d is predicted as %s, want %v", c.keys, i, cell, c.want[i])
			}
		}
		if r := p.report("out"); len(r.Warnings) > 0 {
			t.Errorf("%s: %v", c.keys, r.Warnings)
		}
	}
	p.write("new.csv", "group\na\n")
	if o := p.run("predict", "out", "new.csv"); o.code == exitDone || !strings.Contains(o.stderr, `no column "shift"`) {
		t.Errorf("without the offset: exit code %d, %s", o.code, o.stderr)
	}
}

// TestSummary compares the table of a gamma model with its closed form. Each group's squared coefficient of
// variation is 5/8.
func TestSummary(t *testing.T) {
	t.Parallel()
	p := glmPlace(t)
	p.ok("train", "glm.yaml", "model.inference=true")
	for robust, dispersion := range map[bool]float64{false: 0.625 * 100 / 98, true: 0.625} {
		var s inference.Summary
		if err := json.Unmarshal([]byte(p.ok("model", "summary", "out", "--json", fmt.Sprint("--robust=", robust))), &s); err != nil {
			t.Fatal(err)
		}
		bias, a, stdError := s.Coefficients[0], s.Coefficients[1], math.Sqrt(dispersion*(1.0/40+1.0/60))
		if !near(bias.Estimate, math.Log(12), 1e-6) || a.Name != "group=a" || !near(*a.Ratio, 1.0/3, 1e-6) || !near(a.StdError, stdError, 1e-4) ||
			!near(a.High-a.Estimate, 1.959964*stdError, 1e-4) || !near(s.NullDeviance-s.Deviance, 200*math.Log(8.8)-80*math.Log(4)-120*math.Log(12), 1e-6) {
			t.Errorf("robust %v: %+v", robust, s)
		}
	}
	if text := p.ok("model", "summary", "out"); !strings.Contains(text, "mean ratio") || !strings.Contains(text, "reference levels  group=b\n") {
		t.Error(text)
	}
	p.write("out/model/"+inference.TableFile, "{}")
	if o := p.run("model", "summary", "out"); o.code != exitFailed || !strings.Contains(o.stderr, "was changed") {
		t.Errorf("damaged: exit code %d, %s", o.code, o.stderr)
	}
}

// TestLinesOfSeparators: pandas writes a row of missing values like that, so it gets a prediction.
func TestLinesOfSeparators(t *testing.T) {
	t.Parallel()
	p := glmPlace(t)
	p.ok("train", "glm.yaml")
	p.write("new.csv", "group,other\na,1\n,\n\nb,2\r\n,\r\n")
	lines := strings.Fields(p.ok("predict", "out", "new.csv"))
	if len(lines) != 4 || lines[1] != lines[3] {
		t.Errorf("predictions %q", lines)
	}
	if kept := p.ok("predict", "out", "new.csv", "--keep", "group"); strings.Count(kept, "\n") != 5 {
		t.Errorf("with --keep: %q", kept)
	}
}

func TestGLMErrors(t *testing.T) {
	t.Parallel()
	p := glmPlace(t)
	for keys, want := range map[string]string{
		"data.label=claim":                                         "needs positive labels, but found 0",
		"model.kind=tweedie model.power=2":                         "must be less than 2",
		"model.kind=quantile model.quantile=0":                     "must be more than 0",
		"model.kind=softmax data.offset=shift":                     "which have one margin",
		"data.label=amount data.offset=grown":                      "use data.exposure for a duration",
		"data.features[0].reference=a":                             "does nothing without model.inference",
		"model.inference=true data.hash=8":                         "cannot be used together with model.inference",
		"model.inference=true data.features[0].reference=c":        `the reference level "c" is not a category of group`,
		"model.inference=true data.features[1].category=same":      "the columns group=a, same=a are collinear",
		"model.inference=true model.kind=poisson data.label=claim": "separation by group=a:",
	} {
		if o := p.run(append([]string{"train", "glm.yaml", "--force"}, strings.Fields(keys)...)...); o.code == exitDone || !strings.Contains(o.stderr, want) {
			t.Errorf("%s: exit code %d, want %q in\n%s", keys, o.code, want, o.stderr)
		}
	}
}

// TestShowDamagedModel: show prints no weights of an fm, and must notice their damage all the same.
func TestShowDamagedModel(t *testing.T) {
	t.Parallel()
	p := glmPlace(t)
	p.ok("train", "glm.yaml", "model.kind=fm", "model.loss=poisson", "run.epochs=1")
	p.ok("model", "show", "out")
	p.write("out/model/params.safetensors", p.read("out/model/params.safetensors")[:100])
	if o := p.run("model", "show", "out"); o.code != exitFailed || !strings.Contains(o.stderr, "params.safetensors was changed") {
		t.Errorf("exit code %d, %s", o.code, o.stderr)
	}
}
