package fitting

import (
	"maps"
	"slices"
	"strings"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/plan"
	"parley/internal/text"
)

// Spec holds the feature settings of a job (data.label, data.weight and so on); nil fields are not set
// in the job.
type Spec struct {
	Label            *job.Label
	Weight, Exposure *job.Column
	Offset           *job.Column
	Features         []job.Feature
	Text             *job.Text
	Hash             *job.Hash
	Scale            float64  // 0 is 1
	Missing          []string // cells that mark a missing value
	Quality          *job.Quality
	// Tolerant says that data.unreadable is missing.
	Tolerant bool `json:",omitempty"`
	// User and Item are the id columns of Events, and empty for other rows.
	User, Item string `json:",omitempty"`
	// Group is data.group.
	Group string `json:",omitempty"`
	// Lexicon has the stop words, stems and phrases of Text, as far as they are known. It may be nil.
	Lexicon *text.Lexicon `json:"-"`
	// Rules is data.rules.
	Rules compat.DataRules
	// Read has the column types and notations that data.read or an earlier pass has set.
	Read map[string]cell.Reading
	// Given is data.read alone.
	Given map[string]cell.Reading `json:"-"`
	// Findings are those of an earlier pass, or nil.
	Findings *plan.Findings `json:",omitempty"`
	// PartitionKeys and Vectors are those of the manifest.
	PartitionKeys, Vectors []string `json:",omitempty"`
	// LikelyTimes lists columns that begin with datetimes. If their type is inferred, a Fit reads them as datetimes at
	// once, which saves the second pass. Its statistics are valid only if Fit.ConfirmsTimes.
	LikelyTimes []string
	// Marked lists the columns that an earlier pass has found to have markers among their numbers or times.
	Marked []string `json:",omitempty"`
	// CaseVariants lists the labels that an earlier pass has found to differ from another one only in case.
	CaseVariants []string `json:",omitempty"`
	// Binary says that the job is only valid with two classes.
	Binary bool `json:",omitempty"`
	// Kinds has the column types in the schema of a typed file: cell.AsNumber, cell.AsCategory or cell.AsTime.
	Kinds map[string]cell.Reading
	// Commas says that the files are comma-separated.
	Commas bool
	// Locale is what the files say about their decimal mark.
	Locale coltype.Locale `json:",omitempty"`
	// WeightMap is data.weight.map, and MinCount is data.min_count.
	WeightMap map[string]float64 `json:",omitempty"`
	MinCount  int64              `json:",omitempty"`
	// Counted says that the weights are counts.
	Counted bool `json:",omitempty"`
	// Target says whether the model treats labels as classes, numbers or counts.
	Target LabelUse
	// Inference asks for the reference levels of categories, and for numbers that lose no digits.
	Inference bool
	// Trees says that the model uses only the order of numbers, and takes no text.
	Trees bool `json:",omitempty"`
	// Decomposition is nil unless the model factorizes the matrix of the features.
	Decomposition *Decomposition `json:",omitempty"`
	// Module is nil unless the model is the user's own, which has inputs in place of features.
	Module *ModuleSpec `json:",omitempty"`
	// KeepsSingles says that the default min_count of inferred columns is 1.
	KeepsSingles bool `json:",omitempty"`
	// Earlier is the packed WarmStartModel, or empty. Words and ZeroBased say how the columns of sparse rows are named
	// or numbered, if that is known.
	Earlier   string
	Words     []string
	ZeroBased bool
	// JSON says that the training rows are JSON objects, which may omit fields.
	JSON bool
	// Selects says that only some columns are read, which may be a part of a vector.
	Selects bool `json:",omitempty"`
	// Holdout and Fold say which rows are held out of training.
	Holdout float64
	Fold    int
	// FitsTrainingRows says that those rows have no part in the statistics of the features. It is false for data that
	// is only checked or converted, and for the interrupted jobs of releases up to 0.3.0.
	FitsTrainingRows bool `json:",omitempty"`
	// IsSample says that the rows are a sample of the data, for a trial.
	IsSample bool `json:",omitempty"`
	// Rows is the number of rows of the dataset, once that is known.
	Rows int64 `json:",omitempty"`
	// Split is nil if random rows are held out. Test data need not have its column.
	Split *job.Split
	// Stream says that the rows are a part of a stream, whose other rows may have values that these lack.
	// AnyScale says that the model learns from numbers that are not standardized.
	Stream, AnyScale bool
}

// ValuesRecur reports whether the large dictionaries of different rows overlap much. That is so for terms and for the
// ids of events, but the values of a large categorical column rarely recur.
func (s *Spec) ValuesRecur() bool { return s.Text != nil || s.User != "" }

// NamedColumns returns the columns that the spec names, in any role and in no particular order. Patterns are among
// them as they are written.
func (s *Spec) NamedColumns() []string {
	names := slices.Concat(s.roleColumns(), sortedKeys(s.Read), s.Module.Columns())
	for _, f := range s.Features {
		names = append(append(names, f.Columns()...), f.Cross...)
	}
	return feature.WithVectors(names)
}

// roleColumns returns the columns that the keys for labels, weights, ids, text, splits and checks name. Some are empty.
func (s *Spec) roleColumns() []string {
	names := append([]string{s.User, s.Item, s.Group}, s.Split.Columns()...)
	for _, c := range []*job.Column{s.Weight, s.Exposure, s.Offset} {
		if c != nil {
			names = append(names, c.Column)
		}
	}
	if s.Label != nil {
		names = append(names, s.Label.Column)
	}
	if s.Text != nil {
		names = append(append(names, s.Text.Label), textFields(s.Text)...)
	}
	if q := s.Quality; q != nil {
		names = slices.AppendSeq(slices.AppendSeq(append(names, q.Unique), maps.Keys(q.Range)), maps.Keys(q.MaxMissing))
	}
	return names
}

// Automatic reports whether each column without another purpose is a feature.
func (s *Spec) Automatic() bool {
	if s.User != "" || s.Module != nil || slices.ContainsFunc(s.Features, func(f job.Feature) bool { return f.Ignore == "" }) {
		return false
	}
	return s.Text == nil || len(s.Features) > 0 && s.Rules.Has(compat.ColumnSelection)
}

// Mentions reports whether the job asks for a column by its name.
func (s *Spec) Mentions(name string) bool {
	_, read := s.Read[name]
	if read || s.Module.Names(name) || name != "" && slices.Contains(s.roleColumns(), name) {
		return true
	}
	return slices.ContainsFunc(s.Features, func(f job.Feature) bool {
		return f.Ignore == "" && slices.Contains(f.Columns(), name) ||
			slices.ContainsFunc(f.Cross, func(part string) bool { return part == name || strings.HasPrefix(part, name+".") })
	})
}

// ForWideVector returns the settings for sparse rows that are the vectors of a column. Their reader has already
// followed the names of the label and of the features.
func (s Spec) ForWideVector() Spec {
	if s.Label != nil && s.Label.Column != "" && s.Label.Above == nil && s.Label.Map == nil {
		s.Label = nil
	}
	s.Features = nil
	return s
}
