package process

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

// fmPlace is a folder with a job of ratings, 1 to 5, that follow from pairs of names.
func fmPlace(t *testing.T) *place {
	p := newPlace(t)
	var b strings.Builder
	b.WriteString("who,what,rating\n")
	for i := range 400 {
		who, what := i%9, i/9%11
		fmt.Fprintf(&b, "w%d,t%d,%d\n", who, what, 1+(who%2+what%2)%2*4-(i%23)/22)
	}
	p.write("ratings.csv", strings.ReplaceAll(b.String(), ",0\n", ",1\n"))
	p.write("fm.yaml", `data:
  train: {path: ratings.csv}
  label: {column: rating}
  features: [{category: who}, {category: what}]
model: {kind: fm, rank: 9, init_scale: 0.3}
optimizer: {rate: 0.2}
run: {epochs: 10, batch: 10, workers: 3, ranges: 5}
output: out
`)
	return p
}

// TestFM: predictions of a saved model are those that were measured in training, and
// keep to the ratings.
func TestFM(t *testing.T) {
	t.Parallel()
	p := fmPlace(t)
	p.ok("train", "fm.yaml")
	report := p.report("out")
	rows := strings.Split(strings.TrimSpace(p.read("ratings.csv")), "\n")[1:]
	sum, atBound := 0.0, 0
	for i, cell := range strings.Fields(p.ok("predict", "out", "ratings.csv")) {
		v, err := strconv.ParseFloat(cell, 64)
		if err != nil || v < 1 || v > 5 {
			t.Fatalf("row %d: prediction %s, %v", i, cell, err)
		}
		if v == 1 || v == 5 {
			atBound++
		}
		label := float64(rows[i][len(rows[i])-1] - '0')
		sum += (v - label) * (v - label)
	}
	rmse := math.Sqrt(sum / float64(len(rows)))
	if math.Abs(rmse-report.Metrics.Train["rmse"]) > 1e-5 || rmse > 1 || atBound == 0 {
		t.Errorf("predictions have the rmse %v, %d at the bounds, the report %v", rmse, atBound, report.Metrics.Train)
	}
	if shown := p.ok("model", "show", "out"); !strings.Contains(shown, "factors F32 [20 9]") {
		t.Error(shown)
	}
	p.ok("model", "verify", "out")
	for _, format := range []string{"npz", "safetensors"} {
		p.ok("model", "export", "out", "--to", format, "--out", "model."+format)
	}
	for _, format := range []string{"liblinear", "csv"} { // they have no place for factors
		if o := p.run("model", "export", "out", "--to", format, "--out", "model."+format); o.code == exitDone {
			t.Errorf("exported as %s", format)
		}
	}
}

// TestFMBegin: training goes on where an earlier model ended, factors included.
func TestFMBegin(t *testing.T) {
	longTest(t)
	p := fmPlace(t)
	p.goesOn("fm.yaml", "rmse", 3)
	if o := p.run("train", "fm.yaml", "output=other", "model.init=earlier", "model.rank=4"); o.code == exitDone || !strings.Contains(o.stderr, "model.rank is 4") {
		t.Errorf("exit code %d\n%s", o.code, o.stderr)
	}
}

// TestFMWithoutTuning: a job that says nothing of how to learn finds what follows from pairs. A name
// that no row had gets a usual rating, not one at a bound.
func TestFMWithoutTuning(t *testing.T) {
	t.Parallel()
	p := fmPlace(t)
	p.write("plain.yaml", `data:
  train: {path: ratings.csv}
  label: {column: rating}
  features: [{category: who}, {category: what}]
model: {kind: fm}
output: plain
`)
	p.ok("train", "plain.yaml")
	r := p.report("plain")
	if r.Metrics.Train["rmse"] > 0.4 || !strings.Contains(fmt.Sprintf("%s", r.Decisions), "stagewise") {
		t.Errorf("rmse %v, decisions %s", r.Metrics.Train["rmse"], r.Decisions)
	}
	if penalty := float64(r.Objective) - r.Metrics.Train["mse"]/2; penalty < -1e-6 || penalty > 0.1 {
		t.Errorf("the objective %v has the penalty %v", r.Objective, penalty)
	}
	p.write("new.csv", "who,what\nnobody,nothing\n")
	if v, err := strconv.ParseFloat(strings.TrimSpace(p.ok("predict", "plain", "new.csv")), 64); err != nil || v < 2 || v > 4 {
		t.Errorf("the prediction for new names is %v, %v", v, err)
	}
}

