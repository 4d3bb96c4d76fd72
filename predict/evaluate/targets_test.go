package evaluate_test

import (
	"fmt"
	"math"
	"os"
	"strings"
	"testing"

	"parley/internal/job"
	"parley/predict/evaluate"
	"parley/predict/offline"
)

// The model's output is x, and the label is x + 0.5 in one shop and x - 1.5 in the other. A third of the labels are
// missing.
func TestTargetOfAModelInGo(t *testing.T) {
	var text strings.Builder
	text.WriteString("x,y,shop\n")
	for i := range 3000 {
		label := fmt.Sprint(float64(i%7) + 0.5 - float64(2*(i%2)))
		if i%3 == 0 {
			label = ""
		}
		fmt.Fprintf(&text, "%d.0,%s,%d\n", i%7, label, i%2)
	}
	path := write(t, "rows.csv", text.String())
	self, err := os.Executable()
	must(t, err)
	keys := fmt.Sprintf("kind: custom, command: [%q, %s, zero], targets: {copy: {label: y, kind: linear}}", self,
		statisticMarker)
	model, report := train(t, path, "cache: off", keys)
	model.AllowExec()
	defer model.Close()
	o := evaluate.Options{By: []string{"shop"}, Against: model}
	reader, in := offline.Reader{Warn: func(string) {}}, offline.Input{Path: job.Location(path)}
	r, err := evaluate.Run(t.Context(), reader, model, in, o)
	must(t, err)
	for name, c := range map[string][2]float64{
		"the job's mse":  {report.Metrics.Train["copy.mse"], 1.25},
		"mse":            {r.Metrics["mse"], 1.25},
		"copy.mse":       {r.Metrics["copy.mse"], 1.25},
		"rows":           {float64(r.Rows), 3000},
		"mae of shop 0":  {r.Segments[0].Metrics["mae"], 0.5},
		"mae of shop 1":  {r.Segments[1].Metrics["mae"], 1.5},
		"the other mse":  {r.Against.Metrics["mse"], 1.25},
		"the mse margin": {r.Against.Margins()["mse"], 0.045}, // 1.97 / √2000
	} {
		if math.Abs(c[0]-c[1]) > 0.005 {
			t.Errorf("%s is %v, want %v", name, c[0], c[1])
		}
	}
}
