package process

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

// interactionPlace has amounts that are 1, 2, 3, 4, 10 in turn, and three times as much where a equals b, which no
// linear model can fit. Its labels are the amount in other units, and with the offset shift.
func interactionPlace(t *testing.T) *place {
	p := newPlace(t)
	var rows strings.Builder
	rows.WriteString("a,b,shift,huge,tiny,grown,shifted\n")
	for i := range 1400 {
		a, b := i%2, i/2%2
		amount, shift := []float64{1, 2, 3, 4, 10}[i%5]*float64(3-2*(a^b)), float64(i%7)/4
		fmt.Fprintf(&rows, "a%d,b%d,%v,%v,%v,%v,%v\n", a, b, shift, amount*1e9, amount*1e-12, amount*math.Exp(shift), amount+shift)
	}
	p.write("rows.csv", rows.String())
	p.write("new.csv", "a,b,shift\na0,b1,0\na1,b1,0\na1,b0,2\n")
	p.write("job.yaml", "data: {train: rows.csv, label: huge, features: [{category: a}, {category: b}]}\nmodel: {kind: fm}\nrun: {checkpoint: off}\noutput: out\n")
	return p
}

func TestLossesAndOffsetsOfNonlinearKinds(t *testing.T) {
	t.Parallel()
	const network = " run.epochs=15 optimizer.rate=0.02 optimizer.schedule=cosine"
	p := interactionPlace(t)
	for i, c := range []struct {
		keys string
		want [3]float64
	}{
		{"model.loss=gamma data.label=grown data.offset=shift", [3]float64{4, 12, 4 * math.E * math.E}},
		{"model.quantile=0.7 data.label=shifted data.offset=shift", [3]float64{4, 12, 6}},
		{"model.loss=tweedie optimizer.kind=sgd run.epochs=20", [3]float64{4e9, 12e9, 4e9}},
		{"model.kind=wide_deep model.power=1.1 data.label=tiny run.batch=32" + network, [3]float64{4e-12, 12e-12, 4e-12}},
		{"model.kind=wide_deep model.fm=true data.label=shifted data.offset=shift run.batch=32" + network, [3]float64{4, 12, 6}},
		{"model.kind=mlp model.loss=gamma data.label=grown data.offset=shift" + network, [3]float64{4, 12, 4 * math.E * math.E}},
		{"model.kind=mlp model.loss=pinball model.quantile=0.7 data.label=shifted data.offset=shift" + network, [3]float64{4, 12, 6}},
		// A warm start inherits the loss and its quantile.
		{"model.kind=mlp model.init=out6 data.label=shifted data.offset=shift" + network, [3]float64{4, 12, 6}},
	} {
		out := fmt.Sprint("out", i)
		p.ok(append([]string{"train", "job.yaml", "output=" + out}, strings.Fields(c.keys)...)...)
		for row, cell := range strings.Fields(p.ok("predict", out, "new.csv")) {
			if x, _ := strconv.ParseFloat(cell, 64); !near(x, c.want[row], 0.1) {
				t.Errorf("%s: row %d is predicted as %s, want %v", c.keys, row, cell, c.want[row])
			}
		}
	}
}

func TestRefusedLossesAndOffsets(t *testing.T) {
	t.Parallel()
	p := interactionPlace(t)
	for keys, want := range map[string]string{
		"model.loss=gamma model.power=1.2":              "does nothing for model.loss gamma",
		"model.loss=gamma data.label=shift":             "use model.loss tweedie",
		"model.quantile=0.9 optimizer.kind=gibbs":       "gibbs is not for the loss quantile",
		"model.quantile=0.9 data.exposure=grown":        "data.exposure",
		"model.loss=softmax data.offset=shift":          "would change no probability",
		"model.class_weight=balanced data.offset=shift": "data.offset",
	} {
		if o := p.run(append([]string{"train", "job.yaml", "--force"}, strings.Fields(keys)...)...); o.code == exitDone || !strings.Contains(o.stderr, want) {
			t.Errorf("%s: exit code %d, %s", keys, o.code, o.stderr)
		}
	}
}

// A third of the rows have nearly the same label. Tukey's loss has a local minimum at that constant, since the other rows
// are too far away to pull at it.
func TestRedescendingLoss(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.writeGenerated("t.csv", "x,noise,y", 1500, func(i int, r *rand.Rand) string {
		x := float64(min(1, i%3)) * (1 + r.Float64())
		return fmt.Sprintf("%.3f,%.3f,%.3f", x, r.Float64(), 100*x+r.NormFloat64())
	})
	p.write("job.yaml", `{data: {train: t.csv, label: y}, output: out,
  model: {kind: linear, loss: {expression: "1 - pow(1 - min(pow((prediction - label)/5, 2), 1), 3)"}}}`)
	p.ok("train", "job.yaml")
	if r := p.report("out"); r.Metrics.Train["rmse"] > 1.1 || len(r.Warnings) > 1 { // x alone predicts y, which is one warning
		t.Errorf("%v, with the warnings %v", r.Metrics.Train, r.Warnings)
	}
	p.ok("train", "job.yaml", "data.features=[{numeric: noise}]", "output=stuck")
	if warnings := fmt.Sprint(p.report("stuck").Warnings); !strings.Contains(warnings, "local minimum") {
		t.Errorf("a model without signal has the warnings %s", warnings)
	}
}
