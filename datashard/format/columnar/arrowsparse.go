package columnar

import (
	"github.com/apache/arrow-go/v18/arrow/array"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/rows/batch"
)

// nextSparse appends the next rows of the record batch to dst, which is empty. The lists already have the layout of
// sparse rows, so they are copied without becoming cells first.
func (s *arrowSource) nextSparse(dst *batch.CSR) error {
	left, err := s.left()
	if err != nil {
		return err
	}
	f := s.f
	values := s.batch.Column(f.layout.values).(array.ListLike)
	// The batches are short enough to stay in the processor's cache.
	const batchValues = 1 << 15
	rows := min(left, max(1, batchValues/(1+values.ListValues().Len()/values.Len())))
	scalars := func(column, row int) (float64, bool) {
		cells := s.batch.Column(column)
		if doubles, ok := cells.(*array.Float64); ok {
			return doubles.Value(s.at + row), cells.IsValid(s.at + row)
		}
		return float64(cells.(*array.Float32).Value(s.at + row)), cells.IsValid(s.at + row)
	}
	valueLists := newArrowLists[float32](values)
	var indexLists arrowNumberLists[uint32]
	if f.layout.indices >= 0 {
		indexLists = newArrowLists[uint32](s.batch.Column(f.layout.indices).(array.ListLike))
	}
	for row := range rows {
		if err := f.addScalars(dst, row, scalars); err != nil {
			return err
		}
		x, valid := valueLists.at(s.at + row)
		switch {
		case !valid:
			err = f.invalid(f.next+int64(row), "%s", misfitNull)
		case f.layout.indices < 0:
			err = f.addDense(dst, f.next+int64(row), x)
		default:
			err = f.addListed(dst, f.next+int64(row), &indexLists, s.at+row, x)
		}
		if err != nil {
			return err
		}
	}
	s.advance(rows)
	f.next += int64(rows)
	return nil
}

// addDense checks and appends the nonzeros of a row that has a value for each column.
func (f *File) addDense(dst *batch.CSR, row int64, values []float32) error {
	if !linalg.Finite(values) || int64(len(values)) > f.schema.Columns { // the general way words the error
		indices := buffer.Map(buffer.Sequence[uint32](len(values)), func(i uint32) float64 { return float64(i + f.base()) })
		return f.addColumns(dst, row, indices, linalg.Doubles(values))
	}
	dst.AppendDense(values)
	return nil
}

// addListed checks and appends the nonzeros of a row, whose indices are list i.
func (f *File) addListed(dst *batch.CSR, row int64, lists *arrowNumberLists[uint32], i int, values []float32) error {
	indices, valid := lists.at(i)
	if !valid {
		return f.invalid(row, "%s", misfitNull)
	}
	n, base := len(indices), f.base()
	usual := n > 0 && n == len(values) && linalg.Ascending(indices) && linalg.Finite(values) &&
		indices[0] >= base && (f.schema.Columns == 0 || int64(indices[n-1]-base) < f.schema.Columns)
	if !usual { // the general way also words the errors
		wide := append([]float64{}, buffer.Map(indices, func(index uint32) float64 { return float64(index) })...)
		return f.addColumns(dst, row, wide, linalg.Doubles(values))
	}
	dst.Values = append(dst.Values, values...)
	dst.Columns = append(dst.Columns, indices...)
	if base != 0 {
		added := dst.Columns[len(dst.Columns)-n:]
		for k := range added {
			added[k] -= base
		}
	}
	dst.Offsets = append(dst.Offsets, uint32(len(dst.Columns)))
	return nil
}

// arrowNumberLists gives access to the memory of a column of lists.
type arrowNumberLists[T uint32 | float32] struct {
	lists    array.ListLike
	elements []T
	hasNulls bool // among the lists or their elements
}

func newArrowLists[T uint32 | float32](lists array.ListLike) arrowNumberLists[T] {
	elements := lists.ListValues()
	return arrowNumberLists[T]{lists: lists, elements: elements.(interface{ Values() []T }).Values(),
		hasNulls: lists.NullN() > 0 || elements.NullN() > 0}
}

// at returns list i. It is false if that or one of its elements is null. Like the Arrow library, it panics if the
// file is corrupt.
func (l *arrowNumberLists[T]) at(i int) ([]T, bool) {
	if l.hasNulls && l.lists.IsNull(i) {
		return nil, false
	}
	start, end := l.lists.ValueOffsets(i)
	if start < 0 || end < start || end > min(int64(len(l.elements)), start+maxRowValues) {
		panic(corruptf("a list has the elements %d to %d of %d", start, end, len(l.elements)))
	}
	for k := start; l.hasNulls && k < end; k++ {
		if l.lists.ListValues().IsNull(int(k)) {
			return nil, false
		}
	}
	return l.elements[start:end], true
}
