package columnar

import (
	"bytes"
	"io"

	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/format"

	"parley/internal/rows/table"
)

// maxRowValues bounds the values in one row, since a few run-length encoded bytes of a corrupt page can claim any
// number.
const maxRowValues = 1 << 26

// listLevels returns the repeated node and the element of a list. A standard list has three levels. Older writers
// repeat the element itself, with or without a group around it. For a column that is not nested, both are the column.
func listLevels(c *schemaNode) (repeated, element *schemaNode) {
	if c.repeated() || len(c.children) != 1 {
		return c, c
	}
	repeated = c.children[0]
	if len(repeated.children) != 1 {
		return repeated, repeated
	}
	return repeated, repeated.children[0]
}

// parquetListKind returns Field.List for a column other than Spark's vectors.
func parquetListKind(c *schemaNode) ListKind {
	repeated, e := listLevels(c)
	if e != c && !repeated.repeated() || !e.isLeaf() || e.repeat > 1 {
		return 0
	}
	_, isNull := e.LogicalType.Value.(*format.NullType)
	switch kind, values := leafType(e.SchemaElement); {
	case isNull:
		return NullLists
	case values == nil || e.repeat == 0:
	case kind == table.Number:
		return NumberLists
	case e.Type.V == format.ByteArray && plain(e.SchemaElement) && !maybeBytes(e):
		return StringLists
	}
	return 0
}

// listReader reads a list column of a row group, one list per row. A list may continue on the next page.
type listReader struct {
	pages    *pageReader
	kind     ListKind // 0 if the elements are not needed
	values   func(parquetValues) valueAccessors
	some     int          // the lowest definition level of a non-empty list
	elements columnCursor // over the current page, with a cell for each of its levels
}

// openList returns a reader of a list node. An optional value that is no list is read as a list of at most one element.
func (s *parquetSource) openList(field Field, list *schemaNode) (listFunc, error) {
	repeated, element := listLevels(list)
	p, err := s.pages(field.Name, element)
	_, values := leafType(element.SchemaElement)
	return (&listReader{pages: p, kind: field.List, values: values, some: int(repeated.define)}).next, err
}

// openTypes is openList for File.ShowTypes. The levels of any leaf tell in which rows a column is null. Since its
// values are not needed, a page that cannot be decoded is no error.
func (s *parquetSource) openTypes(field Field, c *schemaNode) (listFunc, error) {
	leaf := c
	for len(leaf.children) > 0 {
		leaf = leaf.children[0]
	}
	p, err := s.pages(field.Name, leaf)
	none := func(parquetValues) valueAccessors { return valueAccessors{} }
	l := &listReader{pages: p, values: none, some: int(c.define) + 1 - int(c.repeat)} // a repeated field is never null
	return func(dst []byte) ([]byte, bool, error) {
		_, null, _ := l.next(nil)
		return append(dst, field.Type...), null, s.f.in.err
	}, err
}

// next is a listFunc.
func (l *listReader) next(dst []byte) (cell []byte, null bool, err error) {
	c, page := &l.elements, &l.pages.page
	for length := 0; length <= maxRowValues; {
		if err := l.load(); err == io.EOF && length > 0 {
			return dst, null, nil
		} else if err != nil {
			return dst, null, unexpected(err)
		}
		if starts := page.repeat[c.first] == 0; starts && length > 0 {
			return dst, null, nil
		} else if !starts && length == 0 {
			return dst, null, corruptf("a list continues a row that has not begun")
		}
		n := 1 + bytes.IndexByte(page.repeat[c.first+1:], 0)
		if n == 0 {
			n = c.left()
		}
		if level := int(page.define[c.first]); level < l.some {
			null = level < l.some-1 // the level some-1 means an empty list
		} else if l.kind != 0 {
			dst = c.appendElements(dst, n, l.kind)
		}
		c.first += n
		length += n
	}
	return dst, null, corruptf("a row has more than %d values", maxRowValues)
}

// load advances to the next page that is not empty, if the current one has been read.
func (l *listReader) load() error {
	for l.elements.left() == 0 {
		page, err := l.pages.next()
		if err != nil {
			return err
		}
		if l.pages.column.repeat == 0 {
			page.repeat = make([]byte, page.cells)
		}
		if len(page.repeat) != page.cells || len(page.define) != page.cells {
			return corruptf("a page has %d repetition and %d definition levels", len(page.repeat), len(page.define))
		}
		index := page.index(&l.pages.index, l.pages.column.define)
		l.elements = columnCursor{vector: cellVector{rows: page.cells, index: index, values: l.values(page.values)}}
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
