package kudu

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strconv"

	"parley/datashard/connector/store"
	"parley/datashard/connector/store/protobuf"
	"parley/datashard/format/columnar"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

// column is a column that is read.
type column struct {
	field      columnar.Field
	projection protobuf.Message // names the column in a request
	size       int              // bytes of a value, 0 for texts
	read       func(b *store.Builder, i int, value []byte)
	compare    func(a, b []byte) int // by the order of keys
}

// Numbers of the enum DataType.
const (
	typeInt8       = 1
	typeInt16      = 3
	typeInt32      = 5
	typeInt64      = 7
	typeString     = 8
	typeBool       = 9
	typeFloat      = 10
	typeDouble     = 11
	typeBinary     = 12
	typeTime       = 13
	typeDecimal32  = 15
	typeDecimal64  = 16
	typeDecimal128 = 17
	typeVarchar    = 19
	typeDate       = 20
)

const dayMicros = 24 * 60 * 60 * 1e6

// columnOf says how a column of a schema becomes cells.
func columnOf(f protobuf.Fields) (column, error) {
	kind, name := f.Number(3), string(f.Bytes(2))
	attributes, err := f.Message(11)
	if err != nil {
		return column{}, err
	}
	digits, scale := int(attributes.Number(1)), int(attributes.Number(2))
	c := column{compare: bytes.Compare, projection: protobuf.Message{}.Text(2, name).Uint(3, kind).Uint(5, f.Number(5))}
	if f.Has(11) {
		c.projection = c.projection.Bytes(11, f.Bytes(11))
	}
	of := func(kind table.Kind, written string, size int, read func(b *store.Builder, i int, v []byte)) {
		c.field, c.size, c.read = columnar.Field{Name: name, Kind: kind, Type: written}, size, read
		if size > 0 {
			c.compare = compareWhole
		}
	}
	whole := func(b *store.Builder, i int, v []byte) { b.Number(i, float64(wholeOf(v))) }
	decimal := func(b *store.Builder, i int, v []byte) { b.Text(i, decimalText(v, scale)) }
	switch kind {
	case typeInt8:
		of(table.Number, columnar.Int64, 1, whole)
	case typeInt16:
		of(table.Number, columnar.Int64, 2, whole)
	case typeInt32:
		of(table.Number, columnar.Int64, 4, whole)
	case typeInt64: // beyond 2^53 only a text has all digits
		of(table.Text, columnar.Int64, 8, func(b *store.Builder, i int, v []byte) {
			var digits [20]byte
			b.Text(i, strconv.AppendInt(digits[:0], wholeOf(v), 10))
		})
	case typeString, typeVarchar:
		of(table.Text, "", 0, func(b *store.Builder, i int, v []byte) { b.Text(i, v) })
	case typeBinary: // as the digits in which other formats give bytes
		of(table.Text, "", 0, func(b *store.Builder, i int, v []byte) { b.Text(i, hex.AppendEncode(nil, v)) })
	case typeBool:
		of(table.Text, columnar.Bool, 1, func(b *store.Builder, i int, v []byte) { b.Text(i, strconv.AppendBool(nil, v[0] != 0)) })
	case typeFloat:
		of(table.Number, "", 4, func(b *store.Builder, i int, v []byte) {
			b.Number(i, float64(math.Float32frombits(binary.LittleEndian.Uint32(v))))
		})
	case typeDouble:
		of(table.Number, "", 8, func(b *store.Builder, i int, v []byte) {
			b.Number(i, math.Float64frombits(binary.LittleEndian.Uint64(v)))
		})
	case typeTime:
		of(table.Time, columnar.UTCTime, 8, func(b *store.Builder, i int, v []byte) { b.Time(i, wholeOf(v)) })
	case typeDate:
		of(table.Time, columnar.Day, 4, func(b *store.Builder, i int, v []byte) { b.Time(i, wholeOf(v)*dayMicros) })
	case typeDecimal32:
		of(table.Text, columnar.Decimal(digits, scale), 4, decimal)
	case typeDecimal64:
		of(table.Text, columnar.Decimal(digits, scale), 8, decimal)
	case typeDecimal128:
		of(table.Text, columnar.Decimal(digits, scale), 16, decimal)
	default:
		return column{}, fmt.Errorf("its Kudu type, number %d, is not supported: exclude the column with select", kind)
	}
	return c, nil
}

// wholeOf returns an integer of up to 8 bytes.
func wholeOf(v []byte) int64 {
	switch len(v) {
	case 1:
		return int64(int8(v[0]))
	case 2:
		return int64(int16(binary.LittleEndian.Uint16(v)))
	case 4:
		return int64(int32(binary.LittleEndian.Uint32(v)))
	}
	return int64(binary.LittleEndian.Uint64(v))
}

// compareWhole compares integers of the same size, up to 16 bytes.
func compareWhole(a, b []byte) int {
	if len(a) <= 8 {
		return cmp.Compare(wholeOf(a), wholeOf(b))
	}
	return cmp.Or(cmp.Compare(wholeOf(a[8:]), wholeOf(b[8:])), cmp.Compare(binary.LittleEndian.Uint64(a), binary.LittleEndian.Uint64(b)))
}

// decimalText writes an integer of 10^-scale.
func decimalText(v []byte, scale int) []byte {
	if len(v) <= 8 && 0 <= scale && scale <= 18 {
		return columnar.AppendShortDecimal(nil, wholeOf(v), scale)
	}
	bigEndian := bytes.Clone(v)
	slices.Reverse(bigEndian)
	return decimal.AppendScaled(nil, decimal.Unscaled(bigEndian), scale)
}
