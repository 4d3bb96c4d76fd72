package columnar

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"parley/internal/rows/table"
)

// arrowListKind returns Field.List for a type.
func arrowListKind(t arrow.DataType) ListKind {
	switch t := t.(type) {
	case arrow.ExtensionType: // such as a tensor of a fixed shape
		return arrowListKind(t.StorageType())
	case *arrow.NullType:
		return NullLists
	case arrow.ListLikeType:
		if kind, _ := arrowKind(t.Elem()); kind == table.Number {
			return NumberLists
		}
		switch t.Elem().ID() {
		case arrow.STRING, arrow.LARGE_STRING, arrow.STRING_VIEW, arrow.DICTIONARY:
			return StringLists
		case arrow.NULL:
			return NullLists
		}
	}
	return 0
}

// hasIntegerElements returns Field.IntegerElements for a type.
func hasIntegerElements(t arrow.DataType) bool {
	if e, ok := t.(arrow.ExtensionType); ok {
		t = e.StorageType()
	}
	list, ok := t.(arrow.ListLikeType)
	return ok && isInteger(list.Elem().String())
}

// arrowLists returns a cursor over an array of lists.
func arrowLists(a arrow.Array, kind ListKind) *listCursor {
	if e, ok := a.(array.ExtensionArray); ok {
		a = e.Storage()
	}
	lists, c := a.(array.ListLike), new(listCursor)
	elements := columnCursor{vector: arrowVector(lists.ListValues())}
	if kind.HasNumbers() { // growing by appending would copy the numbers several times
		c.cells = make([]byte, 0, 8*min(maxValues, elements.vector.rows/max(1, a.Len()/listRows)))
	}
	c.next = func(dst []byte) ([]byte, bool, error) {
		if lists.IsNull(int(c.end)) {
			return dst, true, nil
		}
		start, end := lists.ValueOffsets(int(c.end))
		if start < 0 || end < start || end > min(int64(elements.vector.rows), start+maxRowValues) {
			return nil, false, corruptf("a list has the elements %d to %d of %d", start, end, elements.vector.rows)
		}
		elements.first = int(start)
		return elements.appendElements(dst, int(end-start), kind), false, nil
	}
	return c
}
