package selfcheck

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

func codes(warnings []param.Warning) string {
	var all []string
	for _, w := range warnings {
		all = append(all, w.Code)
	}
	return strings.Join(all, " ")
}

// regression is a summary of the labels -1 and 1, predicted as slope·label + bias.
func regression(slope, bias float64) *metric.Summary {
	s := metric.NewSummary(1000)
	for range 500 {
		s.AddMeans([]float64{bias - slope, bias + slope}, []float32{-1, 1}, nil)
	}
	return s
}

// rare is a summary of 1% positives that all have one probability.
func rare(p float64) *metric.Summary {
	s, margin := metric.NewSummary(1000), math.Log(p/(1-p))
	for i := range 1000 {
		loss, _ := linalg.Logistic(margin, i < 10)
		s.AddClassified([]float64{margin}, []float64{loss}, []bool{i < 10}, nil)
	}
	return s
}

// counts is a summary of the labels 1 and 3, predicted as a multiple of themselves.
func counts(times float64) *metric.Summary {
	s := metric.NewSummary(2)
	s.AddCounts([]float64{math.Log(times), math.Log(3 * times)}, []float64{times, 3 * times}, []float32{1, 3}, nil, nil)
	return s
}

func TestOfResult(t *testing.T) {
	constant := metric.NewSummary(2)
	constant.AddMeans([]float64{3, 3}, []float32{3, 3}, nil)
	for _, c := range []struct {
		want, keys  string
		train, test *metric.Summary
		losses      []float64
	}{
		{"", "", regression(0.8, 0.01), regression(0.7, 0.2), []float64{0.3, 0.021, 0.02}},
		{"not_converged", "", regression(0.5, 0), nil, []float64{0.4, 0.3, 0.15}},
		{"", "", regression(0.9, 0), regression(0.2, 0), []float64{0.4, 0.1, 0.01}}, // more epochs would only overfit
		{"not_converged", "data.holdout=0.2 run.stop.patience=2", regression(0.5, 0), regression(0.2, 0), []float64{0.4, 0.16, 0.145, 0.13}},
		{"not_converged", "optimizer.kind=newton", regression(0.8, 0), nil, nil},
		{"worse_than_null", "", regression(-0.1, 0), nil, nil},
		{"worse_than_null", "", regression(0.8, 0), regression(0.8, 2), nil},
		{"mean_prediction", "", regression(0.8, 0.1), nil, nil},
		{lastUpdatesHarmed, "", regression(0.3, 0), nil, []float64{0.02}},
		{"constant_label", "", constant, nil, nil},
		{"", "model.kind=logistic", rare(0.01), nil, nil},
		{"worse_than_null mean_prediction", "model.kind=logistic", rare(0.017), nil, nil},
		{"", "model.kind=poisson", counts(1.01), nil, nil},
		{"worse_than_null mean_prediction", "model.kind=poisson", counts(51), nil, nil},
	} {
		j, err := job.Parse("a.yaml", []byte("{data: a.svm, model: linear, output: out}"), strings.Fields(c.keys))
		if err != nil {
			t.Fatal(err)
		}
		r := &Result{Plan: &plan.Plan{Job: j, Train: &plan.Manifest{}}, Summaries: map[plan.Set]*metric.Summary{plan.SetTrain: c.train}, Losses: c.losses, Fixed: true, Exhausted: j.Method().Optimizer}
		if c.test != nil {
			r.Summaries[plan.SetTest] = c.test
		}
		if got := OfResult(r); codes(got) != c.want {
			t.Errorf("%s %v: %v, want %q", c.keys, c.losses, got, c.want)
		}
	}
}

type numbered struct{}

func (numbered) FeatureName(column uint32) string { return fmt.Sprint("#", column) }
func (numbered) IsTime(uint32) bool               { return false }

func (numbered) TextColumns() ([]string, func(uint32) int) { return nil, nil }

// dated has a number in column 0, a part of a time in columns 1 to 8, and the terms of a text from 9 on.
type dated struct{ numbered }

func (dated) IsTime(column uint32) bool { return 1 <= column && column < 9 }

func (dated) TextColumns() ([]string, func(uint32) int) {
	return []string{"reason"}, func(column uint32) int { return min(0, int(column)-9) }
}

func TestLeakageByPresence(t *testing.T) {
	for _, c := range []struct {
		want       string
		date, text bool // only the positive rows have it
	}{{"", false, false}, {"#1 alone", true, false}, {"whether column reason is empty", false, true}} {
		r := rand.New(rand.NewPCG(1, 1))
		s := &scaling.Sample{Rows: &batch.CSR{Offsets: []uint32{0}}, Columns: 109, Labels: []float32{0, 1},
			Categories: []scaling.ColumnSpan{{First: 1, End: 9}}}
		for range 1000 {
			label, weekday := r.IntN(2), 2+r.Uint32N(7)
			if c.date && label == 0 {
				weekday = 1
			}
			s.Rows.Columns, s.Rows.Values = append(s.Rows.Columns, 0, weekday), append(s.Rows.Values, r.Float32(), 1)
			if c.text && label == 1 || !c.text && r.IntN(2) == 1 {
				s.Rows.Columns, s.Rows.Values = append(s.Rows.Columns, 9+r.Uint32N(100)), append(s.Rows.Values, 1)
			}
			s.Rows.Labels, s.Rows.Offsets = append(s.Rows.Labels, float32(label)), append(s.Rows.Offsets, uint32(len(s.Rows.Values)))
		}
		_, got := OfSample(s, objective.TwoClasses, dated{})
		if len(got) != min(1, len(c.want)) || len(got) > 0 && !strings.HasPrefix(got[0].Message, c.want) {
			t.Errorf("%v, want %q", got, c.want)
		}
	}
}

