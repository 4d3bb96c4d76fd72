package datashard

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"parley/internal/feature"
	"parley/internal/feature/datastats"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// Schema describes the columns of a dataset, merged from the headers of all its files. It is immutable.
type Schema struct {
	source    *Source
	policy    *columnPolicy
	listing   *Listing
	format    *formatSpec       // the format of the decoded rows
	layouts   []*fileLayout     // by file
	distinct  []*fileLayout     // layouts without repetitions
	names     []string          // the raw columns or the vocabulary; nil for other sparse rows
	keys      int               // how many of the last names are partition keys
	plan      *fitting.Plan     // nil if the features are fitted already
	unpacked  unpackedInfo      // merged from all binary files
	kinds     map[string]string // the declared kinds of columns, as in plan.Manifest
	vectors   map[string]int    // the lengths of the vectors, by name
	separator byte              // between the cells of csv and tsv
	ffm       bool              // some files are in libffm format

	speller     *table.Speller  // of the needed columns, including Source.Spellings
	exactFields map[string]bool // the folded names of jsonl fields that match only as they are spelled
	unsureWords bool            // as bow.Vocabulary.Unsure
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
		maps.Copy(all, l.Dropped)
	}
	kinds := s.KindsWithLevels()
	if len(all) == 0 {
		return kinds
	}
	maps.Copy(all, kinds)
	return all
}

