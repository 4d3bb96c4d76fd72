package columnar

import (
	"bytes"
	"fmt"
	"math/big"
	"strconv"

	"parley/internal/param"
	"parley/internal/table"
)

// What a Writer makes of columns, as their Field.Type says. Without one of these, numbers
// become double, texts strings, and times timestamps in UTC.
const (
	Int64 = "int64" // numbers that are whole, or texts of such numbers, which may be beyond 2^53
	Bool  = "bool"  // texts, which are true or false
	// These are times. For them table.Column.Times counts microseconds, so that it holds the
	// year 9999; for other types it counts nanoseconds, as readers give them.
	Day       = "date"
	LocalTime = "local timestamp"
	UTCTime   = "utc timestamp"
)

// Decimal is the type of texts that are decimals of at most so many digits, up to 38, of which
// scale stand after the point.
func Decimal(digits, scale int) string { return fmt.Sprintf("decimal(%d,%d)", digits, scale) }

// MaxDigits are those of the longest decimal, which has 128 bits.
const MaxDigits = 38

const (
	maxInt64Digits = 18 // of one of 64 bits
	maxInt32Digits = 9  // of one of 32 bits
	dayMicros      = dayNanos / 1000
)

// decimalType is the precision and scale of a type that Decimal returned.
type decimalType struct {
	digits, scale int
	ok            bool // the column is one of decimals
}

// decimalOf returns the digits and the scale of a type that Decimal made.
func decimalOf(field Field) (digits, scale int, ok bool) {
	if t := field.Exact; t != nil {
		return t.Digits, t.Scale, t.ID == DecimalType
	}
	if field.Kind != table.Text || field.Type == "" {
		return 0, 0, false
	}
	n, _ := fmt.Sscanf(field.Type, "decimal(%d,%d)", &digits, &scale)
	return digits, scale, n == 2 && digits >= 1 && digits <= MaxDigits && scale >= 0 && scale <= digits
}

// isTimed reports whether a column's times are in microseconds.
func (f *Field) isTimed() bool {
	return f.Kind == table.Time && (f.Type == Day || f.Type == LocalTime || f.Type == UTCTime)
}

func floorDiv(a, b int64) int64 {
	q := a / b
	if a%b < 0 {
		q--
	}
	return q
}

// unscaledText returns a decimal as an integer of 10^-scale.
func (p *writerState) unscaledText(field *Field, row int, cell []byte, d decimalType) (*big.Int, error) {
	before, after, _ := bytes.Cut(cell, []byte{'.'})
	x, ok := new(big.Int).SetString(string(before)+string(after), 10)
	if !ok || len(after) > d.scale || bytes.ContainsRune(after, '-') {
		return nil, p.errCellType(field, row, cell)
	}
	x.Mul(x, new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(d.scale-len(after))), nil))
	if len(new(big.Int).Abs(x).String()) > d.digits {
		return nil, p.errCellType(field, row, cell)
	}
	return x, nil
}

// unscaledShort is unscaledText for decimals of up to maxInt64Digits digits that are written plainly;
// ok is false for others, which may be right too.
func unscaledShort(cell []byte, d decimalType) (x int64, ok bool) {
	digits := cell
	if len(cell) > 0 && cell[0] == '-' {
		digits = cell[1:]
	}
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
	if d.digits > maxInt64Digits || n == 0 || behind > d.scale || n+d.scale-behind > maxInt64Digits {
		return 0, false
	}
	for range d.scale - behind {
		x *= 10
	}
	if x >= powersOfTen[d.digits] {
		return 0, false
	}
	if len(digits) < len(cell) {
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

// parseInt64 returns a text as the integer that it is.
func (p *writerState) parseInt64(field *Field, row int, cell []byte) (int64, error) {
	x, err := strconv.ParseInt(string(cell), 10, 64)
	if err != nil {
		return 0, p.errCellType(field, row, cell)
	}
	return x, nil
}

// errCellType says that a cell is not of the type of its column.
func (p *writerState) errCellType(field *Field, row int, cell []byte) error {
	return param.Errorf(param.Invalid, "row %d: column %s: %s is not a valid %s: write the column as text", p.rows+int64(row)+1, table.Quote(field.Name), table.Quote(cell), field.Type)
}
