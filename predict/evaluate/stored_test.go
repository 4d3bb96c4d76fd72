package evaluate_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"parley/internal/job"
	"parley/internal/rows/batch"
	"parley/predict"
	"parley/predict/offline"
)

// stored returns a file with a model's predictions for the rows at path, as the server records them, and with the other
// columns of these rows but their features. label names the column of the labels.
func (all examples) stored(t *testing.T, m *predict.Scorer, path, label string) string {
	var lines []byte
	must(t, reader.Rows(t.Context(), m.Stored, offline.Input{Path: job.Location(path)}, func(b *batch.CSR) error {
		var s predict.Scores
		err := m.Score(&s, b, m.HasProbabilities())
		for i := range s.Rows {
			e := all[int(b.FirstRow)+i]
			city, _ := json.Marshal(e.city)
			lines = s.AppendObject(lines, i)
			lines = fmt.Appendf(lines[:len(lines)-1], `,"city":%s,"w":%v,%q:%.0f}`+"\n", city, e.w, label, e.y)
		}
		return err
	}))
	return write(t, "stored.jsonl", string(lines))
}

func only(metrics map[string]float64, names ...string) map[string]float64 {
	some := maps.Clone(metrics)
	maps.DeleteFunc(some, func(name string, _ float64) bool { return !slices.Contains(names, name) })
	return some
}

// TestStoredPredictions: a model's stored predictions have the metrics of the model itself.
func TestStoredPredictions(t *testing.T) {
	t.Parallel()
	classMetrics := []string{"accuracy", "weighted_accuracy", "precision", "recall", "f1", "mean_label"}
	plainly := func(signal int) int { return signal }
	for _, c := range []struct {
		data, model string
		label       func(int) int
		columns     []string // those that have all metrics
		classes     string   // the column with classes
	}{
		{weighted, "kind: logistic, threshold: 0.3", twoClasses, []string{"prediction"}, "class"},
		{"label: {column: y, above: 7}, features: [{numeric: x}]", "kind: logistic", plainly, []string{"prediction"},
			""},
		{plain, "kind: fm", func(signal int) int { return 1 + 4*twoClasses(signal) }, []string{"prediction"}, ""},
		{plain, "kind: hinge", twoClasses, nil, "prediction"},
		{weighted, "kind: softmax", func(signal int) int { return signal / 5 }, []string{"probabilities.*"},
			"prediction"},
		{weighted, "kind: linear", func(signal int) int { return 1e9 + signal }, []string{"prediction"}, ""},
		{plain + ", exposure: {column: w}", "kind: poisson", plainly, []string{"prediction"}, ""},
		{plain, "kind: gbdt, loss: quantile, quantile: 0.8, trees: 3", plainly, []string{"prediction"}, ""},
		{plain + ", group: w", "kind: gbdt, loss: lambdarank, trees: 3", twoClasses, []string{"prediction"}, ""},
		{"libsvm", "kind: logistic", func(signal int) int { return 2*twoClasses(signal) - 1 },
			[]string{"prediction"}, ""},
	} {
		t.Run(c.model, func(t *testing.T) {
			file, data, label, by := examples.csv, c.data, "y", []string{"w"}
			if data == "libsvm" {
				file, data, label = examples.libsvm, "scale: 1", "label"
			}
			if strings.Contains(c.data, "group") || c.data == "libsvm" {
				by = nil
			}
			m, _ := train(t, file(generate(1, 200, c.label), t), data, c.model)
			all := generate(2, 1500, c.label)
			if len(m.Classes) > 0 && label == "y" {
				all[3].y = 77 // a class that the model lacks
			}
			path := file(all, t)
			want, stored := run(t, m, path, options{By: by}), all.stored(t, m, path, label)
			for _, column := range c.columns {
				got := run(t, m, stored, options{By: by, Predictions: column})
				same(t, column, got.Metrics, want.Metrics)
				same(t, "segments", got.Segments, want.Segments)
				same(t, "confusion", got.Confusion, want.Confusion)
				same(t, "calibration", got.Calibration, want.Calibration)
				same(t, "drift", len(got.Drift), 0)
			}
			if c.classes != "" {
				got := run(t, m, stored, options{Predictions: c.classes})
				same(t, "classes", got.Metrics, only(want.Metrics, classMetrics...))
				same(t, "confusion of classes", got.Confusion, want.Confusion)
				same(t, "tables", []int{len(got.Lift), len(got.Curve), len(got.Calibration)}, []int{0, 0, 0})
				same(t, "the page", strings.Contains(string(got.Page("m", "rows")), "ROC"), false)
			}
		})
	}
}

