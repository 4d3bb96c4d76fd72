package vectorcell

import (
	"errors"
	"math"
	"slices"

	"parley/datashard/format/columnar"
	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// jsonListType is the type of a field whose lists are read as JSON arrays. It tells their cached cells from tags.
const jsonListType = "list as JSON"

// listTable is a typed file whose vectors have a numeric field for each element, and whose lists of strings are text.
type listTable struct {
	columnar.Source
	schema  columnar.Schema
	origins []elementOrigin // parallel to schema.Fields
	read    table.Batch
	numbers []float64 // the memory of the elements' columns
}

// elementOrigin says which field of the file a field of a listTable comes from. length is 0 unless it is a vector.
type elementOrigin struct{ field, element, length int }

// ListUse says how a field is read. The zero value leaves it as it is, so that a list is not read.
type ListUse struct {
	Length int  // of a vector
	Tags   bool // each list of strings is one cell of text
	JSON   bool // each list is one cell with a JSON array
}

// WithLists returns a file whose fields are read as useOf says.
func WithLists(c columnar.Source, useOf func(columnar.Field) (ListUse, error)) (columnar.Source, error) {
	fields := c.Schema().Fields
	used := false
	t := &listTable{Source: c, schema: c.Schema()}
	t.schema.Fields = make([]columnar.Field, 0, len(fields))
	for i, f := range fields {
		use, err := useOf(f)
		if err != nil {
			return nil, err
		}
		if use.JSON {
			c.ReadJSONLists(i)
			f.Type = jsonListType
		}
		if use != (ListUse{}) {
			c.ReadLists(i)
			f.Unsupported = false
			used = true
		}
		if use.Length == 0 {
			t.schema.Fields = append(t.schema.Fields, f)
			t.origins = append(t.origins, elementOrigin{field: i})
		}
		for k := range use.Length {
			e := columnar.Field{Name: table.Element(f.Name, k), Kind: table.Number, Type: "vector", Vector: true,
				IntegerElements: f.IntegerElements}
			t.schema.Fields = append(t.schema.Fields, e)
			t.origins = append(t.origins, elementOrigin{i, k, use.Length})
		}
	}
	if !used { // package rowindex decodes a plain file several batches ahead
		return c, nil
	}
	return t, nil
}

func (t *listTable) Schema() columnar.Schema { return t.schema }

func (t *listTable) NextTable(dst *table.Batch, want []int) error {
	// A run is a plain field, or consecutive elements of a vector. Each has one column in the batch that is read.
	var fields, runs []int
	for i, w := range want {
		if i == 0 || w != want[i-1]+1 || t.origins[w].element == 0 {
			fields = append(fields, t.origins[w].field)
			runs = append(runs, i)
		}
	}
	if err := t.Source.NextTable(&t.read, fields); err != nil {
		return err
	}
	// Columns that are a power of two apart would compete for the same sets of the processor's cache.
	rows := t.read.Rows
	stride := t.read.Rows + 8
	dst.Rows = rows
	dst.Columns = dst.Columns[:0]
	t.numbers = buffer.Resize(t.numbers, stride*len(want))
	runs = append(runs, len(want))
	for i, cells := range t.read.Columns {
		origin := t.origins[want[runs[i]]]
		numbers := t.numbers[runs[i]*stride : runs[i+1]*stride]
		if origin.length == 0 {
			dst.Columns = append(dst.Columns, cells)
			continue
		}
		cells.Expand()
		missing := t.transpose(numbers, stride, &cells, origin)
		for column := range slices.Chunk(numbers, stride) {
			c := table.Column{Kind: table.Number, Numbers: column[:rows], Missing: slices.Clone(missing)}
			dst.Columns = append(dst.Columns, c)
		}
	}
	return nil
}

// transpose copies the elements of vectors, from origin.element on, to columns that are stride apart. It returns
// Column.Missing for them: an empty list, or a text such as NA, is missing too.
func (t *listTable) transpose(dst []float64, stride int, cells *table.Column, origin elementOrigin) (missing []bool) {
	isList := t.Source.Schema().Fields[origin.field].List.HasNumbers()
	for row := range t.read.Rows {
		vector := []float64(nil)
		err := error(nil)
		switch {
		case cells.IsMissing(row):
		case !isList && cells.Kind == table.Text:
			vector, err = cell.AppendVector(nil, cells.Cell(row))
		case !isList:
			vector = badVector(1, origin.length)
		default:
			vector = columnar.Numbers(cells.Cell(row))
		}
		if err != nil {
			vector = badVector(0, origin.length)
		} else if len(vector) == 0 {
			vector = make([]float64, origin.length)
			missing = buffer.Resize(missing, t.read.Rows)
			missing[row] = true
		} else if len(vector) != origin.length {
			vector = badVector(len(vector), origin.length)
		}
		for k, x := range vector[origin.element:][:len(dst)/stride] {
			dst[k*stride+row] = x
		}
	}
	return missing
}

// badLengthNaN is the upper half of a NaN whose lower half is the length of a faulty vector. Decoded splits have no bad
// rows, but as cells these pass through filters, caches and other trainers, and count in the data hash.
const badLengthNaN = 0x7FFA_BAD1

// errMalformedString stands for any error of cell.AppendVector, since a badVector cannot say which it was.
var errMalformedString = errors.New("give a list of numbers, or (size,[indices],[values]) with a value for each " +

	"index and distinct indices below the size")

// badVector returns the elements that stand for a vector of the wrong length, which is 0 for a malformed string.
func badVector(length, want int) []float64 {
	return slices.Repeat([]float64{math.Float64frombits(badLengthNaN<<32 | uint64(length))}, want)
}

// MarkBad marks the rows of a batch that have a badVector. name gives the name of a column, and length that of a
// vector.
func MarkBad(b *table.Batch, name func(column int) string, length func(vector string) int) {
	for i, last := 0, ""; i < len(b.Columns); i++ {
		c := &b.Columns[i]
		vector := table.VectorOf(name(i))
		if vector == last || length(vector) == 0 || c.Kind != table.Number { // one element tells for all
			continue
		}
		last = vector
		c.Expand()
		for row, x := range c.Numbers {
			if bits := math.Float64bits(x); bits == badLengthNaN<<32 {
				b.Bad.Mark(row, "number", table.WhyNoVector(vector, errMalformedString))
			} else if bits>>32 == badLengthNaN {
				b.Bad.Mark(row, table.BadLength, table.WhyBadLength(vector, int(uint32(bits)), length(vector)))
			}
		}
	}
}
