package datashard

import (
	"encoding/json"
	"slices"
	"sync"

	"parley/datashard/format/columnar"
	"parley/internal/feature"
	"parley/internal/feature/datastats"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/table"
	"parley/internal/storage/scratch"
)

// Source describes a dataset: its location, its format, and the features to extract from it.
type Source struct {
	// Path is a file, a directory, a glob or a URL. A directory includes its key=value subdirectories, but no hidden
	// files. Files are read in name order, and may be compressed as .gz, .zst or .bz2.
	Path string
	// Format of the rows, as in the job file. Empty means that of FormatOf.
	Format string
	// FormatByName says that Format applies only if the names of the files do not tell theirs.
	FormatByName bool
	// Version and AsOf choose a version of a table: by its number or name, or the newest one at a time. If neither is set, the newest version is read.
	Version job.TableVersion
	AsOf    string
	// Where is an optional row filter for formats with columns (see internal/parse/condition).
	Where string
	// LastPartitions keeps so many of the greatest values of the outermost partition key, after Where; 0 keeps all. Pin
	// keeps the files that a job has listed earlier instead. Caches are keyed by files, so they need neither.
	LastPartitions int    `json:"-"`
	Pin            string `json:"-"`
	// Test says that this is the test data of a job. It need not have the columns that Spec ignores.
	Test bool `json:",omitempty"`
	// Select lists the columns to read; nil means all.
	Select []string
	// Columns are the names of the columns of csv and tsv files without a header. A header that has some of
	// these names takes their place.
	Columns []string
	// InheritsColumns says that Columns, even if there are none, describe the training data of Fitted, and not these
	// files.
	InheritsColumns bool `json:",omitempty"`
	// Spellings are names of columns in related data, such as the training data. A column that differs from one of them
	// only in case gets that name. Those that Spec and Fitted name need not be listed.
	Spellings []string `json:"-"`
	// Labels and Vocab are the optional label and vocabulary files of uci-bow, matrix-market and idx. libsvm may
	// have a vocabulary too.
	Labels, Vocab string
	// Classes is the training data's label file, which defines the classes. Empty means Labels.
	Classes string
	// Spec defines the features and the label.
	Spec fitting.Spec
	// ReadOnce says that training reads each row only once, so that caching may not pay. ShortRuns makes samples
	// consist of many short runs of rows instead of whole shards, which represents sorted data better.
	ReadOnce, ShortRuns bool
	// InOrder says that training will probably read long runs of rows, as full-batch methods do, and not single shards.
	InOrder bool `json:"-"`
	// ByRuns says that each trainer will probably train on a run of consecutive rows, though not in their order.
	ByRuns bool `json:"-"`
	// Fitted, if not nil, has a trained model's preprocessing, which is applied instead of fitting Spec.
	Fitted *FittedInput
	// LineColumn names the only column of the format text. It is "text" by default.
	LineColumn string `json:",omitempty"`
	// Like is set for a segment of a stream: it is the manifest of the stream's head, the first rows, to which the
	// features were fitted. Spec must be that of the stream's job. Scan then returns a final manifest with the head's
	// features, and nothing is fitted.
	Like *plan.Manifest `json:"-"`
	// Keep names the columns whose raw values a BatchReader returns in Batch.Cells, next to the features for Fitted.
	Keep []string
	// Evaluation says that the rows evaluate the model Fitted: see feature.Applier.ForEvaluation and Batch.Inputs.
	Evaluation bool `json:",omitempty"`
	// Unlabeled accepts rows without labels, as prediction does.
	Unlabeled bool
	// SkipsQueries accepts libsvm rows with a qid although nothing reads it.
	SkipsQueries bool `json:",omitempty"`
	// LocalHash says that the data hash is neither reported nor compared with that of another node. It then takes typed
	// numbers by their bits, which is far faster than by their text.
	LocalHash bool `json:"-"`
	// ShowTypes includes all vectors and tags, and the columns of unsupported types, whose cells hold the type's name.
	ShowTypes bool
	// GivenRead is the user's data.read for a profile, whose Spec has only what else the user names.
	// ShowTypes skips the lists that it ignores.
	GivenRead map[string]string `json:",omitempty"`
}

