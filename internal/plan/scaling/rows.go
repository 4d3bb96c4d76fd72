package scaling

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
)

// RowScaler standardizes rows. A nil RowScaler leaves them unchanged.
type RowScaler struct {
	columns  []Column
	centered []Column // the columns that have a center
	// tabled is the number of leading columns whose inverse scales are in a paged table. All pages whose columns have
	// the default scale share their memory, so the table of a hashed model stays in the processor's cache.
	tabled   uint32
	pages    []uint16
	inverses [][pageColumns]float64
	rest     float64

	labelCenter, labelScale, weight float64
	lossScale                       float64
	offset                          *RowOffset
	custom                          *objective.NullFit
}

// maxTabled bounds the columns whose scales are in a table. Others are searched for.
const maxTabled, pageColumns = 1 << 22, 256

// Rows returns the scaler of the training rows.
func (s *Scaling) Rows() *RowScaler {
	if s == nil {
		return nil
	}
	r := newRows(s.Columns, s.Rest)
	if r.custom = s.Custom; r.custom == nil {
		r.labelCenter, r.labelScale = s.LabelCenter, s.LabelScale
	}
	r.weight = s.Weight
	r.offset = s.Offset
	r.lossScale = s.LossScale
	return r
}

// Centering returns a scaler that subtracts the centers of a saved model, which must be sorted by column.
func Centering(centers []Center) *RowScaler {
	if len(centers) == 0 {
		return nil
	}
	columns := buffer.Map(centers, func(c Center) Column { return Column{Column: c.Column, Center: c.Value, Scale: 1} })
	return newRows(columns, 1)
}

func newRows(columns []Column, rest float64) *RowScaler {
	r := &RowScaler{columns: columns, rest: rest, labelScale: 1, weight: 1}
	if len(columns) > 0 {
		r.tabled = min(maxTabled, columns[len(columns)-1].Column+1)
	}
	r.pages, r.inverses = make([]uint16, r.tabled/pageColumns+1), make([][pageColumns]float64, 1)
	buffer.Fill(r.inverses[0][:], 1/rest)
	for _, c := range columns {
		if c.Column < r.tabled {
			page := &r.pages[c.Column/pageColumns]
			if *page == 0 {
				*page = uint16(len(r.inverses))
				r.inverses = append(r.inverses, r.inverses[0])
			}
			r.inverses[*page][c.Column%pageColumns] = 1 / c.Scale
		}
		if c.Center != 0 {
			r.centered = append(r.centered, c)
		}
	}
	return r
}

// Apply returns the standardized rows. The result shares its unchanged slices with rows.
func (r *RowScaler) Apply(rows *batch.CSR) *batch.CSR { return r.ApplyIn(nil, rows) }

// ApplyIn is Apply that reuses the memory of spare, unless that is nil. The result is valid until
// spare is used again.
func (r *RowScaler) ApplyIn(spare *batch.RowBuffer, rows *batch.CSR) *batch.CSR {
	if r == nil {
		return rows
	}
	memory := new(batch.CSR)
	if spare != nil {
		memory = &spare.Scaled
	}
	out := r.ApplyToTargets(rows)
	switch {
	case len(r.centered) > 0:
		r.center(memory, &out)
		out.Offsets, out.Columns, out.Values = memory.Offsets, memory.Columns, memory.Values
	case len(r.columns) > 0 || r.rest != 1:
		memory.Values = slices.Grow(memory.Values[:0], len(rows.Values))[:len(rows.Values)]
		r.scaleAll(memory.Values, out.Columns, out.Values)
		out.Values = memory.Values
	}
	return &out
}

// ApplyToTargets returns the rows with standardized labels and weights, and with data.offset moved out of its column.
func (r *RowScaler) ApplyToTargets(rows *batch.CSR) batch.CSR {
	if r == nil {
		return *rows
	}
	center := r.labelCenter
	if r.offset != nil {
		rows = r.offset.apply(rows, center)
		center = 0
	}
	out := *rows
	if center != 0 || r.labelScale != 1 {
		out.Labels = standardize(rows.Labels, center, r.labelScale)
	}
	if r.custom != nil && slices.Contains(rows.Weights, 0) {
		out.Labels = relabelWeightless(rows, r.custom.Label)
	}
	if rows.Weights != nil && r.weight != 1 {
		out.Weights = standardize(rows.Weights, 0, r.weight)
	}
	if r.lossScale > 0 {
		if out.Weights == nil {
			out.Weights = slices.Repeat([]float32{1}, rows.Rows())
		}
		out.Weights = standardize(out.Weights, 0, r.lossScale)
	}
	return out
}

