package datashard

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"parley/datashard/columnuse"
	"parley/datashard/format"
	"parley/datashard/format/fileheader"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// This file merges the headers of a dataset's files into one list of columns, for Scanner.readSchema. Files may differ
// in the order of their columns and in the case of their names, and may lack some. Each distinct header gets a
// fileLayout, by which a rowParser finds the dataset's columns in its rows.
//
// The code uses these terms:
//
//   - A header's Names are the columns that are read, and Cells is the number of cells in a row. It is Blank if the
//     file is an empty part of a csv dataset, and has NoRows if the file has only a header.
//   - Unpacked.Format is empty for text that is read as it is stored. It is "typed" for Parquet and Arrow files, which
//     are decoded to blocks of columns, and "libsvm" for sparse rows, which may be in blocks too.
//   - A vector is a cell with a list of numbers, whose elements become columns. A wide vector has too many elements for
//     that, so its file is read as sparse rows.
//   - A column's kind is the type that its file declares, such as a number or a time.
//   - The speller gives a column the spelling that the job or the model uses, if the two differ only in case.
//   - A stream's features are fitted to its first rows, the head. Source.Like is the head's manifest when later
//     segments are read, and nil for the head itself.

// absent is the position of a column that a file does not have. It is what table.Index.Of returns for an unknown name.
const absent = -1

// fileLayout says where the files with one header have the dataset's columns.
type fileLayout struct {
	*fileheader.Header                      // with the dataset's spelling of the names
	path               string               // of the first of these files
	order              fileheader.CellOrder // by column of the dataset: its cell, or absent; nil if in order
}

// cell returns the position of one of the dataset's columns in a row, or absent.
func (l *fileLayout) cell(column int) int {
	column = l.order.Of(column)
	// Typed rows do not store the ignored columns at the end of Names.
	if l.Unpacked.Format == format.Typed.Name && column >= l.Cells {
		return absent
	}
	return column
}

// checkInputs refuses to predict for a file that lacks an input of the model which other files have, as for that file
// alone. In a Delta or Iceberg table, such a column is null by definition. jsonl has checkFieldsOfFiles.
func (s *Schema) checkInputs() error {
	if !s.source.Unlabeled || s.listing.lake != nil || s.format.Name == "jsonl" {
		return nil
	}
	for _, l := range s.distinct {
		lacking := s.lacking(l)
		if len(lacking) == 0 || s.policy.Transform() == nil {
			continue
		}
		for _, in := range s.policy.Transform().Inputs() {
			if slices.Contains(lacking, in.Name) {
				return param.Errorf(param.Invalid, "%s: has no column %s, which the model needs and other files have: "+
					"if it was renamed, restore its name, and otherwise add it, even empty", l.path, table.Quote(in.Name))
			}
		}
	}
	return nil
}

// lacking returns the columns of the dataset that some files lack, apart from those that are ignored.
func (s *Schema) lacking(l *fileLayout) (names []string) {
	// order has the position of each of the dataset's columns in the file's rows. It is nil if the file has them
	// all in order.
	for k, cell := range l.order {
		if cell == absent && !s.policy.Ignores(s.names[k]) {
			names = append(names, s.names[k])
		}
	}
	// A column that the file has (l.columns), but that is not read from it, does not count as lacking.
	return columnuse.Without(names, l.columns())
}

// newSchema merges the headers of all files. Scanner.readSchema completes the result. spellings are the names of
// columns in related data, such as the training data, which replace names that differ only in case.
func newSchema(listing *Listing, headers []*fileheader.Header, spellings []string) (*Schema, error) {
	s := &Schema{source: listing.source, listing: listing, policy: listing.policy, vectors: map[string]int{},
		speller: listing.policy.Speller()}
	byHeader := map[*fileheader.Header]*fileLayout{}
	for i, h := range headers {
		if byHeader[h] == nil {
			byHeader[h] = &fileLayout{Header: h, path: listing.files[i].Path}
			s.distinct = append(s.distinct, byHeader[h])
		}
		s.layouts = append(s.layouts, byHeader[h])
	}
	if len(spellings) > 0 {
		s.speller = listing.policy.NewSpeller(spellings)
		if err := s.respell(); err != nil {
			return nil, err
		}
	}
	if !s.source.Spec.Stream || s.source.Like == nil { // later segments of a stream are spelled like its head
		unifyCase(s.distinct)
	}
	// WithElements replaces each vector column by its elements, whose number the measured headers give. Positions has
	// the cell of each of a header's own names, and uniteColumns turns that into the order for the dataset's columns.
	measured := s.headersWithVectors()
	for _, l := range s.distinct {
		l.Header = listing.headerReader().WithElements(l.Header, measured)
		l.order = l.Positions
	}
	if err := s.mergeUnpacked(); err != nil {
		return nil, err
	}
	return s, s.findColumns()
}

