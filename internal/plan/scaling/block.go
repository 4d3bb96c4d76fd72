package scaling

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/rows/coded"
)

// ApplyBlock returns a standardized block of a table, which shares with b what does not change. That is usually all its
// fields, since inferred numeric features are standardized already.
func (r *RowScaler) ApplyBlock(b *coded.Block) *coded.Block {
	if r == nil {
		return b
	}
	out := &coded.Block{CSR: r.applyToTargets(&b.CSR)}
	// Centering makes the zeros of a column nonzero, so each centered column becomes a dense field.
	centered := make([]coded.Field, len(r.centered))
	for i, c := range r.centered {
		centered[i] = coded.Field{Columns: []uint32{c.Column}, Values: make([]float32, b.Rows())}
	}
	for _, f := range b.Fields {
		if !r.changes(&f) || r.scaleField(&f, centered) {
			out.Fields = append(out.Fields, f)
		}
	}
	for i, c := range r.centered {
		for row, x := range centered[i].Values {
			centered[i].Values[row] = finite(r.scale(c.Column, float64(x)-c.Center))
		}
	}
	out.Fields = append(out.Fields, centered...)
	return out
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
	for i := range scaled {
		scaled[i] = finite(r.scale(f.Columns[min(i, len(f.Columns)-1)], float64(f.Value(i))))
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
