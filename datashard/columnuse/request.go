package columnuse

import (
	"encoding/json"
	"slices"

	"parley/datashard/format/columnar"
	"parley/datashard/format/csv"
	"parley/datashard/format/vw"
	"parley/internal/feature"
	"parley/internal/feature/datastats"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// Request is what a job, a trained model or a profile asks of the columns of a dataset. Each field is a copy of the
// field of datashard.Source with the same name, which describes it in full.
type Request struct {
	Spec            fitting.Spec      // the features and the label
	Test            bool              // this is the test data of a job
	Where           string            // the condition on the rows, or empty
	Select          []string          // the columns to read; nil for all
	Keep            []string          // the columns whose raw values are returned beside the features
	Columns         []string          // the names of the columns of csv files without a header
	InheritsColumns bool              // Columns describes the training data of Fitted, and not these files
	Spellings       []string          // the names of columns in related data
	LineColumn      string            // the name of the only column of the format text; empty for "text"
	Fitted          *Model            // the model that reads the rows; nil while training
	Like            *plan.Manifest    // the head of the stream of which this is a segment, or nil
	Evaluation      bool              // the rows evaluate Fitted
	Unlabeled       bool              // rows need no labels
	ShowTypes       bool              // a profile reads all lists, and the columns of unsupported types
	GivenRead       map[string]string // the user's data.read for a profile
}

// Model describes the input that a model was trained on, as datashard.FittedInput does.
type Model struct {
	Transform    json.RawMessage // as in plan.Manifest
	Columns      int64           // the width of its sparse rows
	Bags         bool            // the training data was a bag of words
	Words        []string        // the vocabulary of that bag, or nil
	Classes      []string        // the names in the training data's file of labels, or nil
	TableColumns []string        // all columns of the training data in their order; nil if they are unknown
	Trained      *Request        // how the job chose among the columns of a file with wide vectors, or nil
}

// readRules returns data.rules of the job or the model, and 0 if there is neither.
func (r *Request) readRules() compat.DataRules {
	if r.Fitted == nil {
		return r.Spec.Rules
	}
	saved := struct{ Version compat.DataRules }{job.Rules}
	_ = json.Unmarshal(r.Fitted.Transform, &saved) // Scanner.Loader reports a malformed transform
	return saved.Version
}

// decodeTransform decodes the transform of the model Fitted, or of Like. It is nil if there is none, or if it is
// malformed, which datashard.Scanner.Loader reports.
func (r *Request) decodeTransform() *feature.Transform {
	var saved []byte
	if r.Fitted != nil {
		saved = r.Fitted.Transform
	} else if r.Like != nil {
		saved = r.Like.Transform
	}
	t, _ := feature.Decode(saved)
	return t
}

// Selects reports whether a column is read.
func (r *Request) Selects(name string) bool {
	return len(r.Select) == 0 || slices.Contains(r.Select, name) || slices.Contains(r.Select, table.VectorOf(name))
}

// Ignores reports whether the job explicitly ignores a column.
func (r *Request) Ignores(name string) bool {
	return r.Fitted == nil && slices.ContainsFunc(r.Spec.Features, func(f job.Feature) bool {
		return f.Ignore != "" && slices.Contains(f.Columns(), name)
	})
}

// SpecFor returns Spec for data with some columns. For test data, it leaves out the ignored columns that are not there.
func (r *Request) SpecFor(columns []string) fitting.Spec {
	if r.Test {
		return datastats.WithoutAbsentIgnored(r.Spec, columns)
	}
	return r.Spec
}

// Bind binds a transform to columns, which need not include the label if the source is Unlabeled.
func (r *Request) Bind(t *feature.Transform, columns []string) (*feature.Applier, error) {
	if r.Unlabeled {
		return t.BindUnlabeled(columns)
	}
	return t.Bind(columns)
}

// LabelBits is the precision of labels in generated libsvm text. That text is hashed, so older jobs keep 32 bits.
func (r *Request) LabelBits() int {
	if r.Spec.Target == fitting.NoTarget && !r.Evaluation {
		return 32
	}
	return 64
}

// VWBits returns the number of bits to which the feature names of vw rows are hashed.
func (r *Request) VWBits() int {
	if h := r.Spec.Hash; h != nil {
		return h.Bits
	}
	return vw.DefaultBits
}

// NewVWParser returns a parser of vw rows with the request's settings.
func (r *Request) NewVWParser() vw.Parser {
	return vw.Parser{Bits: r.VWBits(), Unlabeled: r.Unlabeled, Skips: !r.Unlabeled &&
		r.Spec.Rules.Has(compat.SkipsUnlabeled)}
}

// NewCSVParser returns a parser of csv rows with the request's settings. The caller adds those of the file.
func (r *Request) NewCSVParser() csv.Parser {
	return csv.Parser{Named: len(r.Columns) > 0}
}

// DeclaredTypes returns the types of the columns of a typed file, if the inputs of a user's model are fitted to it.
func (r *Request) DeclaredTypes(schema columnar.Schema) map[string]table.Declared {
	if r.Spec.Module == nil {
		return nil
	}
	types := map[string]table.Declared{}
	fromText := table.NewIndex(schema.Cells)
	for _, f := range schema.Fields {
		holdsLists := f.List == 0 && r.Spec.Module.Lengths[f.Name] > 0 // as a string such as 1|2 does
		if !fromText.Has(f.Name) && !holdsLists {
			types[f.Name] = f.Declared()
		}
	}
	return types
}

// WithListAdvice completes the reason of a bad row whose vector has another length, since it may be meant as a list.
func (r *Request) WithListAdvice(bad table.BadRow) table.BadRow {
	if r.Spec.Module != nil && bad.Code == table.BadLength {
		bad.Reason += "; lists of different lengths need their column in model.lengths"
	}
	return bad
}
