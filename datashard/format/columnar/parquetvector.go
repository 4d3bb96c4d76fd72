package columnar

import (
	"fmt"
	"slices"

	"github.com/parquet-go/parquet-go/format"

	"parley/internal/rows/table"
)

// Spark ML stores a feature vector as a struct of type, size, indices and values; a dense vector has only values. It is
// read like a list of numbers, unless it has more than maxVectorElements. A file that has only a label and such a wide
// vector is read as sparse rows.

const maxVectorElements = 4096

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
	case length > maxVectorElements:
		field.Type, s.wide = fmt.Sprintf("vector of %d numbers", length), append(s.wide, length)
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
	if len(indices) != len(values) || length > 4*maxVectorElements { // a sparse vector can claim any length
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
// maxVectorElements elements.
func (s *parquetSource) finishWide() {
	fields := s.f.schema.Fields
	label := slices.IndexFunc(fields, func(f Field) bool { return f.Kind == table.Number })
	if len(s.wide) != 1 || len(fields) != 2 || label < 0 {
		return
	}
	for _, list := range s.columns[1-label].children[2:] {
		s.addField(Field{Name: fields[1-label].Name, Unsupported: true, List: NumberLists}, parquetColumn{schemaNode: list})
	}
	s.f.layout = sparseColumns{label: label, weight: -1, exposure: -1, indices: 2, values: 3, exact: true, spark: true}
	s.f.schema.Sparse, s.f.schema.ZeroBased, s.f.schema.Columns = true, true, int64(s.wide[0])
}
