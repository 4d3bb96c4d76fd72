package feature

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/rows/coded"
	"parley/internal/rows/table"
)

// HasFields reports whether each feature gives a row at most one nonzero and its missing indicator, so that
// Applier.ApplyFields can be used. That holds for tables without text.
func (t *Transform) HasFields() bool {
	movesColumns := t.def.Config.HashBits == 32 // see vacateColumn; coded.NoColumn may then be a column too
	return len(t.def.States) > 0 && !t.def.Sparse && t.def.events == nil && t.def.Terms == nil &&
		t.layout.averaged == nil && !movesColumns &&
		!t.def.Config.HasModule()
}

// IsDense reports whether most features, and at least a few dozen, are numbers. Their columns are then best multiplied
// as a matrix.
func (t *Transform) IsDense() bool {
	numbers := 0
	for i := range t.def.Config.Features {
		numbers += int(bit(t.def.Config.Features[i].Kind == NumericKind))
	}
	return numbers >= max(32, len(t.def.States)*3/4)
}

// ApplyFields is Apply for a coded block. The values of a dictionary-encoded column are converted once each, and are
// not copied to its rows.
func (a *Applier) ApplyFields(dst *coded.Builder, b *table.Batch) {
	in := &a.in
	in.Begin(b, &a.binding)
	a.checkRows(in)
	// Slopes read the numbers of other features row by row.
	slopes := slices.ContainsFunc(a.binding.Features, func(f Feature) bool { return f.Slope != "" })
	a.fields = buffer.Resize(a.fields, len(a.t.def.States))
	for i := range a.fields {
		if _, _, ok := a.denseScaling(i); ok && !slopes {
			continue // addFields converts these straight into the builder
		}
		if slopes || !a.convertValues(&a.fields[i], in, i) {
			a.fields[i].Codes = nil
			a.slots.resize(b.Rows)
			a.fill(in, i)
		}
	}
	if slopes {
		a.fillSlopes()
	}
	a.appendFactors(&dst.Rows, in)
	a.restoreWeightless(&dst.Rows, in)
	a.addFields(dst, in, slopes)
	if a.binding.OffsetAt < 0 {
		return
	}
	dst.Rows.Reserve(0, 0)
	for row, bad := range in.Bad {
		if !bad {
			a.appendOffset(&dst.Rows, in, row)
		}
		dst.Rows.Offsets = append(dst.Rows.Offsets, uint32(len(dst.Rows.Columns)))
	}
}

// addFields gives the builder the cells of all features. It comes last, since any feature may have made a row bad.
func (a *Applier) addFields(dst *coded.Builder, in *Parser, slopes bool) {
	empty, field := in.Bad, 0
	if in.AllGood() {
		empty = nil
	}
	add := func(cells coded.Cells) {
		dst.Add(field, cells, empty)
		field++
	}
	for i, cells := range a.fields {
		f := &a.binding.Features[i]
		b := &a.t.def.States[i]
		numbers := a.binding.preparedValues[i]
		// A missing number usually has no nonzero but its indicator, and then both share a field.
		twoFields := b.Indicator && f.Kind == NumericKind && float32(b.mean(f)) != 0
		if center, scale, ok := a.denseScaling(i); ok && !slopes {
			a.coded.Values = buffer.Resize(a.coded.Values, in.Batch.Rows)
			linalg.Standardize(a.coded.Values, a.binding.Prepared[i], center, scale)
			add(coded.Cells{Values: a.coded.Values, Number: a.numberColumn(i)})
			if twoFields {
				clear(a.coded.Values)
				add(coded.Cells{Values: a.coded.Values, Number: coded.NoColumn})
			}
			continue
		}
		if cells.Codes == nil {
			cells.Columns, cells.Values = a.slots.slot(a.slots.first[i])
			numbers = a.binding.Prepared[i]
		}
		cells.Number = coded.NoColumn
		if f.Kind == NumericKind {
			cells.Number = a.numberColumn(i)
		}
		if b.Indicator {
			if twoFields {
				add(cells)
				cells.Number = coded.NoColumn
				buffer.Fill(cells.Columns, noColumn)
			}
			indicator := a.indicatorColumn(i)
			for at, x := range numbers {
				if x != x {
					cells.Columns[at], cells.Values[at] = indicator, 1
				}
			}
		}
		add(cells)
	}
}
