package columnar

import (
	"encoding/binary"
	"fmt"
	"math/big"
	"strings"
	"time"

	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/encoding"
	"github.com/parquet-go/parquet-go/format"

	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

// parquetValues are the values of a page or a dictionary.
type parquetValues = encoding.Values

// parquetType returns the table.Kind of a column's cells, the name of its type for display, and a function that makes
// the accessors for a page's values. The function is nil if the column is not supported.
func parquetType(c *schemaNode) (kind table.Kind, name string, make func(parquetValues) valueAccessors) {
	e := c.SchemaElement
	switch {
	case c.repeated():
		return table.Text, "list of " + typeName(e), nil
	case !c.isLeaf():
		return table.Text, typeName(e), nil
	}
	kind, make = leafType(e)
	return kind, typeName(e), make
}

// leafType is parquetType for a leaf, whether it is repeated or not.
func leafType(e *format.SchemaElement) (table.Kind, func(parquetValues) valueAccessors) {
	kind, make := annotated(e)
	if make == nil && plain(e) {
		return physical(e.Type.V)
	}
	return kind, make
}

// maybeBytes reports whether a column has byte strings without a type annotation, which may be text or binary data.
func maybeBytes(c *schemaNode) bool {
	kind := c.Type.V
	return c.isLeaf() && !c.repeated() && (kind == format.ByteArray || kind == format.FixedLenByteArray) && c.LogicalType.Value == nil && !c.ConvertedType.Valid
}

// typeName returns the name of a type as Parquet calls it, in lowercase. Integers are named as in Go, such as uint8.
func typeName(e *format.SchemaElement) string {
	switch t := e.LogicalType.Value.(type) {
	case nil:
	case *format.IntType:
		return intName(t)
	default:
		return strings.ToLower(e.LogicalType.String())
	}
	if e.ConvertedType.Valid {
		return convertedName(e)
	}
	if !e.Type.Valid {
		return "struct"
	}
	return strings.ToLower(e.Type.V.String())
}

func intName(t *format.IntType) string {
	if t.IsSigned {
		return fmt.Sprintf("int%d", t.BitWidth)
	}
	return fmt.Sprintf("uint%d", t.BitWidth)
}

// convertedNames are the annotations of older writers by their number, as the
// newer ones are called.
var convertedNames = [...]string{"string", "map", "map", "list", "enum", "decimal", "date", "time", "time",
	"timestamp", "timestamp", "uint8", "uint16", "uint32", "uint64", "int8", "int16", "int32", "int64", "json", "bson", "interval"}

func convertedName(e *format.SchemaElement) string {
	if at := int(e.ConvertedType.V); at >= 0 && at < len(convertedNames) {
		return convertedNames[at]
	}
	return "unknown"
}

// plain reports whether a type has no annotation, or one such as STRING that does not change how its values are
// decoded.
func plain(e *format.SchemaElement) bool {
	switch e.LogicalType.Value.(type) {
	case nil:
		if !e.ConvertedType.Valid {
			return true
		}
		switch e.ConvertedType.V {
		case deprecated.UTF8, deprecated.Enum, deprecated.Json, deprecated.Int8, deprecated.Int16, deprecated.Int32, deprecated.Int64:
			return true
		}
		return false
	case *format.StringType, *format.EnumType, *format.JsonType, *format.IntType:
		return true
	}
	return false
}

// physical returns the kind and the accessor constructor for values that are read by their physical type alone.
func physical(kind format.Type) (table.Kind, func(parquetValues) valueAccessors) {
	switch kind {
	case format.Boolean:
		return table.Text, func(v parquetValues) valueAccessors {
			bits := v.Boolean()
			return booleans(func(i int) bool { return bits[i/8]>>(i%8)&1 == 1 })
		}
	case format.Int32:
		return table.Number, func(v parquetValues) valueAccessors { return numbers(v.Int32()) }
	case format.Int64:
		return table.Number, func(v parquetValues) valueAccessors { return int64Values(v.Int64()) }
	case format.Int96:
		return table.Time, func(v parquetValues) valueAccessors { return sparkTimes(v.Int96()) }
	case format.Float:
		return table.Number, func(v parquetValues) valueAccessors { return numbers(v.Float()) }
	case format.Double:
		return table.Number, func(v parquetValues) valueAccessors { return numbers(v.Double()) }
	case format.ByteArray:
		return table.Text, func(v parquetValues) valueAccessors { return packedTexts(v.ByteArray()) }
	case format.FixedLenByteArray:
		return table.Text, func(v parquetValues) valueAccessors { return texts(byteStrings(v)) }
	}
	return table.Text, nil
}

// annotated returns the kind and the accessor constructor for a logical type that changes how values are decoded, such
// as a date or a decimal. The constructor is nil for other types, and for unsupported ones.
func annotated(e *format.SchemaElement) (table.Kind, func(parquetValues) valueAccessors) {
	kind := e.Type.V
	switch t := e.LogicalType.Value.(type) {
	case nil:
		return converted(e)
	case *format.IntType:
		if !t.IsSigned {
			return unsigned(kind)
		}
	case *format.DateType:
		return instants(kind, dayNanos)
	case *format.TimestampType:
		if unit := nanosOf(t.Unit); unit > 0 {
			return instants(kind, unit)
		}
	case *format.TimeType:
		if unit := nanosOf(t.Unit); unit > 0 {
			return clockTimes(kind, unit)
		}
	case *format.DecimalType:
		return parquetDecimals(kind, int(t.Precision), int(t.Scale))
	case *format.Float16Type:
		return table.Number, float16Values
	case *format.NullType:
		return table.Text, func(parquetValues) valueAccessors { return valueAccessors{} }
	}
	return table.Text, nil
}

// converted returns a column's kind and the accessors of its values, according to the ConvertedType with which older
// writers annotate it. The accessors are nil if there is no such annotation.
func converted(e *format.SchemaElement) (table.Kind, func(parquetValues) valueAccessors) {
	if !e.ConvertedType.Valid {
		return table.Text, nil
	}
	kind := e.Type.V
	switch e.ConvertedType.V {
	case deprecated.Uint8, deprecated.Uint16, deprecated.Uint32, deprecated.Uint64:
		return unsigned(kind)
	case deprecated.Date:
		return instants(kind, dayNanos)
	case deprecated.TimestampMillis:
		return instants(kind, milliNanos)
	case deprecated.TimestampMicros:
		return instants(kind, milliNanos/1000)
	case deprecated.TimeMillis:
		return clockTimes(kind, milliNanos)
	case deprecated.TimeMicros:
		return clockTimes(kind, milliNanos/1000)
	case deprecated.Decimal:
		return parquetDecimals(kind, int(e.Precision.V), int(e.Scale.V))
	}
	return table.Text, nil
}

func unsigned(kind format.Type) (table.Kind, func(parquetValues) valueAccessors) {
	switch kind {
	case format.Int32:
		return table.Number, func(v parquetValues) valueAccessors { return numbers(v.Uint32()) }
	case format.Int64:
		return table.Number, func(v parquetValues) valueAccessors { return int64Values(v.Uint64()) }
	}
	return table.Text, nil
}

func instants(kind format.Type, unit int64) (table.Kind, func(parquetValues) valueAccessors) {
	switch kind {
	case format.Int32:
		return table.Time, func(v parquetValues) valueAccessors { return times(v.Int32(), unit) }
	case format.Int64:
		return table.Time, func(v parquetValues) valueAccessors { return times(v.Int64(), unit) }
	}
	return table.Text, nil
}

func clockTimes(kind format.Type, unit int64) (table.Kind, func(parquetValues) valueAccessors) {
	switch kind {
	case format.Int32:
		return table.Text, func(v parquetValues) valueAccessors { return timesOfDay(v.Int32(), unit) }
	case format.Int64:
		return table.Text, func(v parquetValues) valueAccessors { return timesOfDay(v.Int64(), unit) }
	}
	return table.Text, nil
}

// nanosOf returns the nanoseconds of a unit, or 0 if it is unknown.
func nanosOf(unit format.TimeUnit) int64 {
	switch unit.Value.(type) {
	case *format.MilliSeconds:
		return milliNanos
	case *format.MicroSeconds:
		return milliNanos / 1000
	case *format.NanoSeconds:
		return 1
	}
	return 0
}

// sparkTimes are 12 bytes: nanoseconds of the day and the Julian day.
func sparkTimes(v []deprecated.Int96) valueAccessors {
	const epoch = 2440588 // Julian day of 1970-01-01
	parts := func(i int) (day, nanos int64) {
		x := v[i]
		return int64(x[2]) - epoch, int64(uint64(x[0]) | uint64(x[1])<<32)
	}
	return instantsOf(func(i int) (int64, bool) {
		day, nanos := parts(i)
		return day*dayNanos + nanos, nanos >= 0 && nanos < dayNanos && day > -106_000 && day < 106_000
	}, func(i int) time.Time {
		day, nanos := parts(i)
		return time.Unix(day*(dayNanos/secondNanos), nanos)
	})
}

// float16Values are floats of 16 bits.
func float16Values(v parquetValues) valueAccessors {
	at := byteStrings(v)
	return valueAccessors{number: func(i int) (float64, bool) {
		return fromHalf(binary.LittleEndian.Uint16(at(i))), true
	}}
}

// byteStrings returns access to byte strings of fixed or free lengths.
func byteStrings(v parquetValues) func(i int) []byte {
	if v.Kind() == encoding.FixedLenByteArray {
		data, size := v.FixedLenByteArray()
		return func(i int) []byte { return data[i*size:][:size] }
	}
	data, offsets := v.ByteArray()
	return func(i int) []byte { return data[offsets[i]:offsets[i+1]] }
}

func parquetDecimals(kind format.Type, precision, scale int) (table.Kind, func(parquetValues) valueAccessors) {
	if precision < 1 || scale < 0 || scale > maxScale {
		return table.Text, nil
	}
	as := table.Text
	if exactDecimal(precision, scale) {
		as = table.Number
	}
	switch kind {
	case format.Int32, format.Int64, format.ByteArray, format.FixedLenByteArray:
		return as, func(v parquetValues) valueAccessors {
			switch v.Kind() {
			case encoding.Int32:
				return shortDecimals(precision, scale, v.Int32())
			case encoding.Int64:
				return shortDecimals(precision, scale, v.Int64())
			}
			at := byteStrings(v)
			return decimals(precision, scale, func(i int) *big.Int { return decimal.Unscaled(at(i)) })
		}
	}
	return table.Text, nil
}
