package selfcheck

import (
	"math"
	"slices"
	"strings"
	"testing"

	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
)

type summaries = map[plan.Set]*metric.Summary

// classified is a summary of two equally large classes. Each row's own class has the probability p.
func classified(rows int, p float64) *metric.Summary {
	s, margin := metric.NewSummary(1000), math.Log(p/(1-p))
	for range rows / 2 {
		s.AddClassified([]float64{margin, -margin}, []float64{-math.Log(p), -math.Log(p)}, []bool{true, false}, nil)
	}
	return s
}

// memorized is a summary of 1,000 rows, of which some are positive. Each row's own class is nearly certain.
func memorized(positives int) *metric.Summary {
	const margin = 7
	s := metric.NewSummary(1000)
	loss := math.Log1p(math.Exp(-margin))
	for range positives {
		s.AddClassified([]float64{margin}, []float64{loss}, []bool{true}, nil)
	}
	for range 1000 - positives {
		s.AddClassified([]float64{-margin}, []float64{loss}, []bool{false}, nil)
	}
	return s
}

// predicted is a summary of the labels mean ± 1, with two predictions that alternate independently of them.
func predicted(rows int, mean float32, a, b float64) *metric.Summary {
	s := metric.NewSummary(1000)
	for range rows / 4 {
		s.AddMeans([]float64{a, a, b, b}, []float32{mean - 1, mean + 1, mean - 1, mean + 1}, nil)
	}
	return s
}

