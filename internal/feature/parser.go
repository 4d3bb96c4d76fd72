package feature

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"parley/internal/job/compat"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/parse/decimal"
	"parley/internal/rows/dictionary"
	"parley/internal/rows/table"
)

// cellState says whether a cell that must be a number or a datetime is present, missing or invalid.
type cellState = byte

const (
	present cellState = iota
	absent
	wrong // not missing, but not parsable
	// unparsed is the state of cells that are not missing while their column is parsed. The kernels know these values.
	unparsed
)

// datetimeCells are the cells of a column parsed as datetimes.
type datetimeCells struct {
	fresh  bool
	values []cell.Time
	states []cellState
}

// batchParser parses the columns of one batch after another, each at most once however many features
// use it. It reuses its buffers.
//
// A cell of a Number or Time column means exactly what its text (table.Column.AppendText) would, so
// that the same rows give the same model in every format. Code for these kinds is only a shortcut.
type batchParser struct {
	b       *table.Batch
	binding *columnBinding
	bad     []bool // by row; what b.Bad says, for the inner loops
	applies bool   // the parser is that of an Applier, which counts no numbers
	numbers []numericCells
	times   []datetimeCells
	trend   numericCells // scratch for the current trend feature
	scratch []byte
	counter valueCounter
	texts   stats.TextCounter

	// These are the memory of countedRows and categoryKeys, and the ids of the keys in a dictionary.
	chosen, keyOfRow, firstKeys, ids []int32
	keys                             dictionary.Keys
	keyText                          []byte

	users, items idCells      // of events
	mapped       numericCells // see weights

	tolerant   bool                  // all columns take unreadable cells, and not only those of featureConfig.Unreadable
	unreadable map[cellPosition]bool // the cells of the batch that are missing for that reason

	weightless []int  // rows of weight 0
	normal     []byte // a cell in its normal form

	counts frequencies   // by row, in a Fit whose weights are counts; else nil
	coded  []columnCodes // by column
	values *batchParser  // see valuesOf
}

// begin starts on a batch with the columns of a binding, and applies data.missing to it.
func (in *batchParser) begin(b *table.Batch, of *columnBinding) {
	columns := len(of.names)
	if len(b.Columns) != columns {
		panic("feature: a batch has not the columns that were asked for")
	}
	in.b = b
	in.binding = of
	in.weightless, in.mapped.fresh = in.weightless[:0], false
	in.bad, in.unreadable = buffer.Zeros(in.bad, b.Rows), nil
	if in.tolerant && of.label >= 0 { // else the name of the label would become a class
		b.MarkHeaders(of.names)
	}
	for _, bad := range b.Bad {
		in.bad[bad.Row] = true
	}
	in.numbers, in.times = buffer.Resize(in.numbers, columns), buffer.Resize(in.times, columns)
	in.beginCodes()
	for i := range columns {
		in.numbers[i].fresh, in.numbers[i].counted, in.times[i].fresh = false, false, false
		in.numbers[i].probed, in.numbers[i].dense.Values = false, nil
		cells, codes := in.valuesOf(i)
		c := cells.column(i)
		if c.Missing != nil {
			c.Missing = c.Missing[:cells.b.Rows]
		} else if len(of.Missing) > 0 || len(of.codes) > 0 {
			c.Missing = make([]bool, cells.b.Rows)
		}
		if len(of.Missing) > 0 {
			cells.markMissing(i)
		}
		if len(of.codes) > 0 {
			cells.markMissingValues(i)
		}
		if codes != nil {
			b.Columns[i].Values.Missing = c.Missing
		}
	}
}

// markMissing marks the cells as missing whose text data.missing lists.
func (in *batchParser) markMissing(column int) {
	c := in.column(column)
	for row := range in.b.Rows {
		c.Missing[row] = c.Missing[row] || slices.Contains(in.binding.Missing, string(in.cell(column, row)))
	}
}

// allGood reports whether no row of the batch is bad or hidden so far.
func (in *batchParser) allGood() bool { return len(in.b.Bad) == 0 && len(in.weightless) == 0 }

// mark marks a row as bad.
func (in *batchParser) mark(row int, code, reason string) {
	in.bad[row] = true
	in.b.Bad.Mark(row, code, reason)
}

// time returns the cells of a column as times.
func (in *batchParser) time(column int) *datetimeCells {
	t := &in.times[column]
	if t.fresh {
		return t
	}
	t.fresh = true
	t.values = buffer.Resize(t.values, in.b.Rows)
	t.states = buffer.Resize(t.states, in.b.Rows)
	c, dated := in.column(column), in.binding.readings[column] != cell.TimeOfDay
	for i := range in.b.Rows {
		t.states[i] = absent
		if in.bad[i] || c.IsMissing(i) {
			continue
		}
		if c.Kind == table.Time && dated {
			t.values[i], t.states[i] = cell.UnixNano(c.Times[i]), present
			continue
		}
		var ok bool
		text := in.cell(column, i)
		if dated {
			t.values[i], ok = cell.ParseISO(text)
		}
		if rules := in.binding.Rules; !ok && rules.Has(compat.TypeInference) && (rules.Has(compat.BasicISOTimes) || !cell.IsBasicISO(text)) {
			t.values[i], ok = cell.ParseTime(text, in.binding.readings[column])
			if !ok && cell.MissingSpelling(text) >= 0 {
				continue
			}
		}
		t.states[i] = wrong
		if ok {
			t.states[i] = present
		}
	}
	if zones := in.binding.zones[column]; in.binding.Rules.Has(compat.TimeZones) && (c.Zone != "" || zones != nil) {
		t.localize(c, zones)
	}
	return t
}

