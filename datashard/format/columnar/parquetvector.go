package columnar

import (
	"fmt"
	"slices"

	"github.com/parquet-go/parquet-go/format"

	"parley/internal/rows/table"
)

// Spark ML stores a feature vector as a struct of type, size, indices and values; a dense vector has only values. It is
// read like a list of numbers, unless it has more than MaxVectorElements. Such wide vectors can be read as sparse rows.

// MaxVectorElements is the length of the longest of Spark's vectors that gets a column for each element.
const MaxVectorElements = 4096

// vectorReader reads Spark's vectors within one row group. Its arrays are for size, indices and values.
type vectorReader struct {
	lists [3]listFunc
	cells [3][]byte // of the current row
	null  [3]bool
}

// isVector reports whether a column is one of Spark's vectors.
func isVector(c *schemaNode) bool {
	isNamed := func(child *schemaNode, name string) bool { return child.Name == name }
	return !c.repeated() && slices.EqualFunc(c.children, []string{"type", "size", "indices", "values"}, isNamed) &&
		isListOf(c.children[2], format.Int32) && isListOf(c.children[3], format.Double)
}

// isListOf reports whether a column is a standard three-level list whose elements have the given physical type.
func isListOf(c *schemaNode, kind format.Type) bool {
	repeated, e := listLevels(c)
	return e != repeated && repeated.repeated() && e.isLeaf() && !e.repeated() && e.Type.V == kind
}

// describeVectors completes the field of a column of Spark's vectors.
func (s *parquetSource) describeVectors(field *Field, c *schemaNode) error {
	var length int
	var err error
	for s.group = 0; s.group < len(s.meta.RowGroups) && length == 0 && err == nil; s.group++ {
		if s.meta.RowGroups[s.group].NumRows > 0 {
			length, err = s.firstLength(c)
		}
	}
	s.group = -1
	switch {
	case s.f.in.err != nil:
		return err
	case err != nil: // a damaged column is only an error if it is used
		field.Type = "damaged vector"
	case length > MaxVectorElements:
		field.Type, field.Width = fmt.Sprintf("vector of %d numbers", length), length
	default:
		field.Type, field.List = "vector", SparkVectors
	}
	return nil
}

// firstLength returns the length of the first vector in the current row group, or 0 if all are null.
func (s *parquetSource) firstLength(c *schemaNode) (length int, err error) {
	defer s.close()
	r, err := s.newVectorReader(c)
	for left := s.meta.RowGroups[s.group].NumRows; left > 0 && length == 0 && err == nil; left-- {
		length, err = r.read()
	}
	return length, err
}

func (s *parquetSource) newVectorReader(c *schemaNode) (r *vectorReader, err error) {
	r = new(vectorReader)
	for i := 0; i < len(r.lists) && err == nil; i++ {
		r.lists[i], err = s.openList(Field{Name: c.Name, List: NumberLists}, c.children[1+i])
	}
	return r, err
}

// openVectors is openList for a column of Spark's vectors.
func (s *parquetSource) openVectors(_ Field, c *schemaNode) (listFunc, error) {
	r, err := s.newVectorReader(c)
	return r.next, err
}

// read moves to the next row, and returns the length of its vector.
func (r *vectorReader) read() (length int, err error) {
	for i := 0; i < len(r.lists) && err == nil; i++ {
		r.cells[i], r.null[i], err = r.lists[i](r.cells[i][:0])
	}
	if size, dense := Numbers(r.cells[0]), r.null[1]; !dense && len(size) > 0 {
		return int(size[0]), err
	}
	return len(Numbers(r.cells[2])), err
}

// next is a listFunc.
func (r *vectorReader) next(dst []byte) (cell []byte, null bool, err error) {
	length, err := r.read()
	if dense := r.null[1]; err != nil || dense || r.null[2] {
		return append(dst, r.cells[2]...), r.null[2], err
	}
	indices, values := Numbers(r.cells[1]), Numbers(r.cells[2])
	if len(indices) != len(values) || length > 4*MaxVectorElements { // a sparse vector can claim any length
		return nil, false, corruptf("a vector of length %d has %d indices and %d values", length, len(indices), len(values))
	}
	dst, numbers := growNumbers(dst, length)
	clear(numbers)
	for i, at := range indices {
		numbers[int(at)] = values[i]
	}
	return dst, false, nil
}

// finishWide marks the file as sparse if it has just two columns: a numeric label, and a vector with more than
// MaxVectorElements elements.
func (f *File) finishWide() {
	fields := f.schema.Fields
	label := slices.IndexFunc(fields, func(f Field) bool { return f.Kind == table.Number })
	if len(fields) == 2 && label >= 0 && fields[1-label].Width > 0 {
		f.ReadWide(fields[1-label].Name, fields[label].Name, nil)
	}
}

// ReadWide makes the file sparse: its rows are the vectors of a column that has a Field.Width. Without the name of a
// label, all labels are 0. NextSparse also reads the columns keep, for Kept, and fails if one of these is not there.
func (f *File) ReadWide(vector, label string, keep []string) {
	s, fields := f.src.(*parquetSource), f.schema.Fields
	at := f.position(vector)
	for _, list := range s.columns[at].children[2:] {
		s.addField(Field{Name: vector, Unsupported: true, List: NumberLists}, parquetColumn{schemaNode: list})
	}
	f.layout = sparseColumns{label: f.position(label), weight: -1, exposure: -1, indices: len(fields),
		values: len(fields) + 1, exact: label != "", spark: true, labelName: label, keep: keep}
	f.schema.Sparse, f.schema.ZeroBased, f.schema.Columns = true, true, int64(fields[at].Width)
}

// position returns that of a field, or -1.
func (f *File) position(name string) int {
	return slices.IndexFunc(f.schema.Fields, func(f Field) bool { return f.Name == name })
}

// Kept returns the cells that the last NextSparse batch has in the columns that were given to ReadWide.
func (f *File) Kept() []table.Column {
	return f.cells.Columns[len(f.cells.Columns)-len(f.layout.keep):]
}