// FittedInput describes the input that a model was trained on, so that new data is read the same way.
type FittedInput struct {
	Transform json.RawMessage // as in plan.Manifest
	Memory    *scratch.Region `json:"-"` // the owner of Transform
	ZeroBased bool
	Columns   int64
	// Bags says that the training data was a bag of words, with one column per word id. Words is its vocabulary, or
	// nil.
	Bags  bool
	Words []string
	// Classes are the names in the training data's file of labels, in place of Source.Classes.
	Classes []string `json:",omitempty"`
	// TableColumns are the columns of the training data in their order, including unused ones, or nil if they are
	// unknown.
	TableColumns []string `json:",omitempty"`
	// Trained has the settings with which the job has chosen its label and its features among the columns of a file
	// with wide vectors. It is nil if there is no model.
	Trained *Source `json:",omitempty"`
}

// request returns the part of the source that decides how its columns are read.
func (s *Source) request() *request {
	r := &request{
		Spec:            s.Spec,
		Test:            s.Test,
		Where:           s.Where,
		Select:          s.Select,
		Keep:            s.Keep,
		Columns:         s.Columns,
		InheritsColumns: s.InheritsColumns,
		Spellings:       s.Spellings,
		LineColumn:      s.LineColumn,
		Like:            s.Like,
		Evaluation:      s.Evaluation,
		Unlabeled:       s.Unlabeled,
		ShowTypes:       s.ShowTypes,
		GivenRead:       s.GivenRead,
	}
	if f := s.Fitted; f != nil {
		r.Fitted = &savedModel{
			Transform:    f.Transform,
			Columns:      f.Columns,
			Bags:         f.Bags,
			Words:        f.Words,
			Classes:      f.Classes,
			TableColumns: f.TableColumns,
		}
		if f.Trained != nil {
			r.Fitted.Trained = f.Trained.request()
		}
	}
	return r
}

// request is what a job, a trained model or a profile asks of the columns of a dataset. Each field is a copy of the
// field of datashard.Source with the same name, which describes it in full.
type request struct {
	Spec            fitting.Spec      // the features and the label
	Test            bool              // this is the test data of a job
	Where           string            // the condition on the rows, or empty
	Select          []string          // the columns to read; nil for all
	Keep            []string          // the columns whose raw values are returned beside the features
	Columns         []string          // the names of the columns of csv files without a header
	InheritsColumns bool              // Columns describes the training data of Fitted, and not these files
	Spellings       []string          // the names of columns in related data
	LineColumn      string            // the name of the only column of the format text; empty for "text"
	Fitted          *savedModel       // the model that reads the rows; nil while training
	Like            *plan.Manifest    // the head of the stream of which this is a segment, or nil
	Evaluation      bool              // the rows evaluate Fitted
	Unlabeled       bool              // rows need no labels
	ShowTypes       bool              // a profile reads all lists, and the columns of unsupported types
	GivenRead       map[string]string // the user's data.read for a profile
}

// savedModel describes the input that a model was trained on, as datashard.FittedInput does.
type savedModel struct {
	Transform    json.RawMessage // as in plan.Manifest
	Columns      int64           // the width of its sparse rows
	Bags         bool            // the training data was a bag of words
	Words        []string        // the vocabulary of that bag, or nil
	Classes      []string        // the names in the training data's file of labels, or nil
	TableColumns []string        // all columns of the training data in their order; nil if they are unknown
	Trained      *request        // how the job chose among the columns of a file with wide vectors, or nil
}

// columnPolicy decides for a request which columns are read, under which names, and in which form. It is immutable.
type columnPolicy struct {
	*request
	// rules returns data.rules of the job or the model. It caches the result, which may take parsing a large transform.
	rules func() compat.DataRules
	// model returns the decoded transform of Fitted or Like, or nil. It caches the result.
	model func() *feature.Transform
	// speller returns the spelling of each needed column. It caches the result.
	speller func() *table.Speller
	// matchesNames says that columns are matched by name and in any case (compat.ColumnsByName). Models of all versions
	// do that, but an interrupted job must find the rows that it has begun with.
	matchesNames bool
}