// headersWithVectors returns the distinct headers of the files whose first rows have vectors that are written as text.
func (s *Schema) headersWithVectors() (found []*fileheader.Header) {
	for _, l := range s.distinct {
		if len(l.Lengths) > 0 {
			found = append(found, l.Header)
		}
	}
	return found
}

// findColumns sets the names of the columns that the headers have.
func (s *Schema) findColumns() error {
	layouts := slices.DeleteFunc(slices.Clone(s.distinct), func(l *fileLayout) bool { return l.Blank })
	switch {
	case len(layouts) == 0:
		return noRowsError(s.listing.files[0].Path)
	case s.format.Sparse:
	case s.format.Name == "jsonl":
		for _, l := range layouts {
			s.addNames(l.Fields)
		}
	default:
		s.uniteColumns(layouts)
		return s.checkOverlap(layouts)
	}
	return nil
}

// columns returns the names of the file's columns. Those of a typed file include the ones that are not read.
func (l *fileLayout) columns() []string {
	if l.Unpacked.Format != "" {
		return l.Unpacked.Schema
	}
	return l.Names
}

// checkOverlap rejects a file of which half the columns are not in the widest file. It is probably another table, or
// has no header. In the head of a stream, which fixes the features, the widest file must have all columns. Later files
// of a stream may have any.
func (s *Schema) checkOverlap(layouts []*fileLayout) error {
	stream := s.source.Spec.Stream
	widest := widestOf(layouts)
	if stream && s.source.Like != nil {
		return nil
	}
	for _, l := range layouts {
		others := columnuse.Without(l.columns(), widest.columns())
		if len(others) == 0 || !stream && 2*len(others) < len(l.columns()) {
			continue
		}
		place := l.path
		lacking := columnuse.Without(widest.columns(), l.columns())
		if l.Unpacked.Format == "" {
			// The header of a text file is its first line that is not empty.
			place = fmt.Sprintf("%s:%d", l.path, l.Blanks+1)
		}
		return param.Errorf(param.Invalid, "%s: has no column %s, which %s has: all files must have the same columns "+
			"(this one has %s)", place, table.Quote(lacking[0]), widest.path, columnuse.NameList(l.columns()))
	}
	return nil
}

// unifyCase renames columns that an earlier file has in another case. Names that occur in one file stay distinct.
func unifyCase(layouts []*fileLayout) {
	first := map[string]string{} // the first spelling of each name, by its lower case
	known := map[string]bool{}   // the spellings that have been kept
	for _, l := range layouts {
		own := table.NewIndex(l.columns())
		renamed := map[string]string{}
		for _, name := range l.columns() {
			lower := strings.ToLower(name)
			first[lower] = cmp.Or(first[lower], name)
			if known[name] || own.Has(first[lower]) {
				known[name] = true
			} else {
				renamed[name] = first[lower]
				own[first[lower]] = 0
			}
		}
		if len(renamed) > 0 {
			l.Header = l.WithNames(func(name string) string { return cmp.Or(renamed[name], name) })
		}
	}
}

// widestOf returns the first of the layouts that has the most columns.
func widestOf(layouts []*fileLayout) *fileLayout {
	return slices.MaxFunc(layouts, func(a, b *fileLayout) int { return len(a.columns()) - len(b.columns()) })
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
	if s.format.Sparse {
		return nil
	}
	keys := s.listing.keyNames
	for _, key := range keys {
		if slices.Contains(s.names, key) {
			return param.Errorf(param.Invalid, "%s: the partition key %s is also the name of a column: rename "+
				"one of them", s.listing.files[0].Path, table.Quote(key))
		}
	}
	for _, key := range keys { // a key gets the spelling of the job, unless that name is taken
		if name := s.speller.Of(key); !slices.Contains(s.names, name) && !slices.Contains(keys, name) {
			key = name
		}
		s.names = append(s.names, key)
	}
	// The keys of directories above the dataset become columns only if they are needed and the files lack them.
	outer := s.policy.NeededOuterKeys(s.listing.outerKeys, s.names)
	s.names = append(s.names, outer...)
	s.keyColumns = len(keys) + len(outer)
	return nil
}

