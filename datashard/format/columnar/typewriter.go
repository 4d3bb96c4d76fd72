package columnar

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/parquet-go/parquet-go"

	"parley/internal/table"
)

// This file writes the columns that have a Field.Exact.

var (
	arrowInts = map[int][2]arrow.DataType{
		8: {arrow.PrimitiveTypes.Int8, arrow.PrimitiveTypes.Uint8}, 16: {arrow.PrimitiveTypes.Int16, arrow.PrimitiveTypes.Uint16},
		32: {arrow.PrimitiveTypes.Int32, arrow.PrimitiveTypes.Uint32}, 64: {arrow.PrimitiveTypes.Int64, arrow.PrimitiveTypes.Uint64},
	}
	arrowUnits   = map[time.Duration]arrow.TimeUnit{time.Second: arrow.Second, time.Millisecond: arrow.Millisecond, time.Microsecond: arrow.Microsecond, time.Nanosecond: arrow.Nanosecond}
	parquetUnits = map[time.Duration]parquet.TimeUnit{time.Millisecond: parquet.Millisecond, time.Microsecond: parquet.Microsecond, time.Nanosecond: parquet.Nanosecond}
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
	}
	return arrow.BinaryTypes.String
}

// inParquet returns the type that Parquet can hold, which has no timestamps in seconds.
func (t Type) inParquet() Type {
	t.Unit = min(t.Unit, time.Millisecond)
	return t
}

// parquet returns the type of a column that is not one of decimals.
func (t Type) parquet() parquet.Type {
	switch t.ID {
	case BinaryType, HexType:
		return parquet.ByteArrayType
	case BoolType:
		return parquet.BooleanType
	case IntType:
		return parquet.Int(t.Bits).Type()
	case UintType:
		return parquet.Uint(t.Bits).Type()
	case FloatType:
		if t.Bits == 32 {
			return parquet.FloatType
		}
		return parquet.DoubleType
	case DateType:
		return parquet.Date().Type()
	case TimestampType:
		return parquet.TimestampAdjusted(parquetUnits[t.inParquet().Unit], t.Zone != "").Type()
	}
	return parquet.String().Type()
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

// exactBytes returns the bytes of a string or a binary value, or the text of a decimal. They are valid until the next call.
func (p *writerState) exactBytes(t Type, c *table.Column, row int) (value []byte, ok bool) {
	switch {
	case c.Kind != table.Text:
		p.scratch, ok = t.AppendText(p.scratch[:0], c, row)
		return p.scratch, ok
	case t.ID == HexType:
		var err error
		p.scratch, err = hex.AppendDecode(p.scratch[:0], c.Cell(row))
		return p.scratch, err == nil
	}
	return c.Cell(row), true
}

func (p *writerState) checkExact(ok bool, field *Field, c *table.Column, row int) error {
	if ok {
		return nil
	}
	return p.errCellType(&Field{Name: field.Name, Type: field.Exact.String()}, row, c.AppendText(nil, row))
}

func (w *parquetWriter) exactCellWriter(field *Field, d decimalType, to *chunkWriter) cellWriter {
	t := field.Exact.inParquet()
	to.unsigned = t.ID == UintType
	switch t.ID {
	case StringType, BinaryType, HexType, DecimalType:
		return func(c *table.Column, row int) error {
			value, ok := w.exactBytes(t, c, row)
			if t.ID == DecimalType {
				return w.decimal(field, d, to, row, value)
			}
			to.text(value)
			return w.checkExact(ok, field, c, row)
		}
	case FloatType:
		return func(c *table.Column, row int) error {
			x, ok := t.Float(c, row)
			if t.Bits == 32 {
				to.float(float32(x))
			} else {
				to.reals = append(to.reals, x)
			}
			return w.checkExact(ok, field, c, row)
		}
	}
	return func(c *table.Column, row int) error {
		x, ok := t.Int(c, row)
		switch {
		case t.ID == BoolType:
			to.boolean(x != 0)
		case t.ID == TimestampType || t.Bits == 64:
			to.longs = append(to.longs, x)
		default:
			to.ints = append(to.ints, int32(x))
		}
		return w.checkExact(ok, field, c, row)
	}
}

func (w *arrowWriter) exactCell(i int, c *table.Column, row int) error {
	field, ok := &w.schema.Fields[i], false
	var value []byte
	var x float64
	switch t := *field.Exact; builder := w.builder.Field(i).(type) {
	case *array.StringBuilder:
		value, ok = w.exactBytes(t, c, row)
		builder.BinaryBuilder.Append(value)
	case *array.BinaryBuilder:
		value, ok = w.exactBytes(t, c, row)
		builder.Append(value)
	case *array.Decimal128Builder:
		value, ok = w.exactBytes(t, c, row)
		unscaled, err := w.unscaledText(field, row, value, w.decimals[i])
		if err != nil {
			return err
		}
		builder.Append(decimal128.FromBigInt(unscaled))
	case *array.Float32Builder:
		x, ok = t.Float(c, row)
		builder.Append(float32(x))
	case *array.Float64Builder:
		x, ok = t.Float(c, row)
		builder.Append(x)
	default:
		var n int64
		n, ok = t.Int(c, row)
		appendInt(builder, n)
	}
	w.bytes += len(value)
	return w.checkExact(ok, field, c, row)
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
