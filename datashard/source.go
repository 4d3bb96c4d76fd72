package datashard

import (
	"encoding/json"
	"slices"

	"parley/datashard/format/columnar"
	"parley/internal/compat"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
)

// Source describes a dataset: its location, its format, and the features to extract from it.
type Source struct {
	// Path of a file, of a directory (its regular files that are not hidden, and
	// those of its key=value subdirectories, in the order of their names), a glob
	// (its matches in the order of their names) or a URL. A suffix .gz, .zst or .bz2
	// of a file says that it is compressed.
	Path string
	// Format of the rows, as in the job file. Empty means that of FormatOf.
	Format string
	// FormatByName says that Format applies only if the names of the files do not tell theirs.
	FormatByName bool
	// Version and AsOf choose a version of a table: by its number or name, or the newest one at a time. If neither is set, the newest version is read.
	Version job.TableVersion
	AsOf    string
	// Where is a condition on the rows, of formats with columns; "": none (see datashard/lake/condition).
	Where string
	// Select are the columns that are read, of formats with columns; nil: all.
	Select []string
	// Columns are the names of the columns of csv and tsv files without a header.
	Columns []string
	// Labels and Vocab are further files of uci-bow and idx, or empty.
	Labels, Vocab string
	// Classes is the file of labels whose names are the classes, that of the training
	// data: empty is Labels.
	Classes string
	// Spec is what is to be made of the rows.
	Spec feature.Spec
	// Fitted, if not nil, says how the rows of a model are made of the data: Spec is
	// not looked at then, and nothing is fitted.
	Fitted *FittedInput
	// Like, if not nil, is the manifest of the head of a stream that these rows belong to. Spec is that of its job. Scan
	// then returns a final manifest with the features of the head, and nothing is fitted.
	Like *plan.Manifest `json:"-"`
	// Keep are columns whose raw values a BatchReader returns beside the rows of the model Fitted.
	Keep []string
	// Evaluation says that the rows measure the model Fitted: see feature.Applier.ForEvaluation and Batch.Inputs.
	Evaluation bool `json:",omitempty"`
	// Unlabeled takes rows without labels, as prediction does.
	Unlabeled bool
	// ShowTypes has columns of types that are not read, such as lists, which are left out
	// otherwise. Their cells have the type instead of a value.
	ShowTypes bool
	// Legacy reads the data of a job that an earlier release submitted: see legacy.go. It requires Open.
	Legacy bool
}

// FittedInput describes the input that a model was trained on, so that new data is read the same
// way.
type FittedInput struct {
	Transform json.RawMessage // as in plan.Manifest
	ZeroBased bool
	Columns   int64
	// Bags says that this were bags of words, whose numbers have a meaning: the columns'.
	// Words are these, nil if they are not known.
	Bags  bool
	Words []string
	// Classes are the names in the training data's file of labels, in place of Source.Classes.
	Classes []string `json:",omitempty"`
}

// checkVersion rejects choices that the data does not have.
func (s *Source) checkVersion(isTable bool) error {
	switch {
	case s.Version != "" && s.AsOf != "":
		return param.Errorf(param.Invalid, "%s: both a version and a time were given: keep one of them", s.Path)
	case !isTable && (s.Version != "" || s.AsOf != ""):
		return param.Errorf(param.Invalid, "%s: is not a Delta or Iceberg table, so it has no versions: remove version and as_of", s.Path)
	}
	return nil
}

// rules returns the version of the rules by which columns are read: that of the job or the model,
// and 0 where there is neither.
func (s *Source) rules() compat.DataRules {
	if s.Fitted == nil {
		return s.Spec.Rules
	}
	saved := struct{ Version compat.DataRules }{job.Rules}
	_ = json.Unmarshal(s.Fitted.Transform, &saved) // Use rejects what is no transform
	return saved.Version
}

// selects reports whether a column is read.
func (s *Source) selects(name string) bool {
	return len(s.Select) == 0 || slices.Contains(s.Select, name)
}

// ignores reports whether the job names a column to say that it is no feature.
func (s *Source) ignores(name string) bool {
	return s.Fitted == nil && slices.ContainsFunc(s.Spec.Features, func(f job.Feature) bool { return f.Ignore != "" && slices.Contains(f.Columns(), name) })
}

// isOptIn reports whether a column is a feature only if the job names it: binary columns, and
// pandas index columns. Jobs under older rules include index columns, and exclude vectors.
func (s *Source) isOptIn(f columnar.Field) bool {
	spec := &s.Spec
	special := f.Bytes || f.Index && spec.Rules.Has(compat.SkipsIndexColumns) || f.Vector && !spec.Rules.Has(compat.VectorColumns)
	if !special || s.Fitted != nil || len(s.Select) > 0 {
		return false
	}
	if spec.Rules.Has(compat.ColumnSelection) { // patterns do not match them either
		return !spec.Mentions(f.Name)
	}
	hasRole := spec.Label != nil && spec.Label.Column == f.Name || spec.Weight != nil && spec.Weight.Column == f.Name ||
		spec.Exposure != nil && spec.Exposure.Column == f.Name
	return !hasRole && spec.Text == nil && !slices.ContainsFunc(spec.Features, func(f job.Feature) bool { return f.Ignore == "" })
}

// labelBits is the precision with which labels are written as libsvm text. The text is part of the data's
// hash, so jobs that do not keep labels exact write it as they did.
func (s *Source) labelBits() int {
	if s.Spec.Target == feature.NoTarget && !s.Evaluation {
		return 32
	}
	return 64
}

// transform decodes the transform of the model Fitted. It is nil if there is none, or if it is malformed, which
// Scanner.Loader reports.
func (s *Source) transform() *feature.Transform {
	t := new(feature.Transform)
	if s.Fitted == nil || json.Unmarshal(s.Fitted.Transform, t) != nil {
		return nil
	}
	return t
}

// bind binds a transform to columns, which need not include the label if the source is Unlabeled.
func (s *Source) bind(t *feature.Transform, columns []string) (*feature.Applier, error) {
	if s.Unlabeled {
		return t.BindUnlabeled(columns)
	}
	return t.Bind(columns)
}
