package columnar

import (
	"bytes"
	"math"
	"strconv"
	"strings"
	"time"

	"parley/internal/rows/table"
)

// Int returns a cell as an integer, for the types that are stored as one: integers, dates (in days), timestamps (in
// their unit) and booleans. Unsigned values keep their bit pattern. ok is false if the cell is not exactly a value of
// the type. Like Float and AppendText, it must not be called for a missing cell.
func (t *Type) Int(c *table.Column, row int) (x int64, ok bool) {
	switch {
	case t.ID == DateType:
		return timeCell(c, row, 24*time.Hour)
	case t.ID == TimestampType:
		return timeCell(c, row, t.Unit)
	case c.Kind == table.Number:
		v := c.Numbers[row]
		return int64(v), math.Abs(v) <= maxExactInt && v == math.Trunc(v)
	case c.Kind != table.Text:
		return 0, false
	}
	cell := c.Cell(row)
	if t.ID == BoolType {
		if bytes.EqualFold(cell, []byte("true")) {
			return 1, true
		}
		return 0, bytes.EqualFold(cell, []byte("false"))
	}
	if bytes.IndexByte(cell, 'e') >= 0 { // table.AppendNumber writes those from 10^15 on with an exponent
		v, err := strconv.ParseFloat(string(cell), 64)
		return int64(v), err == nil && math.Abs(v) <= maxExactInt && v == math.Trunc(v)
	}
	if t.ID == UintType {
		u, err := strconv.ParseUint(string(cell), 10, 64)
		return int64(u), err == nil
	}
	x, err := strconv.ParseInt(string(cell), 10, 64)
	return x, err == nil
}

// timeCell returns a time as a number of units since 1970.
func timeCell(c *table.Column, row int, unit time.Duration) (int64, bool) {
	if c.Kind == table.Time {
		return c.Times[row] / int64(unit), c.Times[row]%int64(unit) == 0
	}
	if c.Kind != table.Text {
		return 0, false
	}
	at, err := table.ParseTime(string(c.Cell(row)))
	seconds, nanos := at.Unix(), int64(at.Nanosecond())
	if unit >= time.Second {
		each := int64(unit / time.Second)
		return seconds / each, err == nil && nanos == 0 && seconds%each == 0
	}
	perSecond := int64(time.Second / unit)
	return seconds*perSecond + nanos/int64(unit), err == nil && nanos%int64(unit) == 0 && max(seconds, -seconds) < math.MaxInt64/perSecond
}

// Float returns a cell of floats.
func (t *Type) Float(c *table.Column, row int) (x float64, ok bool) {
	if c.Kind != table.Text {
		return c.Numbers[row], true
	}
	x, err := strconv.ParseFloat(string(c.Cell(row)), 64)
	return x, err == nil
}

// AppendText appends a cell as text that other programs read as the type: floats with a point or an exponent, and
// timestamps as in ISO 8601, in UTC and with all digits of their unit. Binary values stay as readers give them.
func (t Type) AppendText(dst []byte, c *table.Column, row int) (text []byte, ok bool) {
	switch t.ID {
	case StringType, BinaryType, HexType:
		return c.AppendText(dst, row), true
	case DecimalType:
		if c.Kind == table.Number {
			return strconv.AppendFloat(dst, c.Numbers[row], 'f', t.Scale, 64), true
		}
		return c.AppendText(dst, row), true
	case FloatType:
		x, ok := t.Float(c, row)
		return appendFloat(dst, x, t.Bits), ok
	case VectorType:
		cell, ok := vectorCell(c, row)
		return appendVectorText(dst, cell), ok
	}
	x, ok := t.Int(c, row)
	switch t.ID {
	case BoolType:
		return strconv.AppendBool(dst, x != 0), ok
	case UintType:
		return strconv.AppendUint(dst, uint64(x), 10), ok
	case DateType:
		return time.Unix(x*86400, 0).UTC().AppendFormat(dst, time.DateOnly), ok
	case TimestampType:
		return t.appendTimestamp(dst, x), ok
	}
	return strconv.AppendInt(dst, x, 10), ok
}

func appendFloat(dst []byte, x float64, bits int) []byte {
	format, begin := byte('g'), len(dst)
	if size := math.Abs(x); 1e-4 <= size && size < 1e16 {
		format = 'f'
	}
	if dst = strconv.AppendFloat(dst, x, format, -1, bits); !bytes.ContainsAny(dst[begin:], ".eNI") {
		dst = append(dst, ".0"...)
	}
	return dst
}

var timestampLayouts = func() map[time.Duration]string {
	all := map[time.Duration]string{}
	for unit, digits := time.Second, 0; unit > 0; unit, digits = unit/1000, digits+3 {
		all[unit] = strings.TrimSuffix("2006-01-02T15:04:05."+strings.Repeat("0", digits), ".")
	}
	return all
}()

func (t Type) appendTimestamp(dst []byte, x int64) []byte {
	perSecond := int64(time.Second / t.Unit)
	if dst = time.Unix(x/perSecond, x%perSecond*int64(t.Unit)).UTC().AppendFormat(dst, timestampLayouts[t.Unit]); t.Zone != "" {
		dst = append(dst, 'Z')
	}
	return dst
}
