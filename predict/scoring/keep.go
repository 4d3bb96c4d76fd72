package scoring

import (
	"math/bits"
	"time"
	"unicode/utf8"

	"parley/datashard"
	"parley/datashard/format/columnar"
	"parley/internal/param"
	"parley/internal/rows/table"
	"parley/predict/offline"
)

func isTyped(format string) bool { return format == "parquet" || format == "arrow" }

// keptColumn is an input column that is copied to the output.
type keptColumn struct {
	name string
	// types are the candidate types, in the order of preference. The column gets the first one that all its cells fit,
	// or else the last one.
	types []columnar.Type
	// fits returns which of the types a cell fits. It is nil if there is only one.
	fits  func(c *table.Column, row int) typeSet
	empty columnar.Type // the type if all cells are missing
}

// typeSet is a bit set over keptColumn.types. Within an evidence, a set bit means that some cell does not fit that
// type, and the bit hasValues that some cell is not missing.
type typeSet uint16

const hasValues typeSet = 1 << 15

func (k *keptColumn) typeFor(e typeSet) columnar.Type {
	if e&hasValues == 0 {
		return k.empty
	}
	e |= only(asFloat, e.mayMerge())
	return k.types[min(bits.TrailingZeros16(uint16(^e)), len(k.types)-1)]
}

// observe adds the evidence of some cells to e.
func (k *keptColumn) observe(e typeSet, c *table.Column, rows int) typeSet {
	others := typeSet(1)<<(len(k.types)-1) - 1
	for row := 0; row < rows && e&others != others; row++ {
		if !c.IsMissing(row) {
			fits := k.fits(c, row)
			e |= hasValues | others&^fits | fits&allDecimals
		}
	}
	return e
}

func fixedColumn(name string, t columnar.Type) keptColumn {
	return keptColumn{name: name, types: []columnar.Type{t}, empty: t}
}

// keptColumns returns how the kept columns of a dataset are written to a format.
func keptColumns(d *offline.Dataset, format string) (all []keptColumn, err error) {
	for _, name := range d.Keep() {
		k, known, err := declaredColumn(name, d.Data().Schema().ColumnTypes(name))
		if err != nil {
			return nil, err
		}
		if !known {
			k = inferredColumn(name, format)
		}
		if isTyped(format) && !k.empty.Writable() {
			return nil, param.Errorf(param.Invalid, "--keep %s: cannot write values of type %v: store them as text or with at most 38 digits, or write csv or jsonl", name, k.empty)
		}
		all = append(all, k)
	}
	return all, nil
}

// declaredColumn returns a column whose type is in the schemas of its files.
func declaredColumn(name string, declared []datashard.ColumnType) (k keptColumn, known bool, err error) {
	var common columnar.Type
	var first datashard.ColumnType
	for _, d := range declared {
		t, ok := columnar.ParseType(d.Name, d.Zone)
		switch {
		case d.Name == "null": // writers give that type to a column without values
			continue
		case !ok:
			return k, false, param.Errorf(param.Invalid, "--keep %s: %s: cannot keep values of type %s: store them as numbers, text or timestamps", name, d.File, d.Name)
		case !known:
			common, first, known = t, d, true
		default:
			common, ok = widen(common, t)
			if !ok {
				return k, false, param.Errorf(param.Invalid, "--keep %s: has the type %s in %s, but %s in %s: give it the same type in all files", name, first.Name, first.File, d.Name, d.File)
			}
		}
	}
	k = fixedColumn(name, common)
	if first.Name == "int96" { // nanoseconds, of which Spark uses and reads only microseconds
		k.types = append(k.types, columnar.Type{ID: columnar.TimestampType, Unit: time.Nanosecond, Zone: common.Zone})
		k.fits = func(c *table.Column, row int) typeSet {
			_, ok := common.Int(c, row)
			return only(0, ok)
		}
	}
	return k, known, nil
}

// widen returns a type that has all values of two others.
func widen(a, b columnar.Type) (columnar.Type, bool) {
	if a.ID != b.ID && (a.ID == columnar.FloatType || b.ID == columnar.FloatType) { // pandas makes floats of integers with missing values
		other := a.ID + b.ID - columnar.FloatType
		return float64Type, other == columnar.IntType || other == columnar.UintType
	}
	ok := a.ID == b.ID && a.Scale == b.Scale && a.Zone == b.Zone
	a.Bits, a.Digits, a.Unit = max(a.Bits, b.Bits), max(a.Digits, b.Digits), min(a.Unit, b.Unit)
	return a, ok
}

// checkKept rejects cells that the writers would silently alter.
func (s *scorer) checkKept(e evidence, b *offline.Batch) error {
	for i := range s.kept {
		k, c := &s.kept[i], &b.Cells.Columns[i]
		t := k.typeFor(e.Kept[i])
		for row := 0; c.Kind == table.Text && row < b.Cells.Rows; row++ {
			if c.IsMissing(row) || t.ID == columnar.StringType && utf8.Valid(c.Cell(row)) {
				continue
			}
			if t.ID == columnar.StringType || t.ID == columnar.FloatType && !isFloat(c.Cell(row), true) {
				return param.Errorf(param.Invalid, "--keep %s: row %d: %s cannot be written as %v without loss: correct it, or omit the column",
					k.name, b.Features.FirstRow+int64(row)+1, table.Quote(c.Cell(row)), t)
			}
		}
	}
	return nil
}
