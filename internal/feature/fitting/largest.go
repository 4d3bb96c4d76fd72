package fitting

import (
	"math"

	"parley/internal/numeric/stats"
	"parley/internal/plan"
)

// largestValueStats finds the value of largest magnitude in sparse data, and where it is.
type largestValueStats struct {
	bits   uint32 // of the absolute value, which order like finite floats
	value  float32
	column int64
	at     rowLocation
}

func (l *largestValueStats) add(columns []uint32, values []float32, first BatchOrigin, row int) {
	most := uint32(0)
	for _, v := range values {
		most = max(most, math.Float32bits(v)&^(1<<31))
	}
	if most <= l.bits {
		return
	}
	for i, v := range values {
		if math.Float32bits(v)&^(1<<31) == most {
			l.bits = most
			l.value = v
			l.column = int64(columns[i])
			l.at = first.of(row)
			return
		}
	}
}

func (l *largestValueStats) merge(m *largestValueStats) {
	if m.bits > l.bits || m.bits == l.bits && m.bits > 0 && m.at.compare(l.at) < 0 {
		*l = *m
	}
}

// largest returns nil if all values are 0.
func (l *largestValueStats) largest() *plan.FeatureValue {
	if l.bits == 0 {
		return nil
	}
	return &plan.FeatureValue{Value: l.value, Column: l.column, File: l.at.file, Line: l.at.line}
}

func (l *largestValueStats) code(c *stats.Codec) {
	l.value = float32(c.Bounded(float64(l.value), math.MaxFloat32))
	l.bits = math.Float32bits(l.value) &^ (1 << 31)
	l.column = c.Count(l.column)
	l.at.code(c)
}
