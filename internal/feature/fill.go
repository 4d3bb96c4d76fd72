package feature

import (
	"fmt"
	"math"
	"strconv"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
)

// fill computes the slots of a feature. What they hold for bad rows is undefined.
func (a *Applier) fill(in *Parser, i int) {
	f, slot := &a.binding.Features[i], a.slots.first[i]
	columns, values := a.slots.slot(slot)
	if a.skipped[i] {
		buffer.Fill(columns, noColumn)
		return
	}
	switch {
	case a.convertValues(&a.coded, in, i):
		buffer.Gather(columns, a.coded.Columns, a.coded.Codes)
		if f.Kind == NumericKind {
			buffer.Gather(values, a.coded.Values, a.coded.Codes)
		}
	case f.Kind == CategoryKind:
		a.fillCategorical(in, i, columns)
	case f.Kind == NumericKind:
		a.fillNumbers(in, i, columns, values)
	default:
		a.fillBins(in, i, columns)
	}
	if f.Kind != CategoryKind && a.t.def.States[i].Indicator {
		column := a.indicatorColumn(i)
		columns, _ = a.slots.slot(slot + 1)
		for row, x := range a.binding.Prepared[i] {
			columns[row] = columnIf(x != x, column)
		}
	}
}

// numberColumn returns the column of a numeric feature or a product.
func (a *Applier) numberColumn(i int) uint32 {
	if a.hashes != nil {
		return a.hashes[i].number
	}
	return a.t.def.States[i].base
}

// indicatorColumn returns the column of a feature's missing indicator.
func (a *Applier) indicatorColumn(i int) uint32 {
	if a.hashes != nil {
		return a.hashes[i].indicator
	}
	b := &a.t.def.States[i]
	return b.base + uint32(b.width(&a.binding.Features[i])) - 1
}

// columnIf returns the column, or noColumn if there is no nonzero. It takes no branch.
func columnIf(nonzero bool, column uint32) uint32 { return column | (uint32(bit(nonzero)) - 1) }

func (a *Applier) fillNumbers(in *Parser, i int, columns []uint32, values []float32) {
	f, b := &a.binding.Features[i], &a.t.def.States[i]
	column := a.numberColumn(i)
	if b.fillOrdinary(f, a.binding.Prepared[i], column, columns, values) {
		return
	}
	for row, x := range a.binding.Prepared[i] {
		if in.Bad[row] {
			continue
		}
		if math.IsInf(x, 0) {
			x = b.FiniteFor(x)
		}
		v := b.mean(f)
		if b.UsesValue(x) {
			v = b.value(f, x)
		}
		if cell.TooLarge(v) {
			in.mark(row, "number", fmt.Sprintf("%s %s is too far outside the range of the training data", f.Column, in.Cell(a.binding.FeatureAt[i], row)))
			continue
		}
		columns[row], values[row] = columnIf(float32(v) != 0, column), float32(v)
	}
}

// fillOrdinary is a faster fillNumbers for features without outliers or limits. It is false for
// others, and if some value is out of range.
func (b *State) fillOrdinary(f *Feature, prepared []float64, column uint32, columns []uint32, values []float32) bool {
	center, scale, ok := b.ordinaryScaling(f)
	if !ok {
		return false
	}
	columns, values = columns[:len(prepared)], values[:len(prepared)]
	linalg.Standardize(values, prepared, center, scale)
	return linalg.MarkZeros(columns, values, column, float32(b.mean(f))) < math.MaxFloat32
}

// ordinaryScaling returns what a numeric feature subtracts from a number and divides it by. ok says that it does no
// more.
func (b *State) ordinaryScaling(f *Feature) (center, scale float64, ok bool) {
	ok = !b.Constant && b.Far <= 0 && b.Limits == nil
	if f.Standardize {
		return b.Mean, b.Deviation, ok
	}
	return 0, 1, ok
}

func (a *Applier) fillBins(in *Parser, i int, columns []uint32) {
	b := &a.t.def.States[i]
	for row, x := range a.binding.Prepared[i] {
		columns[row] = noColumn
		switch {
		case in.Bad[row] || x != x:
		case a.hashes != nil:
			columns[row] = a.hashes[i].bins[b.BinOf(x)]
		default:
			columns[row] = b.base + uint32(b.BinOf(x))
		}
	}
}

