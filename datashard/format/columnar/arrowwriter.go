package columnar

import (
	"io"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// A record batch is written when it reaches one of these limits. A single row may exceed arrowBytes.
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
	bytes   int // their approximate size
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

func (p *writerState) arrowFields() (fields []arrow.Field) {
	if p.schema.Sparse {
		for _, name := range p.scalarNames() {
			fields = append(fields, arrow.Field{Name: name, Type: arrow.PrimitiveTypes.Float32})
		}
		return append(fields,
			arrow.Field{Name: "indices", Type: arrow.ListOfNonNullable(arrow.PrimitiveTypes.Uint32)},
			arrow.Field{Name: "values", Type: arrow.ListOfNonNullable(arrow.PrimitiveTypes.Float32)})
	}
	for _, t := range p.types {
		fields = append(fields, arrow.Field{Name: t.field.Name, Type: t.arrow(), Nullable: true})
	}
	return fields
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
			if !w.cell(i, &b.Columns[i], row) {
				return w.errCellType(i, &b.Columns[i], row)
			}
		}
		if err := w.finishRow(); err != nil {
			return err
		}
	}
	w.rows += int64(b.Rows)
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
			floats(1, float32(batch.Weight(rows.Weights, row)))
		}
		if w.exposure {
			floats(last-2, float32(batch.Weight(rows.Exposure, row)))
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
