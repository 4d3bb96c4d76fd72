package feature

import "parley/internal/text"

// Definition is all that determines a Transform: the job's settings, and what a fit has learned from the data. Package
// fitting fills one in and calls Build. It is also what a Transform is saved as (json.go).
type Definition struct {
	Config Config  // the job's settings, with the features that the fit has added
	States []State // the state of each of config.Features

	// sparse says that the input rows are sparse, as in libsvm. There are then no features.
	Sparse bool
	// SparseColumns is the number of columns of sparse rows, or 0 if that is unknown. It counts only if they are
	// neither hashed nor weighted as terms.
	SparseColumns int64

	Terms        *text.Vectorizer // the vocabulary and the weights of terms; nil without data.text
	Classes      []string         // the name of each label 0, 1, …; nil if the labels are numbers
	Dictionaries []IDDictionary   // the known ids of a user's model; nil for other models
	events       *Events          // nil unless the rows are events; see SetIDs
}

// Build assigns the model's columns, and returns the Transform. That shares the slices and maps of def, which must not
// be changed afterwards. paths has the key path of each feature for messages, and may be nil unless references is set.
// references asks for the reference levels of model.inference. The error is Invalid.
func (def *Definition) Build(paths []string, references bool) (*Transform, error) {
	fromZero := def.Config.ParseOptions().OutliersFromZero
	for i := range def.States {
		def.States[i].FromZero = fromZero
	}
	t := new(Transform).set(*def, Layout{columns: def.SparseColumns})
	err := t.layout.layOut(paths)
	if err == nil && references {
		err = t.layout.setReferences(paths)
	}
	if err != nil {
		return nil, err
	}
	return t, nil
}

// WithoutColumns returns a Transform whose rows have no columns, which Build would refuse. It is for data that is only
// checked, and must have no features.
func (def *Definition) WithoutColumns() *Transform { return new(Transform).set(*def, Layout{}) }
