package postgres

import (
	"encoding/binary"
	"errors"
	"math"
	"strconv"

	"github.com/jackc/pgx/v5/pgtype"

	"parley/datashard/connector/store"
	"parley/datashard/format/columnar"
	"parley/internal/rows/table"
)

// column is a column of the result.
type column struct {
	field  columnar.Field
	asText bool // the server writes the values as text
	isCell bool // its type is inferred from its values, as in a text file
	// isNumeric says that the type is numeric, which is read as text but sorted by value.
	isNumeric bool
	read      func(b *store.Builder, i int, value []byte) error
}

// sql returns how the column is selected.
func (c *column) sql() string {
	if c.asText {
		return quote(c.field.Name) + "::text"
	}
	return quote(c.field.Name)
}

// sortKey appends a binary value in a form that is the same for equal values. A numeric also has
// its display scale, by which 1.0 differs from 1.00.
func (c *column) sortKey(dst, value []byte) []byte {
	const scaleAt, header = 6, 8
	if c.isNumeric && len(value) >= header {
		return append(append(dst, value[:scaleAt]...), value[header:]...)
	}
	return append(dst, value...)
}

var errSize = errors.New("the server sent a value whose size does not match its type")

// columnOf says how a type becomes cells. Types that files do not have become texts, as the
// server writes them.
func columnOf(name string, oid uint32, modifier int32) column {
	typed := func(kind table.Kind, kindName string, size int, read func(b *store.Builder, i int, v []byte)) column {
		return column{field: columnar.Field{Name: name, Kind: kind, Type: kindName}, read: func(b *store.Builder, i int, v []byte) error {
			if len(v) != size {
				return errSize
			}
			read(b, i, v)
			return nil
		}}
	}
	switch oid {
	case pgtype.BoolOID:
		return typed(table.Text, columnar.Bool, 1, func(b *store.Builder, i int, v []byte) { b.Text(i, boolTexts[v[0]&1]) })
	case pgtype.Int2OID:
		return typed(table.Number, columnar.Int64, 2, func(b *store.Builder, i int, v []byte) { b.Number(i, float64(int16(binary.BigEndian.Uint16(v)))) })
	case pgtype.Int4OID:
		return typed(table.Number, columnar.Int64, 4, func(b *store.Builder, i int, v []byte) { b.Number(i, float64(int32(binary.BigEndian.Uint32(v)))) })
	case pgtype.Int8OID: // beyond 2^53 only a text has all digits
		return typed(table.Text, columnar.Int64, 8, func(b *store.Builder, i int, v []byte) {
			var digits [20]byte
			b.Text(i, strconv.AppendInt(digits[:0], int64(binary.BigEndian.Uint64(v)), 10))
		})
	case pgtype.Float4OID:
		return typed(table.Number, "", 4, func(b *store.Builder, i int, v []byte) {
			b.Number(i, float64(math.Float32frombits(binary.BigEndian.Uint32(v))))
		})
	case pgtype.Float8OID:
		return typed(table.Number, "", 8, func(b *store.Builder, i int, v []byte) { b.Number(i, math.Float64frombits(binary.BigEndian.Uint64(v))) })
	case pgtype.DateOID:
		return timeColumn(name, columnar.Day, 4, func(v []byte) (int64, bool) {
			day := int32(binary.BigEndian.Uint32(v))
			return (int64(day) + epochDays) * dayMicros, day != math.MaxInt32 && day != math.MinInt32
		})
	case pgtype.TimestampOID, pgtype.TimestamptzOID:
		kind := columnar.LocalTime
		if oid == pgtype.TimestamptzOID {
			kind = columnar.UTCTime
		}
		return timeColumn(name, kind, 8, func(v []byte) (int64, bool) {
			t := int64(binary.BigEndian.Uint64(v))
			return t + epochDays*dayMicros, t != math.MaxInt64 && t != math.MinInt64
		})
	}
	if oid == pgtype.NumericOID {
		decimal := numericType(modifier)
		return column{field: columnar.Field{Name: name, Kind: table.Text, Type: decimal}, asText: true, isNumeric: true, isCell: decimal == "", read: func(b *store.Builder, i int, v []byte) error {
			if string(v) == "NaN" {
				b.Missing(i)
			} else {
				b.Text(i, v)
			}
			return nil
		}}
	}
	return column{field: columnar.Field{Name: name, Kind: table.Text}, asText: true, read: func(b *store.Builder, i int, v []byte) error {
		b.Text(i, v)
		return nil
	}}
}

var boolTexts = [2][]byte{[]byte("false"), []byte("true")}

// PostgreSQL counts times from the year 2000.
const (
	epochDays = 10957
	dayMicros = 24 * 60 * 60 * 1e6
)

func timeColumn(name, kind string, size int, read func(v []byte) (micros int64, finite bool)) column {
	return column{field: columnar.Field{Name: name, Kind: table.Time, Type: kind}, read: func(b *store.Builder, i int, v []byte) error {
		if len(v) != size {
			return errSize
		}
		t, finite := read(v)
		if !finite {
			return errors.New("a timestamp is infinity, which cannot be stored in a file: replace it, for example with nullif in a query")
		}
		b.Time(i, t)
		return nil
	}}
}

// numericType returns the decimal type of a numeric column, given the type modifier that encodes its precision and
// scale. It is "" if Parquet has no such decimal: if the precision is unlimited or too high, or the scale is negative.
func numericType(modifier int32) string {
	digits, scale := int((modifier-4)>>16), int((modifier-4)&0x7FF)
	if modifier < 4 || digits > columnar.MaxDigits || scale > digits {
		return ""
	}
	return columnar.Decimal(digits, scale)
}
