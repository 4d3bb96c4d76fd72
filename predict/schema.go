package predict

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
	"parley/predict/recommend"
)

// The named fields that a sparse row may have, in addition to fields named by feature ids.
const (
	FeaturesField = "features" // a line of libsvm or vw
	TextField     = "text"     // a document, for a model of bags of words with a vocabulary
)

// Schema describes the raw rows that a model expects.
type Schema struct {
	// Inputs are the fields of a row. Those that are not optional come first.
	Inputs []feature.Input
	// Sparse says that rows consist of feature ids and values, as in libsvm and vw, instead of named columns.
	Sparse bool
	inputContract

	transform *feature.Transform // nil if rows need no feature transform
	events    *feature.Events    // nil unless rows ask for recommendations
	index     map[string]int     // the index in Inputs of each name
	within    map[string][]int   // the inputs nested in a field: user.age is nested in user
	speller   *table.Speller     // of the keys of index and within
	columns   int
	offset    string          // the field of data.offset, which must not be missing
	names     *artifact.Names // the names of the columns, or nil if they have none
	words     map[string]int  // the ids of the words of a bag of words
	firstID   int             // the feature id of the first column
	hashBits  int
	vw        bool
	hasArrays bool      // see HasArrays
	excludes  bool      // see addExclude
	pool      sync.Pool // holds released RowEncoders

	// These are nil unless events is set.
	recommender   *recommend.Model
	requestFields map[string]RequestField // by name
}

func newSchema(model *Scorer) (*Schema, error) {
	stored, j := model.Stored, model.Job
	s := &Schema{Sparse: true, columns: int(stored.Columns), vw: j.Data.Train.Format == "vw"}
	var err error
	if s.transform, err = stored.Transform(); err != nil {
		return nil, err
	}
	if model.Method != nil {
		s.transform = s.transform.ForMethod(model.Method)
	}
	if s.transform != nil {
		s.Sparse, s.Inputs = s.transform.TakesSparse(), s.transform.Inputs()
	}
	if model.isQuery {
		s.addExclude()
	}
	if s.names, err = stored.ColumnNames(); err != nil {
		return nil, err
	}
	if s.Sparse {
		s.describeSparse(stored, j)
	}
	s.hasArrays = hasLists(s.Inputs)
	s.offset = columnName(j.Data.Offset)
	s.indexInputs(slices.Concat(stored.TableColumns, j.Data.Train.Columns))
	s.inputContract = newInputContract(s.Inputs, s.columns, j.Data.Train.Columns)
	s.pool.New = func() any { return newRows(s) }
	return s, nil
}

func (s *Schema) describeSparse(stored *artifact.Model, j *job.Job) {
	s.Inputs = []feature.Input{{Name: FeaturesField, Type: "libsvm"}}
	if s.vw {
		s.Inputs[0].Type = "vw"
	}
	if !stored.ZeroBased {
		s.firstID = 1
	}
	if j.Data.Hash != nil {
		s.hashBits = j.Data.Hash.Bits
	} else if job.HasVocabFile(j.Data.Train.Format) && s.names != nil {
		s.Inputs = append(s.Inputs, feature.Input{Name: TextField, Type: "text", Optional: true})
		s.words = make(map[string]int, s.names.Len())
		for i, name := range s.names.List() {
			s.words[string(name)] = s.firstID + i
		}
	}
}

// indexInputs prepares the lookup of fields by name. columns are those of the training data, including unused ones.
func (s *Schema) indexInputs(columns []string) {
	s.index, s.within = map[string]int{}, map[string][]int{}
	for i, in := range s.Inputs {
		s.index[in.Name] = i
		for at, c := range in.Name {
			if c == '.' {
				s.within[in.Name[:at]] = append(s.within[in.Name[:at]], i)
			}
		}
	}
	s.speller = table.NewSpeller(slices.AppendSeq(slices.Collect(maps.Keys(s.index)), maps.Keys(s.within)), columns)
}

// Spelling returns the model's name for a field that a request may spell in another case.
func (s *Schema) Spelling(name []byte) []byte {
	if _, ok := s.index[string(name)]; ok || s.Sparse || s.within[string(name)] != nil {
		return name
	}
	if own := s.speller.Of(string(name)); own != string(name) {
		return []byte(own)
	}
	return name
}

// Transform returns the feature transform, or nil if rows need none.
func (s *Schema) Transform() *feature.Transform { return s.transform }

// DescribeInput describes the model's input, for messages.
func (s *Schema) DescribeInput() string {
	switch {
	case !s.Sparse:
		return "named fields"
	case s.vw:
		return "vw lines"
	case s.words != nil:
		return "bags of words"
	}
	return fmt.Sprintf("feature ids that start at %d", s.firstID)
}

// Input returns the input with the given name, or nil.
func (s *Schema) Input(name []byte) *feature.Input {
	if i, ok := s.index[string(s.Spelling(name))]; ok {
		return &s.Inputs[i]
	}
	return nil
}

// Reads reports whether the model reads the field with the given name.
func (s *Schema) Reads(name []byte) bool { return s.Sparse && isID(name) || s.Input(name) != nil }

// ReadsWithin reports whether the model reads fields nested in the named one, as user.age is nested in user.
func (s *Schema) ReadsWithin(name []byte) bool { return s.within[string(s.Spelling(name))] != nil }

// TakesTags reports whether a field is text, and so may be given as a list of tags. Each is then followed by a bar.
func (s *Schema) TakesTags(name []byte) bool {
	return s.Input(name) != nil && s.Input(name).Type == "text"
}

// Document returns the name of the field for documents. It is empty if the model knows no terms.
func (s *Schema) Document() string {
	if i := slices.IndexFunc(s.Inputs, func(in feature.Input) bool { return in.Type == "text" }); i >= 0 {
		return s.Inputs[i].Name
	}
	return ""
}

func isID(name []byte) bool {
	digits, rest := decimal.CutDigits(name)
	return len(digits) > 0 && len(rest) == 0
}

// columnName returns the name of an optional column, or "".
func columnName(c *job.Column) string {
	if c == nil {
		return ""
	}
	return c.Column
}
