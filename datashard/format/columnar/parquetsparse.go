package columnar

import (
	"io"

	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/format"

	"parley/internal/rows/batch"
)

// listReaders reads the list columns indices and values of a sparse file, within one row group.
type listReaders struct {
	indices *listReader[uint32]
	values  *listReader[float32]
}

func (s *parquetSource) openLists() error {
	if s.lists != nil {
		return nil
	}
	at := s.f.layout
	indices, err := openList(s, "indices", s.columns[at.indices].schemaNode, func(v parquetValues) []uint32 { return v.Uint32() })
	if err != nil {
		return err
	}
	values, err := openList(s, "values", s.columns[at.values].schemaNode, func(v parquetValues) []float32 { return v.Float() })
	if err != nil {
		return err
	}
	s.lists = &listReaders{indices, values}
	return nil
}

func (s *parquetSource) sparse(dst *batch.CSR) error {
	if err := s.load(); err != nil {
		return err
	}
	if s.wide != nil {
		return s.wideRows(dst)
	}
	if err := s.openLists(); err != nil {
		return err
	}
	var r sparseRow
	for ; s.row < s.rows && !full(dst); s.row++ {
		if null, err := s.sparseRow(&r); err != nil {
			return err
		} else if null {
			return s.f.invalid(s.f.next+int64(dst.Rows()), "%s", misfitNull)
		}
		if err := s.f.add(dst, r); err != nil {
			return err
		}
	}
	return nil
}

// sparseRow reads the next row into r. null reports that one of its fields or list elements is null.
func (s *parquetSource) sparseRow(r *sparseRow) (null bool, err error) {
	at := s.f.layout
	for _, x := range []struct {
		column int
		v      *float32
	}{{at.label, &r.label}, {at.weight, &r.weight}, {at.exposure, &r.exposure}} {
		if *x.v = 1; x.column < 0 {
			continue
		}
		c, err := s.cursor(x.column)
		if err != nil {
			return false, err
		}
		value := c.vector.at(c.first)
		if value < 0 {
			return true, nil
		}
		v, _ := c.vector.values.number(value)
		*x.v = float32(v)
	}
	indices, null1, err := s.lists.indices.next(r.indices[:0])
	if err != nil {
		return false, err
	}
	values, null2, err := s.lists.values.next(r.values[:0])
	r.indices, r.values = indices, values
	return null1 || null2, err
}

// maxRowValues bounds the values in one row, since a few run-length encoded bytes of a corrupt page can claim any
// number.
const maxRowValues = 1 << 26

// listElement is an element type that lists may have.
type listElement interface {
	uint32 | float32 | int32 | float64
}

// listReader reads a list column, one list per row. A list may continue on the next page.
type listReader[T listElement] struct {
	pages      *pageReader
	typed      func(parquetValues) []T
	full       byte // the definition level of a non-null element
	some       byte // the lowest definition level of a non-empty list
	repeat     []byte
	define     []byte
	at         int // the next position in repeat and define
	values     []T
	dictionary []int32 // nil: value i of the page is values[i]
	value      int     // next value of the page
}

// openList returns a reader of a list node with Parquet's standard three-level structure. column names the top-level
// column, for errors.
func openList[T listElement](s *parquetSource, column string, list *schemaNode, typed func(parquetValues) []T) (*listReader[T], error) {
	element := list.children[0].children[0]
	p, err := s.pages(column, element)
	if err != nil {
		return nil, err
	}
	return &listReader[T]{pages: p, typed: typed, some: list.children[0].define, full: element.define}, nil
}

// next appends the next list to dst. null reports that the list or one of its elements is null.
func (l *listReader[T]) next(dst []T) (list []T, null bool, err error) {
	for first := true; ; first = false {
		if l.at == len(l.repeat) {
			if err := l.load(); err == io.EOF && !first {
				return dst, null, nil
			} else if err != nil {
				return dst, null, unexpected(err)
			}
		}
		if starts := l.repeat[l.at] == 0; starts != first {
			if first {
				return dst, null, corruptf("a list continues a row that has not begun")
			}
			return dst, null, nil
		}
		switch level := l.define[l.at]; {
		case level == l.full:
			dst = append(dst, l.nextValue())
		case level != l.some-1: // the level some-1 means an empty list
			null = true
		}
		if l.at++; len(dst) > maxRowValues {
			return dst, null, corruptf("a row has more than %d values", maxRowValues)
		}
	}
}

// nextValue returns the next value of the page.
func (l *listReader[T]) nextValue() T {
	at := l.value
	l.value++
	if l.dictionary != nil {
		at = int(l.dictionary[at])
	}
	return l.values[at]
}

// load advances to the next page that is not empty.
func (l *listReader[T]) load() error {
	for l.at == len(l.repeat) {
		page, err := l.pages.next()
		if err != nil {
			return err
		}
		l.repeat, l.define, l.at, l.value = page.repeat, page.define, 0, 0
		if len(l.repeat) != page.cells || len(l.define) != page.cells {
			return corruptf("a page has %d repetition and %d definition levels", len(l.repeat), len(l.define))
		}
		l.dictionary, l.values = page.places, l.typed(page.values)
	}
	return nil
}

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
