package columnar

import (
	"io"
	"strings"

	"github.com/parquet-go/parquet-go/encoding"
)

// EachRecord calls do with the records of a Parquet file in order, as nested values: bool, int64, float64, string (also
// for binary data), []any for lists, map[string]any for structs and string-keyed maps, and nil for null. Only the
// fields in paths are read, with everything nested in them. A path is a dotted name such as "add.path". Paths that the
// file lacks are ignored, and do is never called if it lacks all. name is for messages. The errors are those of
// OpenParquet and of do.
func EachRecord(r io.ReaderAt, size int64, name string, paths []string, do func(record map[string]any) error) error {
	f, err := OpenPart(r, size, name)
	if err != nil {
		return err
	}
	s := f.src.(*parquetSource)
	for s.group = range s.meta.RowGroups {
		var group *recordField
		err := f.guard(func() (err error) {
			group, err = s.part(s.root, "", paths)
			return err
		})
		if err != nil {
			return err
		}
		if len(group.parts) == 0 {
			continue // the file has none of the requested fields
		}
		for range s.meta.RowGroups[s.group].NumRows {
			var record map[string]any
			err := f.guard(func() (err error) {
				record, err = group.fields()
				return err
			})
			if err != nil {
				return f.explain(unexpected(err))
			}
			if err := do(record); err != nil {
				return err
			}
		}
		s.close()
	}
	return nil
}

// recordField is a field of nested records that is being read: a leaf, or a group of fields.
type recordField struct {
	*schemaNode
	parts []*recordField
	leaf  *leafReader // nil for a group
	first *leafReader // its first leaf, whose levels also describe the group
}

// part opens the wanted leaves of a node, and returns nil if there are none.
func (s *parquetSource) part(n *schemaNode, path string, paths []string) (*recordField, error) {
	p := &recordField{schemaNode: n}
	if n.isLeaf() {
		for _, want := range paths {
			if path == want || strings.HasPrefix(path, want+".") {
				pages, err := s.pages(path, n)
				if err != nil {
					return nil, err
				}
				p.leaf = &leafReader{pages: pages, full: n.define}
				p.first = p.leaf
				return p, nil
			}
		}
		return nil, nil
	}
	for _, child := range n.children {
		below := child.Name
		if path != "" {
			below = path + "." + below
		}
		c, err := s.part(child, below, paths)
		if err != nil {
			return nil, err
		}
		if c != nil {
			p.parts = append(p.parts, c)
		}
	}
	if len(p.parts) == 0 && path != "" {
		return nil, nil
	}
	if len(p.parts) > 0 {
		p.first = p.parts[0].first
	}
	return p, nil
}

// fields reads the next value of each requested field of a group.
func (p *recordField) fields() (map[string]any, error) {
	record := make(map[string]any, len(p.parts))
	for _, below := range p.parts {
		var err error
		if below.repeated() {
			record[below.Name], err = below.items()
		} else {
			record[below.Name], err = below.value()
		}
		if err != nil {
			return nil, err
		}
	}
	return record, nil
}

// value reads the next value.
func (p *recordField) value() (any, error) {
	if p.leaf != nil {
		return p.leaf.nextEntry()
	}
	if _, define, err := p.first.peek(); err != nil {
		return nil, err
	} else if define < p.define {
		return nil, p.skip()
	}
	record, err := p.fields()
	if err != nil || len(p.children) != 1 || !p.children[0].repeated() {
		return record, err
	}
	return simple(record[p.children[0].Name].([]any), len(p.children[0].children)), nil
}

// simple converts the repeated groups of a Parquet list or map to a plain slice or map, dropping wrapper names such as
// element, key and value. parts is the number of fields in a group: 2 for a map.
func simple(items []any, parts int) any {
	pairs := make(map[string]any, len(items))
	for i, item := range items {
		inner, _ := item.(map[string]any)
		if key, ok := inner["key"].(string); ok && parts == 2 {
			pairs[key] = inner["value"]
			continue
		}
		for _, only := range inner {
			items[i] = only
		}
	}
	if parts == 2 {
		return pairs
	}
	return items
}

// items reads the next list of values of a repeated field.
func (p *recordField) items() ([]any, error) {
	if _, define, err := p.first.peek(); err != nil {
		return nil, err
	} else if define < p.define {
		return nil, p.skip()
	}
	var items []any
	for {
		item, err := p.value()
		if err != nil {
			return nil, err
		}
		items = append(items, item)
		if len(items) > maxRowValues {
			return nil, corruptf("a row has more than %d values", maxRowValues)
		}
		if repeat, _, err := p.first.peek(); err != nil && err != io.EOF {
			return nil, err
		} else if err == io.EOF || repeat < p.repeat {
			return items, nil
		}
	}
}

// skip consumes a null or empty field, for which each leaf below it has one placeholder entry.
func (p *recordField) skip() error {
	if p.leaf != nil {
		_, err := p.leaf.nextEntry()
		return err
	}
	for _, below := range p.parts {
		if err := below.skip(); err != nil {
			return err
		}
	}
	return nil
}

// leafReader reads the values of a leaf with their levels, one by one.
type leafReader struct {
	pages *pageReader
	full  byte // the definition level of a non-null value
	page  *dataPage
	at    int // the index of the page's next entry, counting nulls
	value int // the index of its next non-null value
	cells func(i int) any
}

// peek returns the levels of the next entry.
func (l *leafReader) peek() (repeat, define byte, err error) {
	for l.page == nil || l.at == l.page.cells {
		if l.page, err = l.pages.next(); err != nil {
			l.page = nil
			return 0, 0, err
		}
		l.at, l.value, l.cells = 0, 0, anyOf(l.page.values)
	}
	define = l.full
	if l.page.define != nil {
		define = l.page.define[l.at]
	}
	if l.page.repeat != nil {
		repeat = l.page.repeat[l.at]
	}
	return repeat, define, nil
}

// nextEntry reads the next entry.
func (l *leafReader) nextEntry() (any, error) {
	_, define, err := l.peek()
	if err != nil {
		return nil, err
	}
	if l.at++; define < l.full {
		return nil, nil
	}
	at := l.value
	if l.value++; l.page.places != nil {
		at = int(l.page.places[at])
	}
	return l.cells(at), nil
}

// anyOf returns access to values of any type.
func anyOf(v parquetValues) func(i int) any {
	switch v.Kind() {
	case encoding.Boolean:
		bits := v.Boolean()
		return func(i int) any { return bits[i/8]>>(i%8)&1 == 1 }
	case encoding.Int32:
		return func(i int) any { return int64(v.Int32()[i]) }
	case encoding.Int64:
		return func(i int) any { return v.Int64()[i] }
	case encoding.Float:
		return func(i int) any { return float64(v.Float()[i]) }
	case encoding.Double:
		return func(i int) any { return v.Double()[i] }
	case encoding.ByteArray, encoding.FixedLenByteArray:
		at := byteStrings(v)
		return func(i int) any { return string(at(i)) }
	}
	return func(int) any { return nil }
}
