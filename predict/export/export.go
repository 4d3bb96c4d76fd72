// Package export writes trained models in formats that other tools load. Each format is one
// function in its own file or package. parley model export calls Find, and then Write. docs/guides/models.md says
// what each format holds and how other tools read it.
//
// Models are streamed with internal/artifact, so memory depends only on the column names, except
// for sql, onnx, lightgbm and the kind als. The package has no state, and calls may be concurrent.
package export

import (
	"io"
	"strings"

	"parley/internal/artifact"
	"parley/internal/job/kind"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/predict/export/lightgbm"
	"parley/predict/export/onnx"
	"parley/predict/export/sql"
)

// Format is an export format.
type Format struct {
	Name  string
	write func(w io.Writer, m *artifact.Model) error
}

var formats = []Format{
	{"liblinear", liblinear},
	{"npz", numpy},
	{"onnx", onnx.Write},
	{"csv", table},
	{"safetensors", safetensors},
	SQL(sql.Options{}),
	LightGBM(func(string) {}),
}

// LightGBM returns the format lightgbm. It calls warn with each thing that the file leaves to its user.
func LightGBM(warn func(string)) Format {
	return Format{"lightgbm", func(w io.Writer, m *artifact.Model) error {
		notes, err := lightgbm.Write(w, m)
		for _, note := range notes {
			warn(note)
		}
		return err
	}}
}

// SQL returns the format sql with options.
func SQL(o sql.Options) Format {
	return Format{"sql", func(w io.Writer, m *artifact.Model) error { return sql.Write(w, m, o) }}
}

// vw is the error text that explains why there is no export to Vowpal Wabbit. On loading its readable models, see
// https://github.com/VowpalWabbit/vowpal_wabbit/issues/1046.
const vw = "Vowpal Wabbit loads only its own binary models (-i), whose layout is not documented; " +
	"it cannot read the text models that it writes (--readable_model, --invert_hash)"

// Names returns the names of the formats.
func Names() []string {
	return buffer.Map(formats, func(f Format) string { return f.Name })
}

// Find returns the format of a name. The error is param.Invalid and names those
// that there are.
func Find(name string) (Format, error) {
	for _, f := range formats {
		if f.Name == name {
			return f, nil
		}
	}
	choose := "choose one of " + strings.Join(Names(), ", ")
	if name == "vw" {
		return Format{}, param.Errorf(param.Invalid, "%s: %s", vw, choose)
	}
	return Format{}, param.Errorf(param.Invalid, "unknown format %q: %s", name, choose)
}

// orLinear returns the end of an error of a format for linear models, which names the linear kind for a model's labels.
func orLinear(m *artifact.Model) string {
	name := "linear"
	switch {
	case kind.Of(m.Kind).HasTopics():
		return ""
	case m.TellsClasses():
		name = "softmax"
	case len(m.Labels) == 2:
		name = "logistic"
	}
	return ", or train with --model " + name
}

// Write writes m to w. A model that the format cannot represent is rejected with param.Invalid before anything is
// written. The error for a damaged model is param.Corrupt.
func (f Format) Write(w io.Writer, m *artifact.Model) error {
	if m.Kind == "gbdt" && (f.Name == "csv" || f.Name == "liblinear") {
		return param.Errorf(param.Invalid, "%s is not for the trees of %s: choose lightgbm, sql or onnx%s", f.Name, m.Kind, orLinear(m))
	}
	if kind.Of(m.Kind).RunsCode && f.Name != "safetensors" {
		return param.Errorf(param.Invalid, "%s cannot represent a %s model, which only its own code can compute: choose "+
			"safetensors for its parameters, or load a PyTorch module with parley.torch.load", f.Name, m.Kind)
	}
	if m.Kind == "als" {
		if f.Name != "npz" {
			return param.Errorf(param.Invalid, "%s has no place for the users and items of %s: choose npz, or use parley recommend or parley serve", f.Name, m.Kind)
		}
		return numpyFactors(w, m)
	}
	// These formats can leave out the columns that a sparse model does not store.
	storedOnly := m.IsLinear() && (f.Name == "csv" || f.Name == "sql")
	if !m.FitsDense() && !storedOnly {
		return param.Errorf(param.Invalid, "%s would have all %d parameters, but only the %d columns that were trained are stored: choose csv for a linear model, or read the model's own safetensors files (docs/formats/model.md)",
			f.Name, m.Layout().Keys(), m.Sparse.Columns)
	}
	return f.write(w, m)
}
