package columnar

import (
	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/format"
)

// parquetSparseType classifies a column's type as one of those that a sparse file has, or as otherType.
func parquetSparseType(c *schemaNode) int {
	switch {
	case c.isLeaf() && !c.repeated() && plain(c.SchemaElement) && c.Type.V == format.Float:
		return float32Type
	case isListOf(c, format.Float) && plain(c.children[0].children[0].SchemaElement):
		return float32ListType
	case isListOf(c, format.Int32) && typeIsUint32(c.children[0].children[0].SchemaElement):
		return uint32ListType
	}
	return otherType
}

func typeIsUint32(e *format.SchemaElement) bool {
	if t, ok := e.LogicalType.Value.(*format.IntType); ok {
		return t.BitWidth == 32 && !t.IsSigned
	}
	return e.LogicalType.Value == nil && e.ConvertedType.Valid && e.ConvertedType.V == deprecated.Uint32
}
