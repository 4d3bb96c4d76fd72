package selfcheck

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

// summaryOf returns the summary of 1,000 rows, which repeat some outcomes of one kind.
func summaryOf(kind metric.Kind, outcomes ...metric.Outcome) *metric.Summary {
	s := new(metric.Summary)
	for i := range 1000 {
		o := outcomes[i%len(outcomes)]
		o.Kind = kind
		o.Weight = 1
		s.Add(&o)
	}
	return s
}

// TestNullModels has the closed forms of the best constant's metric, and of the allowance for chance in test rows.
func TestNullModels(t *testing.T) {
	type row = metric.Outcome
	poisson := math.Log(0.5) + 3*math.Log(1.5) // of the labels 1 and 3
	p := &plan.Plan{Job: parsed(t, ""), Train: &plan.Manifest{Labels: make([]plan.Label, 3)}}
	for _, c := range []struct {
		rows        *metric.Summary
		metric      string
		null, noise float64
	}{
		{summaryOf(metric.Regression, row{Label: 1, Loss: 0.5}, row{Label: 7, Loss: 24.5}), "mse", 9, 0.005 * 9},
		{summaryOf(metric.Counts, row{Label: 1, Exposure: 4}, row{Label: 3, Exposure: 4}), "poisson_deviance", poisson / 4, 0.005},
		{summaryOf(metric.Amounts, row{Label: 1, Exposure: 1, Shape: 2}, row{Label: 3, Exposure: 1, Shape: 2}),
			"gamma_deviance", math.Log(4.0 / 3), 0.005 * math.Log(4.0/3)},
		{summaryOf(metric.Quantiles, row{Label: 1, Shape: 0.2}, row{Label: 7, Shape: 0.2}), "pinball_loss", 0.4 * 3, 0.005 * 2.4},
		{rare(0.5), "logloss", -0.01*math.Log(0.01) - 0.99*math.Log(0.99), 0.005},
		{summaryOf(metric.MarginClassification, row{}, row{Actual: 1}, row{Actual: 1}, row{Actual: 1}), "hinge_loss", 0.5, 0.055},
		{summaryOf(metric.Multiclass, row{}, row{}, row{Actual: 1}, row{Actual: 2}), "logloss", 1.5 * math.Ln2, 0.005 * 3},
	} {
		null, ok := nullOf(p, plan.SetTest, c.rows)
		got := []any{null.metric, null.loss * null.shown, null.noise, null.model * null.shown}
		want := []any{c.metric, c.null, c.noise, c.rows.Metrics()[c.metric]}
		if !ok || !cmp.Equal(got, want, cmpopts.EquateApprox(0, 1e-9)) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

// leaving is a summary of a regression whose loss is a share of the null model's 0.5.
func leaving(share float64) *metric.Summary { return regression(1-math.Sqrt(share), 0) }

// checkLimit checks that a warning begins within 1% of a limit of x.
func checkLimit(t *testing.T, code string, limit float64, warnings func(x float64) []param.Warning) {
	t.Helper()
	for _, x := range []float64{0.99 * limit, 1.01 * limit} {
		if got := codes(warnings(x)); strings.Contains(got, code) != (x > limit) {
			t.Errorf("%s should begin at %v, but %v has the warnings %q", code, limit, x, got)
		}
	}
}

func TestLimitsOfResults(t *testing.T) {
	type warnings = []param.Warning
	p := &plan.Plan{Job: parsed(t, "run.epochs=3"), Train: &plan.Manifest{}}
	result := func(train, test *metric.Summary, losses ...float64) warnings {
		r := &Result{Plan: p, Summaries: map[plan.Set]*metric.Summary{plan.SetTrain: train}, Losses: losses, Fixed: true}
		if test != nil {
			r.Summaries[plan.SetTest] = test
		}
		return OfResult(r)
	}
	checkLimit(t, "worse_than_null", 0.01, func(x float64) warnings { return result(leaving(1+x), nil) })
	checkLimit(t, "mean_prediction", 0.05*3, func(x float64) warnings {
		return result(summaryOf(metric.Regression, metric.Outcome{Prediction: -2 * x}, metric.Outcome{Label: 6, Prediction: 6}), nil)
	})
	checkLimit(t, "mean_prediction", 0.05, func(x float64) warnings { return result(rare(0.01*(1+x)), nil) })
	checkLimit(t, "mean_prediction", 0.05, func(x float64) warnings { return result(counts(1-x), nil) })
	for share, fall := range map[float64]float64{0.2: 0.05 * 0.4, 0.9: 0.01 * 0.5} {
		checkLimit(t, "not_converged", fall, func(x float64) warnings { return result(leaving(share), nil, 1, 0.5+x, 0.5) })
	}
	checkLimit(t, "not_converged", 0.1, func(x float64) warnings { return result(leaving(0.2), leaving(0.4), 1, 0.5+x, 0.5) })
	for share, rise := range map[float64]float64{0.2: 0.4 / 9, 0.8: 0.2 * 0.4} {
		checkLimit(t, lastUpdatesHarmed, rise, func(x float64) warnings { return result(leaving(share), nil, share/2-x) })
	}
	if err := Refusal(result(leaving(0.8), nil, 0.1)); err == nil || !strings.Contains(err.Error(), "optimizer.") {
		t.Errorf("a model that the last updates have harmed gives the error %v", err)
	}
	for optimum, gap := range map[float64]float64{1e-5: 1e-4, 0.01: 0.005, 0.05: 0.01, 0.3: 0.03, 0.8: 0.02} {
		p.Train.Statistics = &scaling.Statistics{Optimum: optimum}
		checkLimit(t, "not_converged", gap, func(x float64) warnings { return result(leaving(optimum+x), nil) })
	}

	p.Train.Labels = make([]plan.Label, 3)
	checkLimit(t, "mean_prediction", 0.05*0.4, func(x float64) warnings {
		s := summaryOf(metric.Multiclass, []metric.Outcome{{}, {}, {}, {Actual: 1}, {Actual: 2}}...)
		s.ClassExcess = []float64{500 * x, -1000 * x, 500 * x}
		return result(s, nil)
	})

	p.Train.Labels = nil
	p.Train.Statistics = &scaling.Statistics{LabelQuantile: 1, Used: 9}
	checkLimit(t, "mean_prediction", 0.2*0.1+0.01, func(x float64) warnings {
		s := summaryOf(metric.Quantiles, metric.Outcome{Shape: 0.9})
		s.Covered = 1000 * (0.9 - x)
		return result(s, nil)
	})

	p.Job = parsed(t, "model.kind=logistic data.negative_rate=0.04")
	withOdds := func(odds float64) *metric.Summary {
		s := summaryOf(metric.Classification, metric.Outcome{Actual: 1})
		s.LabelSum = 1000 * odds / (1 + odds)
		return s
	}
	checkLimit(t, "test_downsampled", 3*0.2, func(x float64) warnings { return result(withOdds(3), withOdds(x)) })
	if got := result(withOdds(3), withOdds(1))[0].Message; !strings.HasPrefix(got, "50% ") || !strings.Contains(got, " 10.7%") {
		t.Errorf("the odds are 1 and 0.12: %s", got)
	}
}

func TestLimitsOfStreams(t *testing.T) {
	p := &plan.Plan{Job: parsed(t, "run.until=now"), Train: &plan.Manifest{}}
	checkLimit(t, "worse_than_null", 0.05, func(x float64) []param.Warning { return OfStream(p, leaving(1+x), nil, "") })

	for _, c := range []struct {
		recent    *metric.Summary
		deviation float64
		isFar     bool
	}{
		{recent: regression(0.5, 0), deviation: 0.5 / 29},
		{recent: regression(0.5, 0), deviation: 0.5 / 31, isFar: true},
		{recent: regression(0.9, 0), deviation: 1e-6}, // the model has followed the labels
	} {
		if err := CheckLabelScale(&scaling.Statistics{LabelDeviation: c.deviation}, c.recent); (err != nil) != c.isFar {
			t.Errorf("%v after a deviation of %v: %v", c.recent.Metrics(), c.deviation, err)
		}
	}

	p.Job = parsed(t, "model.kind=logistic model.class_weight=balanced run.until=now")
	p.Train = &plan.Manifest{Labels: []plan.Label{{Value: 0, Rows: 990}, {Value: 1, Rows: 10}}}
	if null, _ := streamNull(p, rare(0.5)); math.Abs(null.loss-math.Ln2) > 1e-6 {
		t.Errorf("the null model of balanced classes has the loss %v", null.loss)
	}
}

// noisySample has 400 rows with the weights 1 and 3. Column 0, or the category in columns 1 and 2, leaves a share
// of the label's variance. The noise is all in the light rows.
func noisySample(share float64, category bool) *scaling.Sample {
	s := &scaling.Sample{Rows: &batch.CSR{Offsets: []uint32{0}}, Columns: 4, Raw: true}
	if category {
		s.Categories = []scaling.ColumnSpan{{First: 1, End: 3}}
	}
	noise := float32(2 * math.Sqrt(share/(1-share)))
	for i := range uint32(400) {
		signal := float32(i%2)*2 - 1
		column, value := uint32(0), 7+3*signal
		if category {
			column, value = 1+i%2, 1
		}
		rows := s.Rows
		rows.Columns = append(rows.Columns, column, 3)
		rows.Values = append(rows.Values, value, float32(1+i/8%2))
		rows.Offsets = append(rows.Offsets, 2*i+2)
		rows.Labels = append(rows.Labels, 5*(9+signal+[]float32{noise, -noise, 0, 0}[i/2%4]))
		rows.Weights = append(rows.Weights, float32(1+i/4%2*2))
	}
	return s
}

func TestLimitOfLeakage(t *testing.T) {
	for _, category := range []bool{false, true} {
		checkLimit(t, "leakage", 100, func(x float64) []param.Warning {
			_, warnings := OfSample(noisySample(1/x, category), objective.Numbers, numbered{})
			return warnings
		})
	}
	// Column 0 has the wrong class in one row, whose weight is a share of the minority class's.
	checkLimit(t, "leakage", 100, func(x float64) []param.Warning {
		s := noisySample(0, false)
		s.Labels = slices.Clone(s.Rows.Labels[:2])
		s.Rows.Labels[0] = s.Labels[1]
		s.Rows.Weights[0] = float32(399 / x)
		_, warnings := OfSample(s, objective.TwoClasses, numbered{})
		return warnings
	})
}

// TestOptimumOfRidge: the feature has the variance 9, so the penalty l2 costs l2/(9 + l2) of what it explains.
func TestOptimumOfRidge(t *testing.T) {
	const optimism = 1 + 2*4/320.0 // of 4 parameters on 320 effective rows
	s := noisySample(0.2, false)
	for keys, share := range map[string]float64{"": 0.2, "model.l2=3": 0.2 + 0.8/4} {
		got := Optimum(parsed(t, "run.epochs=3 run.batch=8 "+keys), s, scaling.Measure(s))
		if math.Abs(got-share*optimism) > 1e-4 {
			t.Errorf("%q: the bound is %v, want %v", keys, got, share*optimism)
		}
	}
}
