package process

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// gamTruth is a curve in a, and a slope in b that depends on the city.
func gamTruth(a, b float64, city int) float64 { return math.Sin(3*a) + b*float64(city-1) }

var gamCities = []string{"Oslo", "<b>Rome", "Lima"}

func gamPlace(t *testing.T) *place {
	p, r := newPlace(t), rand.New(rand.NewPCG(1, 2))
	rows := "a,b,city,y,noise,class\n"
	for i := range 1200 {
		a, b := 2*r.Float64()-1, 2*r.Float64()-1
		y := gamTruth(a, b, i%3) + r.NormFloat64()/20
		rows += fmt.Sprintf("%.4f,%.4f,%s,%.4f,%.4f,c%d\n", a, b, gamCities[i%3], y, r.NormFloat64(), int(max(0, min(2, y+1.5))))
	}
	p.write("rows.csv", rows)
	p.write("gam.yaml", "data: {train: rows.csv, label: y, features: [{numeric: a}, {numeric: b}, {category: city}]}\nmodel: {kind: linear, gam: true}\nrun: {checkpoint: off}\noutput: out\n")
	return p
}

func predictNumbers(p *place, rows string) (all []float64) {
	p.write("new.csv", "a,b,city\n"+rows)
	for _, cell := range strings.Fields(p.ok("predict", "out", "new.csv")) {
		x, _ := strconv.ParseFloat(cell, 64)
		all = append(all, x)
	}
	return all
}

func TestGAM(t *testing.T) {
	t.Parallel()
	p := gamPlace(t)
	p.ok("train", "gam.yaml")
	got := predictNumbers(p, "0.5,0.8,Oslo\n-0.3,0.5,Lima\n0.5,0.8,Paris\n5,0,Oslo\n500,0,Oslo\n")
	for i, want := range []float64{gamTruth(0.5, 0.8, 0), gamTruth(-0.3, 0.5, 2), gamTruth(0.5, 0, 0), gamTruth(1, 0, 0), got[3]} {
		if math.Abs(got[i]-want) > 0.1 {
			t.Errorf("row %d is predicted as %v, want %v", i, got[i], want)
		}
	}
	p.ok("predict", "out", "new.csv", "--explain", "3", "--out", "why.csv")
	if text := p.ok("model", "show", "out", "--html", "page.html"); !strings.Contains(text, "city × b\n") {
		t.Error(text)
	}
	why, _ := os.ReadFile(filepath.Join(p.dir, "why.csv"))
	if first := strings.Split(strings.Split(string(why), "\n")[1], ","); first[1] != "a" || !slices.Contains(first, "city=Oslo") {
		t.Errorf("the explanation is %v", first)
	}
	if page, _ := os.ReadFile(filepath.Join(p.dir, "page.html")); strings.Contains(string(page), "<b>") || !strings.Contains(string(page), "&lt;b&gt;Rome") || !strings.Contains(string(page), `class="heat"`) {
		t.Error("the page lacks a chart, or has markup from the data")
	}
	if page := p.read("page.html"); !strings.Contains(page, "This is an additive model") || strings.Contains(page, `class="thin"`) {
		t.Error("the page misnames the model, or calls uniform data thin")
	}
	for _, args := range []string{"model export out --to csv --out x", "model export out --to liblinear --out x", "train gam.yaml model.gam=false model.init=out output=next"} {
		if o := p.run(strings.Fields(args)...); o.code == exitDone || !strings.Contains(o.stderr, "additive model") {
			t.Errorf("%s: exit code %d, %s", args, o.code, o.stderr)
		}
	}
	p.ok("train", "gam.yaml", "--force", "data.label=class", "model.kind=softmax")
	p.write("new.csv", "a,b,city\n0.5,0.1,Oslo\n0,0.95,Oslo\n0,0.95,Lima\n")
	if got := p.ok("predict", "out", "new.csv"); got != "c2\nc0\nc2\n" {
		t.Errorf("the classes are %q", got)
	}
}

// TestGAMOfNoise: where curves do not help, the model is the linear one.
func TestGAMOfNoise(t *testing.T) {
	t.Parallel()
	p := gamPlace(t)
	p.ok("train", "gam.yaml", "data.label=noise")
	curved := predictNumbers(p, "0.5,0.8,Oslo\n")
	p.ok("train", "gam.yaml", "--force", "data.label=noise", "model.gam=false")
	if plain := predictNumbers(p, "0.5,0.8,Oslo\n"); !slices.Equal(curved, plain) {
		t.Errorf("%v, but the linear model predicts %v", curved, plain)
	}
}

