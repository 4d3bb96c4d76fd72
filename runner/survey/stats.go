package survey

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"gonum.org/v1/gonum/stat"

	"parley/internal/feature/profile"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
)

// distribution returns the distribution of a column's numbers in the notation r. The quartiles and the histogram are
// those of the counted values, or of the sample if some values were not counted.
func (c *countedColumn) distribution(out *Column, values []profile.Value, r cell.Reading) (*NumericStats, []Bin) {
	m := &c.details.Numbers
	_, isPartial := c.details.Values.Distinct()
	var counts []stats.ValueCount
	if isPartial || slices.ContainsFunc(values, func(v profile.Value) bool { return v.Size > profile.KeptBytes }) {
		counts = sampledCounts(out.sample, r, m)
	} else {
		texts := buffer.Map(values, func(v profile.Value) string { return v.Text })
		for i, x := range profile.ReadCells(texts, r).Numbers {
			if !math.IsNaN(x) {
				counts = append(counts, stats.ValueCount{Value: x, Rows: values[i].Rows})
			}
		}
		slices.SortFunc(counts, func(a, b stats.ValueCount) int { return cmp.Compare(a.Value, b.Value) })
	}
	mean, deviation := m.MeanDeviation()
	if size := max(-m.Min(), m.Max()); math.IsInf(size*size, 0) && !m.SingleValued() { // the squares have overflowed
		deviation = math.Inf(1)
	}
	return &NumericStats{Min: m.Min(), Mean: mean, Max: m.Max(), Sum: m.Sum(), Std: deviation,
		Quartiles: [3]float64(quantiles(counts, 0.25, 0.5, 0.75))}, histogram(counts, out.Type)
}

// sampledCounts returns the sampled numbers in ascending order, between the least and the greatest of all. Their counts
// are scaled, so that they sum to the number of all.
func sampledCounts(sample profile.Cells, r cell.Reading, m *profile.Moments) []stats.ValueCount {
	if sample.Numbers == nil {
		sample = profile.ReadCells(sample.Texts, r)
	}
	numbers := slices.Sorted(slices.Values(pick(sample.Numbers, sample.Present())))
	counts := []stats.ValueCount{{Value: m.Min(), Rows: 1}}
	rest, n := max(0, m.Present-2), int64(len(numbers))
	for i, x := range numbers {
		rows := rest*int64(i+1)/n - rest*int64(i)/n
		counts = append(counts, stats.ValueCount{Value: min(max(x, m.Min()), m.Max()), Rows: rows})
	}
	return append(counts, stats.ValueCount{Value: m.Max(), Rows: min(1, m.Present-1)})
}

// quantiles returns the empirical quantiles of values that are in ascending order.
func quantiles(values []stats.ValueCount, levels ...float64) []float64 {
	xs, weights := make([]float64, len(values)), make([]float64, len(values))
	for i, v := range values {
		xs[i], weights[i] = v.Value, float64(v.Rows)
	}
	return buffer.Map(levels, func(p float64) float64 { return stat.Quantile(p, stat.Empirical, xs, weights) })
}

// writeTime formats a value of a datetime column as precisely as its others.
func (c *Column) writeTime(seconds float64) string {
	if c.dateless {
		return fmt.Sprintf("%02d:%02d", int(seconds)/3600, int(seconds)/60%60)
	}
	t := time.Unix(int64(math.Floor(seconds)), 0).UTC()
	if !c.Times.Clock {
		return t.Format(time.DateOnly)
	}
	return t.Format("2006-01-02 15:04")
}
