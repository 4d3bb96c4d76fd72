package columnar

import (
	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"parley/internal/table"
)

// describe makes the schema of the file, and a chunk for each of its columns.
func (w *parquetWriter) describe() {
	if !w.schema.Sparse {
		w.addGroup("schema", nil, len(w.schema.Fields))
		for i := range w.schema.Fields {
			field := &w.schema.Fields[i]
			to := w.addColumn(leafType(field), format.Optional, field.Name)
			w.cells = append(w.cells, w.cellWriter(field, w.decimals[i], to))
		}
		return
	}
	float := parquet.FloatType
	numbers := []string{"label"}
	if w.weight {
		numbers = append(numbers, "weight")
	}
	if w.exposure {
		numbers = append(numbers, "exposure")
	}
	w.addGroup("schema", nil, len(numbers)+2)
	for _, name := range numbers {
		w.addColumn(float, format.Required, name)
	}
	for _, list := range []struct {
		name string
		of   parquet.Type
	}{{"indices", parquet.Uint(32).Type()}, {"values", float}} {
		required := format.Required
		w.addGroup(list.name, &required, 1)
		e := &w.meta.Schema[len(w.meta.Schema)-1]
		e.ConvertedType, e.LogicalType.Value = thrift.New(deprecated.List), new(format.ListType)
		repeated := format.Repeated
		w.addGroup("list", &repeated, 1)
		w.addColumn(list.of, format.Required, list.name, "list", "element").isList = true
	}
}

// addGroup adds a part of the schema that has the next ones, its children.
func (w *parquetWriter) addGroup(name string, as *format.FieldRepetitionType, children int) {
	e := format.SchemaElement{Name: name, NumChildren: thrift.New(int32(children))}
	if as != nil {
		e.RepetitionType = thrift.New(*as)
	}
	w.meta.Schema = append(w.meta.Schema, e)
}

// addColumn adds a column to the schema, and returns its chunk.
func (w *parquetWriter) addColumn(t parquet.Type, as format.FieldRepetitionType, path ...string) *chunkWriter {
	e := format.SchemaElement{Name: path[len(path)-1], Type: thrift.New(*t.PhysicalType()), RepetitionType: thrift.New(as)}
	if e.Type.V == format.FixedLenByteArray {
		e.TypeLength = thrift.New(int32(t.Length()))
	}
	if older := t.ConvertedType(); older != nil {
		e.ConvertedType = thrift.New(*older)
	}
	if logical := t.LogicalType(); logical != nil {
		e.LogicalType = *logical
		if d, ok := logical.Value.(*format.DecimalType); ok {
			e.Scale, e.Precision = thrift.New(d.Scale), thrift.New(d.Precision)
		}
	}
	w.meta.Schema = append(w.meta.Schema, e)
	w.meta.ColumnOrders = append(w.meta.ColumnOrders, format.ColumnOrder{Value: new(format.TypeDefinedOrder)})
	c := &chunkWriter{physical: e.Type.V, optional: as == format.Optional, path: path}
	w.columns = append(w.columns, c)
	return c
}

// leafType returns the type that the file has for a column of a table.
func leafType(field *Field) parquet.Type {
	digits, scale, isDecimal := decimalOf(*field)
	switch {
	case field.Exact != nil && !isDecimal:
		return field.Exact.parquet()
	case field.isTimed() && field.Type == Day:
		return parquet.Date().Type()
	case field.Kind == table.Time:
		return parquet.TimestampAdjusted(parquet.Microsecond, field.Type != LocalTime).Type()
	case isDecimal && digits <= maxInt32Digits:
		return parquet.Decimal(scale, digits, parquet.Int32Type).Type()
	case isDecimal && digits <= maxInt64Digits:
		return parquet.Decimal(scale, digits, parquet.Int64Type).Type()
	case isDecimal:
		return parquet.Decimal(scale, digits, parquet.FixedLenByteArrayType(16)).Type()
	case field.Kind == table.Text && field.Type == Bool:
		return parquet.BooleanType
	case field.Type == Int64:
		return parquet.Int64Type
	case field.Kind == table.Text:
		return parquet.String().Type()
	}
	return parquet.DoubleType
}
