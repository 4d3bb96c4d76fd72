package models

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/numeric/objective"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
	"parley/method/neural"
)

// unitRows has a year, a tiny sparse number, a latitude far from 0, and one of three categories.
func unitRows(r *rand.Rand) *batch.CSR {
	rows := &batch.CSR{Offsets: []uint32{0}}
	for i := range 60 {
		rows.Labels = append(rows.Labels, float32(3e5+4e4*r.NormFloat64()))
		rows.Columns, rows.Values = append(rows.Columns, 0), append(rows.Values, float32(2000+100*r.NormFloat64()))
		if i%2 == 0 {
			rows.Columns, rows.Values = append(rows.Columns, 1), append(rows.Values, float32(1e-6*r.NormFloat64()))
		}
		rows.Columns, rows.Values = append(rows.Columns, 2, uint32(3+i%3)), append(rows.Values, float32(47.5+0.005*r.NormFloat64()), 1)
		rows.Offsets = append(rows.Offsets, uint32(len(rows.Columns)))
	}
	return rows
}

// predictions returns a model's numbers, or its probabilities of all classes.
func predictions(t *testing.T, p *plan.Plan, rows *batch.CSR, weights []float32) []float32 {
	t.Helper()
	m, err := New(Settings{Model: p.Job.Model, Layers: p.Layers, Fields: p.Train.Fields, Labels: p.Train.LabelValues()})
	if err != nil {
		t.Fatal(err)
	}
	if p.Job.Model.RowLoss().Labels == objective.Classes {
		return m.(Classifier).Probabilities(nil, rows, weights)
	}
	return m.(Predictor).Predict(nil, rows, weights)
}

// TestConversion: for each kind, the saved parameters predict of raw rows what the trained ones do
// of standardized rows, and a warm start turns them back.
func TestConversion(t *testing.T) {
	for model, classes := range map[string]int{
		"linear": 0, "poisson": 0, "logistic": 2, "softmax": 3,
		"{kind: fm, loss: squared, rank: 3}": 0, "{kind: fm, loss: logistic, rank: 3}": 2,
		"{kind: mlp, loss: mse, layers: [6, 1]}": 0, "{kind: mlp, loss: mse, layers: [6, 5, 4, 1], activation: tanh}": 0, "{kind: mlp, loss: softmax, layers: [6, 5, 3]}": 3,
		"{kind: wide_deep, loss: mse, layers: [4], dim: 2}": 0, "{kind: wide_deep, loss: mse, layers: [4, 3], dim: 2, fm: true, activation: tanh}": 0,
		"{kind: wide_deep, loss: softmax, layers: [4], dim: 2}": 3,
	} {
		t.Run(model, func(t *testing.T) {
			j, err := job.Parse("a.yaml", []byte("{data: a.svm, model: "+model+", output: out}"), nil)
			if err != nil {
				t.Fatal(err)
			}
			r := rand.New(rand.NewPCG(1, 2))
			rows := unitRows(r)
			m := &plan.Manifest{Rows: 60, Columns: 6, Shards: plan.Shards{{Rows: 60}},
				Fields: []batch.Field{{First: 0, Number: true}, {First: 1, Number: true}, {First: 2, Number: true}, {First: 3}}}
			for k := range classes {
				m.Labels = append(m.Labels, plan.Label{Value: float32(k), Rows: int64(10 + 10*k)})
			}
			m.Statistics = scaling.Measure(&scaling.Sample{Rows: rows, Columns: 6, Labels: m.LabelValues(), Raw: true, Categories: []scaling.ColumnSpan{{First: 3, End: 6}}})
			m.Statistics.WeakTrends = []uint32{1} // which networks go without
			p := plan.New(j, m)
			s := p.Scaling
			trained := make([]float32, p.Keys)
			for i := range trained {
				trained[i] = float32(0.4 * r.NormFloat64())
			}
			inTraining := slices.Clone(trained)
			s.AddOffsets(inTraining)
			want := predictions(t, p, s.Rows().Apply(rows), inTraining)
			same := func(what string, got []float32, center, scale float64) {
				for i, x := range got {
					if y := (float64(x) - center) / scale; !(math.Abs(y-float64(want[i])) <= 2e-4*max(1, math.Abs(y))) {
						t.Fatalf("%s: prediction %d is %g, not %g", what, i, y, want[i])
					}
				}
			}

			s.ToRaw().All(trained)
			same("saved", predictions(t, p, scaling.Centering(s.Kept).Apply(rows), trained), s.LabelCenter, s.LabelScale)
			if len(s.Kept) != 1 || s.Kept[0].Column != 2 {
				t.Errorf("the model keeps the centers %v", s.Kept)
			}
			if a, b, c := trained[3*p.Width], trained[4*p.Width], trained[5*p.Width]; math.Abs(float64(a+b+c)) > 1e-5*s.LabelScale {
				t.Errorf("the weights of the categories are %g, %g and %g, so an unseen one is not their average", a, b, c)
			}
			s.FromRaw(s.Kept).All(trained)
			same("warm start", predictions(t, p, s.Rows().Apply(rows), trained), 0, 1)
		})
	}
}

// TestEmbeddedLinearModel: a network that is made of a linear model predicts what that one does.
func TestEmbeddedLinearModel(t *testing.T) {
	for network, linear := range map[string]string{
		"{kind: mlp, loss: mse, layers: [6, 5, 1]}": "linear", "{kind: mlp, loss: softmax, layers: [6, 6, 3]}": "softmax",
		"{kind: wide_deep, loss: logistic, layers: [4, 3], dim: 2}": "logistic", "{kind: wide_deep, loss: softmax, layers: [4], dim: 2}": "softmax",
	} {
		m := &plan.Manifest{Rows: 60, Columns: 6, Shards: plan.Shards{{Rows: 60}}, Labels: []plan.Label{{Value: 0}, {Value: 1}, {Value: 2}}}
		planOf := func(model string) *plan.Plan {
			j, err := job.Parse("a.yaml", []byte("{data: a.svm, model: "+model+", output: out}"), nil)
			if err != nil {
				t.Fatal(err)
			}
			return plan.New(j, m)
		}
		from, to, r := planOf(linear), planOf(network), rand.New(rand.NewPCG(1, 2))
		m.Fields = batch.FieldsOrOne(nil)
		rows, weights := unitRows(r), make([]float32, from.Keys)
		for i := range weights {
			weights[i] = float32(1e-3 * r.NormFloat64())
		}
		keys := neural.Hooks{}.FromLinear(to.Job, to.Layers, weights)
		want := predictions(t, from, rows, weights)
		if got := predictions(t, to, rows, keys); !slices.EqualFunc(got, want, func(a, b float32) bool { return math.Abs(float64(a-b)) < 1e-5 }) {
			t.Errorf("%s: %v, want %v", network, got, want)
		}
	}
}
