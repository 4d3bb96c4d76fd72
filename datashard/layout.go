package datashard

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/report/display"
	"parley/internal/rows/table"
)

// absent is the position of a column that a file does not have.
const absent = -1

// fileLayout says where the files with one header have the dataset's columns.
type fileLayout struct {
	*fileHeader
	path  string // of the first of these files
	order []int  // the cell of each of the dataset's columns; nil: the same
}

// cell returns the position of one of the dataset's columns in a row, or absent.
func (l *fileLayout) cell(column int) int {
	if l.order != nil {
		column = l.order[column]
	}
	if l.Unpacked.Format == typedFormat.name && column >= l.Cells {
		return absent
	}
	return column
}

// newSchema merges the headers of all files. Scanner.readSchema completes the result.
func newSchema(listing *Listing, headers []*fileHeader) (*Schema, error) {
	s := &Schema{source: listing.source, listing: listing, vectors: map[string]int{}}
	byHeader := map[*fileHeader]*fileLayout{}
	for i, h := range headers {
		if byHeader[h] == nil {
			byHeader[h] = &fileLayout{fileHeader: h, path: listing.files[i].path, order: h.Positions}
			s.distinct = append(s.distinct, byHeader[h])
		}
		s.layouts = append(s.layouts, byHeader[h])
	}
	if err := s.checkUnpacked(); err != nil {
		return nil, err
	}
	return s, s.findColumns()
}

// findColumns sets the names of the columns that the headers have.
func (s *Schema) findColumns() error {
	layouts := slices.DeleteFunc(slices.Clone(s.distinct), func(l *fileLayout) bool { return l.Blank })
	switch {
	case len(layouts) == 0:
		return noRows(s.listing.files[0].path)
	case s.format.sparse:
	case s.format.name == "jsonl":
		for _, l := range layouts {
			s.addNames(l.Fields)
		}
	case s.unitesColumns(layouts):
		s.uniteColumns(layouts)
	case s.unpacked.Format != "":
		return s.mergeColumns(layouts)
	default:
		return s.matchColumns(layouts)
	}
	return nil
}

// matchColumns checks that text files have the columns of the first one, in any order.
func (s *Schema) matchColumns(layouts []*fileLayout) error {
	s.names = slices.Clip(layouts[0].Names)
	s.separator = cmp.Or(s.listing.stored.comma, layouts[0].Dialect.Comma)
	for _, l := range layouts[1:] {
		order, err := orderOf(l.Names, s.names, layouts[0].path)
		if err != nil {
			return param.Errorf(param.Invalid, "%s:%d: %w", l.path, l.Blanks+1, err)
		}
		if order == nil {
			continue
		}
		for i, name := range order {
			order[i] = l.cell(name)
		}
		l.order = order
	}
	return nil
}

// mergeColumns merges the columns of typed files. A file may lack some, for example if it was written before they were
// added, and its values there are missing. But one file must have all columns, so that a renamed column is an error
// instead of two half-empty ones.
func (s *Schema) mergeColumns(layouts []*fileLayout) error {
	widest := widestOf(layouts)
	all := table.NewIndex(widest.Unpacked.Schema)
	for _, l := range layouts {
		if slices.ContainsFunc(l.Unpacked.Schema, func(name string) bool { return !all.Has(name) }) {
			if _, err := orderOf(l.Unpacked.Schema, widest.Unpacked.Schema, widest.path); err != nil {
				return param.Errorf(param.Invalid, "%s: %w", l.path, err)
			}
		}
	}
	s.uniteColumns(layouts)
	return nil
}

// widestOf returns the first of the layouts whose schema has the most columns.
func widestOf(layouts []*fileLayout) *fileLayout {
	return slices.MaxFunc(layouts, func(a, b *fileLayout) int { return len(a.Unpacked.Schema) - len(b.Unpacked.Schema) })
}

// addNames adds names that are new.
func (s *Schema) addNames(names []string) {
	known := table.NewIndex(s.names)
	for _, name := range names {
		if !known.Has(name) {
			known[name] = len(s.names)
			s.names = append(s.names, name)
		}
	}
}

// addKeys appends the partition keys, from key=value directories, to the columns.
func (s *Schema) addKeys() error {
	if s.format.sparse {
		return nil
	}
	keys := s.listing.keyNames
	for _, key := range keys {
		if slices.Contains(s.names, key) {
			return param.Errorf(param.Invalid, "%s: the partition key %s is also the name of a column: rename one of them", s.listing.files[0].path, table.Quote(key))
		}
	}
	s.names = append(s.names, keys...)
	s.keys = len(keys)
	return nil
}

// orderOf returns the position in names of each wanted column, or nil if the order is the same.
func orderOf(names, want []string, first string) ([]int, error) {
	if slices.Equal(names, want) {
		return nil, nil
	}
	order := make([]int, len(want))
	index := table.NewIndex(names)
	for i, name := range want {
		order[i] = index.Of(name)
		if order[i] < 0 {
			return nil, fmt.Errorf("has no column %s, which %s has: all files must have the same columns (this one has %s)", table.Quote(name), first, nameList(names))
		}
	}
	if len(names) != len(want) {
		return nil, fmt.Errorf("has %d columns and %s has %d: all files must have the same columns", len(names), first, len(want))
	}
	return order, nil
}

// nameList names some columns for a message.
func nameList(names []string) string {
	return display.Abbreviate(names, 20)
}

// checkUnpacked checks that all decoded files have the same kind of rows, and sets the row format.
func (s *Schema) checkUnpacked() error {
	s.unpacked = s.distinct[0].Unpacked
	s.unpacked.Types = maps.Clone(s.unpacked.Types)
	for _, l := range s.distinct {
		u := l.Unpacked
		if u.Format != s.unpacked.Format || u.ZeroBased != s.unpacked.ZeroBased || u.Weighted != s.unpacked.Weighted || u.Pixels != s.unpacked.Pixels {
			return param.Errorf(param.Invalid, "%s: has a different kind of rows than %s: all files must have the same columns", l.path, s.distinct[0].path)
		}
		s.unpacked.Columns = max(s.unpacked.Columns, u.Columns)
		s.unpacked.Tags = append(slices.Clip(u.Tags), s.unpacked.Tags...)
		maps.Copy(s.vectors, u.Vectors)
		s.ffm = s.ffm || l.FFM
		s.addKinds(u.Kinds)
		for name, t := range s.unpacked.Types {
			if u.Types[name] != t {
				s.unpacked.Types[name] = ""
			}
		}
	}
	s.format = s.listing.formatOfRows(&s.unpacked)
	return nil
}

// addKinds merges the declared column kinds of a file. Where files disagree, the kind is inferred from the values.
func (s *Schema) addKinds(kinds map[string]string) {
	if s.kinds == nil {
		s.kinds = maps.Clone(kinds)
	}
	for name, kind := range kinds {
		if s.kinds[name] != kind {
			s.kinds[name] = string(cell.Undecided)
		}
	}
}

// lacksAny reports whether some wanted name is not among names.
func lacksAny(names, wanted []string) bool {
	own := table.NewIndex(names)
	return slices.ContainsFunc(wanted, func(name string) bool { return !own.Has(name) })
}

// columnsHint lists the columns for a message, if they are known.
func columnsHint(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return " (the columns are " + nameList(names) + ")"
}