// TestGAMWithoutTerms: words and a useless id get separate penalties, and the result is an ordinary linear model.
func TestGAMWithoutTerms(t *testing.T) {
	t.Parallel()
	p, r := newPlace(t), rand.New(rand.NewPCG(1, 2))
	var rows strings.Builder
	for range 1500 {
		word := r.IntN(40)
		fmt.Fprintf(&rows, "word%d,id%d,c%d\n", word, r.IntN(300), (word+r.IntN(5)/4)%3)
	}
	p.write("rows.csv", "text,id,y\n"+rows.String())
	p.write("job.yaml", "data: {train: rows.csv, holdout: 0.2, label: y, text: text, features: [{category: id}]}\nmodel: softmax\nrun: {checkpoint: off}\n")
	p.ok("train", "job.yaml", "output=plain")
	p.ok("train", "job.yaml", "output=out", "model.gam=true")
	if got, plain := p.report("out").Metrics.Holdout["logloss"], p.report("plain").Metrics.Holdout["logloss"]; got > 0.97*plain {
		t.Errorf("the log loss is %.3f, and with one penalty %.3f", got, plain)
	}
	p.ok("model", "export", "out", "--to", "csv", "--out", "weights.csv")
	p.ok("train", "job.yaml", "output=next", "model.init=out")
}

// TestGAMOfManyWeakCurves: 400 labels say too little of each of 40 curves, which are found only by what they have in common.
func TestGAMOfManyWeakCurves(t *testing.T) {
	t.Parallel()
	p, r := newPlace(t), rand.New(rand.NewPCG(1, 2))
	for _, file := range []struct {
		name string
		rows int
	}{{"train.svm", 400}, {"test.svm", 2000}} {
		var text strings.Builder
		for range file.rows {
			margin, features := -4.3, ""
			for column := range 40 {
				x := r.NormFloat64()
				margin, features = margin+0.8*math.Cos(2*x), features+fmt.Sprintf(" %d:%.3f", column+1, x)
			}
			fmt.Fprintf(&text, "%.0f%s\n", math.Floor(r.Float64()+1/(1+math.Exp(-margin))), features)
		}
		p.write(file.name, text.String())
	}
	p.write("job.yaml", "data: {train: train.svm, test: test.svm}\nmodel: {kind: logistic, gam: true}\nrun: {checkpoint: off}\noutput: out\n")
	p.ok("train", "job.yaml")
	if loss := p.report("out").Metrics.Test["logloss"]; loss > 0.58 {
		t.Errorf("the log loss is %.3f, where a linear model has 0.693, and curves with independent penalties 0.601", loss)
	}
}

func TestMonotoneAndSlopes(t *testing.T) {
	t.Parallel()
	p := gamPlace(t)
	p.ok("train", "gam.yaml", "model.gam=false", "data.features=[{numeric: a, spline: 15, monotone: increasing}, {cross: [b, city], slope: true}]")
	var rows strings.Builder
	for a := -1.5; a < 1.5; a += 0.01 {
		fmt.Fprintf(&rows, "%v,0,Oslo\n", a)
	}
	if curve := predictNumbers(p, rows.String()); !slices.IsSorted(curve) || curve[len(curve)-1]-curve[0] < 1.4 {
		t.Errorf("the curve is %v", curve)
	}
	if got := predictNumbers(p, "0,0,Lima\n0,2,Lima\n0,2,Oslo\n"); math.Abs(got[1]-got[0]-2) > 0.15 || math.Abs(got[2]-got[0]+2) > 0.15 {
		t.Errorf("the slopes give %v", got)
	}
	for keys, want := range map[string]string{
		"model.kind=fm":                                           "is only for linear models",
		"model.gam=false model.interactions=3":                    "does nothing without model.gam",
		"optimizer.kind=adagrad":                                  "must be lbfgs",
		"data.hash=8":                                             "is not for hashed features",
		"data.features[0].bins=3 data.features[0].spline=5":       "cannot be used together with spline",
		"model.kind=softmax data.features[0].monotone=increasing": "is not for model.kind softmax",
	} {
		if o := p.run(append([]string{"train", "gam.yaml", "--force"}, strings.Fields(keys)...)...); o.code == exitDone || !strings.Contains(o.stderr, want) {
			t.Errorf("%s: exit code %d, want %q in\n%s", keys, o.code, want, o.stderr)
		}
	}
}

// An additive job keeps its run.epochs and run.tolerance when no curve helps, so that it trains a linear model.
func TestGAMWithoutCurvesKeepsItsLimits(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("rows.csv", "x,y\n"+strings.Repeat("1.5,no\n2.5,yes\n2.5,yes\n2.5,no\n1.5,yes\n1.5,no\n", 20))
	p.says(t, exitDone, "", "train rows.csv --label y run.epochs=2 run.tolerance=0.00001 output=out")
	want := "newton has used all of its 2 epochs, and may not have reached run.tolerance 1e-05: raise run.epochs\""
	if report := p.read("out/report.json"); !strings.Contains(report, "the model is linear") || !strings.Contains(report, want) {
		t.Errorf("the report is %s", report)
	}
}
