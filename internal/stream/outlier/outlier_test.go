package outlier

import (
	"math"
	"math/rand/v2"
	"testing"

	"parley/internal/numeric/objective"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

func rowsOf(n int, draw func(i int) (x, label float64)) *batch.CSR {
	rows := &batch.CSR{Offsets: []uint32{0}, Columns: make([]uint32, n)}
	for i := range n {
		x, label := draw(i)
		rows.Values = append(rows.Values, float32(x))
		rows.Labels = append(rows.Labels, float32(label))
		rows.Offsets = append(rows.Offsets, uint32(i+1))
	}
	return rows
}

func everyNth(n, i int, x float64) float64 {
	if i%n == 0 {
		return x
	}
	return 0
}

func TestOnlyOutliersAreClipped(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	lognormal := func() float64 { return math.Exp(1.5 * r.NormFloat64()) }
	for _, test := range []struct {
		name   string
		labels objective.LabelType
		draw   func(i int) (x, label float64)
		want   int
	}{
		{"lognormal", objective.Numbers, func(int) (float64, float64) { return lognormal(), lognormal() }, 0},
		{"rare claims", objective.Counts, func(i int) (float64, float64) { return everyNth(700, i, 1), everyNth(100, i, lognormal()) }, 0},
		{"fraud", objective.TwoClasses, func(i int) (float64, float64) { return r.Float64() + everyNth(500, i, 1e4), everyNth(500, i, 1) }, 0},
		{"feature", objective.TwoClasses, func(i int) (float64, float64) { return r.Float64() + everyNth(1000, i, 1e4), everyNth(20, i, 1) }, 10},
		{"rare count", objective.Counts, func(i int) (float64, float64) { return 1, everyNth(100, i, 1) + everyNth(1000, i, 1e4) }, 10},
	} {
		schema := Schema{Labels: test.labels, Positive: 1}
		sample := &scaling.Sample{Rows: rowsOf(10_000, test.draw), Columns: 1, Raw: true}
		limits := Fit(schema, sample)
		clipped, _ := NewClipper(schema, limits, scaling.Measure(sample), nil).Clip([]*batch.CSR{rowsOf(10_000, test.draw)}, nil)
		if len(clipped) != test.want {
			t.Errorf("%s: %d rows clipped by %+v", test.name, len(clipped), limits)
		}
	}
}

// The limits are those of a checkpoint that has none, and rows arrive one at a time.
func TestLimitsFollowTheLevel(t *testing.T) {
	schema := Schema{Labels: objective.Numbers}
	stats := &scaling.Statistics{Rest: 1, LabelDeviation: 1, MeanWeight: 1, Effective: 1, Rate: 1}
	c := NewClipper(schema, Estimate(schema, stats, true), stats, nil)
	var history History
	for _, phase := range []struct {
		label      float64
		rows, want int
	}{{1e3, 100, minValues - 1}, {1e7, 1, 1}, {1, 4 * historyRows, 0}, {1e3, 1, 1}} {
		got := 0
		for range phase.rows {
			clipped, seen := c.Clip([]*batch.CSR{rowsOf(1, func(int) (float64, float64) { return 1, phase.label })}, history)
			history = history.Plus(seen).Decayed()
			got += len(clipped)
		}
		if got != phase.want {
			t.Errorf("%+v: %d rows clipped", phase, got)
		}
	}
}
