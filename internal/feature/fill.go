package feature

import (
	"fmt"
	"math"
	"strconv"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
)

// fill computes the slots of a feature. What they hold for bad rows is undefined.
func (a *Applier) fill(in *batchParser, i int) {
	f, slot := &a.binding.Features[i], a.slots.first[i]
	columns, values := a.slots.slot(slot)
	if a.skipped[i] {
		buffer.Fill(columns, noColumn)
		return
	}
	switch {
	case a.convertValues(&a.coded, in, i):
		buffer.Gather(columns, a.coded.Columns, a.coded.Codes)
		if f.Kind == numeric {
			buffer.Gather(values, a.coded.Values, a.coded.Codes)
		}
	case f.Kind == category:
		a.fillCategorical(in, i, columns)
	case f.Kind == numeric:
		a.fillNumbers(in, i, columns, values)
	default:
		a.fillBins(in, i, columns)
	}
	if f.Kind != category && a.t.fitted[i].Indicator {
		column := a.indicatorColumn(i)
		columns, _ = a.slots.slot(slot + 1)
		for row, x := range a.binding.prepared[i] {
			columns[row] = columnIf(x != x, column)
		}
	}
}

// numberColumn returns the column of a numeric feature or a product.
func (a *Applier) numberColumn(i int) uint32 {
	if a.hashes != nil {
		return a.hashes[i].number
	}
	return a.t.fitted[i].base
}

// indicatorColumn returns the column of a feature's missing indicator.
func (a *Applier) indicatorColumn(i int) uint32 {
	if a.hashes != nil {
		return a.hashes[i].indicator
	}
	b := &a.t.fitted[i]
	return b.base + uint32(b.width(&a.binding.Features[i])) - 1
}

// columnIf returns the column, or noColumn if there is no nonzero. It takes no branch.
func columnIf(nonzero bool, column uint32) uint32 { return column | (uint32(bit(nonzero)) - 1) }

func (a *Applier) fillNumbers(in *batchParser, i int, columns []uint32, values []float32) {
	f, b := &a.binding.Features[i], &a.t.fitted[i]
	column := a.numberColumn(i)
	if b.fillOrdinary(f, a.binding.prepared[i], column, columns, values) {
		return
	}
	for row, x := range a.binding.prepared[i] {
		if in.bad[row] {
			continue
		}
		if math.IsInf(x, 0) {
			x = b.standIn(x)
		}
		v := b.mean(f)
		if b.usesValue(x, a.binding.Rules) {
			v = b.value(f, x)
		}
		if cell.TooLarge(v) {
			in.mark(row, "number", fmt.Sprintf("%s %s is too far outside the range of the training data", f.Column, in.cell(a.binding.features[i], row)))
			continue
		}
		columns[row], values[row] = columnIf(float32(v) != 0, column), float32(v)
	}
}

// fillOrdinary is a faster fillNumbers for features without outliers or limits. It is false for
// others, and if some value is out of range.
func (b *fittedFeature) fillOrdinary(f *featureSpec, prepared []float64, column uint32, columns []uint32, values []float32) bool {
	center, scale, ok := b.ordinaryScaling(f)
	if !ok {
		return false
	}
	mean := math.Float32bits(float32(b.mean(f)))
	columns, values = columns[:len(prepared)], values[:len(prepared)]
	var largest uint32
	for row, x := range prepared {
		v := math.Float32bits(float32((x - center) / scale))
		v ^= (v ^ mean) & -uint32(bit(x != x))
		columns[row], values[row] = columnIf(v<<1 != 0, column), math.Float32frombits(v)
		largest = max(largest, v<<1)
	}
	return largest>>1 < math.Float32bits(math.MaxFloat32)
}

// ordinaryScaling returns what a numeric feature subtracts from a number and divides it by. ok says that it does no more.
func (b *fittedFeature) ordinaryScaling(f *featureSpec) (center, scale float64, ok bool) {
	ok = !b.Constant && b.Far <= 0 && b.Limits == nil
	if f.Standardize {
		return b.Mean, b.Deviation, ok
	}
	return 0, 1, ok
}

func (a *Applier) fillBins(in *batchParser, i int, columns []uint32) {
	b := &a.t.fitted[i]
	for row, x := range a.binding.prepared[i] {
		columns[row] = noColumn
		switch {
		case in.bad[row] || x != x:
		case a.hashes != nil:
			columns[row] = a.hashes[i].bins[b.binOf(x)]
		default:
			columns[row] = b.base + uint32(b.binOf(x))
		}
	}
}

// fillCategorical sets the column of each row's category, by lookup or by hashing.
func (a *Applier) fillCategorical(in *batchParser, i int, columns []uint32) {
	f, b := &a.binding.Features[i], &a.t.fitted[i]
	if f.isProduct() {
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
	if f.isPlain() {
		a.fillCategories(in, b, a.binding.parts[i][0], columns, rest)
		return
	}
	index := b.index()
	for row, bad := range in.bad {
		if !bad {
			columns[row] = a.lookUp(index, b.base, a.keyOf(in, i, row), rest)
		}
	}
}

// fillCategories is fillCategorical for the cells of one column.
func (a *Applier) fillCategories(in *batchParser, b *fittedFeature, column int, columns []uint32, rest uint32) {
	index := b.index()
	rows := in.countedRows(column, nil, allCells)
	keys, first := in.categoryKeys(column, rows)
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
	if index.respelled == nil {
		return rest
	}
	if usual := appendCanonical(a.key[:0], key); usual != nil {
		a.key = usual
		if id := index.findCanonical(usual); id >= 0 {
			return base + uint32(id)
		}
	}
	return rest
}

// fillTimePart is fillCategorical for a datetime part other than the year.
func (a *Applier) fillTimePart(in *batchParser, i int, columns []uint32) {
	b, t := &a.t.fitted[i], in.time(a.binding.parts[i][0])
	part, without := a.binding.timeParts[i][0], b.column(missing, 1)
	for row, state := range t.states {
		switch {
		case in.bad[row]:
			columns[row] = noColumn
		case state != present:
			columns[row] = without
		default:
			columns[row] = b.byTimePart[t.values[row].Part(part)]
		}
	}
}

// keyOf returns the dictionary key of a row's category of feature i.
func (a *Applier) keyOf(in *batchParser, i, row int) []byte {
	parts := a.binding.Features[i].Parts
	if len(parts) == 1 {
		return a.valueOf(in, i, 0, row)
	}
	a.key = a.key[:0]
	for j := range parts {
		a.key = appendPart(a.key, a.valueOf(in, i, j, row))
	}
	return a.key
}

// valueOf returns a row's value of part j of feature i.
func (a *Applier) valueOf(in *batchParser, i, j, row int) []byte {
	bins := a.binding.Features[i].Parts[j].Bins
	if bins == nil {
		value := a.binding.partValue(in, i, j, row)
		if aliases := a.t.fitted[i].index().aliases; aliases != nil && aliases[j][string(value)] != "" {
			in.scratch = append(in.scratch[:0], aliases[j][string(value)]...)
			return in.scratch
		}
		return value
	}
	x := a.binding.prepared[*bins][row]
	if x != x {
		return append(in.scratch[:0], missing...)
	}
	in.scratch = strconv.AppendInt(in.scratch[:0], int64(a.t.fitted[*bins].binOf(x)), 10)
	return in.scratch
}
