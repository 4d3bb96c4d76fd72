package columnar

import (
	"encoding/binary"
	"math"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/parquet-go/parquet-go/format"

	"parley/internal/rows/table"
)

const float32Bytes = 4

// vectorLevel is the definition level of an element of a vector: the list, its entry and the element all exist. Elements
// are never null, but are declared optional as in the lists of pyarrow and Spark, so that the schemas are equal.
const vectorLevel = 3

// vectorCell returns a cell of VectorType, and reports whether it has a whole and positive number of elements.
func vectorCell(c *table.Column, row int) (cell []byte, ok bool) {
	if c.Kind != table.Text {
		return nil, false
	}
	cell = c.Cell(row)
	return cell, len(cell) > 0 && len(cell)%float32Bytes == 0
}

func float32At(cell []byte, offset int) float32 {
	return math.Float32frombits(binary.LittleEndian.Uint32(cell[offset:]))
}

// appendVectorText appends a vector as [1.0,2.5], which is both JSON and the notation of pgvector.
func appendVectorText(dst, cell []byte) []byte {
	dst = append(dst, '[')
	for at := 0; at+float32Bytes <= len(cell); at += float32Bytes {
		if at > 0 {
			dst = append(dst, ',')
		}
		dst = appendFloat(dst, float64(float32At(cell, at)), 32)
	}
	return append(dst, ']')
}

// appendVector appends a cell to an Arrow column, and reports whether it is a vector.
func (w *arrowWriter) appendVector(to *array.ListBuilder, c *table.Column, row int) bool {
	cell, ok := vectorCell(c, row)
	to.Append(true)
	elements := to.ValueBuilder().(*array.Float32Builder)
	for at := 0; ok && at < len(cell); at += float32Bytes {
		elements.Append(float32At(cell, at))
	}
	w.bytes += len(cell)
	return ok
}

// addVectorColumn adds a list of float32 to the schema of a Parquet file.
func (w *parquetWriter) addVectorColumn(name string) cellWriter {
	to := w.addList(name, plainType(format.Float), format.Optional)
	to.define.level = vectorLevel
	return func(c *table.Column, row int) bool {
		cell, ok := vectorCell(c, row)
		for at := float32Bytes; at < len(cell); at += float32Bytes { // the first element has the levels of the row
			to.define.add(true)
			to.repeat.add(true)
		}
		to.plain = append(to.plain, cell...)
		return ok
	}
}