// cell returns the text of a cell, formatting typed numbers and datetimes. It is valid until the next call.
func (in *batchParser) cell(column, row int) []byte {
	c := in.column(column)
	switch {
	case c.IsMissing(row):
		in.scratch = append(in.scratch[:0], missing...)
	case c.Kind == table.Text:
		return c.Cell(row)
	case c.Kind == table.Number && !in.binding.Rules.Has(compat.PlainLongNumbers):
		in.scratch = table.AppendLegacyNumber(in.scratch[:0], c.Numbers[row])
	default:
		in.scratch = c.AppendText(in.scratch[:0], row)
	}
	return in.scratch
}

// notNumber says what is wrong with a cell that should be a number.
func (in *batchParser) notNumber(name string, column, row int) string {
	text := in.cell(column, row)
	if in.binding.readings[column].IsTime() {
		return in.notTime(name, column, row)
	}
	if cell.Infinity(text) != 0 && in.binding.Rules.Has(compat.Infinities) {
		return fmt.Sprintf("%s %s is not finite: correct it, or add it to data.missing", name, table.Quote(text))
	}
	if _, err := strconv.ParseFloat(string(text), 64); errors.Is(err, strconv.ErrRange) && !bytes.ContainsAny(text, "xX_") {
		return fmt.Sprintf("%s %s is beyond the range of 64-bit floats: correct it, or remove the row", name, table.Quote(text))
	}
	if in.binding.Rules.Has(compat.TypeInference) {
		return fmt.Sprintf("%s %s is not a number%s", name, table.Quote(text), in.numberAdvice(column, text))
	}
	if cell.MissingSpelling(text) >= 0 {
		return fmt.Sprintf("%s %s is not a number: if it marks a missing value, add it to data.missing", name, table.Quote(text))
	}
	return fmt.Sprintf("%s %s is not a number: write it in plain decimal digits", name, table.Quote(text))
}

// numberAdvice returns the end of the message about a cell that is not a number in its column's notation.
func (in *batchParser) numberAdvice(column int, text []byte) string {
	r, name := in.binding.readings[column], in.binding.names[column]
	_, _, point := cell.ParseFormattedNumber(text, false)
	_, _, comma := cell.ParseFormattedNumber(text, true)
	_, isTime := cell.ParseTime(text, cell.AsTime)
	_, unit := r.CutUnit()
	_, measured := cell.SplitMeasure(text)
	_, isLimit := cell.CutLimitSign(text)
	_, hasLimits := r.CutLimits()
	switch {
	case isLimit && !hasLimits && unit == "" && in.binding.Rules.Has(compat.Limits):
		return fmt.Sprintf(" but a limit, which the training data lacks: remove the sign, or train with data.read={%s: %s}",
			name, cell.PointNumber.WithLimits())
	case unit != "" && string(measured) != unit:
		return fmt.Sprintf(" in the unit of its column: write it in %s, with or without that unit", unit)
	case r.IsFormattedNumber():
		return fmt.Sprintf(" in the format of its column, such as %s: correct it", r.Example())
	case isTime && in.binding.Rules.Has(compat.NumericTimes):
		return fmt.Sprintf(" but a datetime: correct it, or set data.read={%s: %s} for a datetime column", name, cell.AsTime)
	case point && comma:
		return fmt.Sprintf(" in plain decimal digits, and the separators of the column are ambiguous: set data.read={%s: %s} or %s",
			name, cell.PointNumber, cell.CommaNumber)
	case measured != nil && in.binding.Rules.Has(compat.Measures):
		return fmt.Sprintf(": correct it, or add it to data.missing. A unit is read only if nearly all training values have the same one or none, "+
			"and a clear decimal separator, which data.read={%s: %s} or %s can give",
			name, cell.PointNumber, cell.CommaNumber)
	case point || comma:
		return " in plain decimal digits, and the training data does not use that format throughout the column: write all its numbers in one format"
	}
	return ": correct it, or add it to data.missing if it marks a missing value"
}

// markMissingValues marks the cells as missing that equal a number of data.missing. 099 is a code, and not 99.
func (in *batchParser) markMissingValues(column int) {
	c, r := in.column(column), in.binding.readings[column]
	typed := c.Kind == table.Number && !r.IsFormattedNumber()
	for row := range in.b.Rows {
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
			x, ok = r.Number(in.cell(column, row))
		}
		c.Missing[row] = ok && slices.Contains(in.binding.codes, x) && !cell.IsPadded(in.cell(column, row))
	}
}
