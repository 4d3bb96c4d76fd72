package evaluate

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/artifact"
	"parley/internal/diagnostics/drift"
	"parley/internal/diagnostics/require"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/report/chart"
)

var update = flag.Bool("update", false, "rewrite the tables and pages in testdata; read the difference afterwards")

func same[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func golden(t *testing.T, name, got string) {
	t.Helper()
	if *update {
		same(t, name, os.WriteFile("testdata/"+name, []byte(got), 0o644), nil)
	}
	want, _ := os.ReadFile("testdata/" + name)
	same(t, name, got, string(want))
}

// fullResult has every part of a result, with values at the boundaries of how they are shown.
func fullResult() *Result {
	ranking := Ranking{{1, 4, 1, 4, 1, 0.5}, {2, 2, 1, 2, 1, 1.25}, {3, 2, 2, 2, 2, 1.75}}
	return &Result{Kind: "logistic", ModelSHA256: "0123456789abcdef", Rows: 8, BadRows: 2, Users: 1, Groups: 1,
		Threshold: new(0.25), Unweighted: true, Metrics: map[string]float64{"auc": 0.75, "pr_auc": 0.5},
		Segments: []Segment{
			{Column: "city", Value: new("<Oslo>"), Rows: 5, Metrics: map[string]float64{"auc": 1}},
			{Column: "city", Rows: 3}, {Column: "z", Value: new("1"), Rows: 8}},
		Drift: []drift.Report{
			{Column: "steady", Score: drift.Score{PSI: 0.01}, Missing: 2},
			{Column: "major", Score: drift.Score{PSI: drift.Major}, Unseen: new(int64(3)),
				Bins: []drift.Bin{{Label: "a", Training: 0.25, New: 0.5}}},
			{Column: "moderate", Score: drift.Score{PSI: drift.Moderate}},
			{Column: "chance", Score: drift.Score{PSI: 2, Chance: true}}},
		Confusion: &Confusion{Labels: []string{"0", "1"}, Names: []string{"no", "yes"},
			Counts: [][]int64{{1, 2}, {0, 5}}},
		Calibration: []CalibrationBin{{To: 0.1, Rows: 4, Positives: 1, MeanProbability: 0.0625}, {From: 0.1, To: 0.2},
			{From: 0.2, To: 0.3, Rows: 1, Positives: 1, MeanProbability: 0.25}},
		Lift: liftOf(ranking, 2, 0), Percentiles: liftOf(ranking, 4, 0), Curve: ranking.curve(),
		Importance: []Importance{{"x", "logloss", 0.5, 0.125}, {"z", "logloss", 0.25, 0}},
		Against: &Comparison{Metrics: map[string]float64{"auc": 0.5, "pr_auc": 1},
			Differences: map[string]Difference{"auc": {0.25, new(0.125), new(0.375)}, "pr_auc": {Difference: -0.5}}},
		Requirements: []require.Result{{Requirement: "auc>0.5", Value: new(0.75), Passed: true},
			{Requirement: "auc>0.9", Value: new(0.75)}, {Requirement: "r2>0"}},
		Warnings: []param.Warning{param.Warningf("input", "2 rows are bad")}}
}

func TestTables(t *testing.T) {
	var text strings.Builder
	full := fullResult()
	same(t, "the names of the classes", full.WithClassNames().Confusion.Labels, []string{"no", "yes"})
	for _, table := range append(full.Tables(), (&Result{Confusion: full.Confusion}).Tables()...) {
		fmt.Fprintf(&text, "# %s %q\n", table.Title, table.Header)
		for _, row := range table.Rows {
			fmt.Fprintln(&text, strings.Join(row, " | "))
		}
	}
	golden(t, "tables.txt", text.String())
}

func TestCharts(t *testing.T) {
	r := fullResult()
	regression := &Result{Percentiles: r.Percentiles}
	var e artifact.Evaluation
	text, _ := json.Marshal(r) // a report has the same tables
	same(t, "decoding", json.Unmarshal(text, &e), nil)
	scores := &metric.Histogram{Images: []uint32{1, 2}, Positives: []int64{1, 3}, Negatives: []int64{3, 1}}
	training := TrainingCharts(map[string]float64{"auc": 0.75, "logloss": 1}, &e, scores, nil)
	charts := fmt.Sprintln(r.Parts("rows.csv"), regression.curveCards(), training)
	golden(t, "charts.txt", strings.ReplaceAll(charts, "><", ">\n<"))

	for want, page := range map[string]chart.HTML{"Evaluation of churn": r.Page("churn", "rows.csv"),
		"threshold 0,": TrainingCharts(nil, &e, nil, nil), "threshold 0.3,": TrainingCharts(nil, &e, nil, new(0.3))} {
		same(t, want, strings.Contains(string(page), want), true)
	}
	e.Confusion = &Confusion{Labels: []string{"a", "b", "c"}, Counts: [][]int64{{1, 0, 0}, {0, 1, 0}, {0, 0, 0}}}
	same(t, "three classes", TrainingCharts(nil, &e, nil, nil), (&Result{Confusion: e.Confusion}).confusionCard())
	same(t, "no classes", TrainingCharts(nil, nil, nil, nil)+TrainingCharts(nil, new(artifact.Evaluation), nil, nil), "")
	regression.Percentiles[2].MeanLabel = -1
	same(t, "the gain of negative labels, or of none", regression.gainCard()+new(Result).gainCard(), "")
}

func TestHistogramKeepsTheLargestChanges(t *testing.T) {
	bins := make([]drift.Bin, 17)
	for i := range bins {
		bins[i].Label = fmt.Sprint("bin ", i)
	}
	bins[15].New, bins[16].Training = 1, 1
	same(t, "the histogram", histogram(bins),
		histogram(slices.Concat(bins[:12], bins[15:]))+chart.Text("The 14 of 17 bins that changed most."))
}

func TestNumber(t *testing.T) {
	for x, want := range map[float64]string{0: "0.0000", 0.1: "0.1000", 0.05: "0.05000", -999.5: "-999.5000",
		1000: "1000.00", 1e15: "1.000e+15", 1e-7: "1.000e-07"} {
		same(t, want, Number(x), want)
	}
}

func TestWinner(t *testing.T) {
	for want, names := range map[string]string{"- - - -": "mean_prediction coverage",
		"other unclear unclear model": "auc accuracy f1 r2 d2 ndcg_at_10",
		"model unclear unclear other": "loss logloss hinge_loss poisson_deviance gamma_deviance tweedie_deviance " +
			"pinball_loss rmse mse mae perplexity"} {
		for name := range strings.FieldsSeq(names) {
			var got []string
			for _, d := range []float64{-2, -1, 1, 2} {
				got = append(got, Difference{d, new(d - 1), new(d + 1)}.winner(name))
			}
			same(t, name, strings.Join(got, " "), want)
		}
	}
}

func TestMeasures(t *testing.T) {
	r := fullResult()
	same(t, "measures", r.Measures(), map[string]float64{"auc": 0.75, "pr_auc": 0.5, "rows": 8, "bad_rows": 2,
		"psi": drift.Major, "psi.steady": 0.01, "psi.major": drift.Major, "psi.moderate": drift.Moderate,
		"psi.chance": 0, "difference.auc": 0.25, "difference.auc.low": 0.125, "difference.auc.high": 0.375,
		"difference.pr_auc": -0.5})
	same(t, "the metrics afterwards", r.Metrics, fullResult().Metrics)
}