// TestFMClasses: named classes are predicted as classes, and class codes on their own scale, with
// the probabilities of all classes for both.
func TestFMClasses(t *testing.T) {
	longTest(t)
	p := newPlace(t)
	var b strings.Builder
	b.WriteString("who,what,name,code\n")
	for i := range 600 {
		who, what := i%6, i/6%9
		fmt.Fprintf(&b, "w%d,t%d,%c,%d\n", who, what, 'a'+(who+what)%3, (who+what)%3)
	}
	p.write("rows.csv", b.String())
	p.write("new.csv", "who,what\nw1,t4\n")
	p.write("fm.yaml", "{data: {train: rows.csv, label: name, features: [{category: who}, {category: what}]}, model: fm, output: names}")
	p.ok("train", "fm.yaml")
	if got := p.ok("predict", "names", "new.csv"); got != "c\n" || p.report("names").Metrics.Train["accuracy"] != 1 {
		t.Errorf("the class is %q, and the metrics are %v", got, p.report("names").Metrics.Train)
	}
	if shown := p.ok("model", "show", "names"); !strings.Contains(shown, "factors F32 [15 3 8]") || !strings.Contains(shown, "a, b, c") {
		t.Error(shown)
	}
	p.ok("model", "export", "names", "--to", "npz", "--out", "model.npz")

	p.write("test.csv", "who,what,name,code\nw1,t4,c,2\nw1,t4,c,4\n")
	p.ok("train", "fm.yaml", "data.label=code", "data.test=test.csv", "output=codes")
	if mse := p.report("codes").Metrics.Test["mse"]; math.Abs(mse-2) > 0.1 {
		t.Errorf("the mse with a label that only the test data has is %v", mse)
	}
	metrics := p.report("codes").Metrics.Train
	if v, err := strconv.ParseFloat(strings.TrimSpace(p.ok("predict", "codes", "new.csv")), 64); err != nil || v < 1.9 || v >= 2 || metrics["accuracy"] != 1 || metrics["r2"] < 0.99 {
		t.Errorf("the expected label is %v, %v, and the metrics are %v", v, err, metrics)
	}
	if a, b := p.ok("predict", "names", "new.csv", "--probabilities"), p.ok("predict", "codes", "new.csv", "--probabilities"); len(strings.Fields(a)) != len(strings.Fields(b)) || len(strings.Fields(b)) < 3 {
		t.Errorf("the probabilities are %q and %q", a, b)
	}
}

// TestFMKeepsLinear: without useful pairs an fm is the linear model, and a warm start on a few rows
// keeps what it has learned. gibbs predicts the mean label, also where a number is a group of its own.
func TestFMKeepsLinear(t *testing.T) {
	t.Parallel()
	p, rng := newPlace(t), rand.New(rand.NewPCG(1, 2))
	write := func(name string, rows int) (mean float64) {
		var b strings.Builder
		b.WriteString("a,b,c,d,e,y\n")
		for range rows {
			y := 3000 + 100*rng.NormFloat64()
			for j := range 5 {
				x := rng.NormFloat64()
				y += 100 * float64(j) * x
				fmt.Fprintf(&b, "%.4f,", 10+x)
			}
			fmt.Fprintf(&b, "%.4f\n", y)
			mean += y / float64(rows)
		}
		p.write(name, b.String())
		return mean
	}
	mean := write("train.csv", 600)
	write("test.csv", 300)
	write("few.csv", 15)
	p.write("fm.yaml", "{data: {train: train.csv, test: test.csv, label: y}, model: {kind: fm}, output: fm}")
	mse := func(output string, overrides ...string) float64 {
		p.ok(append([]string{"train", "fm.yaml", "output=" + output}, overrides...)...)
		return p.report(output).Metrics.Test["mse"]
	}
	linear, fm := mse("linear", "model.kind=linear"), mse("fm")
	if warm := mse("warm", "model.init=fm", "data.train.path=few.csv"); math.Abs(fm/linear-1) > 1e-4 || warm > 1.3*fm {
		t.Errorf("the mse of linear is %v, of fm %v, and after a warm start %v", linear, fm, warm)
	}
	drawn, off := mse("gibbs", "optimizer.kind=gibbs"), -mean
	for _, cell := range strings.Fields(p.ok("predict", "gibbs", "train.csv")) {
		v, _ := strconv.ParseFloat(cell, 64)
		off += v / 600
	}
	if drawn > 1.1*linear || math.Abs(off) > 0.01 {
		t.Errorf("gibbs has the mse %v beside %v, and its mean prediction is off by %v", drawn, linear, off)
	}
}

// TestFMTrendHasNoPairs: an effect that comes and goes with time is not extrapolated.
func TestFMTrendHasNoPairs(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	var b strings.Builder
	b.WriteString("at,a,b,y\n")
	for i := range 560 {
		x, z, day := i%4*2-3, i%5-2, i/20
		fmt.Fprintf(&b, "2020-02-%02d,%d,%d,%g\n", 1+day, x, z, float64(x*z)+0.11*float64(x*(day-14)))
	}
	p.write("rows.csv", b.String())
	p.write("new.csv", "at,a,b\n2020-02-02,3,2\n2020-02-27,3,2\n")
	p.write("fm.yaml", "{data: {train: rows.csv, label: y, features: [{time: at, parts: [trend]}, {numeric: a}, {numeric: b}]}, model: fm, output: out}")
	p.ok("train", "fm.yaml")
	for _, cell := range strings.Fields(p.ok("predict", "out", "new.csv")) {
		if v, err := strconv.ParseFloat(cell, 64); err != nil || math.Abs(v-6) > 1 {
			t.Errorf("the prediction is %s, and the pair of a and b gives 6", cell)
		}
	}
}
