package choice

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
)

func TestSoftmaxOnText(t *testing.T) {
	const file = "{data: {train: a.csv, label: y, text: {field: a}}, model: softmax, run: {epochs: 4}, output: out}"
	for _, c := range []struct {
		rows       int64
		keys, want string
	}{
		{9000, "", "rate 5.49, damping 3, workers 1"},
		{90_000, "", "rate 5.49, damping 3, workers 3"},
		{900_000, "", "rate 5.49, damping 3, workers 8"},
		{9000, "run.epochs=1 run.workers=4", "rate 11, damping 3, workers 4"},
		{9000, "data.text.field=[a,b]", "rate 2.75, damping 3, workers 1"},
		{9000, `data.features=[{"numeric":"x"}]`, "rate 0.687, damping 0.375, workers 1"},
		{9000, "data.text.weight=count", "rate 0.35, damping 3, workers 1"},
	} {
		j, err := job.Parse("a.yaml", []byte(file), strings.Fields(c.keys))
		if err != nil {
			t.Fatal(err)
		}
		stats := &scaling.Statistics{Rows: c.rows, Effective: 1, MeanWeight: 1, Rest: 1, Classes: []float64{1, 1, 1}, Used: 5000, Nonzeros: 39}
		m := &plan.Manifest{Rows: c.rows, Columns: stats.Used, Shards: plan.Shards{{Rows: c.rows}},
			Labels: []plan.Label{{Value: 0}, {Value: 1}, {Value: 2}}, Statistics: stats}
		j, _ = Of(nil, plan.New(j, m))
		got := fmt.Sprintf("rate %.3g, damping %g, workers %d", j.Optimizer.Rate, j.Optimizer.Damping, j.Run.Workers)
		if got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
