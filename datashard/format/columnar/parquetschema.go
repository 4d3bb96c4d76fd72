package columnar

import (
	"time"

	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

// describe makes the schema of the file, and a chunk for each of its columns.
func (w *parquetWriter) describe() {
	if !w.schema.Sparse {
		w.addGroup("schema", nil, len(w.schema.Fields))
		for _, t := range w.types {
			if t.ID == VectorType {
				w.cells = append(w.cells, w.addVectorColumn(t.field.Name))
				continue
			}
			t = t.inParquet()
			to := w.addColumn(t.parquet(), format.Optional, t.field.Name)
			w.cells = append(w.cells, t.cellWriter(to))
		}
		return
	}
	float := plainType(format.Float)
	numbers := w.scalarNames()
	w.addGroup("schema", nil, len(numbers)+2)
	for _, name := range numbers {
		w.addColumn(float, format.Required, name)
	}
	w.addList("indices", integerType(32, false), format.Required)
	w.addList("values", float, format.Required)
}

// addList adds a column of lists to the schema, and returns its chunk. as applies to both the lists and their elements.
func (w *parquetWriter) addList(name string, of format.SchemaElement, as format.FieldRepetitionType) *chunkWriter {
	w.addGroup(name, &as, 1)
	e := &w.meta.Schema[len(w.meta.Schema)-1]
	e.ConvertedType, e.LogicalType.Value = thrift.New(deprecated.List), new(format.ListType)
	w.addGroup("list", new(format.Repeated), 1)
	c := w.addColumn(of, as, name, "list", "element")
	c.isList = true
	return c
}

// addGroup adds a group node to the schema. The nodes that are added next are its children.
func (w *parquetWriter) addGroup(name string, as *format.FieldRepetitionType, children int) {
	e := format.SchemaElement{Name: name, NumChildren: thrift.New(int32(children))}
	if as != nil {
		e.RepetitionType = thrift.New(*as)
	}
	w.meta.Schema = append(w.meta.Schema, e)
}

// addColumn adds a column of the type of e to the schema, and returns its chunk.
func (w *parquetWriter) addColumn(e format.SchemaElement, as format.FieldRepetitionType, path ...string) *chunkWriter {
	e.Name, e.RepetitionType = path[len(path)-1], thrift.New(as)
	w.meta.Schema = append(w.meta.Schema, e)
	w.meta.ColumnOrders = append(w.meta.ColumnOrders, format.ColumnOrder{Value: new(format.TypeDefinedOrder)})
	c := &chunkWriter{physical: e.Type.V, optional: as == format.Optional, path: path}
	w.columns = append(w.columns, c)
	return c
}

// plainType returns a physical type without an annotation.
func plainType(physical format.Type) format.SchemaElement {
	return format.SchemaElement{Type: thrift.New(physical)}
}

// annotatedType returns a logical type. It also has the older form of the annotation, which some readers need.
func annotatedType(physical format.Type, logical format.LogicalTypeValue, older deprecated.ConvertedType) format.SchemaElement {
	return format.SchemaElement{Type: thrift.New(physical), LogicalType: format.LogicalType{Value: logical}, ConvertedType: thrift.New(older)}
}

// integerType returns the type of integers of 8, 16, 32 or 64 bits.
func integerType(bits int, signed bool) format.SchemaElement {
	older := map[int]deprecated.ConvertedType{8: deprecated.Uint8, 16: deprecated.Uint16, 32: deprecated.Uint32, 64: deprecated.Uint64}
	if signed {
		older = map[int]deprecated.ConvertedType{8: deprecated.Int8, 16: deprecated.Int16, 32: deprecated.Int32, 64: deprecated.Int64}
	}
	physical := format.Int32
	if bits == 64 {
		physical = format.Int64
	}
	return annotatedType(physical, &format.IntType{BitWidth: int8(bits), IsSigned: signed}, older[bits])
}

// decimalType returns the smallest type that holds so many digits.
func decimalType(digits, scale int32) format.SchemaElement {
	e := annotatedType(format.Int32, &format.DecimalType{Precision: digits, Scale: scale}, deprecated.Decimal)
	e.Precision, e.Scale = thrift.New(digits), thrift.New(scale)
	if digits > maxInt64Digits {
		e.Type, e.TypeLength = thrift.New(format.FixedLenByteArray), thrift.New(int32(16))
	} else if digits > maxInt32Digits {
		e.Type = thrift.New(format.Int64)
	}
	return e
}

// timestampType returns the type of times in milliseconds, microseconds or nanoseconds, in UTC or on a wall clock.
func timestampType(unit time.Duration, utc bool) format.SchemaElement {
	logical := &format.TimestampType{IsAdjustedToUTC: utc}
	switch unit {
	case time.Millisecond:
		logical.Unit.Value = new(format.MilliSeconds)
		return annotatedType(format.Int64, logical, deprecated.TimestampMillis)
	case time.Microsecond:
		logical.Unit.Value = new(format.MicroSeconds)
		return annotatedType(format.Int64, logical, deprecated.TimestampMicros)
	}
	logical.Unit.Value = new(format.NanoSeconds) // which the older annotations lack
	return format.SchemaElement{Type: thrift.New(format.Int64), LogicalType: format.LogicalType{Value: logical}}
}