// TestLeakage: column 0 is noise, column 1 a number and those from 2 on a category.
func TestLeakage(t *testing.T) {
	for _, c := range []struct {
		name     string
		labels   objective.LabelType
		label    func(i int) float64
		noise    float64
		category func(i int) int
		want     []string
	}{
		{"a copy of a number", objective.Numbers, func(i int) float64 { return 1e5 + float64(i%50) }, 0.5, func(i int) int { return i % 3 }, []string{"#1"}},
		{"a good predictor", objective.Numbers, func(i int) float64 { return float64(i % 50) }, 4, func(i int) int { return i % 3 }, nil},
		{"a rare class", objective.TwoClasses, func(i int) float64 { return float64(1 / (1 + i%40)) }, 0.1, func(i int) int { return i % 3 }, []string{"#1"}},
		{"a category", objective.Classes, func(i int) float64 { return float64(i % 3) }, 0.5, func(i int) int { return i % 6 }, []string{"#2"}},
		{"both", objective.Classes, func(i int) float64 { return float64(i % 3) }, 0.1, func(i int) int { return i % 6 }, []string{"#1", "#2"}},
		{"an id", objective.TwoClasses, func(i int) float64 { return float64(i % 2) }, 1, func(i int) int { return i }, nil},
	} {
		r := rand.New(rand.NewPCG(1, 1))
		s := &scaling.Sample{Rows: &batch.CSR{Offsets: []uint32{0}}, Columns: 1002, Categories: []scaling.ColumnSpan{{First: 2, End: 1002}}}
		for i := range 1000 {
			y := c.label(i)
			s.Rows.Labels = append(s.Rows.Labels, float32(y))
			s.Rows.Columns = append(s.Rows.Columns, 0, 1, uint32(2+c.category(i)))
			s.Rows.Values = append(s.Rows.Values, float32(r.NormFloat64()), float32(5-y+c.noise*r.NormFloat64()), 1)
			s.Rows.Offsets = append(s.Rows.Offsets, uint32(3*i+3))
		}
		s.Labels = slices.Compact(slices.Sorted(slices.Values(s.Rows.Labels)))
		_, got := OfSample(s, c.labels, numbered{})
		if len(got) != min(1, len(c.want)) || len(got) > 0 && (got[0].Code != "leakage" || !strings.HasPrefix(got[0].Message, strings.Join(c.want, ", ")+" alone")) {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

func TestWrongClassShares(t *testing.T) {
	for shift, want := range map[float64]bool{0.02: false, 0.03: true, -0.03: true} {
		total := metric.NewSummary(4)
		for _, class := range []int{0, 0, 1, 2} {
			var rows metric.MulticlassRows
			rows.Add(new(batch.CSR), 0, class, 0, 1, []float64{0.5, 0.25 + shift, 0.25 - shift})
			shard := metric.NewSummary(4)
			shard.AddClasses(rows)
			if err := total.Merge(shard); err != nil {
				t.Fatal(err)
			}
		}
		train := &plan.Manifest{Labels: []plan.Label{{Rows: 2}, {Value: 1, Rows: 1}, {Value: 2, Rows: 1}}}
		got := miscalibrated(&Result{Plan: &plan.Plan{Job: new(job.Job), Train: train}}, total)
		if (got != nil) != want {
			t.Errorf("probabilities that are off by %g: %v", shift, got)
		}
	}
}

func TestBiasedAmountsAndQuantilesOfIntegers(t *testing.T) {
	train := &plan.Manifest{Rows: 1000, Labels: slices.Repeat([]plan.Label{{Rows: 10}}, 100)}
	train.Statistics = &scaling.Statistics{LabelQuantile: 90}
	for s, want := range map[*metric.Summary]bool{
		{Kind: metric.Quantiles, Shape: 0.9, Covered: 930}: false,
		{Kind: metric.Quantiles, Shape: 0.9, Covered: 935}: true,
		{Kind: metric.Amounts, LabelSum: 100, Excess: -19}: false,
		{Kind: metric.Amounts, LabelSum: 100, Excess: -21}: true,
	} {
		s.Rows, s.Weight = 1000, 1000
		if got := miscalibrated(&Result{Plan: &plan.Plan{Job: new(job.Job), Train: train}}, s); (got != nil) != want {
			t.Errorf("%+v: %v", s, got)
		}
	}
}
