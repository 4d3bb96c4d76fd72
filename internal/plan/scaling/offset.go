package scaling

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/numeric/stats"
	"parley/internal/rows/batch"
)

// RowOffset says how training handles data.offset. The offset is the model's last column, whose saved weight
// is 1, so evaluation, prediction and exports treat it like any feature. Training does not see that column:
// its values are subtracted from numeric labels, or else multiply the exposure, whose logarithm models
// add to the margin. The column's factors and hidden weights are saved as 0. An mlp with hidden layers has no linear
// weights, and adds the column to its output itself.
type RowOffset struct {
	Column uint32
	// InLabel says that the offset is subtracted from the label, which is right for the identity link. For other links,
	// Center is subtracted from the offsets so that float32 can hold their exponentials, and the bias makes up for it.
	InLabel bool    `json:",omitempty"`
	Center  float64 `json:",omitempty"`
	// Resolution is the spacing of float32 values near the largest offset of the sample.
	Resolution float64 `json:",omitempty"`
}

// maxOffset keeps exp(offset) a normal float32.
const maxOffset = 80

// apply returns rows with the offset in their labels or exposures, and with 0 in its column. Labels are
// also centered, before they are rounded.
func (o *RowOffset) apply(rows *batch.CSR, labelCenter float64) *batch.CSR {
	out, moved := *rows, make([]float32, rows.Rows())
	out.Values = slices.Clone(rows.Values)
	for i := range moved {
		x := float64(rows.LastValue(i, o.Column))
		if x != 0 {
			out.Values[rows.Offsets[i+1]-1] = 0
		}
		if o.InLabel {
			moved[i] = float32(float64(rows.Labels[i]) - x - labelCenter)
		} else {
			x += linalg.Log(batch.Weight(rows.Exposure, i)) - o.Center
			moved[i] = float32(linalg.Exp(max(-maxOffset, min(maxOffset, x))))
		}
	}
	if o.InLabel {
		out.Labels = moved
	} else {
		out.Exposure = moved
	}
	return &out
}

// RemoveOffset moves the offset from the sample's last column into its labels or exposures, as training does. inLabel
// selects the labels, for the identity link. It returns the smallest and the largest offset.
func (s *Sample) RemoveOffset(inLabel bool) (least, greatest float64) {
	o := &RowOffset{Column: uint32(s.Columns - 1), InLabel: inLabel}
	var m stats.Moments
	for i := range s.Rows.Rows() {
		if w := batch.Weight(s.Rows.Weights, i); w > 0 {
			m.Add(float64(s.Rows.LastValue(i, o.Column)), w)
		}
	}
	if m.Count > 0 && !inLabel {
		o.Center, _ = m.MeanDeviation()
	}
	size := float32(max(-m.Min, m.Max))
	o.Resolution = float64(size - math.Nextafter32(size, 0))
	s.Rows = o.apply(s.Rows, 0)
	s.Offset = o
	return m.Min, m.Max
}
