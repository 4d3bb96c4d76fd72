package selfcheck

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"parley/internal/job"
	"parley/internal/numeric/metric"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

// collinear returns rows whose signal is the difference of two nearly equal columns in large units,
// and the share of the null model's loss that the true model leaves.
func collinear(kind string, rows int) (*scaling.Sample, float64) {
	r := rand.New(rand.NewPCG(2, 3))
	s := &scaling.Sample{Rows: &batch.CSR{Offsets: []uint32{0}}, Columns: 5, Raw: true}
	var labels, means []float64
	for i := range rows {
		x, signal := 1e3*r.NormFloat64(), r.NormFloat64()
		mean, y := signal, signal+0.5*r.NormFloat64()
		switch kind {
		case "logistic":
			mean, y, s.Labels = 1/(1+math.Exp(-3*signal)), 0, []float32{0, 1}
			if r.Float64() < mean {
				y = 1
			}
		case "poisson":
			mean, y = math.Exp(signal), -1
			for p := 1.0; p > math.Exp(-mean); p *= r.Float64() {
				y++
			}
		}
		labels, means = append(labels, y), append(means, mean)
		s.Rows.Labels, s.Rows.Offsets = append(s.Rows.Labels, float32(y)), append(s.Rows.Offsets, uint32(2*i+2))
		s.Rows.Columns, s.Rows.Values = append(s.Rows.Columns, 1, 4), append(s.Rows.Values, float32(x), float32(x+30*signal))
	}
	loss := func(y, mean float64) float64 {
		switch kind {
		case "logistic":
			return -math.Log(1 - math.Abs(y-mean))
		case "poisson":
			return mean - y + y*math.Log(max(y, 1)/mean)
		}
		return (y - mean) * (y - mean)
	}
	var mean, model, null float64
	for _, y := range labels {
		mean += y / float64(rows)
	}
	for i, y := range labels {
		model, null = model+loss(y, means[i]), null+loss(y, mean)
	}
	return s, model / null
}

func parsed(t *testing.T, keys string) *job.Job {
	t.Helper()
	j, err := job.Parse("a.yaml", []byte("{data: a.svm, model: linear, output: out}"), strings.Fields(keys))
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func TestOptimumBoundsTheTrueModel(t *testing.T) {
	for _, kind := range []string{"linear", "logistic", "poisson"} {
		for _, rows := range []int{2000, 30_000} {
			s, want := collinear(kind, rows)
			if got := Optimum(parsed(t, "run.epochs=10 model.kind="+kind), s, scaling.Measure(s)); got < want-0.005 || got > want+0.07 {
				t.Errorf("%s, %d rows: the bound is %.4f, and the true model leaves %.4f", kind, rows, got, want)
			}
		}
	}
	s, _ := collinear("linear", 2000)
	for _, keys := range []string{"", "run.tolerance=0.01"} {
		if got := Optimum(parsed(t, keys), s, scaling.Measure(s)); got != 0 {
			t.Errorf("%q needs no reference, and has %v", keys, got)
		}
	}
}

func TestOptimumIncludesThePenalty(t *testing.T) {
	s, want := collinear("linear", 2000)
	bound := func(keys string) float64 { return Optimum(parsed(t, "run.batch=8 "+keys), s, scaling.Measure(s)) }
	for _, key := range []string{"model.l1", "model.l2"} {
		if tiny, huge := bound(key+"=1e-9"), bound(key+"=1e6"); math.Abs(tiny-want) > 0.07 || huge < 0.99 {
			t.Errorf("%s: the bounds are %v and %v, want about %v and 1", key, tiny, huge, want)
		}
	}
}

func TestUnderfitting(t *testing.T) {
	for _, c := range []struct {
		share, optimum float64
		want           string
	}{{0.25, 0.1, "not_converged"}, {0.102, 0.1, ""}, {1e-3, 2e-4, "not_converged"}, {1e-5, 1e-9, ""}} {
		train := &plan.Manifest{Statistics: &scaling.Statistics{Optimum: c.optimum}}
		r := &Result{Plan: &plan.Plan{Job: parsed(t, "run.epochs=10"), Train: train}, Fixed: true,
			Summaries: map[plan.Set]*metric.Summary{plan.SetTrain: regression(1-math.Sqrt(c.share), 0)}}
		if got := OfResult(r); codes(got) != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
