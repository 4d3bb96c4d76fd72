package predict

import (
	"strconv"

	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

// Cell is a value of a raw row.
type Cell struct {
	Text []byte
	// Number is the value if Binary is set. Text is then empty.
	Number float64
	// Zone is the time zone of a timestamp from a typed file such as Parquet. It is the same in all rows.
	Zone    string
	Missing bool
	// Plain says that the value is a number in the notation of JSON, even if the training data had another, such as
	// decimal commas.
	Plain bool
	// Binary says that the value arrived as a binary number.
	Binary bool
}

// Float returns the cell for a float64. NaN gives a missing cell.
func Float(x float64) Cell {
	if x != x {
		return Cell{Missing: true}
	}
	return Cell{Number: x, Plain: true, Binary: true}
}

// Float32 returns the cell for a float32, which stands for its fewest digits: 0.1, not 0.10000000149.
func Float32(x float32) Cell { return Float(decimal.Widen(x)) }

// mostBinary bounds the integers that a float64 holds, and that table.AppendLegacyNumber writes with all digits.
const mostBinary = 1e15

// Int returns the cell for an integer. A long one, such as an id, is kept as its digits, which are written to room.
func Int(room []byte, x int64) Cell {
	if -mostBinary < x && x < mostBinary {
		return Float(float64(x))
	}
	return Cell{Text: strconv.AppendInt(room[:0], x, 10), Plain: true}
}

// Uint is Int for an unsigned integer.
func Uint(room []byte, x uint64) Cell {
	if x < mostBinary {
		return Float(float64(x))
	}
	return Cell{Text: strconv.AppendUint(room[:0], x, 10), Plain: true}
}

// AppendText appends the text of a cell, for where a number is a name or is shown.
func (c *Cell) AppendText(dst []byte) []byte {
	if c.Binary {
		return table.AppendNumber(dst, c.Number)
	}
	return append(dst, c.Text...)
}

// asText returns a cell that has its value in Text, which may be in the encoder's memory until the next call.
func (r *RowEncoder) asText(c Cell) Cell {
	if c.Binary {
		r.digits = c.AppendText(r.digits[:0])
		c = Cell{Text: r.digits, Plain: c.Plain}
	}
	return c
}
