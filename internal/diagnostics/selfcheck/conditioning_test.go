package selfcheck

import (
	"math/rand/v2"
	"testing"

	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

func TestConditioning(t *testing.T) {
	twins := func(column int, gap float32) func(int, []float32) {
		return func(_ int, x []float32) { x[column] = x[0] + gap*x[column] }
	}
	huge := func(values ...float32) func(int, []float32) {
		return func(i int, x []float32) {
			if i == 7 {
				copy(x, values)
			}
		}
	}
	for name, c := range map[string]struct {
		keys         string
		change       func(i int, x []float32)
		largest      float32
		found, warns bool
	}{
		"units":               {"model.l2=0", func(_ int, x []float32) { x[1] = 1e9 + 1e6*x[1] }, 1, false, false},
		"twins":               {"model.l2=0", twins(1, 1e-3), 1, true, false},
		"closer twins":        {"model.l2=0", twins(1, 1e-5), 1, true, true},
		"penalized twins":     {"model.l2=0.01", twins(1, 1e-5), 1, false, false},
		"twins, no signal":    {"model.l2=0", twins(2, 1e-5), 1, false, false},
		"large row":           {"", huge(3e3, 3e3), 1, true, false},
		"huge row":            {"", huge(1e6, 1e6), 1, true, true},
		"huge cell":           {"", huge(1e6), 1, false, false},
		"huge cell, logistic": {"model.kind=logistic", huge(1e6), 1, true, true},
		"beyond the sample":   {"", huge(), 1e6, true, true},
	} {
		r, rows := rand.New(rand.NewPCG(1, 2)), &batch.CSR{Offsets: []uint32{0}}
		for i := range 1000 {
			x := []float32{float32(r.NormFloat64()), float32(r.NormFloat64()), float32(r.NormFloat64())}
			rows.Labels = append(rows.Labels, x[1]+r.Float32())
			c.change(i, x)
			rows.Columns, rows.Values = append(rows.Columns, 0, 1, 2), append(rows.Values, x...)
			rows.Offsets = append(rows.Offsets, uint32(len(rows.Values)))
		}
		j, sample := parsed(t, c.keys), &scaling.Sample{Rows: rows, Columns: 3, Raw: true}
		train := &plan.Manifest{Rows: 2000, Columns: 3, Shards: plan.Shards{{Rows: 2000}}, Largest: &plan.FeatureValue{Value: c.largest}}
		s := scaling.Measure(sample)
		s.Frequent = sample.Frequent(sample.Counts())
		s.IllConditioned = Conditioning(j, train, sample, s)
		train.Statistics, j.Run.Solver = s, new(param.NewtonSettings)
		w := notConverged(&Result{Plan: &plan.Plan{Job: j, Train: train}}, nil)
		if (s.IllConditioned != nil) != c.found || (w != nil) != c.warns {
			t.Errorf("%s: found %+v, with the warning %v", name, s.IllConditioned, w)
		}
	}
}

// The signal between the two columns is too weak to show in the first 8,192 rows that are examined.
func TestWeakSignalBetweenTwins(t *testing.T) {
	r, rows := rand.New(rand.NewPCG(1, 2)), &batch.CSR{Offsets: []uint32{0}}
	for range 100_000 {
		x, difference := float32(r.NormFloat64()), float32(r.NormFloat64())
		rows.Labels = append(rows.Labels, 0.018*difference+float32(r.NormFloat64()))
		rows.Columns, rows.Values = append(rows.Columns, 0, 1), append(rows.Values, x, x+1e-3*difference)
		rows.Offsets = append(rows.Offsets, uint32(len(rows.Values)))
	}
	sample := &scaling.Sample{Rows: rows, Columns: 2, Raw: true}
	s := scaling.Measure(sample)
	s.Frequent = sample.Frequent(sample.Counts())
	if scaling.CheckConditioning(parsed(t, "model.l2=0"), sample, s) == nil {
		t.Error("the signal was missed")
	}
}
