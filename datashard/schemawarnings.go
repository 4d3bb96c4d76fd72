package datashard

import (
	"slices"
	"strings"

	"parley/datashard/columnuse"
	"parley/datashard/format/document"
	"parley/internal/feature"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// This file words the warnings about data that can be read, but perhaps not as its user expects: files and columns that
// are left out, and names or notations that are guessed. The scan puts them into the manifest. A warning has a code, by
// which other packages recognize it; those that they need are exported.
//
// s.layouts has the header of each file, and s.distinct the same without repetitions. s.unpacked has what Parquet and
// Arrow files declare, and s.kinds the declared type of each column. Spec.Read is data.read, in which a column is
// Undecided unless the job sets its type. s.plan is the job's features, and is nil if they are fitted already. It
// WouldUse a column if the job takes all columns as features (Spec.Automatic) and does not ignore this one.

// The codes of the manifest's warnings about headers.
const (
	// HeaderWarning says that columns are read by position, although the first line makes that doubtful.
	HeaderWarning = "columns_by_position"
	// RepeatedHeaderWarning says that lines which repeat the header are not rows.
	RepeatedHeaderWarning = "repeated_header"
)

// LongerVocabularyWarning is the code of the warning that a vocabulary has more words than the documents declare.
const LongerVocabularyWarning = "vocabulary_longer"

// warnings returns all warnings that follow from the listing and the headers.
func (s *Schema) warnings() (all []param.Warning) {
	all = slices.Concat(s.listing.skipped, s.listing.partitions.warnings, s.documentWarnings(),
		s.absentColumnWarnings(), s.doubtWarnings())
	if slices.ContainsFunc(s.distinct, func(l *fileLayout) bool { return l.SharedIDs }) {
		all = append(all, param.Warning{Code: "shared_feature_ids",
			Message: s.source.Path.String() + ": the fields of its libffm rows share feature ids, and fields are ignored, so " +
				"such features are merged: give each field its own feature ids"})
	}
	return slices.Concat(all, s.vocabularyWarnings(), s.typedColumnWarnings(), s.textVectorWarnings(),
		coltype.Unread(s.source.Path.String(), s.kinds))
}

// vocabularyWarnings says that the words of the vocabulary file may not be those of the columns.
func (s *Schema) vocabularyWarnings() (all []param.Warning) {
	// allWords is 0 unless the vocabulary was cut to the number of columns that the data declares.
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
	return all
}

// typedColumnWarnings names the columns of Parquet and Arrow files whose types are misread or not read.
func (s *Schema) typedColumnWarnings() (all []param.Warning) {
	for _, name := range s.unpacked.Periods {
		if s.source.Spec.Read[name] == cell.Undecided {
			all = append(all, param.Warningf("unread_notation", "%s: column %s has periods of pandas, which are "+
				"stored as plain numbers, and so give no seasons and no forecast: convert them with "+
				".dt.to_timestamp(), or confirm that they are numbers with data.read.%s=number", s.source.Path,
				table.Quote(name), name))
		}
	}
	// Unpacked.Schema names all columns of the file with the most, including those whose types Parley cannot read
	// (IsUnread). Selects is false for a column that the reader has not asked for.
	for _, name := range widestOf(s.distinct).Unpacked.Schema {
		if kind := cell.Reading(s.kinds[name]); kind.IsUnread() && s.policy.Selects(name) && s.plan.WouldUse(name) {
			all = append(all, param.Warningf("field_not_read", "%s: column %s is left out: %s", s.source.Path,
				table.Quote(name), strings.ReplaceAll(kind.WhyUnsupported(), "COLUMN", name)))
		}
	}
	return all
}

// textVectorWarnings names the columns whose strings, such as "[0.1, 0.2]", hold vectors that are so long that they can
// only be read as sparse rows.
func (s *Schema) textVectorWarnings() (all []param.Warning) {
	// The first file with rows says which columns of text seem to hold vectors. A Blank file is empty, and one with
	// NoRows has only a header.
	hasRows := func(l *fileLayout) bool { return !l.Blank && !l.NoRows }
	measured := s.layouts[max(0, slices.IndexFunc(s.layouts, hasRows))]
	for _, name := range s.names {
		width := measured.Widths[name]
		if width > 0 && s.plan != nil && !s.source.Spec.Mentions(name) && !s.policy.Ignores(name) {
			all = append(all, param.Warningf("unread_notation", "%s: column %s has vectors of %d numbers, which are "+
				"only read without other features: set data.features=[{numeric: %s}], or data.read.%[4]s=ignore",
				s.source.Path, table.Quote(name), width, name))
		}
	}
	return all
}

// documentWarnings names the documents that are not text, or whose encoding was guessed.
func (s *Schema) documentWarnings() []param.Warning {
	notes := document.Notes{}
	for _, l := range s.distinct {
		notes.Merge(l.Notes)
	}
	return notes.Warnings()
}

// absentColumnWarnings warns of each column that some files lack, and names the first of them. Streams have a warning
// of their own.
func (s *Schema) absentColumnWarnings() (all []param.Warning) {
	var told []string // the columns that have a warning already
	for _, l := range s.distinct {
		names := columnuse.Without(s.lacking(l), told)
		if len(names) > 0 && !s.source.Spec.Stream {
			told = append(told, names...)
			all = append(all, param.Warningf("missing_columns", "%s: lacks columns that other files have, so its "+
				"rows have missing values there: %s: if they were renamed, use the same names in all files", l.path,
				columnuse.NameList(names)))
		}
	}
	return all
}

// doubtWarnings returns the HeaderWarning of the first file that has one. Its text is the header's Doubt.
func (s *Schema) doubtWarnings() []param.Warning {
	for _, l := range s.distinct {
		if l.Doubt != "" {
			return []param.Warning{param.Warningf(HeaderWarning, "%s: %s", l.path, l.Doubt)}
		}
	}
	return nil
}

// Unlike compares the files of a stream's segment with its head, whose transform is t. It returns the columns that are
// new and that the job would have used, and the inputs of the model that some file lacks. New fields of jsonl are found
// only in the beginnings of files. The head is the stream's first rows, to which the features were fitted, and
// Source.Like is its manifest.
func (s *Schema) Unlike(t *feature.Transform) (added, lacking []string) {
	like := s.source.Like
	spec := &s.source.Spec
	if s.format.Sparse || t == nil {
		return nil, nil
	}
	known := table.NewIndex(like.Names)
	inputs := t.Inputs()
	for i, l := range s.layouts {
		if l.Blank || i > 0 && l == s.layouts[i-1] {
			continue
		}
		// Fields are the fields at the beginning of a jsonl file. A column that is in the head's Kinds, but not among
		// its Names, was there but was not read, and so is not new.
		for _, name := range slices.Concat(l.Names, l.Fields) {
			_, unread := like.Kinds[name]
			if spec.Automatic() && name != "" && !known.Has(name) && !unread && !s.policy.Ignores(name) {
				added = append(added, name)
			}
		}
		// keyNames are the partition keys, columns whose values come from the file's path.
		own := table.NewIndex(slices.Concat(l.Names, s.listing.keyNames))
		for _, in := range inputs {
			if s.format.Name != "jsonl" && !own.Has(in.Name) && spec.Read[in.Name] == cell.Undecided {
				lacking = append(lacking, in.Name)
			}
		}
	}
	return added, lacking
}