func TestUnusableStoredPredictions(t *testing.T) {
	t.Parallel()
	binary, _ := train(t, generate(1, 100, twoClasses).csv(t), plain, "kind: logistic")
	thirds := generate(1, 100, func(signal int) int { return signal / 5 }).csv(t)
	classes, _ := train(t, thirds, plain, "kind: softmax")
	counts, _ := train(t, thirds, plain, "kind: poisson")
	p := options{Predictions: "p"}
	for _, c := range []struct {
		model      *predict.Scorer
		cell, want string
	}{
		{binary, "", "row 3: the prediction p is missing"},
		{binary, "1.01", "from 0 to 1"},
		{binary, "-0.1", "from 0 to 1"},
		{binary, "NaN", "row 3: the prediction p is"},
		{binary, "high", `"high"`},
		{counts, "0", "above 0"},
		{counts, "1e999", "a finite number"},
		{counts, "inf", "a finite number"},
	} {
		path := write(t, "rows.csv", "p,y\n0.25,0\n0.5,1\n"+c.cell+",1\n")
		wantRefusal(t, c.model, path, p, c.want)
		r := run(t, c.model, path, options{Predictions: "p", MaxBadRows: 1})
		same(t, "without the row", []float64{float64(r.Rows), float64(r.BadRows), r.Metrics["mean_prediction"]},
			[]float64{2, 1, 0.375})
		wantWarnings(t, r, "input")
	}
	wantRefusal(t, binary, write(t, "rows.csv", "p,y\n0.2,\n,1\n0.3,1\n"), options{Predictions: "p", MaxBadRows: 1},
		"more than 1")
	wantRefusal(t, classes, write(t, "rows.csv", "p,y\n1.0,1\n0.5,1\n"), p,
		"row 2: the prediction p is \"0.5\": give one of")
	wantRefusal(t, classes, write(t, "rows.csv", "p0,p1,p2,y\n0.5,0.5,0.5,1\n"), options{Predictions: "p*"},
		"sum to 1.5")
	wantRefusal(t, binary, write(t, "rows.csv", "p,label\n0.5,1\n"), p, `has no column "y"`)

	// A certain but wrong prediction has a finite loss, and a probability at the edge of a bin stays in that bin.
	path := write(t, "rows.csv", "p,y\n0,1\n0.1,0\n0.2,0\n0.3,0\n0.4,0\n0.5,0\n0.6,0\n0.7,0\n0.8,0\n0.9,0\n1,1\n")
	r := run(t, binary, path, p)
	same(t, "logloss", r.Metrics["logloss"], -math.Log(1e-15*362880e-9)/11)
	for _, bin := range r.Calibration[1:] {
		same(t, fmt.Sprint("rows up to ", bin.To), bin.Rows, 1)
	}
	wantRefusal(t, binary, path, options{Predictions: "q"}, `has no column "q"`)
	wantRefusal(t, binary, path, options{Predictions: "y"}, "is the label")
	wantRefusal(t, binary, path, options{Predictions: "p*"}, "name one column")
	wantRefusal(t, binary, path, options{Predictions: "p", Importance: true}, "need to run a model")
	wantRefusal(t, binary, path, options{Predictions: "p", Unlabeled: true}, "needs labels")
	wantRefusal(t, binary, write(t, "rows.csv", "p,y\n0,1\n"), options{Predictions: "p", Threshold: new(0.2)},
		"has classes")
	for _, name := range []string{"films", "news"} {
		m, err := predict.Open("../../model/testdata/" + name)
		must(t, err)
		wantRefusal(t, m.Scorer, path, p, "needs a model that predicts a label")
	}
}
