package iceberg

import (
	"encoding/binary"
	"fmt"
	"time"

	"parley/datashard/connector/lake"
	"parley/datashard/format/avro"
)

// columnStats returns what the manifest says of the columns of a file.
func (f *manifestEntry) columnStats(columns []lake.Column) map[int]lake.ColumnStats {
	rows, nulls := f.Record[fileRows], f.byColumn(fileNulls, 121)
	least, most := f.byColumn(fileLeast, 126), f.byColumn(fileMost, 129)
	all := map[int]lake.ColumnStats{}
	for i, c := range columns {
		id := int64(c.ID)
		all[i] = lake.ColumnStats{Least: boundOf(c.Type, least[id]), Most: boundOf(c.Type, most[id]),
			Full: nulls[id] == int64(0), Void: nulls[id] != nil && nulls[id] == rows && rows != int64(0)}
	}
	return all
}

// byColumn decodes a map field of the entry, which Avro stores as a list of key-value records. key is the field id of
// the keys, and the values have the next id.
func (f *manifestEntry) byColumn(field, key int) map[any]any {
	pairs, _ := f.Record[field].([]any)
	values := make(map[any]any, len(pairs))
	for _, pair := range pairs {
		if r, ok := pair.(avro.Record); ok {
			values[r[key]] = r[key+1]
		}
	}
	return values
}

// boundOf decodes a lower or upper bound. The column's type may have been widened since the file was written, so the
// length of the bound determines its encoding. Bounds of floats are ignored, since they do not account for NaN, which
// is greater than all numbers.
func boundOf(t lake.Type, value any) lake.Scalar {
	written, _ := value.(string)
	var n int64
	switch bound := []byte(written); len(bound) {
	case 4:
		n = int64(int32(binary.LittleEndian.Uint32(bound)))
	case 8:
		n = int64(binary.LittleEndian.Uint64(bound))
	}
	isTime := t == lake.Time || t == lake.LocalTime || t == lake.FineTime || t == lake.FineLocalTime
	switch short := len(written) == 4; {
	case value == nil:
	case t == lake.Text:
		return lake.Scalar{There: true, Text: written}
	case !short && len(written) != 8:
	case t == lake.Int || t == lake.Long:
		c, _ := t.Cell(fmt.Sprint(n))
		return c
	case short && (t == lake.Date || isTime): // days
		return lake.At(time.Unix(n*86_400, 0))
	case isTime:
		return cellOf(t, n)
	}
	return lake.Scalar{}
}
