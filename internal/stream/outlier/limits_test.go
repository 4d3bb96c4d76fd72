package outlier

import (
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/google/go-cmp/cmp"
	"gonum.org/v1/gonum/stat/distuv"

	"parley/internal/numeric/objective"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

var quantileFunctions = map[string]func(p float64) float64{
	"normal":      distuv.Normal{Mu: 100, Sigma: 3}.Quantile,
	"exponential": distuv.Exponential{Rate: 1}.Quantile,
	"lognormal":   distuv.LogNormal{Sigma: 2}.Quantile,
	"pareto":      distuv.Pareto{Xm: 1, Alpha: 0.7}.Quantile,
	"mostly-tied": func(p float64) float64 { return max(5, 100*p-60) },
}

// TestLimits pins the limits of some distributions. They are heuristics without a reference; -rewrite records them.
func TestLimits(t *testing.T) {
	datadriven.RunTest(t, "testdata/limits.txt", func(t *testing.T, d *datadriven.TestData) string {
		var n int
		d.ScanArgs(t, "rows", &n)
		rows := rowsOf(n, func(i int) (float64, float64) {
			x := quantileFunctions[d.Cmd]((float64(i) + 0.5) / float64(n))
			return x, x
		})
		least, most := Range(rows.Labels)
		text := fmt.Sprintf("range %.4g to %.4g\n", least, most)
		schema := Schema{Labels: objective.Numbers, Zeros: map[uint32]float32{0: -2}}
		for _, l := range Fit(schema, &scaling.Sample{Rows: rows, Columns: 1}) {
			if name := map[Key]string{Label: "label", 0: "feature"}[l.Key]; name != "" {
				text += fmt.Sprintf("%s: center %.4g, usual %.4g, most %.4g\n", name, l.Center, l.Usual, l.Most)
			}
		}
		return text
	})
}

func checkEqual(t *testing.T, got, want any) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestEstimate(t *testing.T) {
	stats := &scaling.Statistics{LabelMean: 4, LabelDeviation: 6, Rate: 8, MeanWeight: 3, Effective: 0.5,
		Columns: []scaling.Column{{Column: 1, Center: 7, Scale: 2}, {Column: 2, Scale: 5}}}
	want := []Limit{
		{Rest, 0, 1, 32, false}, {Label, 0, 6, 32 * 6, false}, {Exposure, 0, 0.5, 16, false},
		{Weight, 0, 6, 32 * 6, false}, {PositiveWeight, 0, 6, 32 * 6, false}, {1, 7, 2, 12 * 2, true},
	}
	checkEqual(t, Estimate(Schema{Labels: objective.Numbers}, stats, true), want)
	checkEqual(t, Estimate(Schema{Labels: objective.Counts}, stats, true)[1], Limit{Label, 0, 13, 32 * 13, false})
	checkEqual(t, Estimate(Schema{}, nil, true), []Limit{{Rest, 0, 1, 256, false}})
}

func TestClippedValuesAndWeights(t *testing.T) {
	limits := []Limit{{Key: Rest, Usual: 2, Most: 10}, {Key: Label, Center: 1, Usual: 1, Most: 50}}
	stats := &scaling.Statistics{Rest: 1, Columns: []scaling.Column{{Center: 100, Scale: 3}}}
	values := []float32{130, 131, 69}
	clip := func(labels objective.LabelType, trusted ...Key) *batch.CSR {
		rows := rowsOf(3, func(i int) (float64, float64) { return float64(values[i]), 0 })
		NewClipper(Schema{Labels: labels}, limits, stats, trusted).Clip([]*batch.CSR{rows}, nil)
		return rows
	}
	checkEqual(t, clip(objective.Numbers).Values, []float32{130, 106, 94})
	checkEqual(t, clip(objective.Numbers, 0).Values, values)
	checkEqual(t, clip(objective.Numbers).Weights, []float32{1, 0, 0})
	checkEqual(t, clip(objective.TwoClasses).Weights, []float32{1, 0.125, 0.125})
	checkEqual(t, NewClipper(Schema{}, limits, nil, nil).LargestLabel(nil), 51.0)
}

func TestScalesOfRareColumns(t *testing.T) {
	values := map[Key][]float32{0: {1e6}, 1: {-9, 4, -5}, 2: {1, 1}, 3: slices.Repeat([]float32{2}, 8), 4: {70, 80}, 5: {6, 6}}
	var scales []float64
	for _, c := range medianScales([]Key{0, 1, 2, 3, 4, 5}, values).Columns {
		scales = append(scales, c.Scale)
	}
	checkEqual(t, scales, []float64{5, 5, 5, 2, 70, 6})
}

func TestHistoryDecays(t *testing.T) {
	history := History{0: {100, 7, []float32{100}}, 1: {16384, 7, []float32{4000, 8}}, 2: {16384, 7, []float32{256}}}
	checkEqual(t, history.Decayed(), History{0: history[0], 1: {4096, 7, []float32{1000, 2}}, 2: {8192, 7, []float32{128}}})
}