// newColumnPolicy returns the policy of a request, which must not change afterwards.
func newColumnPolicy(r *request, matchesNames bool) *columnPolicy {
	p := &columnPolicy{request: r, matchesNames: matchesNames}
	p.rules = sync.OnceValue(r.readRules)
	p.model = sync.OnceValue(r.transform)
	p.speller = sync.OnceValue(func() *table.Speller { return p.newSpeller(nil) })
	return p
}

// checkVersion rejects version and as_of together, and either one for data that is not a table.
func (s *Source) checkVersion(isTable bool) error {
	switch {
	case s.Version != "" && s.AsOf != "":
		return param.Errorf(param.Invalid, "%s: both a version and a time were given: keep one of them", s.Path)
	case !isTable && (s.Version != "" || s.AsOf != ""):
		return param.Errorf(param.Invalid, "%s: is not a Delta or Iceberg table, so it has no versions: remove version and as_of", s.Path)
	}
	return nil
}

// readRules returns data.rules of the job or the model, and 0 if there is neither.
func (r *request) readRules() compat.DataRules {
	if r.Fitted == nil {
		return r.Spec.Rules
	}
	saved := struct{ Version compat.DataRules }{job.Rules}
	_ = json.Unmarshal(r.Fitted.Transform, &saved) // Scanner.Loader reports a malformed transform
	return saved.Version
}

// selects reports whether a column is read.
func (r *request) selects(name string) bool {
	return len(r.Select) == 0 || slices.Contains(r.Select, name) || slices.Contains(r.Select, table.VectorOf(name))
}

// ignores reports whether the job explicitly ignores a column.
func (r *request) ignores(name string) bool {
	return r.Fitted == nil && slices.ContainsFunc(r.Spec.Features, func(f job.Feature) bool { return f.Ignore != "" && slices.Contains(f.Columns(), name) })
}

// specFor returns Spec for data with some columns. For test data, it leaves out the ignored columns that are not there.
func (r *request) specFor(columns []string) fitting.Spec {
	if r.Test {
		return datastats.WithoutAbsentIgnored(r.Spec, columns)
	}
	return r.Spec
}

// isOptIn reports whether a column is a feature only if the job names it: binary columns, and
// pandas index columns. Jobs under older rules include index columns, and exclude vectors and times of day.
func (r *request) isOptIn(f columnar.Field) bool {
	spec := &r.Spec
	special := f.Bytes || f.Index && spec.Rules.Has(compat.SkipsIndexColumns) || f.Vector && !spec.Rules.Has(compat.VectorColumns) ||
		f.IsTimeOfDay() && !spec.Rules.Has(compat.TimesOfDay)
	if !special || r.Fitted != nil || len(r.Select) > 0 {
		return false
	}
	if spec.Rules.Has(compat.ColumnSelection) { // patterns do not match them either
		return !spec.Mentions(f.Name)
	}
	hasRole := spec.Label != nil && spec.Label.Column == f.Name || spec.Weight != nil && spec.Weight.Column == f.Name ||
		spec.Exposure != nil && spec.Exposure.Column == f.Name
	return !hasRole && spec.Text == nil && !slices.ContainsFunc(spec.Features, func(f job.Feature) bool { return f.Ignore == "" })
}

// labelBits is the precision of labels in generated libsvm text. That text is hashed, so older jobs keep 32 bits.
func (r *request) labelBits() int {
	if r.Spec.Target == fitting.NoTarget && !r.Evaluation {
		return 32
	}
	return 64
}

// transform decodes the transform of the model Fitted, or of Like. It is nil if there is none, or if it is malformed,
// which Scanner.Loader reports.
func (r *request) transform() *feature.Transform {
	var saved []byte
	if r.Fitted != nil {
		saved = r.Fitted.Transform
	} else if r.Like != nil {
		saved = r.Like.Transform
	}
	t, _ := feature.Decode(saved)
	return t
}

// bind binds a transform to columns, which need not include the label if the source is Unlabeled.
func (r *request) bind(t *feature.Transform, columns []string) (*feature.Applier, error) {
	if r.Unlabeled {
		return t.BindUnlabeled(columns)
	}
	return t.Bind(columns)
}
