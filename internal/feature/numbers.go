package feature

import (
	"bytes"
	"encoding/binary"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

// NumericCells are the cells of a column parsed as numbers.
type NumericCells struct {
	fresh  bool        // parsed for the current batch
	Typed  bool        // the values are those of a Number column
	Values []float64   // by row; undefined unless the state is CellPresent
	States []CellState // by row
	// Unusual are the rows whose text a coltype.Profile must look at. The others are missing, bad,
	// typed numbers, integers in their shortest form, or certainly names (see isPlainName).
	Unusual []int32

	probed bool        // Parser.Dense has looked at the current batch
	dense  stats.Dense // without values unless it has found the column dense
}

// Numbers returns the cells of a column as numbers. The values of bad rows are undefined.
func (in *Parser) Numbers(column int) *NumericCells {
	if n := &in.numbers[column]; n.fresh {
		return n
	}
	return in.parseNumbers(column)
}

func (in *Parser) parseNumbers(column int) *NumericCells {
	n, r := &in.numbers[column], in.Binding.Readings[column]
	n.Values = buffer.Resize(n.Values, in.Batch.Rows)
	n.States = buffer.Resize(n.States, in.Batch.Rows)
	n.Unusual = n.Unusual[:0]
	n.fresh, n.Typed = true, false
	if r.IsTime() && !in.Binding.Options.TimesAreNoNumbers {
		return in.timeNumbers(n, column)
	}
	if values, codes := in.ValuesOf(column); codes != nil {
		n.expand(values.Numbers(column), codes, in)
		return n
	}
	c := in.Column(column)
	in.skipAbsent(n.States, c)
	short := c.Kind == table.Text && !r.IsFormattedNumber()
	n.Typed = c.Kind == table.Number && !r.IsFormattedNumber()
	if n.Typed {
		n.copyTyped(c.Numbers)
	} else if short {
		n.parseWide(c)
		n.parseDecimals(c)
	}
	for row := nextUnparsed(n.States, 0); row >= 0; row = nextUnparsed(n.States, row+1) {
		if !short || !n.parseShort(c, row) {
			n.Values[row], n.States[row] = in.parseNumber(column, row)
			n.Unusual = append(n.Unusual, int32(row))
		}
	}
	if in.Binding.binary[in.Binding.Names[column]] {
		n.readBooleans(in, column)
	}
	return n
}

// skipAbsent makes the cells absent that are missing or in a bad row, and all others unparsed.
func (in *Parser) skipAbsent(states []CellState, c *table.Column) {
	if c.Missing == nil && len(states) > 0 {
		states[0] = unparsed
		for n := 1; n < len(states); n *= 2 {
			copy(states[n:], states[:n])
		}
	}
	for row, is := range c.Missing {
		states[row] = unparsed - bit(is)*(unparsed-CellAbsent)
	}
	in.skipBad(states)
}

// skipBad makes the cells of bad rows absent.
func (in *Parser) skipBad(states []CellState) {
	if in.AllGood() {
		return
	}
	for row, bad := range in.Bad {
		if bad {
			states[row] = CellAbsent
		}
	}
}

// nextUnparsed returns the first unparsed row at or after row, or -1.
func nextUnparsed(states []CellState, row int) int {
	if row < len(states) && states[row] == unparsed {
		return row
	}
	if n := bytes.IndexByte(states[row:], unparsed); n >= 0 {
		return row + n
	}
	return -1
}

// copyTyped takes the numbers of a typed column. Those that are not finite stay unparsed.
func (n *NumericCells) copyTyped(numbers []float64) {
	values, states := n.Values, n.States[:len(n.Values)]
	for row, x := range numbers[:len(values)] {
		values[row] = x + 0 // -0 is written as 0
		if state := states[row]; x-x == 0 {
			states[row] = state - state>>1*unparsed // without a branch: unparsed becomes present, and absent stays
		}
	}
}

// parseDecimals parses the unparsed cells of a Text column, up to the first that is no plain number.
func (n *NumericCells) parseDecimals(c *table.Column) {
	for row, state := range n.States {
		if state != unparsed {
			continue
		}
		x, ok := decimal.Float64(c.Cell(row))
		if !ok {
			return
		}
		if x != float64(int32(x)) || !n.parseShort(c, row) {
			n.Values[row], n.States[row] = x, CellPresent
			n.Unusual = append(n.Unusual, int32(row))
		}
	}
}

// parseShort parses a cell of a Text column if its first 8 bytes show that it is a small integer or no number.
func (n *NumericCells) parseShort(c *table.Column, row int) bool {
	start, size := int(c.Start[row]), c.End[row]-c.Start[row]
	if size == 0 || start+8 > len(c.Text) {
		return false
	}
	word := binary.LittleEndian.Uint64(c.Text[start:]) & lowBytes[min(size, 8)]
	switch digits := bytesBetween(word, '0', '9'); {
	case word&highBits != 0:
		return false
	case size <= 8 && digits == highBits&lowBytes[size] && (byte(word) != '0' || size == 1):
		n.Values[row], n.States[row] = float64(digitsValue(word, size)), CellPresent
	case isPlainName(word, digits, c.Text[c.End[row]-1]):
		n.States[row] = CellWrong
	default:
		return false
	}
	return true
}

// parseNumber reads any cell that is not missing.
func (in *Parser) parseNumber(column, row int) (float64, CellState) {
	c, r := in.Column(column), in.Binding.Readings[column]
	if c.Kind == table.Time {
		return 0, CellWrong
	}
	var x float64
	var ok bool
	text, formatted := in.Cell(column, row), r.IsFormattedNumber()
	if formatted && (c.Plain == nil || !c.Plain[row]) {
		x, ok = r.FormattedNumber(text, in.Binding.Options.FewNotations)
	} else {
		x, ok = decimal.Float64(text)
	}
	switch {
	case ok:
		return x, CellPresent
	case (formatted || !in.Binding.Options.Untyped) && r.IsMissing(text):
		return 0, CellAbsent
	}
	return 0, CellWrong
}
