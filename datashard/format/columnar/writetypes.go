package columnar

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"math/big"
	"time"

	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// The values of Field.Type that select a column's output type in a Writer. With any other value, numbers are written as
// doubles, text as strings, and times as UTC timestamps.
const (
	Int64 = "int64" // from whole numbers, or from their text, which may exceed 2^53
	Bool  = "bool"  // from the texts true and false
	// For these three types, table.Column.Times must be in microseconds, so that it reaches the year 9999. For all
	// others it is in nanoseconds, as readers return it.
	Day       = "date"
	LocalTime = "local timestamp"
	UTCTime   = "utc timestamp"
)

// Decimal returns the Field.Type that writes text cells as decimals. digits is the precision, at most MaxDigits, and
// scale is the number of digits after the point.
func Decimal(digits, scale int) string { return fmt.Sprintf("decimal(%d,%d)", digits, scale) }

// MaxDigits is the highest precision of a decimal, which then takes 128 bits.
const MaxDigits = 38

const (
	maxInt64Digits = 18 // the highest precision of a decimal stored in 64 bits
	maxInt32Digits = 9  // the highest precision of a decimal stored in 32 bits
	dayMicros      = dayNanos / 1000
)

// unscaledText parses a decimal and returns it times 10^scale, as an integer. It returns false if the cell does not fit
// the type d.
func unscaledText(cell []byte, d *Type) (*big.Int, bool) {
	before, after, _ := bytes.Cut(cell, []byte{'.'})
	x, ok := new(big.Int).SetString(string(before)+string(after), 10)
	if !ok || len(after) > d.Scale || bytes.ContainsRune(after, '-') {
		return nil, false
	}
	x.Mul(x, new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(d.Scale-len(after))), nil))
	return x, len(new(big.Int).Abs(x).String()) <= d.Digits
}

// unscaledShort is a fast path of unscaledText, for plain decimals of up to maxInt64Digits digits. If ok is false, the
// cell may still be valid, and unscaledText decides.
func unscaledShort(cell []byte, d *Type) (x int64, ok bool) {
	digits, negative := bytes.CutPrefix(cell, []byte("-"))
	n, behind := 0, -1 // digits, and those after the point
	for _, c := range digits {
		switch {
		case c-'0' <= 9:
			x, n = 10*x+int64(c-'0'), n+1
			if behind >= 0 {
				behind++
			}
		case c == '.' && behind < 0:
			behind = 0
		default:
			return 0, false
		}
	}
	behind = max(behind, 0)
	if d.Digits > maxInt64Digits || n == 0 || behind > d.Scale || n+d.Scale-behind > maxInt64Digits {
		return 0, false
	}
	x *= powersOfTen[d.Scale-behind]
	if x >= powersOfTen[d.Digits] {
		return 0, false
	}
	if negative {
		x = -x
	}
	return x, true
}

var powersOfTen = func() (all [maxInt64Digits + 1]int64) {
	for i, x := 0, int64(1); i < len(all); i, x = i+1, 10*x {
		all[i] = x
	}
	return all
}()

// writeColumn converts the cells of one field to the type that a writer gives it.
type writeColumn struct {
	Type
	field *Field
	// timeDivisor, if not 0, converts table.Column.Times to the unit of the type, rounding down.
	timeDivisor int64
	scratch     []byte
}

// newWriteColumn takes the type from Field.Exact, or else from Field.Kind and Field.Type.
func newWriteColumn(f *Field) *writeColumn {
	c := &writeColumn{field: f}
	named, _ := ParseType(f.Type, "")
	switch {
	case f.Exact != nil:
		c.Type = *f.Exact
	case f.Kind == table.Time && f.Type == Day:
		c.Type, c.timeDivisor = named, dayMicros
	case f.Kind == table.Time && f.Type == LocalTime:
		c.Type, c.timeDivisor = Type{ID: TimestampType, Unit: time.Microsecond}, 1
	case f.Kind == table.Time && f.Type == UTCTime:
		c.Type, c.timeDivisor = Type{ID: TimestampType, Unit: time.Microsecond, Zone: "UTC"}, 1
	case f.Kind == table.Time:
		c.Type, c.timeDivisor = Type{ID: TimestampType, Unit: time.Nanosecond, Zone: "UTC"}, 1
	case f.Type == Int64:
		c.Type = named
	case f.Kind == table.Number:
		c.Type = Type{ID: FloatType, Bits: 64}
	case f.Type == Bool, named.ID == DecimalType && named.Writable():
		c.Type = named
	}
	return c
}

// integer is Type.Int for the cells that the field's writer is given.
func (t *writeColumn) integer(c *table.Column, row int) (int64, bool) {
	if t.timeDivisor != 0 {
		return cell.FloorDiv(c.Times[row], t.timeDivisor), true
	}
	return t.Int(c, row)
}

// bytes returns the bytes of a string or a binary value, or the text of a decimal. They are valid until the next call.
func (t *writeColumn) bytes(c *table.Column, row int) (value []byte, ok bool) {
	switch {
	case c.Kind != table.Text:
		t.scratch, ok = t.AppendText(t.scratch[:0], c, row)
		return t.scratch, ok
	case t.ID == HexType:
		var err error
		t.scratch, err = hex.AppendDecode(t.scratch[:0], c.Cell(row))
		return t.scratch, err == nil
	}
	return c.Cell(row), true
}
