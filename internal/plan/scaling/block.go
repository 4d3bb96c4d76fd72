package scaling

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/rows/coded"
)

// ApplyToFields returns the standardized fields of a block of a table, whose other parts ApplyToTargets takes. Fields that
// do not change are shared. That is usually all, since inferred numeric features are standardized already.
func (r *RowScaler) ApplyToFields(b *coded.Block) (fields []coded.Field) {
	if r == nil || r.rest == 1 && len(r.columns) == 0 {
		return b.Fields
	}
	// Centering makes the zeros of a column nonzero, so each centered column becomes a dense field.
	centered := make([]coded.Field, len(r.centered))
	for i, c := range r.centered {
		centered[i] = coded.Field{Columns: []uint32{c.Column}, Values: make([]float32, b.Rows())}
	}
	fields = make([]coded.Field, 0, len(b.Fields))
	for _, f := range b.Fields {
		if !r.changes(&f) || r.scaleField(&f, centered) {
			fields = append(fields, f)
		}
	}
	for i, c := range r.centered {
		c.standardize(centered[i].Values, centered[i].Values)
	}
	return append(fields, centered...)
}

// standardize sets dst to some standardized values of the column.
func (c Column) standardize(dst, values []float32) {
	inverse := 1 / c.Scale
	for i, x := range values[:len(dst)] {
		dst[i] = finite(float32((float64(x) - c.Center) * inverse))
	}
}

// finite clamps a value that has overflowed. A pass multiplies the rows that it leaves out by 0, which must give 0.
func finite(x float32) float32 {
	if x-x != 0 {
		return float32(math.Copysign(math.MaxFloat32, float64(x)))
	}
	return x
}

// within returns the positions of those columns that are in the range of a field's columns.
func within(columns []Column, f *coded.Field) (from, to int) {
	compare := func(c Column, column uint32) int { return cmp.Compare(c.Column, column) }
	from, _ = slices.BinarySearchFunc(columns, f.Columns[0], compare)
	to, _ = slices.BinarySearchFunc(columns, f.Columns[len(f.Columns)-1]+1, compare)
	return from, to
}

// changes reports whether any column of a field is scaled or centered.
func (r *RowScaler) changes(f *coded.Field) bool {
	from, to := within(r.columns, f)
	return r.rest != 1 || slices.ContainsFunc(r.columns[from:to], func(c Column) bool {
		_, has := slices.BinarySearch(f.Columns, c.Column)
		return has
	})
}

// scaleField gives a field new, scaled values. Those of centered columns are added to their dense fields instead. It
// reports whether the field has any others.
func (r *RowScaler) scaleField(f *coded.Field, centered []coded.Field) (remains bool) {
	from, to := within(r.centered, f)
	if f.IsDense() && from < to {
		linalg.AddTo(centered[from].Values, f.Values)
		return false
	}
	scaled := make([]float32, max(len(f.Columns), len(f.Values)))
	if f.IsDense() {
		find(r.columns, r.rest, f.Columns[0]).standardize(scaled, f.Values)
		f.Values = scaled
		return true
	}
	for code, column := range f.Columns {
		scaled[code] = finite(r.scale(column, float64(f.Value(code))))
	}
	left := len(f.Columns)
	for _, dense := range centered[from:to] {
		code, has := slices.BinarySearch(f.Columns, dense.Columns[0])
		if !has {
			continue
		}
		table, values := make([]float32, len(f.Columns)+1), make([]float32, len(dense.Values))
		for ; code < len(f.Columns) && f.Columns[code] == dense.Columns[0]; code++ {
			table[code], scaled[code] = f.Value(code), 0
			left--
		}
		coded.Lookup(values, f, 0, table)
		linalg.AddTo(dense.Values, values)
	}
	f.Values = scaled
	return left > 0
}
