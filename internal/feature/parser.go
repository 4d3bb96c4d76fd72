package feature

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/parse/decimal"
	"parley/internal/rows/dictionary"
	"parley/internal/rows/table"
)

// CellState says whether a cell that must be a number or a datetime is present, missing or invalid.
type CellState = byte

// The states of cells.
const (
	CellPresent CellState = iota // it has a value
	CellAbsent                   // it is missing, or its row was bad when the column was parsed
	CellWrong                    // not missing, but not parsable
	// unparsed is the state of cells that are not missing while their column is parsed. The kernels know these values.
	unparsed
)

// DatetimeCells are the cells of a column parsed as datetimes.
type DatetimeCells struct {
	Values []cell.Time // by row; undefined unless the state is CellPresent
	States []CellState // by row
	fresh  bool        // parsed for the current batch
}

// Parser parses the columns of one batch after another, each at most once however many features use it, and records
// which rows are bad. An Applier and a fit have one each. The zero value is ready for Begin. A Parser reuses its
// buffers, so what it returns is valid until the next batch at most.
//
// A cell of a Number or Time column means exactly what its text (table.Column.AppendText) would, so
// that the same rows give the same model in every format. Code for these kinds is only a shortcut.
type Parser struct {
	// Tolerant says that all columns take unreadable cells, and not only those of Config.Unreadable.
	Tolerant bool
	// Counts has the repetitions of each row in a fit whose weights are counts, which sets it after Begin. Otherwise it
	// is nil.
	Counts RowCounts
	// applies says that the parser is that of an Applier, which counts no numbers.
	applies bool

	Batch   *table.Batch // the current one
	Binding *Binding     // of its columns

	// Bad says for each row whether it is skipped: Batch.Bad lists it, or the caller has hidden it for its weight of 0.
	Bad        []bool
	Weightless []int                 // the rows of weight 0, after FindWeightless
	Unreadable map[CellPosition]bool // the unreadable cells that were taken for missing values; nil if there are none
	Users      IDCells               // the user ids of events, after Binding.Check
	Items      IDCells               // their item ids

	numbers []NumericCells  // by column; see Numbers
	times   []DatetimeCells // by column; see Times
	mapped  NumericCells    // the weights under data.weight.map; see Weights
	coded   []columnCodes   // by column
	values  *Parser         // see ValuesOf; nil until a batch has a dictionary-encoded column

	trend   NumericCells // scratch for the current trend feature
	scratch []byte       // the text of a cell that the batch does not have as text
	normal  []byte       // a cell in its Unicode normal form
	recent  repeatFinder // the memory of repeats

	chosen    []int32         // the result of CountedRows
	keys      dictionary.Keys // the result of CategoryKeys
	keyText   []byte          // the text of those keys, unless the batch has it
	firstKeys []int32         // the second result of CategoryKeys
	keyOfRow  []int32         // scratch for CategoryKeys
	ids       []int32         // scratch for the ids of keys in a dictionary
}

// Begin starts on a batch with the columns of a binding, and applies data.missing to it.
func (in *Parser) Begin(b *table.Batch, of *Binding) {
	columns := len(of.Names)
	if len(b.Columns) != columns {
		panic("feature: a batch has not the columns that were asked for")
	}
	in.Batch = b
	in.Binding = of
	in.Weightless, in.mapped.fresh = in.Weightless[:0], false
	in.Bad, in.Unreadable = buffer.Zeros(in.Bad, b.Rows), nil
	if in.Tolerant && of.LabelAt >= 0 { // else the name of the label would become a class
		b.MarkHeaders(of.Names)
	}
	for _, bad := range b.Bad {
		in.Bad[bad.Row] = true
	}
	in.numbers, in.times = buffer.Resize(in.numbers, columns), buffer.Resize(in.times, columns)
	in.beginCodes()
	for i := range columns {
		in.numbers[i].fresh, in.times[i].fresh = false, false
		in.numbers[i].probed, in.numbers[i].dense.Values = false, nil
		cells, codes := in.ValuesOf(i)
		c := cells.Column(i)
		if c.Missing != nil {
			c.Missing = c.Missing[:cells.Batch.Rows]
		} else if len(of.Missing) > 0 || len(of.codesAt[i]) > 0 {
			c.Missing = make([]bool, cells.Batch.Rows)
		}
		if len(of.Missing) > 0 {
			cells.markMissing(i)
		}
		if len(of.codesAt[i]) > 0 {
			cells.markMissingValues(i)
		}
		if codes != nil {
			b.Columns[i].Values.Missing = c.Missing
		}
	}
}

// markMissing marks the cells as missing whose text data.missing lists.
func (in *Parser) markMissing(column int) {
	c := in.Column(column)
	for row := range in.Batch.Rows {
		c.Missing[row] = c.Missing[row] || slices.Contains(in.Binding.Missing, string(in.Cell(column, row)))
	}
}

// AllGood reports whether no row of the batch is bad or hidden so far.
func (in *Parser) AllGood() bool { return len(in.Batch.Bad) == 0 && len(in.Weightless) == 0 }

// mark marks a row as bad.
func (in *Parser) mark(row int, code, reason string) {
	in.Bad[row] = true
	in.Batch.Bad.Mark(row, code, reason)
}

