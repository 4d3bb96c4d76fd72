package columnar

import (
	"math/big"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"parley/internal/rows/table"
)

// arrowKind returns the table.Kind in which cells of an Arrow type are returned; ok is false if the type is
// unsupported. It must agree with arrowValues.
func arrowKind(t arrow.DataType) (kind table.Kind, ok bool) {
	switch t := t.(type) {
	case arrow.ExtensionType:
		return arrowKind(t.StorageType())
	case *arrow.RunEndEncodedType:
		return arrowKind(t.Encoded())
	case *arrow.DictionaryType:
		switch t.ValueType.ID() {
		case arrow.DICTIONARY, arrow.EXTENSION:
			return table.Text, false
		}
		return arrowKind(t.ValueType)
	case arrow.DecimalType:
		if scale := int(t.GetScale()); scale > maxScale || scale < -maxScale {
			return table.Text, false
		} else if exactDecimal(int(t.GetPrecision()), scale) {
			return table.Number, true
		}
		return table.Text, true
	}
	switch t.ID() {
	case arrow.INT8, arrow.INT16, arrow.INT32, arrow.INT64, arrow.UINT8, arrow.UINT16, arrow.UINT32, arrow.UINT64,
		arrow.FLOAT16, arrow.FLOAT32, arrow.FLOAT64:
		return table.Number, true
	case arrow.TIMESTAMP, arrow.DATE32, arrow.DATE64:
		return table.Time, true
	case arrow.STRING, arrow.LARGE_STRING, arrow.STRING_VIEW, arrow.BINARY, arrow.LARGE_BINARY, arrow.BINARY_VIEW,
		arrow.FIXED_SIZE_BINARY, arrow.BOOL, arrow.NULL, arrow.TIME32, arrow.TIME64:
		return table.Text, true
	}
	return table.Text, false
}

// isArrowBytes reports whether a type has byte strings, which may be text or not.
func isArrowBytes(t arrow.DataType) bool {
	switch t := t.(type) {
	case arrow.ExtensionType:
		return isArrowBytes(t.StorageType())
	case *arrow.RunEndEncodedType:
		return isArrowBytes(t.Encoded())
	case *arrow.DictionaryType:
		return isArrowBytes(t.ValueType)
	}
	switch t.ID() {
	case arrow.BINARY, arrow.LARGE_BINARY, arrow.BINARY_VIEW, arrow.FIXED_SIZE_BINARY:
		return true
	}
	return false
}

// arrowVector returns the cells of an array.
func arrowVector(a arrow.Array) cellVector {
	if e, ok := a.(array.ExtensionArray); ok {
		return arrowVector(e.Storage())
	}
	if r, ok := a.(*array.RunEndEncoded); ok {
		return runsVector(r)
	}
	v := cellVector{rows: a.Len()}
	if d, ok := a.(*array.Dictionary); ok {
		v.values, v.dictionary = arrowValues(d.Dictionary()), true
		v.index = make([]int32, v.rows)
		for i := range v.index {
			v.index[i] = dictionaryIndex(d, i)
		}
		return v
	}
	v.values = arrowValues(a)
	none := a.DataType().ID() == arrow.NULL // an array of the null type has no validity bitmap
	if a.NullN() > 0 || none {
		v.index = make([]int32, v.rows)
		for i := range v.index {
			if v.index[i] = int32(i); none || a.IsNull(i) {
				v.index[i] = -1
			}
		}
	}
	return v
}

// arrowTypes returns placeholder cells for an array of an unsupported type: each cell that is not null has the type's
// name as its text.
func arrowTypes(a arrow.Array, name string) cellVector {
	v := cellVector{rows: a.Len(), index: make([]int32, a.Len()), values: texts(func(int) string { return name })}
	for i := range v.index {
		if a.IsNull(i) {
			v.index[i] = -1
		}
	}
	return v
}

