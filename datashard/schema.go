package datashard

import (
	"errors"
	"maps"
	"slices"

	"parley/datashard/columnuse"
	"parley/datashard/format"
	"parley/datashard/format/fileheader"
	"parley/datashard/format/vectorcell"
	"parley/datashard/location"
	"parley/internal/feature"
	"parley/internal/feature/datastats"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// This file has the Schema and what can be asked of it. Scanner.readSchema builds it: schemamerge.go merges the headers
// of the files, and schemafields.go adds the fields of jsonl. A column's kind is the cell.Reading that its file
// declares, such as a number or a time; text formats declare few or none.
//
// The code uses these terms:
//
//   - Sparse rows, such as libsvm, have numbered features instead of columns. A vocabulary file may name them.
//   - Typed files are Parquet and Arrow, whose schemas declare types. unpacked has what such files, and those that are
//     converted to sparse rows, declare. Its Schema lists all their columns, including those that are not read.
//   - A vector is a cell with a list of numbers, whose elements become the columns v.0, v.1 and so on. A wide vector
//     has too many elements for that: the file is then read as sparse rows, with the kept cells appended.
//   - Kept columns (Source.Keep) are those that a caller wants back as they are, beside the features.
//   - Partition keys come from key=value directories, and are the last columns.
//   - The features are fitted already for a trained model (Source.Fitted) and for a stream's later rows (Source.Like).

// Schema describes the columns of a dataset, merged from the headers of all its files. It is immutable.
type Schema struct {
	source     *Source             // what is asked of the columns
	policy     *columnuse.Policy   // decides which columns are read, under which names
	listing    *Listing            // has the files
	format     *format.Spec        // that of the decoded rows; listing.format is that of the files as stored
	layouts    []*fileLayout       // by file: where it has the columns
	distinct   []*fileLayout       // the layouts without repetitions, in the order of their first files
	names      []string            // the raw columns or the vocabulary; nil for other sparse rows
	keyColumns int                 // how many of the last names are partition keys
	plan       *fitting.Plan       // the job's features, bound to names; nil if they are fitted already
	unpacked   fileheader.Unpacked // what typed and converted files declare, merged
	kinds      map[string]string   // the declared kinds of columns, as in plan.Manifest
	vectors    map[string]int      // the lengths of the vectors, by name
	separator  byte                // between the cells of csv and tsv
	ffm        bool                // some files are in libffm format

	speller     *table.Speller  // maps a name that differs only in case to that of a needed column
	exactFields map[string]bool // the case-folded names of jsonl fields that match only as they are spelled
	unsureWords bool            // the order of the vocabulary is a guess, as in bow.Vocabulary.Unsure
	allWords    int             // the size of a vocabulary that has more words than the documents declare, or 0
}

// Columns returns the names of the raw columns, or nil if the format has none.
func (s *Schema) Columns() []string { return s.names }

// Kinds returns the declared kinds of columns by name. The caller must not change it.
func (s *Schema) Kinds() map[string]string { return s.kinds }

// allKinds returns the kinds of columns for the manifest, including csv columns that are not read.
func (s *Schema) allKinds() map[string]string {
	all := map[string]string{}
	for _, l := range s.distinct {
		// Dropped has the kinds of a file's columns that are not read.
		maps.Copy(all, l.Dropped)
	}
	kinds := s.KindsWithLevels()
	if len(all) == 0 {
		return kinds
	}
	maps.Copy(all, kinds)
	return all
}

// KindsWithLevels is Kinds, in which the columns that the files mark as categorical have the kind cell.OfLevels.
func (s *Schema) KindsWithLevels() map[string]string {
	if len(s.unpacked.Categorical) == 0 || s.policy.Options().UnmarkedLevels {
		return s.kinds
	}
	kinds := maps.Clone(s.kinds)
	for _, name := range s.unpacked.Categorical {
		if kinds[name] == string(cell.AsCategory) && s.IsCategorical(name) {
			kinds[name] = string(cell.OfLevels)
		}
	}
	return kinds
}

// VectorLength returns the length of a vector whose elements are columns, or 0 if there is none of that name.
func (s *Schema) VectorLength(name string) int { return s.vectors[name] }

// Wide returns the columns of files whose wide vectors are read as sparse rows.
func (s *Schema) Wide() vectorcell.WideColumns { return s.unpacked.Wide }

// Tags returns the columns that have lists of strings.
func (s *Schema) Tags() []string { return s.unpacked.Tags }

// Commas reports whether 1,234 is read as in a file whose cells are separated by commas. That is also so in the formats
// without a separator, so that the same cells give the same numbers.
func (s *Schema) Commas() bool {
	return s.separator == ',' || !job.IsDelimited(s.listing.format.Name) && !s.policy.Rules().IsFrozen()
}

// PartitionKeys returns the columns that come from the names of directories, or nil. They are the last ones.
func (s *Schema) PartitionKeys() []string {
	return append([]string(nil), s.names[len(s.names)-s.keyColumns:]...)
}

// HasNull reports whether the format of the files can mark a value as missing, which csv and tsv cannot. They are the
// formats with Quotes.
func (s *Schema) HasNull() bool { return !s.listing.format.Quotes }

// Sparse reports whether the rows are sparse features, rather than raw columns.
func (s *Schema) Sparse() bool { return s.format.Sparse }

// LacksLabelFile reports whether the format has its labels in a separate file, and the source names none.
func (s *Schema) LacksLabelFile() bool {
	return s.source.Labels == "" && job.HasLabelFile(s.listing.format.Name) && !s.unpacked.Labeled
}

// Types returns the Arrow or Parquet type of each column by name. A type is empty if the files disagree.
func (s *Schema) Types() map[string]string { return s.unpacked.Types }

// ColumnType is the type that the schema of a file gives a column, as in columnar.Field.
type ColumnType struct {
	Name string // of the type, as the file format names it
	Zone string // the time zone of a timestamp, or empty
	File string // the path of the first file with this header
}

// ColumnTypes returns the types of a column in the Arrow or Parquet files that have it. It is nil for other data.
func (s *Schema) ColumnTypes(column string) (all []ColumnType) {
	column = s.Spelling(column)
	for _, l := range s.distinct {
		if name, has := l.Unpacked.Types[column]; has {
			all = append(all, ColumnType{name, l.Unpacked.Zones[column], l.path})
		}
	}
	return all
}

// Zone returns the time zone of a column, as in table.Column. It is empty if the files disagree.
func (s *Schema) Zone(column string) string {
	zone := s.unpacked.Zones[column]
	if slices.ContainsFunc(s.layouts, func(l *fileLayout) bool { return l.Unpacked.Zones[column] != zone }) {
		return ""
	}
	return zone
}

// IsCategorical reports whether a column had pandas' categorical dtype in all files.
func (s *Schema) IsCategorical(column string) bool {
	return !slices.ContainsFunc(s.layouts, func(l *fileLayout) bool {
		return !slices.Contains(l.Unpacked.Categorical, column)
	})
}

// hashedColumns returns the number of columns if the parser hashes feature ids, and otherwise 0.
func (s *Schema) hashedColumns() int64 {
	switch {
	// Vowpal Wabbit text names its features, so they are always hashed. The number of bits sets the number of columns.
	case s.format.Name == "vw":
		return param.HashedColumns(s.policy.VWBits())
	case s.format.Name == "libsvm" && s.source.Spec.Hash != nil:
		return param.HashedColumns(s.source.Spec.Hash.Bits)
	}
	return 0
}

// compilePlan sets s.plan, and so checks the columns against what the job asks for. It does nothing if the features are
// fitted already.
func (s *Schema) compilePlan() (err error) {
	if s.source.Fitted != nil || s.source.Like != nil {
		return nil
	}
	// spec has the job's settings for features. For test data, it leaves out the ignored columns that are not there.
	spec := s.policy.SpecFor(s.names)
	if s.Wide().Vector != "" {
		// The reader of a wide vector has already picked the label and the features by name, and yields sparse rows.
		spec = spec.ForWideVector()
	}
	if s.plan, err = datastats.Compile(spec, s.names, s.format.Sparse, s.hashedColumns() > 0); err != nil {
		if s.isMisspelling(err) {
			return param.Errorf(param.Invalid, "%s: %w", s.source.Path, err)
		}
		// The hints list the columns of unsupported types and the skipped jsonl fields, which may be the missing ones.
		return param.Errorf(param.Invalid, "%s: %w%s", s.source.Path, err, s.unpacked.Hint()+s.unreadHint())
	}
	return nil
}

// isMisspelling reports whether an error is only about names that resemble those of columns, and that are not those of
// skipped columns. A list of the skipped ones would then only distract.
func (s *Schema) isMisspelling(err error) bool {
	e, ok := errors.AsType[*feature.MisspellingError](err)
	return ok && !slices.ContainsFunc(e.Names, func(name string) bool {
		_, skipped := s.kinds[name]
		return skipped || slices.Contains(s.unpacked.Schema, name)
	})
}

// checkSelected rejects a name in Source.Select, the list of the columns to read, that is neither a column nor a
// vector. widestOf returns the layout with the most columns.
func (s *Schema) checkSelected() error {
	names := s.names
	if s.Wide().Vector != "" {
		names = widestOf(s.distinct).columns()
	} else if len(s.source.Select) > 0 && s.format.Sparse {
		return param.Errorf(param.Invalid, "%s: has sparse rows, which have no named columns to select: remove select",
			s.source.Path)
	}
	for _, name := range s.source.Select {
		if !slices.Contains(names, name) && !slices.Contains(names, table.Element(name, 0)) {
			return widestOf(s.distinct).Unpacked.Lacks(s.source.Path.String(), name)
		}
	}
	return nil
}

// Spelling returns the name of the column that a user's name stands for: the same, or else the only one that differs
// from it only in case. Without such a column it returns the name itself.
func (s *Schema) Spelling(name string) string {
	if slices.Contains(s.names, name) {
		return name
	}
	return table.NewSpeller(s.names, nil).Of(name)
}

// columnIndex returns the position of a column for rowParser.parseCells, or -1. The only cells of a wide vector's rows
// are the kept ones. The only column of libsvm text is its qid, the query that a row belongs to.
func (s *Schema) columnIndex(name string) int {
	switch {
	case !s.format.Sparse:
		return slices.Index(s.names, s.Spelling(name))
	case s.Wide().Vector != "":
		return slices.Index(s.source.Keep, name)
	case s.format.Name == "libsvm" && name == job.QueryColumn:
		return 0
	}
	return -1
}

// splitColumns returns the columnIndex of each column of data.split.
func (s *Schema) splitColumns() []int {
	return buffer.Map(s.source.Spec.Split.Columns(), s.columnIndex)
}

// keptColumns returns the positions of the columns Source.Keep.
func (s *Schema) keptColumns() (positions []int, err error) {
	for i, name := range s.source.Keep {
		at := s.columnIndex(name)
		quoted := table.Quote(name)
		switch {
		case s.format.Sparse && at < 0:
			return nil, param.Errorf(param.Invalid, "%s: has no column %s, because %s rows have no named columns: "+
				"identify the rows by their order", s.source.Path, quoted, s.source.Format)
		case slices.Contains(s.source.Keep[:i], name):
			return nil, param.Errorf(param.Invalid, "%s: the column %s is named twice: remove one", s.source.Path,
				quoted)
		case at < 0 && slices.Contains(s.unpacked.Schema, name):
			return nil, param.Errorf(param.Invalid, "%s: the column %s cannot be read%s", s.source.Path, quoted,
				s.unpacked.Hint())
		case at < 0:
			names := s.names
			if len(s.unpacked.Schema) > 0 {
				names = slices.Concat(s.unpacked.Schema, s.listing.keyNames)
			}
			return nil, param.Errorf(param.Invalid, "%s: has no column %s (the columns are %s)%s", s.source.Path,
				quoted, columnuse.NameList(names), s.unreadHint())
		}
		positions = append(positions, at)
	}
	return positions, nil
}

// keyValues returns the values of a file for the partition keys of the schema. f.Values has those of the dataset's own
// partitions. Any further keys are of directories above the dataset, and are looked up in the file's whole path.
func (s *Schema) keyValues(f *location.File) []string {
	values := slices.Clip(f.Values)
	for _, key := range s.names[len(s.names)-s.keyColumns:][min(len(f.Values), s.keyColumns):] {
		value, _ := f.Whole.Value(key)
		values = append(values, value)
	}
	return values
}

// zeroBased reports whether the first column has the id 0 in the text of the rows. The manifest may have that from a
// model or from the training data, but the formats that give positions instead of ids count from 1 in any case.
func (s *Schema) zeroBased(m *plan.Manifest) bool {
	return m.ZeroBased && !s.listing.format.Converted
}

// maxTableColumns bounds plan.Manifest.TableColumns, which would otherwise double the names of a wide table.
const maxTableColumns = 10_000

// tableColumns returns plan.Manifest.TableColumns: all columns of the widest file in their order, with each vector as
// one. A model uses them to read csv files without a header. It is nil beyond maxTableColumns.
func (s *Schema) tableColumns() (names []string) {
	all := widestOf(s.distinct).columns()
	if s.format.Name == "jsonl" {
		all = s.names[:len(s.names)-s.keyColumns]
	}
	for _, name := range all {
		if vector := table.VectorOf(name); s.vectors[vector] > 0 {
			name = vector
		}
		names = append(names, name)
	}
	if names = slices.Compact(names); len(names) > maxTableColumns {
		return nil
	}
	return names
}