// fillCategorical sets the column of each row's category, by lookup or by hashing.
func (a *Applier) fillCategorical(in *Parser, i int, columns []uint32) {
	f, b := &a.binding.Features[i], &a.t.def.States[i]
	if f.IsProduct() {
		buffer.Fill(columns, a.numberColumn(i))
		return
	}
	if b.byTimePart != nil {
		a.fillTimePart(in, i, columns)
		return
	}
	if a.hashes != nil {
		a.fillHashes(in, i, columns)
		return
	}
	rest := noColumn
	if b.Other {
		rest = b.base + uint32(b.Values.len()/len(f.Parts))
	}
	if f.IsPlain() {
		a.fillCategories(in, b, a.binding.PartsAt[i][0], columns, rest)
		return
	}
	index := b.index()
	for row, bad := range in.Bad {
		if !bad {
			columns[row] = a.lookUpCombination(in, i, row, index, rest)
		}
	}
}

// lookUpCombination returns the column of a row's category of feature i, which is not plain, or rest if it has none.
func (a *Applier) lookUpCombination(in *Parser, i, row int, index categoryIndex, rest uint32) uint32 {
	id := index.names.Find(a.keyOf(in, i, row, categoryIndex{}))
	if id < 0 && index.anyCase != nil {
		id = index.names.Find(a.keyOf(in, i, row, index))
	}
	if id < 0 {
		return rest
	}
	return a.t.def.States[i].base + uint32(id)
}

// fillCategories is fillCategorical for the cells of one column.
func (a *Applier) fillCategories(in *Parser, b *State, column int, columns []uint32, rest uint32) {
	index := b.index()
	rows := in.CountedRows(column, nil, AllCells)
	keys, first := in.CategoryKeys(column, rows)
	in.ids = index.names.FindAll(in.ids, keys)
	for at, row := range rows {
		if first != nil {
			at = int(first[at])
		}
		if id := in.ids[at]; id >= 0 {
			columns[row] = b.base + uint32(id)
		} else {
			columns[row] = a.lookUpCanonical(index, b.base, keys.Key(at), rest)
		}
	}
}

// lookUp returns the column of a category of the feature that begins at the column base, or rest if it has none.
func (a *Applier) lookUp(index categoryIndex, base uint32, key []byte, rest uint32) uint32 {
	if id := index.names.Find(key); id >= 0 {
		return base + uint32(id)
	}
	return a.lookUpCanonical(index, base, key, rest)
}

// lookUpCanonical is lookUp for a category that the index lacks in this spelling.
func (a *Applier) lookUpCanonical(index categoryIndex, base uint32, key []byte, rest uint32) uint32 {
	if index.respelled != nil {
		if usual := AppendCanonical(a.key[:0], key); usual != nil {
			a.key = usual
			if id := index.findCanonical(usual); id >= 0 {
				return base + uint32(id)
			}
		}
	}
	if id := index.findInAnyCase(key); id >= 0 {
		return base + uint32(id)
	}
	return rest
}

// fillTimePart is fillCategorical for a datetime part other than the year.
func (a *Applier) fillTimePart(in *Parser, i int, columns []uint32) {
	b, t := &a.t.def.States[i], in.Times(a.binding.PartsAt[i][0])
	part, without := a.binding.TimeParts[i][0], b.column(MissingCategory, 1)
	for row, state := range t.States {
		switch {
		case in.Bad[row]:
			columns[row] = noColumn
		case state != CellPresent:
			columns[row] = without
		default:
			columns[row] = b.byTimePart[t.Values[row].Part(part)]
		}
	}
}

// keyOf returns the dictionary key of a row's category of feature i, with its values in the case that an index knows.
func (a *Applier) keyOf(in *Parser, i, row int, index categoryIndex) []byte {
	parts := a.binding.Features[i].Parts
	if len(parts) == 1 {
		return index.inKnownCase(0, a.valueOf(in, i, 0, row))
	}
	a.key = a.key[:0]
	for j := range parts {
		a.key = AppendPart(a.key, index.inKnownCase(j, a.valueOf(in, i, j, row)))
	}
	return a.key
}

// valueOf returns a row's value of part j of feature i.
func (a *Applier) valueOf(in *Parser, i, j, row int) []byte {
	bins := a.binding.Features[i].Parts[j].Bins
	if bins == nil {
		value := a.binding.PartValue(in, i, j, row)
		if aliases := a.t.def.States[i].index().aliases; aliases != nil && aliases[j][string(value)] != "" {
			in.scratch = append(in.scratch[:0], aliases[j][string(value)]...)
			return in.scratch
		}
		return value
	}
	x := a.binding.Prepared[*bins][row]
	if x != x {
		return append(in.scratch[:0], MissingCategory...)
	}
	in.scratch = strconv.AppendInt(in.scratch[:0], int64(a.t.def.States[*bins].BinOf(x)), 10)
	return in.scratch
}
