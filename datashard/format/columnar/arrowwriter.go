package columnar

import (
	"io"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"parley/internal/batch"
	"parley/internal/table"
)

// What a record batch has at most. A single row may have more.
const (
	arrowRows  = 64 << 10
	arrowBytes = 64 << 20 // of texts, indices and values
)

// arrowWriter collects rows in builders and writes them as record batches.
type arrowWriter struct {
	writerState
	w       *ipc.FileWriter
	builder *array.RecordBuilder
	pending int // rows in builder
	bytes   int // about
}

// NewArrowWriter returns a writer of an Arrow IPC file, not compressed. The types of its
// columns are in writetypes.go. Missing cells become null. It holds one record batch of up to
// 65,536 rows in memory.
func NewArrowWriter(w io.Writer, s Schema) (Writer, error) {
	p, err := newWriterState(s)
	if err != nil {
		return nil, err
	}
	metadata := arrow.NewMetadata(p.metadata())
	schema := arrow.NewSchema(p.arrowFields(), &metadata)
	file, err := ipc.NewFileWriter(w, ipc.WithSchema(schema))
	if err != nil {
		return nil, err
	}
	return &arrowWriter{writerState: p, w: file, builder: array.NewRecordBuilder(memory.DefaultAllocator, schema)}, nil
}

func (p *writerState) arrowFields() []arrow.Field {
	if p.schema.Sparse {
		fields := []arrow.Field{{Name: "label", Type: arrow.PrimitiveTypes.Float32}}
		if p.weight {
			fields = append(fields, arrow.Field{Name: "weight", Type: arrow.PrimitiveTypes.Float32})
		}
		if p.exposure {
			fields = append(fields, arrow.Field{Name: "exposure", Type: arrow.PrimitiveTypes.Float32})
		}
		return append(fields,
			arrow.Field{Name: "indices", Type: arrow.ListOfNonNullable(arrow.PrimitiveTypes.Uint32)},
			arrow.Field{Name: "values", Type: arrow.ListOfNonNullable(arrow.PrimitiveTypes.Float32)})
	}
	fields := make([]arrow.Field, len(p.schema.Fields))
	for i, field := range p.schema.Fields {
		fields[i] = arrow.Field{Name: field.Name, Type: arrowType(field), Nullable: true}
	}
	return fields
}

func arrowType(field Field) arrow.DataType {
	digits, scale, isDecimal := decimalOf(field)
	switch {
	case field.Exact != nil:
		return field.Exact.arrow()
	case field.isTimed() && field.Type == Day:
		return arrow.FixedWidthTypes.Date32
	case field.isTimed() && field.Type == LocalTime:
		return &arrow.TimestampType{Unit: arrow.Microsecond}
	case field.isTimed():
		return &arrow.TimestampType{Unit: arrow.Microsecond, TimeZone: "UTC"}
	case field.Kind == table.Time:
		return &arrow.TimestampType{Unit: arrow.Nanosecond, TimeZone: "UTC"}
	case isDecimal:
		return &arrow.Decimal128Type{Precision: int32(digits), Scale: int32(scale)}
	case field.Kind == table.Text && field.Type == Bool:
		return arrow.FixedWidthTypes.Boolean
	case field.Type == Int64:
		return arrow.PrimitiveTypes.Int64
	case field.Kind == table.Text:
		return arrow.BinaryTypes.String
	}
	return arrow.PrimitiveTypes.Float64
}

func (w *arrowWriter) Table(b *table.Batch) error {
	if err := w.checkTable(b); err != nil {
		return err
	}
	for row := range b.Rows {
		if len(b.Bad) > 0 && b.Bad.Has(row) {
			continue
		}
		for i := range b.Columns {
			if err := w.cell(i, &b.Columns[i], row); err != nil {
				return err
			}
		}
		if err := w.finishRow(); err != nil {
			return err
		}
	}
	w.rows += int64(b.Rows)
	return nil
}

func (w *arrowWriter) cell(i int, c *table.Column, row int) error {
	if c.IsMissing(row) {
		w.builder.Field(i).AppendNull()
		return nil
	}
	field := &w.schema.Fields[i]
	if field.Exact != nil {
		return w.exactCell(i, c, row)
	}
	switch builder := w.builder.Field(i).(type) {
	case *array.Float64Builder:
		builder.Append(c.Numbers[row])
	case *array.Int64Builder:
		var v int64
		var err error
		if field.Kind == table.Text {
			v, err = w.parseInt64(field, row, c.Cell(row))
		} else {
			v, err = w.toInt64(field, row, c.Numbers[row])
		}
		if err != nil {
			return err
		}
		builder.Append(v)
	case *array.TimestampBuilder:
		builder.Append(arrow.Timestamp(c.Times[row]))
	case *array.Date32Builder:
		builder.Append(arrow.Date32(floorDiv(c.Times[row], dayMicros)))
	case *array.BooleanBuilder:
		is, err := w.parseBool(field, row, c.Cell(row))
		if err != nil {
			return err
		}
		builder.Append(is)
	case *array.Decimal128Builder:
		x, err := w.unscaledText(field, row, c.Cell(row), w.decimals[i])
		if err != nil {
			return err
		}
		builder.Append(decimal128.FromBigInt(x))
	case *array.StringBuilder:
		text := c.Cell(row)
		w.bytes += len(text)
		builder.BinaryBuilder.Append(text)
	}
	return nil
}

func (w *arrowWriter) Sparse(rows *batch.CSR) error {
	if err := w.checkSparse(rows); err != nil {
		return err
	}
	base, last := w.base(), len(w.builder.Fields())-1
	floats := func(i int, v float32) { w.builder.Field(i).(*array.Float32Builder).Append(v) }
	indices, values := w.builder.Field(last-1).(*array.ListBuilder), w.builder.Field(last).(*array.ListBuilder)
	columns, numbers := indices.ValueBuilder().(*array.Uint32Builder), values.ValueBuilder().(*array.Float32Builder)
	for row, label := range rows.Labels {
		floats(0, label)
		if w.weight {
			floats(1, orOne(rows.Weights, row))
		}
		if w.exposure {
			floats(last-2, orOne(rows.Exposure, row))
		}
		start, end := rows.Offsets[row], rows.Offsets[row+1]
		indices.Append(true)
		for _, column := range rows.Columns[start:end] {
			columns.Append(column + base)
		}
		values.Append(true)
		numbers.AppendValues(rows.Values[start:end], nil)
		w.bytes += 8 * int(end-start)
		if err := w.finishRow(); err != nil {
			return err
		}
	}
	return nil
}

// finishRow counts a row and writes the batch if it is full.
func (w *arrowWriter) finishRow() error {
	if w.pending++; w.pending < arrowRows && w.bytes < arrowBytes {
		return nil
	}
	return w.flush()
}

func (w *arrowWriter) flush() error {
	if w.pending == 0 {
		return nil
	}
	record := w.builder.NewRecordBatch()
	defer record.Release()
	w.pending, w.bytes = 0, 0
	return w.w.Write(record)
}

func (w *arrowWriter) Close() error {
	defer w.builder.Release()
	if err := w.flush(); err != nil {
		return err
	}
	return w.w.Close()
}
