package feature

import (
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
)

// Days returns a time as a number: the days since 1970, with their fraction.
func Days(seconds int64) float64 { return float64(seconds) / cell.SecondsPerDay }

// timeNumbers fills n with the times of a column as numbers.
func (in *Parser) timeNumbers(n *NumericCells, column int) *NumericCells {
	t := in.Times(column)
	n.Values = buffer.Resize(n.Values, in.Batch.Rows)
	n.States = append(n.States[:0], t.States...)
	for row, state := range t.States {
		if state == CellPresent {
			n.Values[row] = Days(t.Values[row].Seconds())
		}
	}
	return n
}

// limit clamps x to Limits.
func (b *State) limit(x float64) float64 {
	if b.Limits == nil {
		return x
	}
	return min(max(x, b.Limits[0]), b.Limits[1])
}

// IsNumeric reports whether a column is that of a numeric feature, and not only of a trend.
func (r *Config) IsNumeric(column string) bool {
	return slices.ContainsFunc(r.Features, func(f Feature) bool { return f.Column == column && !f.Trend })
}

// with sets a key of a map that may be nil.
func with[V any](m map[string]V, key string, value V) map[string]V {
	if m == nil {
		m = map[string]V{}
	}
	m[key] = value
	return m
}
