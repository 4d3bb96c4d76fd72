package process

import (
	"math"
	"strings"
	"testing"
)

func TestEvaluateCountedRows(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("job.yaml", "{data: {train: grouped.csv, weight: n}, model: logistic, output: out}")
	p.write("grouped.csv", "c,x,y,n\na,1,0,90\na,1,1,10\nb,2,0,2\nb,2,1,8\n")
	p.write("single.csv", "c,x,y\n"+strings.Repeat("a,1,0\n", 90)+strings.Repeat("a,1,1\n", 10)+strings.Repeat("b,2,0\n", 2)+strings.Repeat("b,2,1\n", 8))
	p.ok("train", "job.yaml")
	grouped, single := p.evaluate("out", "grouped.csv"), p.evaluate("out", "single.csv")
	for name, want := range single.Metrics {
		if got := grouped.Metrics[name]; math.Abs(got-want) > 1e-9 {
			t.Errorf("%s is %v, want %v", name, got, want)
		}
	}
	if grouped.Rows != 4 || grouped.Measures()["psi"] > 1e-9 || single.Drift[0].PSI+single.Drift[1].PSI > 1e-9 {
		t.Errorf("%d rows; drift %+v and %+v", grouped.Rows, grouped.Drift, single.Drift)
	}
}