func standardize(values []float32, center, scale float64) []float32 {
	out := make([]float32, len(values))
	for i, x := range values {
		out[i] = float32((float64(x) - center) / scale)
	}
	return out
}

// scaleAll sets dst to the values, each divided by the scale of its column.
func (r *RowScaler) scaleAll(dst []float32, columns []uint32, values []float32) {
	dst, values = dst[:len(columns)], values[:len(columns)]
	taken := r.simdScale(dst, columns, values)
	dst, columns, values = dst[taken:], columns[taken:], values[taken:]
	tabled, pages, inverses := r.tabled, r.pages, r.inverses
	for i, c := range columns {
		if c < tabled {
			dst[i] = float32(float64(values[i]) * inverses[pages[c/pageColumns]][c%pageColumns])
		} else if r.rest == 1 && tabled < maxTabled {
			dst[i] = values[i]
		} else {
			dst[i] = r.scale(c, float64(values[i]))
		}
	}
}

func (r *RowScaler) scale(column uint32, x float64) float32 {
	switch {
	case column < r.tabled:
		return float32(x * r.inverses[r.pages[column/pageColumns]][column%pageColumns])
	case r.tabled < maxTabled:
		return float32(x / r.rest)
	}
	return float32(x / find(r.columns, r.rest, column).Scale)
}

// center writes the standardized rows to out, with every centered column in every row, since a 0 in such a column
// becomes nonzero.
func (r *RowScaler) center(out, rows *batch.CSR) {
	room := len(rows.Values) + len(r.centered)*(1+rows.Rows()/8)
	offsets := append(slices.Grow(out.Offsets[:0], len(rows.Offsets)), 0)
	columns := slices.Grow(out.Columns[:0], room)
	values := slices.Grow(out.Values[:0], room)
	var scaled []float32 // the scaled values of one row
	var full *fullRow    // for the rows that have all columns
	for i := 0; i < rows.Rows(); i++ {
		own := rows.Columns[rows.Offsets[i]:rows.Offsets[i+1]]
		raw := rows.Values[rows.Offsets[i]:rows.Offsets[i+1]]
		if n, matrix := r.fullRows(rows, i); n > 0 {
			if full == nil || len(full.centers) != len(own) {
				full = r.newFullRow(len(own))
			}
			columns = append(columns, rows.Columns[rows.Offsets[i]:][:len(matrix)]...)
			for row := range slices.Chunk(matrix, len(own)) {
				values = full.appendScaled(values, row)
				offsets = append(offsets, uint32(len(values)))
			}
			i += n - 1
			continue
		}
		scaled = slices.Grow(scaled[:0], len(own))[:len(own)]
		r.scaleAll(scaled, own, raw)
		at := 0
		for _, c := range r.centered {
			for ; at < len(own) && own[at] < c.Column; at++ {
				columns, values = append(columns, own[at]), append(values, scaled[at])
			}
			x := 0.0
			for ; at < len(own) && own[at] == c.Column; at++ {
				x += float64(raw[at])
			}
			columns, values = append(columns, c.Column), append(values, r.scale(c.Column, x-c.Center))
		}
		columns, values = append(columns, own[at:]...), append(values, scaled[at:]...)
		offsets = append(offsets, uint32(len(columns)))
	}
	out.Offsets, out.Columns, out.Values = offsets, columns, values
}

// fullRows returns the batch.CSR.FullRows from row i on, if these have all centered columns, and their scales are in
// the table.
func (r *RowScaler) fullRows(rows *batch.CSR, i int) (n int, matrix []float32) {
	width := rows.Offsets[i+1] - rows.Offsets[i]
	if width <= r.centered[len(r.centered)-1].Column || width > r.tabled {
		return 0, nil
	}
	return rows.FullRows(i, rows.Rows(), int(width))
}

// fullRow standardizes the rows of a dense matrix, without looking up each column.
type fullRow struct{ centers, inverses []float64 }

func (r *RowScaler) newFullRow(columns int) *fullRow {
	f := &fullRow{make([]float64, columns), make([]float64, columns)}
	for c := range f.inverses {
		f.inverses[c] = r.inverses[r.pages[c/pageColumns]][c%pageColumns]
	}
	for _, c := range r.centered {
		f.centers[c.Column] = c.Center
	}
	return f
}

// appendScaled appends the standardized values of a row.
func (f *fullRow) appendScaled(dst, row []float32) []float32 {
	dst = slices.Grow(dst, len(row))
	linalg.ShiftAndScale(dst[len(dst):][:len(row)], row, f.centers, f.inverses)
	return dst[:len(dst)+len(row)]
}