// runsVector returns the cells of a run-end encoded array.
func runsVector(a *array.RunEndEncoded) cellVector {
	each := arrowVector(a.Values())
	v := cellVector{rows: a.Len(), index: make([]int32, a.Len()), values: each.values, dictionary: true}
	var end func(run int) int
	switch ends := a.RunEndsArr().(type) {
	case *array.Int16:
		end = func(run int) int { return int(ends.Value(run)) }
	case *array.Int32:
		end = func(run int) int { return int(ends.Value(run)) }
	case *array.Int64:
		end = func(run int) int { return int(ends.Value(run)) }
	}
	run, first := 0, a.Data().Offset()
	for i := range v.index {
		for end(run) <= first+i {
			run++
		}
		v.index[i] = int32(each.at(run))
	}
	return v
}

// dictionaryIndex returns which value of its dictionary a cell has, -1 for none.
func dictionaryIndex(d *array.Dictionary, i int) int32 {
	if d.IsNull(i) || d.Dictionary().DataType().ID() == arrow.NULL { // the null type has no validity bitmap
		return -1
	}
	at := d.GetValueIndex(i)
	if at < 0 || at >= d.Dictionary().Len() {
		panic(corruptf("value %d of a dictionary of %d", at, d.Dictionary().Len()))
	}
	if d.Dictionary().IsNull(at) {
		return -1
	}
	return int32(at)
}

func arrowValues(a arrow.Array) valueAccessors {
	switch a := a.(type) {
	case *array.Int8:
		return numbers(a.Values())
	case *array.Int16:
		return numbers(a.Values())
	case *array.Int32:
		return numbers(a.Values())
	case *array.Int64:
		return int64Values(a.Values())
	case *array.Uint8:
		return numbers(a.Values())
	case *array.Uint16:
		return numbers(a.Values())
	case *array.Uint32:
		return numbers(a.Values())
	case *array.Uint64:
		return int64Values(a.Values())
	case *array.Float16:
		v := a.Values()
		return valueAccessors{number: func(i int) (float64, bool) { return fromHalf(v[i].Uint16()), true }}
	case *array.Float32:
		return numbers(a.Values())
	case *array.Float64:
		return numbers(a.Values())
	case *array.Timestamp:
		return times(a.Values(), int64(a.DataType().(*arrow.TimestampType).Unit.Multiplier()))
	case *array.Date32:
		return times(a.Values(), dayNanos)
	case *array.Date64:
		return times(a.Values(), milliNanos)
	}
	return arrowTexts(a)
}

const (
	milliNanos = 1_000_000
	dayNanos   = 86_400_000 * milliNanos
)

func arrowTexts(a arrow.Array) valueAccessors {
	switch a := a.(type) {
	case *array.Time32:
		return timesOfDay(a.Values(), int64(a.DataType().(*arrow.Time32Type).Unit.Multiplier()))
	case *array.Time64:
		return timesOfDay(a.Values(), int64(a.DataType().(*arrow.Time64Type).Unit.Multiplier()))
	case *array.Boolean:
		return booleans(a.Value)
	case *array.String:
		return texts(a.Value)
	case *array.LargeString:
		return texts(a.Value)
	case *array.StringView:
		return texts(a.Value)
	case *array.Binary:
		return texts(a.Value)
	case *array.LargeBinary:
		return texts(a.Value)
	case *array.BinaryView:
		return texts(a.Value)
	case *array.FixedSizeBinary:
		return texts(a.Value)
	case *array.Null:
		return valueAccessors{}
	}
	return arrowDecimals(a)
}

func arrowDecimals(a arrow.Array) valueAccessors {
	t, ok := a.DataType().(arrow.DecimalType)
	if !ok {
		panic("arrowKind and arrowValues do not agree")
	}
	var at func(i int) *big.Int
	switch a := a.(type) {
	case *array.Decimal32:
		at = func(i int) *big.Int { return big.NewInt(int64(a.Value(i))) }
	case *array.Decimal64:
		at = func(i int) *big.Int { return big.NewInt(int64(a.Value(i))) }
	case *array.Decimal128:
		at = func(i int) *big.Int { return a.Value(i).BigInt() }
	case *array.Decimal256:
		at = func(i int) *big.Int { return a.Value(i).BigInt() }
	}
	return decimals(int(t.GetPrecision()), int(t.GetScale()), at)
}
