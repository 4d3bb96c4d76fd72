package scaling

import (
	"math/rand/v2"
	"testing"

	"parley/internal/rows/batch"
)

func TestWeakTrends(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, c := range []struct {
		name          string
		classes, weak bool
		label         func(time float64) float64
	}{
		{"noise", false, true, func(float64) float64 { return 1e6 + r.NormFloat64() }},
		{"growth", false, false, func(time float64) float64 { return 1e6 + 0.5*time + r.NormFloat64() }},
		{"random classes", true, true, func(float64) float64 { return float64(r.IntN(3)) }},
		{"the middle class comes late", true, false, func(time float64) float64 {
			if r.Float64() < time {
				return 1
			}
			return float64(2 * r.IntN(2))
		}},
	} {
		rows := &batch.CSR{Offsets: []uint32{0}}
		for i := range 5000 {
			time := float64(i) / 5000
			rows.Labels, rows.Offsets = append(rows.Labels, float32(c.label(time))), append(rows.Offsets, uint32(2*i+2))
			rows.Columns, rows.Values = append(rows.Columns, 0, 1), append(rows.Values, r.Float32(), float32(time))
		}
		got := WeakTrends(&Sample{Rows: rows}, []batch.Field{{First: 0, Number: true}, {First: 1, Number: true, Trend: true}}, c.classes)
		if len(got) > 1 || len(got) == 1 != c.weak {
			t.Errorf("%s: the weak trends are %v", c.name, got)
		}
	}
}
