package process

import (
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestComparisonsOfUnlikeLosses(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("a.csv", "x,y\n"+strings.Repeat("0,1000\n0,3000\n1,5000\n1,9000\n", 10))
	p.write("job.yaml", "data: a.csv\nmodel: {kind: tweedie, l2: 0}\noutput: a\n")
	p.ok("train", "job.yaml")
	p.ok("train", "job.yaml", "model.power=1.9", "output=b") // which predicts the same means
	for name, d := range p.evaluate("b", "a.csv", "--against", "a").Against.Differences {
		if (name == "d2" || name == "tweedie_deviance") && math.Abs(d.Difference) > 1e-3 {
			t.Errorf("%s differs by %v", name, d.Difference)
		}
	}
	for line := range strings.Lines(p.ok("runs", "a", "b")) {
		if strings.Contains(line, "deviance") && strings.Contains(line, "*") {
			t.Errorf("a run is best by %s", line)
		}
	}
	p.ok("train", "job.yaml", "model.kind=quantile", "output=c")
	p.ok("train", "job.yaml", "model.kind=quantile", "model.quantile=0.99", "output=d")
	if o := p.run("evaluate", "d", "a.csv", "--against", "c", "--require", "difference.pinball_loss<0"); o.code != 4 {
		t.Errorf("the gate exits with %d", o.code)
	}
}

func TestDownsampledHashedStream(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	if err := os.Mkdir(filepath.Join(p.dir, "in"), 0o755); err != nil {
		t.Fatal(err)
	}
	p.write("in/shops.csv", shopRows(1, 400, nil))
	p.write("new.csv", shopRows(2, 300, nil))
	p.write("job.yaml", shopJob)
	for _, hash := range []string{"data.hash=8", "data.hash=16"} { // all weights are read, or those that the rows need
		p.ok("train", "job.yaml", "--force", "data.train=in", "run.until=now", "data.negative_rate=0.1", hash)
		got, want := p.report("out").Metrics.Test, p.evaluate("out", "new.csv").Metrics
		if math.Abs(got["logloss"]-want["logloss"]) > 1e-5 || got["accuracy"] != want["accuracy"] || want["mean_prediction"] > 0.7*want["mean_label"] {
			t.Errorf("%s: the report has %v, and the model %v", hash, got, want)
		}
	}
	shown := p.ok("model", "show", "out", "--html", "page.html")
	page, _ := os.ReadFile(filepath.Join(p.dir, "page.html"))
	for _, name := range []string{"noise", "shop=s1", "day.weekday="} {
		if !strings.Contains(shown, name) || !strings.Contains(string(page), name) {
			t.Errorf("%s is not in the page, or in:\n%s", name, shown)
		}
	}
}