func TestRefitWorse(t *testing.T) {
	topics := func(rest float64) *metric.Summary {
		return summaryOf(metric.Projection, metric.Outcome{Loss: rest, Residual: rest, Size: 1})
	}
	for _, c := range []struct {
		name, keys            string
		first, holdout, saved *metric.Summary
		want                  bool
	}{
		{"nearly a constant", "", leaving(0.01), leaving(0.03), leaving(0.75), true},
		{"small but several times the loss", "", leaving(1e-4), leaving(2e-4), leaving(1e-3), true},
		{"more regularization", "", leaving(0.01), leaving(0.3), leaving(0.28), false},
		{"an easy holdout", "", leaving(0.3), leaving(0.1), leaving(0.3), false},
		{"rounding errors", "", leaving(1e-13), leaving(1e-13), leaving(1e-11), false},
		{"a lucky holdout", "model.kind=logistic", classified(400, 0.9999), classified(100, 0.9999), classified(500, 0.98), false},
		{"classes", "model.kind=gbdt", classified(4000, 0.9), classified(1000, 0.85), classified(5000, 0.8), true},
		{"class weights", "model.kind=logistic model.class_weight=balanced", classified(4000, 0.9), classified(1000, 0.85), classified(5000, 0.8), false},
		{"class weights and no gain", "model.kind=logistic model.class_weight=balanced", classified(4000, 0.9), classified(1000, 0.85), classified(5000, 0.55), true},
		{"topics of more terms", "model.kind=lsi", topics(0.4), topics(0.42), topics(0.45), false},
		{"worse topics", "model.kind=lsi", topics(0.4), topics(0.42), topics(0.8), true},
	} {
		r := &Result{Plan: &plan.Plan{Job: parsed(t, c.keys), Train: &plan.Manifest{}}, FirstTrain: c.first,
			Summaries: summaries{plan.SetTrain: c.saved, plan.SetHoldout: c.holdout}}
		if got := OfResult(r); strings.Contains(codes(got), "refit_worse") != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

// TestTrainedNull: a model that predicts the constant of the training rows has exactly the loss of the null model.
func TestTrainedNull(t *testing.T) {
	type row = metric.Outcome
	amount := func(label float64) row {
		return row{Label: label, Exposure: 1, Shape: 2, Loss: label/2 - 1 - math.Log(label/2)}
	}
	count := func(label float64) row { return row{Label: label, Exposure: 1, Prediction: 2, Margin: math.Ln2} }
	class := func(k int32, p float64) row { return row{Actual: k, Loss: -math.Log(p), LogLoss: -math.Log(p)} }
	p := &plan.Plan{Job: parsed(t, ""), Train: &plan.Manifest{Labels: make([]plan.Label, 3)}}
	for kind, rows := range map[metric.Kind][]row{ // the training rows have the first one twice, and the others the last
		metric.Regression:           {{Label: 1, Loss: 0.5}, {Label: 2}, {Label: 4, Loss: 2}},
		metric.Counts:               {count(1), count(2), count(4)},
		metric.Amounts:              {amount(1), amount(2), amount(4)},
		metric.Classification:       {class(0, 0.75), class(0, 0.75), class(1, 0.25)},
		metric.MarginClassification: {{}, {}, {Actual: 1, Loss: 2}},
		metric.Multiclass:           {class(0, 0.5), class(1, 0.25), class(2, 0.25)},
	} {
		train, held := summaryOf(kind, append(rows, rows[0])...), summaryOf(kind, append(rows, rows[2], rows[2])...)
		if null, ok := trainedNull(p, plan.SetHoldout, held, train); !ok || math.Abs(null.gain()) > 1e-9 {
			t.Errorf("%s: %+v", kind, null)
		}
	}
}

func TestWorseThanNullNeedsEvidence(t *testing.T) {
	nearMean := metric.NewSummary(1000)
	nearMean.AddMeans([]float64{0.5, -0.5}, []float32{0.1, -0.1}, nil)
	for _, c := range []struct {
		name                  string
		first, train, holdout *metric.Summary
		want                  bool
	}{
		{"a constant on later rows", nil, predicted(1000, 0, 0, 0), predicted(1000, 3, 0, 0), false},
		{"the same with a refit", predicted(1000, 0, 0, 0), predicted(1000, 1.5, 1.5, 1.5), predicted(1000, 3, 0, 0), false},
		{"few rows", nil, leaving(0.5), predicted(12, 0, -0.5, 0.5), false},
		{"few rows and a small gain", nil, leaving(0.98), predicted(60, 0, -0.3, 0.3), false},
		{"few rows near the mean", nil, leaving(0.2), nearMean, false},
		{"a memorized rare class", nil, memorized(10), rare(0.005), true},
		{"a memorized rare class, and a useful model", nil, memorized(10), memorized(5), false},
		{"a sample without the rare class", nil, memorized(0), rare(0.001), true},
		{"many rows", nil, leaving(0.5), predicted(600, 0, -0.5, 0.5), true},
	} {
		r := &Result{Plan: &plan.Plan{Job: parsed(t, ""), Train: &plan.Manifest{}, TrainRows: 2000}, FirstTrain: c.first,
			Summaries: summaries{plan.SetTrain: c.train, plan.SetHoldout: c.holdout}}
		if got := worseThanNull(r, c.train); (got != nil) != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

func TestBiasOfTreesMustExceedNoise(t *testing.T) {
	r := &Result{Plan: &plan.Plan{Job: parsed(t, "model.kind=gbdt"), Train: &plan.Manifest{}}}
	checkLimit(t, "mean_prediction", 2*math.Sqrt(0.01*0.99/1000), func(x float64) []param.Warning {
		r.Summaries = summaries{plan.SetTrain: rare(0.01 + x)}
		return OfResult(r)
	})
}

func TestPerfectTreesHaveConverged(t *testing.T) {
	all := []param.Warning{{Code: "not_converged"}, {Code: "leakage"}}
	for holdout, want := range map[*metric.Summary]string{classified(100, 0.9998): "leakage", classified(1000, 0.9): codes(all)} {
		r := &Result{Plan: &plan.Plan{Job: parsed(t, "model.kind=gbdt"), Train: &plan.Manifest{}},
			Summaries: summaries{plan.SetTrain: classified(500, 0.9996), plan.SetHoldout: holdout}}
		if got := codes(Relevant(r, slices.Clone(all))); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestStandardErrorOfRMSE(t *testing.T) {
	// The squared errors are 0 and 4, so their mean 2 has the standard error 0.2.
	name, got := StandardError(&plan.Plan{Job: parsed(t, "")}, predicted(100, 0, 1, 1))
	if want := 0.2 / (2 * math.Sqrt2); name != "rmse" || math.Abs(got-want) > 1e-9 {
		t.Errorf("%s %v, want %v", name, got, want)
	}
}

// TestRefitAfterLaterRows: a loss of fit is refused, unless the holdout is by time.
func TestRefitAfterLaterRows(t *testing.T) {
	for keys, refused := range map[string]bool{"": true, "data.split.time=at": false} {
		r := &Result{Plan: &plan.Plan{Job: parsed(t, "model.kind=gbdt data.train.path=a.csv data.train.format=csv data.label=y "+keys), Train: &plan.Manifest{}},
			FirstTrain: classified(4000, 0.9),
			Summaries:  summaries{plan.SetTrain: classified(5000, 0.7), plan.SetHoldout: classified(1000, 0.85)}}
		if got := OfResult(r); !strings.Contains(codes(got), "refit_worse") || (Refusal(got) != nil) != refused {
			t.Errorf("%q: %v", keys, got)
		}
	}
}
