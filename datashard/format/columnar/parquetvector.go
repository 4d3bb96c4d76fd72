package columnar

import (
	"errors"
	"fmt"
	"io"

	"github.com/parquet-go/parquet-go/format"

	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// Spark ML stores a feature vector as a struct of type, size, indices and values; a dense vector has only values. Each
// element becomes a column, NAME.0, NAME.1, …, unless there are more than maxVectorElements. A file that has only a
// label and such a wide vector is read as sparse rows.

const maxVectorElements = 4096

// sparkVectorReader reads a column of Spark ML vectors, some rows at a time.
type sparkVectorReader struct {
	*schemaNode
	name  string
	width int // the length of every vector

	indices *listReader[int32] // nil while no row group is open
	values  *listReader[float64]
	first   int64     // the first row in cells, counted within the row group
	rows    int       // the number of rows in cells
	cells   []float64 // row by row
	index   []int32   // marks null rows, like cellVector.index
	row     []float64 // the values of the vector read last; at has their indices
	at      []int32
}

// isVector reports whether a column is one of Spark's vectors.
func isVector(c *schemaNode) bool {
	if c.isLeaf() || c.repeated() || len(c.children) != 4 {
		return false
	}
	for i, name := range []string{"type", "size", "indices", "values"} {
		if c.children[i].Name != name {
			return false
		}
	}
	return isListOf(c.children[2], format.Int32) && isListOf(c.children[3], format.Double)
}

// isListOf reports whether a column is a standard three-level list whose elements have the given physical type.
func isListOf(c *schemaNode, kind format.Type) bool {
	if c.isLeaf() || c.repeated() || len(c.children) != 1 || !c.children[0].repeated() || len(c.children[0].children) != 1 {
		return false
	}
	e := c.children[0].children[0]
	return e.isLeaf() && !e.repeated() && e.Type.V == kind
}

// addVector adds the columns of a vector.
func (s *parquetSource) addVector(c *schemaNode) error {
	v := &sparkVectorReader{schemaNode: c, name: c.Name}
	var err error
	for s.group = 0; s.group < len(s.meta.RowGroups) && v.width == 0 && err == nil; s.group++ {
		if s.meta.RowGroups[s.group].NumRows > 0 {
			err = v.measure(s)
		}
	}
	s.group = -1
	switch {
	case s.f.in.err != nil:
		return err
	case err != nil: // a damaged column is only an error if it is used
		s.addField(Field{Name: c.Name, Type: "damaged vector", Unsupported: true}, parquetColumn{schemaNode: c})
		return nil
	case v.width > maxVectorElements:
		s.wide = append(s.wide, v)
		s.addField(Field{Name: c.Name, Type: fmt.Sprintf("vector of %d numbers", v.width), Unsupported: true}, parquetColumn{schemaNode: c})
		return nil
	}
	for i := range v.width {
		s.addField(Field{Name: fmt.Sprintf("%s.%d", c.Name, i), Kind: table.Number, Type: "vector", Vector: true}, parquetColumn{schemaNode: c, vectors: v, element: i})
	}
	return nil
}

// measure sets v.width from the current row group: to the size of a sparse vector, or the length of a dense one.
func (v *sparkVectorReader) measure(s *parquetSource) error {
	sizes, err := s.pages(v.name, v.children[1])
	if err != nil {
		return err
	}
	defer sizes.close()
	for {
		page, err := sizes.next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		// The values are those of the page or of its dictionary, and either gives a size.
		if there := page.values.Int32(); len(there) > 0 && there[0] > 0 {
			v.width = int(there[0])
			return nil
		}
	}
	if err := v.open(s); err != nil {
		return err
	}
	defer v.close()
	for range s.meta.RowGroups[s.group].NumRows {
		if null, _, err := v.next(); err != nil || !null {
			v.width = len(v.row)
			return err
		}
	}
	return nil
}

func (v *sparkVectorReader) open(s *parquetSource) (err error) {
	v.first, v.rows = 0, 0
	if v.indices, err = openList(s, v.name, v.children[2], func(v parquetValues) []int32 { return v.Int32() }); err != nil {
		return err
	}
	v.values, err = openList(s, v.name, v.children[3], func(v parquetValues) []float64 { return v.Double() })
	return err
}

func (v *sparkVectorReader) close() {
	if v.indices != nil {
		v.indices.pages.close()
	}
	if v.values != nil {
		v.values.pages.close()
	}
	v.indices, v.values = nil, nil
}

// next reads the next vector: v.row has its values, and v.at their indices if it is sparse.
func (v *sparkVectorReader) next() (null, sparse bool, err error) {
	dense := false
	if v.at, dense, err = v.indices.next(v.at[:0]); err != nil {
		return false, false, err
	}
	if v.row, null, err = v.values.next(v.row[:0]); err != nil {
		return false, false, err
	}
	if !null && !dense && len(v.at) != len(v.row) {
		return false, false, corruptf("a vector has %d indices and %d values", len(v.at), len(v.row))
	}
	return null, !dense, nil
}

// cursor returns a cursor over one element of the vectors, positioned at the source's current row.
func (v *sparkVectorReader) cursor(s *parquetSource, element int) (*columnCursor, error) {
	if v.indices == nil {
		if err := v.open(s); err != nil {
			return nil, err
		}
	}
	for s.row >= v.first+int64(v.rows) {
		if err := v.load(int(min(int64(min(maxRows, max(1, maxValues/v.width))), s.rows-v.first-int64(v.rows)))); err != nil {
			return nil, err
		}
	}
	cells, width := v.cells, v.width
	return &columnCursor{first: int(s.row - v.first), vector: cellVector{rows: v.rows, index: v.index, values: valueAccessors{
		number: func(i int) (float64, bool) { return cells[i*width+element], true },
	}}}, nil
}

// load reads the cells of the next rows.
func (v *sparkVectorReader) load(rows int) error {
	v.first, v.rows = v.first+int64(v.rows), rows
	v.cells, v.index = make([]float64, rows*v.width), make([]int32, rows)
	for i := range rows {
		null, sparse, err := v.next()
		if err != nil {
			return err
		}
		v.index[i] = int32(i)
		cells := v.cells[i*v.width:][:v.width]
		switch {
		case null:
			v.index[i] = -1
		case sparse:
			for k, at := range v.at {
				cells[at] = v.row[k]
			}
		case len(v.row) != v.width:
			return corruptf("a vector of %d numbers, where others have %d", len(v.row), v.width)
		default:
			copy(cells, v.row)
		}
	}
	return nil
}

// finishWide marks the file as sparse if it has just two columns: a numeric label, and a vector with more than
// maxVectorElements elements.
func (s *parquetSource) finishWide() {
	fields := s.f.schema.Fields
	if len(s.wide) != 1 || len(fields) != 2 {
		s.wide = nil
		return
	}
	label := 0
	if fields[0].Unsupported {
		label = 1
	}
	if fields[label].Kind != table.Number {
		s.wide = nil
		return
	}
	s.f.layout = sparseColumns{label: label, weight: -1, exposure: -1, indices: 1 - label, values: 1 - label}
	s.f.schema.Sparse, s.f.schema.ZeroBased, s.f.schema.Columns = true, true, int64(s.wide[0].width)
}

// wideRows implements rowSource.sparse for a file of a label and a wide Spark vector.
func (s *parquetSource) wideRows(dst *batch.CSR) error {
	v := s.wide[0]
	if v.indices == nil {
		if err := v.open(s); err != nil {
			return err
		}
	}
	var r sparseRow
	for ; s.row < s.rows && !full(dst); s.row++ {
		label, err := s.cursor(s.f.layout.label)
		if err != nil {
			return err
		}
		null, sparse, err := v.next()
		if err != nil {
			return err
		}
		at := label.vector.at(label.first)
		if null || at < 0 {
			return s.f.invalid(s.f.next+int64(dst.Rows()), "%s", misfitNull)
		}
		y, _ := label.vector.values.number(at)
		r = sparseRow{label: float32(y), exact: y, weight: 1, exposure: 1, indices: r.indices[:0], values: r.values[:0]}
		for i, x := range v.row {
			if x == 0 {
				continue
			}
			if sparse {
				i = int(v.at[i])
			}
			r.indices, r.values = append(r.indices, uint32(i)), append(r.values, float32(x))
		}
		if err := s.f.add(dst, r); err != nil {
			return err
		}
	}
	return nil
}
