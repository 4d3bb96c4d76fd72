package columnar

import (
	"bytes"
	"encoding/base64"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/format"

	"parley/internal/rows/table"
)

var (
	arrowInts = map[int][2]arrow.DataType{
		8: {arrow.PrimitiveTypes.Int8, arrow.PrimitiveTypes.Uint8}, 16: {arrow.PrimitiveTypes.Int16, arrow.PrimitiveTypes.Uint16},
		32: {arrow.PrimitiveTypes.Int32, arrow.PrimitiveTypes.Uint32}, 64: {arrow.PrimitiveTypes.Int64, arrow.PrimitiveTypes.Uint64},
	}
	arrowUnits = map[time.Duration]arrow.TimeUnit{time.Second: arrow.Second, time.Millisecond: arrow.Millisecond, time.Microsecond: arrow.Microsecond, time.Nanosecond: arrow.Nanosecond}
)

func (t Type) arrow() arrow.DataType {
	switch t.ID {
	case BinaryType, HexType:
		return arrow.BinaryTypes.Binary
	case BoolType:
		return arrow.FixedWidthTypes.Boolean
	case IntType, UintType:
		return arrowInts[t.Bits][t.ID-IntType]
	case FloatType:
		if t.Bits == 32 {
			return arrow.PrimitiveTypes.Float32
		}
		return arrow.PrimitiveTypes.Float64
	case DecimalType:
		return &arrow.Decimal128Type{Precision: int32(t.Digits), Scale: int32(t.Scale)}
	case DateType:
		return arrow.FixedWidthTypes.Date32
	case TimestampType:
		return &arrow.TimestampType{Unit: arrowUnits[t.Unit], TimeZone: t.Zone}
	case VectorType:
		return arrow.ListOf(arrow.PrimitiveTypes.Float32)
	}
	return arrow.BinaryTypes.String
}

// parquet returns the column's type in Parquet.
func (t *writeColumn) parquet() format.SchemaElement {
	switch t.ID {
	case BinaryType, HexType:
		return plainType(format.ByteArray)
	case BoolType:
		return plainType(format.Boolean)
	case DecimalType:
		return decimalType(int32(t.Digits), int32(t.Scale))
	case IntType, UintType:
		if t.ID == IntType && t.field.Exact == nil {
			e := plainType(format.Int64)
			e.LogicalType.Value = &format.IntType{BitWidth: 64, IsSigned: true}
			return e
		}
		return integerType(t.Bits, t.ID == IntType)
	case FloatType:
		if t.Bits == 32 {
			return plainType(format.Float)
		}
		return plainType(format.Double)
	case DateType:
		return annotatedType(format.Int32, new(format.DateType), deprecated.Date)
	case TimestampType:
		return timestampType(t.Unit, t.Zone != "")
	}
	return annotatedType(format.ByteArray, new(format.StringType), deprecated.UTF8)
}

// arrowSchema returns the metadata "ARROW:schema" of a Parquet file, from which pandas and Polars take time zones. It is
// empty if no column needs it.
func (p *writerState) arrowSchema() (string, error) {
	if !slices.ContainsFunc(p.schema.Fields, func(f Field) bool { return f.Exact != nil && f.Exact.Zone != "" }) {
		return "", nil
	}
	var stream bytes.Buffer
	err := ipc.NewWriter(&stream, ipc.WithSchema(arrow.NewSchema(p.arrowFields(), nil))).Close()
	return base64.StdEncoding.EncodeToString(stream.Bytes()), err
}

// cell appends a cell to column i, and reports whether it fits the type.
func (w *arrowWriter) cell(i int, c *table.Column, row int) (ok bool) {
	if c.IsMissing(row) {
		w.builder.Field(i).AppendNull()
		return true
	}
	var value []byte
	var x float64
	switch t := w.types[i]; builder := w.builder.Field(i).(type) {
	case *array.StringBuilder:
		value, ok = t.bytes(c, row)
		builder.BinaryBuilder.Append(value)
	case *array.BinaryBuilder:
		value, ok = t.bytes(c, row)
		builder.Append(value)
	case *array.Decimal128Builder:
		value, ok = t.bytes(c, row)
		unscaled, fits := unscaledText(value, &t.Type)
		if !fits {
			return false
		}
		if t.field.Exact == nil { // its digits do not count towards arrowBytes
			value = nil
		}
		builder.Append(decimal128.FromBigInt(unscaled))
	case *array.ListBuilder:
		ok = w.appendVector(builder, c, row)
	case *array.Float32Builder:
		x, ok = t.Float(c, row)
		builder.Append(float32(x))
	case *array.Float64Builder:
		x, ok = t.Float(c, row)
		builder.Append(x)
	default:
		var n int64
		n, ok = t.integer(c, row)
		appendInt(builder, n)
	}
	w.bytes += len(value)
	return ok
}

func appendInt(to array.Builder, x int64) {
	switch b := to.(type) {
	case *array.BooleanBuilder:
		b.Append(x != 0)
	case *array.Int8Builder:
		b.Append(int8(x))
	case *array.Int16Builder:
		b.Append(int16(x))
	case *array.Int32Builder:
		b.Append(int32(x))
	case *array.Int64Builder:
		b.Append(x)
	case *array.Uint8Builder:
		b.Append(uint8(x))
	case *array.Uint16Builder:
		b.Append(uint16(x))
	case *array.Uint32Builder:
		b.Append(uint32(x))
	case *array.Uint64Builder:
		b.Append(uint64(x))
	case *array.Date32Builder:
		b.Append(arrow.Date32(x))
	case *array.TimestampBuilder:
		b.Append(arrow.Timestamp(x))
	}
}

// inParquet returns a copy of the column with a time unit that Parquet can hold, which has no seconds. Only an exact
// type keeps nanoseconds, since Spark rejects them.
func (t writeColumn) inParquet() *writeColumn {
	t.Unit = min(t.Unit, time.Millisecond)
	if t.Unit == time.Nanosecond && t.field.Exact == nil {
		t.Unit, t.timeDivisor = time.Microsecond, 1000
	}
	return &t
}