// KindsWithLevels is Kinds, in which the columns of pandas' categorical dtype have the kind cell.OfLevels.
func (s *Schema) KindsWithLevels() map[string]string {
	if len(s.unpacked.Categorical) == 0 || !s.policy.rules().Has(compat.DecimalStrings) {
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
func (s *Schema) Wide() WideColumns { return s.unpacked.Wide }

// Tags returns the columns that have lists of strings.
func (s *Schema) Tags() []string { return s.unpacked.Tags }

// Commas reports whether the cells of the files are separated by commas.
func (s *Schema) Commas() bool { return s.separator == ',' }

// FolderKeys returns how many of the columns, the last ones, are partition keys.
func (s *Schema) FolderKeys() int { return s.keys }

// HasNull reports whether the format of the files can mark a value as missing, which csv and tsv cannot.
func (s *Schema) HasNull() bool { return !s.listing.stored.quotes }

// Sparse reports whether the rows are sparse features, rather than raw columns.
func (s *Schema) Sparse() bool { return s.format.sparse }

// LacksLabelFile reports whether the format has its labels in a separate file, and the source names none.
func (s *Schema) LacksLabelFile() bool {
	return s.source.Labels == "" && job.HasLabelFile(s.listing.stored.name)
}

// Types returns the Arrow or Parquet type of each column by name. A type is empty if the files disagree.
func (s *Schema) Types() map[string]string { return s.unpacked.Types }

// ColumnType is the type that the schema of a file gives a column, as in columnar.Field.
type ColumnType struct{ Name, Zone, File string }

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
	return !slices.ContainsFunc(s.layouts, func(l *fileLayout) bool { return !slices.Contains(l.Unpacked.Categorical, column) })
}

// hashed returns the number of columns if the parser hashes feature ids, and otherwise 0.
func (s *Schema) hashed() int64 {
	switch {
	case s.format.name == "vw":
		return param.HashedColumns(s.policy.vwBits())
	case s.format.name == "libsvm" && s.source.Spec.Hash != nil:
		return param.HashedColumns(s.source.Spec.Hash.Bits)
	}
	return 0
}

// warnings reports data in the files that is ignored or merged.
func (s *Schema) warnings() (all []param.Warning) {
	all = slices.Concat(s.listing.unlisted, s.listing.partitions.warnings, s.documentWarnings(), s.absentColumns(),
		s.doubtWarnings())
	if slices.ContainsFunc(s.distinct, func(l *fileLayout) bool { return l.SharedIDs }) {
		all = append(all, param.Warning{Code: "shared_feature_ids",
			Message: s.source.Path + ": the fields of its libffm rows share feature ids, and fields are ignored, so such features are merged: give each field its own feature ids"})
	}
	if s.allWords > 0 {
		all = append(all, param.Warningf(LongerVocabularyWarning, "%s: has %d words, but the documents declare only "+
			"%d, as gensim does without id2word: the words are right only if the documents were written with this "+
			"dictionary, and not with a filtered one", s.source.Vocab, s.allWords, len(s.names)))
	}
	if s.unsureWords {
		all = append(all, param.Warningf("vocabulary_order", "%s: its lines have numbers that are not the ids of the "+
			"columns, so the first line names the first column, and so on: if the words are in another order, the "+
			"terms have wrong names; write only the words in the order of the columns, or each with its id",
			s.source.Vocab))
	}
	for _, name := range s.unpacked.Periods {
		if s.source.Spec.Read[name] == cell.Undecided {
			all = append(all, param.Warningf("unread_notation", "%s: column %s has periods of pandas, which are stored as "+
				"plain numbers, and so give no seasons and no forecast: convert them with .dt.to_timestamp(), or confirm "+
				"that they are numbers with data.read.%s=number", s.source.Path, table.Quote(name), name))
		}
	}
	for _, name := range widestOf(s.distinct).Unpacked.Schema {
		if kind := cell.Reading(s.kinds[name]); kind.IsUnread() && s.policy.selects(name) && s.plan.WouldUse(name) {
			all = append(all, param.Warningf("field_not_read", "%s: column %s is left out: %s", s.source.Path,
				table.Quote(name), strings.ReplaceAll(kind.WhyUnsupported(), "COLUMN", name)))
		}
	}
	measured := s.layouts[max(0, slices.IndexFunc(s.layouts, func(l *fileLayout) bool { return !l.Blank && !l.NoRows }))]
	for _, name := range s.names {
		if measured.Lengths[name] > 0 && s.plan.WouldUse(name) && !s.source.Spec.Mentions(name) {
			all = append(all, param.Warningf("unread_notation", "%s: column %s has vectors, but is read as text: "+
				"data.read.%s=number makes features of their elements", s.source.Path, table.Quote(name), name))
		}
		width := measured.Widths[name]
		if width > 0 && s.plan != nil && !s.source.Spec.Mentions(name) && !s.policy.ignores(name) {
			all = append(all, param.Warningf("unread_notation", "%s: column %s has vectors of %d numbers, which are "+
				"only read without other features: set data.features=[{numeric: %s}], or data.read.%[4]s=ignore",
				s.source.Path, table.Quote(name), width, name))
		}
	}
	return append(all, coltype.Unread(s.source.Path, s.kinds)...)
}

// compile checks the columns against what the job asks for.
func (s *Schema) compile() (err error) {
	if s.source.Fitted != nil || s.source.Like != nil {
		return nil
	}
	spec := s.policy.specFor(s.names)
	if s.Wide().Vector != "" {
		spec = spec.ForWideVector()
	}
	if s.plan, err = datastats.Compile(spec, s.names, s.format.sparse, s.hashed() > 0); err != nil {
		if s.isMisspelling(err) {
			return param.Errorf(param.Invalid, "%s: %w", s.source.Path, err)
		}
		return param.Errorf(param.Invalid, "%s: %w%s", s.source.Path, err, s.unpacked.hint()+s.unreadHint())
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

// checkSelected rejects selected columns that are not there.
func (s *Schema) checkSelected() error {
	names := s.names
	if s.Wide().Vector != "" {
		names = widestOf(s.distinct).columns()
	} else if len(s.source.Select) > 0 && s.format.sparse {
		return param.Errorf(param.Invalid, "%s: has sparse rows, which have no named columns to select: remove select", s.source.Path)
	}
	for _, name := range s.source.Select {
		if !slices.Contains(names, name) && !slices.Contains(names, table.Element(name, 0)) {
			return widestOf(s.distinct).Unpacked.lacks(s.source.Path, name)
		}
	}
	return nil
}

// lacks is the error for a selected column that is missing or unsupported.
func (u *unpackedInfo) lacks(path, name string) error {
	if slices.Contains(u.Schema, name) {
		return param.Errorf(param.Invalid, "%s: the selected column %s cannot be read%s", path, table.Quote(name), u.hint())
	}
	return param.Errorf(param.Invalid, "%s: the selected column %s does not exist%s: correct select", path, table.Quote(name), columnsHint(u.Schema))
}
