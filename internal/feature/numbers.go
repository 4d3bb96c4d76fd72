package feature

import (
	"bytes"
	"encoding/binary"

	"parley/internal/job/compat"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

// numericCells are the cells of a column parsed as numbers.
type numericCells struct {
	fresh  bool // parsed for the current batch
	typed  bool // the values are those of a Number column
	values []float64
	states []cellState
	// unusual are the rows whose text a coltype.Profile must look at. The others are missing, bad,
	// typed numbers, integers in their shortest form, or certainly names (see isPlainName).
	unusual []int32

	counted bool // all is valid for the current batch
	all     valueCounts

	probed bool        // batchParser.dense has looked at the current batch
	dense  stats.Dense // without values unless it has found the column dense
}

// number returns the cells of a column as numbers. The values of bad rows are undefined.
func (in *batchParser) number(column int) *numericCells {
	if n := &in.numbers[column]; n.fresh {
		return n
	}
	return in.parseNumbers(column)
}

func (in *batchParser) parseNumbers(column int) *numericCells {
	n, r := &in.numbers[column], in.binding.readings[column]
	n.values, n.states, n.unusual = buffer.Resize(n.values, in.b.Rows), buffer.Resize(n.states, in.b.Rows), n.unusual[:0]
	n.fresh, n.typed = true, false
	if r.IsTime() && in.binding.Rules.Has(compat.NumericTimes) {
		return in.timeNumbers(n, column)
	}
	if values, codes := in.valuesOf(column); codes != nil {
		n.expand(values.number(column), codes, in)
		return n
	}
	c := in.column(column)
	in.skipAbsent(n.states, c)
	short := c.Kind == table.Text && !r.IsFormattedNumber()
	n.typed = c.Kind == table.Number && !r.IsFormattedNumber()
	if n.typed {
		n.copyTyped(c.Numbers)
	} else if short {
		n.parseWide(c)
	}
	for row := nextUnparsed(n.states, 0); row >= 0; row = nextUnparsed(n.states, row+1) {
		if !short || !n.parseShort(c, row) {
			n.values[row], n.states[row] = in.parseNumber(column, row)
			n.unusual = append(n.unusual, int32(row))
		}
	}
	if in.binding.binary[in.binding.names[column]] {
		n.readBooleans(in, column)
	}
	return n
}

// skipAbsent makes the cells absent that are missing or in a bad row, and all others unparsed.
func (in *batchParser) skipAbsent(states []cellState, c *table.Column) {
	if c.Missing == nil && len(states) > 0 {
		states[0] = unparsed
		for n := 1; n < len(states); n *= 2 {
			copy(states[n:], states[:n])
		}
	}
	for row, is := range c.Missing {
		states[row] = unparsed - bit(is)*(unparsed-absent)
	}
	in.skipBad(states)
}

// skipBad makes the cells of bad rows absent.
func (in *batchParser) skipBad(states []cellState) {
	if in.allGood() {
		return
	}
	for row, bad := range in.bad {
		if bad {
			states[row] = absent
		}
	}
}

// nextUnparsed returns the first unparsed row at or after row, or -1.
func nextUnparsed(states []cellState, row int) int {
	if row < len(states) && states[row] == unparsed {
		return row
	}
	if n := bytes.IndexByte(states[row:], unparsed); n >= 0 {
		return row + n
	}
	return -1
}

// copyTyped takes the numbers of a typed column. Those that are not finite stay unparsed.
func (n *numericCells) copyTyped(numbers []float64) {
	values, states := n.values, n.states[:len(n.values)]
	for row, x := range numbers[:len(values)] {
		values[row] = x + 0 // -0 is written as 0
		if state := states[row]; x-x == 0 {
			states[row] = state - state>>1*unparsed // without a branch: unparsed becomes present, and absent stays
		}
	}
}

// parseShort parses a cell of a Text column if its first 8 bytes show that it is a small integer or no number.
func (n *numericCells) parseShort(c *table.Column, row int) bool {
	start, size := int(c.Start[row]), c.End[row]-c.Start[row]
	if size == 0 || start+8 > len(c.Text) {
		return false
	}
	word := binary.LittleEndian.Uint64(c.Text[start:]) & lowBytes[min(size, 8)]
	switch digits := bytesBetween(word, '0', '9'); {
	case word&highBits != 0:
		return false
	case size <= 8 && digits == highBits&lowBytes[size] && (byte(word) != '0' || size == 1):
		n.values[row], n.states[row] = float64(digitsValue(word, size)), present
	case isPlainName(word, digits, c.Text[c.End[row]-1]):
		n.states[row] = wrong
	default:
		return false
	}
	return true
}

// parseNumber reads any cell that is not missing.
func (in *batchParser) parseNumber(column, row int) (float64, cellState) {
	c, r := in.column(column), in.binding.readings[column]
	if c.Kind == table.Time {
		return 0, wrong
	}
	var x float64
	var ok bool
	text, formatted := in.cell(column, row), r.IsFormattedNumber()
	if formatted && (c.Plain == nil || !c.Plain[row]) {
		x, ok = r.FormattedNumber(text, !in.binding.Rules.Has(compat.MoreNotations))
	} else {
		x, ok = decimal.Float64(text)
	}
	switch {
	case ok:
		return x, present
	case (formatted || in.binding.Rules.Has(compat.TypeInference)) && r.IsMissing(text):
		return 0, absent
	}
	return 0, wrong
}
