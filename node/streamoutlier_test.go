package node

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/net/rpc"
)

// writeCounts appends rows whose label is a count that depends on x. edit may change x, y and the weight of each.
func (l *clickLog) writeCounts(rows int, edit func(i int, row map[string]float64)) {
	var lines []string
	for i := range rows {
		x := l.random.NormFloat64()
		row := map[string]float64{"x": 50 + 5*x, "y": math.Floor(2 * math.Exp(x/2) * l.random.ExpFloat64()), "w": 1}
		if edit != nil {
			edit(i, row)
		}
		lines = append(lines, fmt.Sprintf(`{"x": %g, "y": %g, "w": %g}`, row["x"], row["y"], row["w"]))
	}
	l.write(0, lines...)
}

func TestStreamClipsOutliers(t *testing.T) {
	skipIfShort(t)
	c := startCluster(t, rpc.NewInProcess(), "coordinator,ps,trainer")
	test := newClickLog(t)
	test.writeCounts(1000, nil)
	for model, metric := range map[string]string{"linear": "mse", "tweedie": "tweedie_deviance", "{kind: fm, loss: poisson}": "poisson_deviance"} {
		var clean *artifact.Report
		for _, factor := range []float64{0, 1e4} {
			l := newClickLog(t)
			var r *artifact.Report
			for _, rows := range []int{18_000, 1000} { // the head has more outliers than the fit of a file sets aside
				l.writeCounts(rows, func(i int, row map[string]float64) {
					name := map[int]string{100: "x", 400: "y", 700: "w"}[i%1000]
					row[name] += factor * max(1, row[name])
				})
				r, _ = c.report(l.job("model="+model, "data.weight=w", "data.test="+test.dir), nil)
			}
			if factor == 0 {
				clean = r
				continue
			}
			if !(r.Metrics.Test[metric] < 1.02*clean.Metrics.Test[metric] && r.Metrics.Train[metric] < 1.02*clean.Metrics.Train[metric]) {
				t.Errorf("%s: got %v, and %v without outliers", model, r.Metrics, clean.Metrics)
			}
			if r.Stream.Clipped != 57 || clean.Stream.Clipped != 0 || r.QuarantinedRows != 0 ||
				!strings.Contains(fmt.Sprint(r.Warnings), "column x, the label, the weight, such as at "+l.dir) {
				t.Errorf("%s: %d and %d rows clipped: %v", model, r.Stream.Clipped, clean.Stream.Clipped, r.Warnings)
			}
		}
	}
}

// The limits follow a new level that arrives in small jobs, and a lost node does not change them.
func TestStreamLimitsAreCheckpointed(t *testing.T) {
	skipIfShort(t)
	c := startCluster(t, rpc.NewInProcess(), "coordinator,ps", "trainer", "trainer")
	train := func(during func()) *artifact.Report {
		l := newClickLog(t)
		l.writeCounts(500, nil)
		r, _ := c.report(l.job("model=poisson"), nil)
		for range 4 {
			l.writeCounts(5, func(_ int, row map[string]float64) { row["x"] *= 1000 })
			r, _ = c.report(l.job("model=poisson"), nil)
		}
		if w := r.Stream.Windows; w[len(w)-4].Clipped != 5 || !strings.Contains(fmt.Sprint(r.Warnings), "the prediction") {
			t.Errorf("the new level has not reached the model: %+v, %v", w, r.Warnings)
		}
		l.writeCounts(3000, func(i int, row map[string]float64) { row["y"] += 1e4 * float64(i%500/499) })
		r, _ = c.report(l.job("model=poisson"), during)
		return r
	}
	want := train(nil)
	got := train(func() { c.kill("2") })
	if got.ModelSHA256 != want.ModelSHA256 || got.Stream.Clipped != want.Stream.Clipped {
		t.Errorf("got %+v, want %+v", got.Stream, want.Stream)
	}
}

func TestStreamQualityChanges(t *testing.T) {
	c := startCluster(t, rpc.NewInProcess(), "coordinator,ps,trainer")
	l := newClickLog(t)
	l.write(500)
	c.report(l.job("model=linear"), nil)
	for _, step := range []struct {
		quality              string
		quarantined, clipped int64
	}{{"{range: {x: [-1e4, 1e4]}}", 1, 0}, {"{range: {x: [-1e6, 1e6]}}", 1, 0}, {"{labels: [0, 1]}", 2, 0}, {"null", 2, 1}} {
		l.write(0, `{"x": 1e5, "item": "i1", "y": 2}`)
		r, _ := c.report(l.job("model=linear", "data.quality="+step.quality), nil)
		if r.QuarantinedRows != step.quarantined || r.Stream.Clipped != step.clipped {
			t.Errorf("%+v: %d quarantined, %d clipped", step, r.QuarantinedRows, r.Stream.Clipped)
		}
	}
}

func TestDivergedStreamNamesOffsets(t *testing.T) {
	l := newClickLog(t)
	l.write(500)
	o, _ := startCluster(t, rpc.NewInProcess(), "coordinator,ps,trainer").follow(l.job("model=linear", "optimizer={kind: sgd, rate: 1000}"), nil)
	if message := o.GetFault().GetMessage(); !strings.Contains(message, "offsets 0 to ") || !strings.Contains(message, "0000.jsonl") {
		t.Error(message)
	}
}

// A value near 0, of a feature that is new, must not give it a huge weight.
func TestStreamOfSmallSparseValues(t *testing.T) {
	l := newClickLog(t)
	var text []byte
	for range 2000 {
		x := l.random.Float64()
		text = fmt.Appendf(text, "%g 1:%g %d:%g\n", x, x, 2+l.random.IntN(200), math.Pow(l.random.Float64(), 3))
	}
	if err := os.WriteFile(filepath.Join(l.dir, "0.libsvm"), text, 0o644); err != nil {
		t.Fatal(err)
	}
	r, _ := startCluster(t, rpc.NewInProcess(), "coordinator,ps,trainer").report(l.job("model=linear", "data.train.format=libsvm"), nil)
	if m := r.Stream.Windows[len(r.Stream.Windows)-1].Metrics; m["r2"] < 0.5 {
		t.Error(m)
	}
}
