package columnar

import (
	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

// describe makes the schema of the file, and a chunk for each of its columns.
func (w *parquetWriter) describe() {
	if !w.schema.Sparse {
		w.addGroup("schema", nil, len(w.schema.Fields))
		for _, t := range w.types {
			t = t.inParquet()
			to := w.addColumn(t.parquet(), format.Optional, t.field.Name)
			w.cells = append(w.cells, t.cellWriter(to))
		}
		return
	}
	float := parquet.FloatType
	numbers := w.scalarNames()
	w.addGroup("schema", nil, len(numbers)+2)
	for _, name := range numbers {
		w.addColumn(float, format.Required, name)
	}
	for _, list := range []struct {
		name string
		of   parquet.Type
	}{{"indices", parquet.Uint(32).Type()}, {"values", float}} {
		w.addGroup(list.name, new(format.Required), 1)
		e := &w.meta.Schema[len(w.meta.Schema)-1]
		e.ConvertedType, e.LogicalType.Value = thrift.New(deprecated.List), new(format.ListType)
		w.addGroup("list", new(format.Repeated), 1)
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