// mergeUnpacked merges what the files declare about their rows, and sets the format of the decoded rows. It fails
// unless all have the same kind of rows.
func (s *Schema) mergeUnpacked() error {
	if slices.ContainsFunc(s.distinct, func(l *fileLayout) bool { return l.Unpacked.Wide.Vector != "" }) {
		// A text file without rows has no vectors by which it would have been recognized.
		s.distinct = slices.DeleteFunc(s.distinct, func(l *fileLayout) bool { return l.Blank || l.NoRows })
	}
	s.unpacked = s.distinct[0].Unpacked
	s.unpacked.Types = maps.Clone(s.unpacked.Types)
	for _, l := range s.distinct {
		u := l.Unpacked
		// ZeroBased and Weighted say that sparse rows count their ids from 0, and have a weight after the label. Pixels
		// is the size of an image.
		if u.Format != s.unpacked.Format || u.ZeroBased != s.unpacked.ZeroBased || u.Weighted != s.unpacked.Weighted ||
			u.Pixels != s.unpacked.Pixels || u.Labeled != s.unpacked.Labeled {
			return param.Errorf(param.Invalid, "%s: has a different kind of rows than %s: all files must have the "+
				"same columns", l.path, s.distinct[0].path)
		}
		if w := s.Wide(); !strings.EqualFold(u.Wide.Vector, w.Vector) || !strings.EqualFold(u.Wide.Label, w.Label) {
			return param.Errorf(param.Invalid, "%s: has the vectors %q and the label %q, but %s has %q and %q: use "+
				"the same columns in all files", l.path, u.Wide.Vector, u.Wide.Label, s.distinct[0].path, w.Vector,
				w.Label)
		}
		// Periods are the columns with pandas' period type, and Tags those with lists of strings. Columns is the
		// declared width of sparse rows, and FFM marks the libffm format.
		s.unpacked.Periods = append(columnuse.Without(s.unpacked.Periods, u.Periods), u.Periods...)
		s.unpacked.Columns = max(s.unpacked.Columns, u.Columns)
		s.unpacked.Tags = append(slices.Clip(u.Tags), s.unpacked.Tags...)
		maps.Copy(s.vectors, u.Vectors)
		s.ffm = s.ffm || l.FFM
		s.addKinds(u.Kinds)
		// Types has each column's type as the file format names it. It is kept only where all files agree.
		for name, t := range s.unpacked.Types {
			if u.Types[name] != t {
				s.unpacked.Types[name] = ""
			}
		}
	}
	s.format = s.unpacked.FormatOfRows(s.listing.format)
	return nil
}

// addKinds merges the declared column kinds of a file. Where files disagree, the kind is inferred from the values. A
// file that lacks a column says nothing about its kind.
func (s *Schema) addKinds(kinds map[string]string) {
	if s.kinds == nil {
		s.kinds = maps.Clone(kinds)
		return
	}
	// Without mayAdd, a column that the first file lacks counts as a disagreement.
	mayAdd := !s.policy.Options().FirstFileTypes
	for name, kind := range kinds {
		if known, isKnown := s.kinds[name]; known != kind && (isKnown || !mayAdd) {
			kind = string(cell.Undecided)
		}
		s.kinds[name] = kind
	}
}

// uniteColumns sets the columns to the union of those of the files. A file's values are missing in the columns that it
// lacks.
func (s *Schema) uniteColumns(layouts []*fileLayout) {
	if s.unpacked.Format == "" {
		s.separator = cmp.Or(s.listing.format.Comma, layouts[0].Dialect.Comma)
	}
	for _, l := range layouts {
		s.addNames(l.Names)
	}
	s.addNames(s.listing.expectedNames())
	for _, l := range layouts {
		if slices.Equal(l.Names, s.names) {
			continue
		}
		own := table.NewIndex(l.Names)
		order := make([]int, len(s.names))
		for k, name := range s.names {
			order[k] = own.Of(name)
			if order[k] != absent {
				order[k] = l.cell(order[k])
			}
		}
		l.order = order
	}
}

// expectedNames returns the columns that a stream's rows must have even if their files lack them. For the head, the
// first rows of the stream, these are the columns in data.read. For later segments they are the head's columns. It
// returns none for other data.
func (l *Listing) expectedNames() (names []string) {
	switch s := l.source; {
	case !s.Spec.Stream:
	case s.Like != nil:
		names = slices.Clone(s.Like.Names)
	default:
		names = slices.Sorted(maps.Keys(s.Spec.Read))
	}
	return slices.DeleteFunc(names, func(name string) bool {
		return slices.Contains(l.keyNames, name) || !l.policy.Selects(name)
	})
}

// respell renames the columns of all files once more, for names that were not known when they were opened.
func (s *Schema) respell() error {
	for _, l := range s.distinct {
		rename, err := columnuse.Renamer(s.speller, l.columns())
		if err != nil {
			return param.Errorf(param.Invalid, "%s: %w", l.path, err)
		}
		if rename != nil {
			l.Header = l.WithNames(rename)
		}
	}
	return nil
}