// Times returns the cells of a column as times.
func (in *Parser) Times(column int) *DatetimeCells {
	t := &in.times[column]
	if t.fresh {
		return t
	}
	t.fresh = true
	t.Values = buffer.Resize(t.Values, in.Batch.Rows)
	t.States = buffer.Resize(t.States, in.Batch.Rows)
	c, dated := in.Column(column), in.Binding.Readings[column] != cell.TimeOfDay
	for i := range in.Batch.Rows {
		t.States[i] = CellAbsent
		if in.Bad[i] || c.IsMissing(i) {
			continue
		}
		if c.Kind == table.Time && dated {
			t.Values[i], t.States[i] = cell.UnixNano(c.Times[i]), CellPresent
			continue
		}
		var ok bool
		text := in.Cell(column, i)
		if dated {
			t.Values[i], ok = cell.ParseISO(text)
		}
		if o := in.Binding.Options; !ok && !o.Untyped && (!o.OnlyExtendedISO || !cell.IsBasicISO(text)) {
			t.Values[i], ok = cell.ParseTime(text, in.Binding.Readings[column])
			if !ok && cell.MissingSpelling(text) >= 0 {
				continue
			}
		}
		t.States[i] = CellWrong
		if ok {
			t.States[i] = CellPresent
		}
	}
	if zones := in.Binding.zones[column]; !in.Binding.Options.IgnoresZones && (c.Zone != "" || zones != nil) {
		t.localize(c, zones)
	}
	return t
}

// Cell returns the text of a cell, formatting typed numbers and datetimes. It is valid until the next call.
func (in *Parser) Cell(column, row int) []byte {
	c := in.Column(column)
	switch {
	case c.IsMissing(row):
		in.scratch = append(in.scratch[:0], MissingCategory...)
	case c.Kind == table.Text:
		return c.Cell(row)
	case c.Kind == table.Number && in.Binding.Options.EarlyExponents:
		in.scratch = table.AppendLegacyNumber(in.scratch[:0], c.Numbers[row])
	default:
		in.scratch = c.AppendText(in.scratch[:0], row)
	}
	return in.scratch
}

// notNumber says what is wrong with a cell that should be a number.
func (in *Parser) notNumber(name string, column, row int) string {
	text := in.Cell(column, row)
	if in.Binding.Readings[column].IsTime() {
		return in.notTime(name, column, row)
	}
	if cell.Infinity(text) != 0 {
		return fmt.Sprintf("%s %s is not finite: correct it, or add it to data.missing", name, table.Quote(text))
	}
	if _, err := strconv.ParseFloat(string(text), 64); errors.Is(err, strconv.ErrRange) && !bytes.ContainsAny(text, "xX_") {
		return fmt.Sprintf("%s %s is beyond the range of 64-bit floats: correct it, or remove the row", name, table.Quote(text))
	}
	return fmt.Sprintf("%s %s is not a number%s", name, table.Quote(text), in.numberAdvice(column, text))
}

// numberAdvice returns the end of the message about a cell that is not a number in its column's notation.
func (in *Parser) numberAdvice(column int, text []byte) string {
	r, name := in.Binding.Readings[column], in.Binding.Names[column]
	_, _, point := cell.ParseFormattedNumber(text, false)
	_, _, comma := cell.ParseFormattedNumber(text, true)
	_, isTime := cell.ParseTime(text, cell.AsTime)
	_, unit := r.CutUnit()
	_, measured := cell.SplitMeasure(text)
	_, isLimit := cell.CutLimitSign(text)
	_, hasLimits := r.CutLimits()
	switch {
	case isLimit && !hasLimits && unit == "":
		return fmt.Sprintf(" but a limit, which the training data lacks: remove the sign, or train with data.read={%s: %s}",
			name, cell.PointNumber.WithLimits())
	case unit != "" && string(measured) != unit:
		return fmt.Sprintf(" in the unit of its column: write it in %s, with or without that unit", unit)
	case r.IsFormattedNumber():
		return fmt.Sprintf(" in the format of its column, such as %s: correct it", r.Example())
	case isTime:
		return fmt.Sprintf(" but a datetime: correct it, or set data.read={%s: %s} for a datetime column", name, cell.AsTime)
	case point && comma:
		return fmt.Sprintf(" in plain decimal digits, and the separators of the column are ambiguous: set data.read={%s: %s} or %s",
			name, cell.PointNumber, cell.CommaNumber)
	case measured != nil:
		return fmt.Sprintf(": correct it, or add it to data.missing. A unit is read only if nearly all training values have the same one or none, "+
			"and a clear decimal separator, which data.read={%s: %s} or %s can give",
			name, cell.PointNumber, cell.CommaNumber)
	case point || comma:
		return " in plain decimal digits, and the training data does not use that format throughout the column: write all its numbers in one format"
	}
	return ": correct it, or add it to data.missing if it marks a missing value"
}

// markMissingValues marks the cells as missing that equal a number of data.missing, or a code of their column.
// 099 is a code, and not 99.
func (in *Parser) markMissingValues(column int) {
	c, r := in.Column(column), in.Binding.Readings[column]
	typed := c.Kind == table.Number && !r.IsFormattedNumber()
	for row := range in.Batch.Rows {
		var x float64
		var ok bool
		switch {
		case c.Missing[row] || c.Kind == table.Time:
			continue
		case typed:
			x, ok = c.Numbers[row], linalg.FiniteScalar(c.Numbers[row])
		case c.Plain != nil && c.Plain[row]:
			x, ok = decimal.Float64(c.Cell(row))
		default:
			x, ok = r.Number(in.Cell(column, row))
		}
		c.Missing[row] = ok && slices.Contains(in.Binding.codesAt[column], x) && !cell.IsPadded(in.Cell(column, row))
	}
}
