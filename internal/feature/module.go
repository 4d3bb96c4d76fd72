package feature

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/rows/dictionary"
	"parley/internal/rows/table"
	"parley/internal/usermodel"
)

// A user's own model has no features. Its functions name columns, and get their values as floats, integers or rows of
// embedding tables. So its rows are words in the layout of a usermodel.Encoding. The files module*.go encode these
// inputs, and those of package fitting compile and fit them. A standardized input is also an ordinary numeric feature,
// which gives it a mean and a deviation.

// ModuleInput is an input of a user's model. Its Type is empty in a Plan that has yet to choose between floats and
// integers.
type ModuleInput struct {
	usermodel.Input
	// List says that the input is one column of padded lists. Otherwise an input with a Length is a vector, which has a
	// column for each element.
	List bool `json:"list,omitempty"`
	// Separator is one of cell.Separators, or is empty if the lists have brackets or bars.
	Separator string `json:"separator,omitempty"`

	skipped bool // its columns are not read, and its words are 0, or usermodel.AbsentWord if it is optional
}

// IsVector reports whether the data has a column for each element of the input.
func (in *ModuleInput) IsVector() bool { return in.Length > 0 && !in.List }

// Columns returns the columns of the data that the input is made of.
func (in *ModuleInput) Columns() []string {
	switch {
	case in.skipped:
		return nil
	case !in.IsVector():
		return []string{in.Name}
	}
	return buffer.Map(table.FirstColumns(in.Length), func(i int) string { return table.Element(in.Name, i) })
}

// HasModule reports whether the rows are those of a user's model.
func (r *Config) HasModule() bool { return len(r.Inputs) > 0 }

// InputOf returns the position of the input that reads a column, or -1.
func (r *Config) InputOf(column string) int {
	vector := table.VectorOf(column)
	return slices.IndexFunc(r.Inputs, func(in ModuleInput) bool {
		return in.Name == column && !in.IsVector() || in.Name == vector && in.IsVector()
	})
}

// words returns the number of words of a row. An input without a type counts as floats.
func (r *Config) words() (n int) {
	for i := range r.Inputs {
		n += r.Inputs[i].Words()
	}
	return n
}

// skipLossInputs changes a copy of a Transform's settings so that the columns that only the loss needs are not read.
func (r *Config) skipLossInputs() { r.skipInputs(func(in *ModuleInput) bool { return in.LossOnly }) }

// skipAbsentInputs is skipLossInputs for the optional inputs that have none of some columns.
func (r *Config) skipAbsentInputs(columns []string) {
	r.skipInputs(func(in *ModuleInput) bool {
		isOwn := func(column string) bool { return column == in.Name || table.VectorOf(column) == in.Name }
		return in.Optional && !slices.ContainsFunc(columns, isOwn)
	})
}

func (r *Config) skipInputs(skips func(*ModuleInput) bool) {
	if !r.HasModule() {
		return
	}
	isSkipped := func(column string) bool {
		i := r.InputOf(column)
		return i >= 0 && skips(&r.Inputs[i])
	}
	r.Features = slices.DeleteFunc(slices.Clone(r.Features), func(f Feature) bool { return isSkipped(f.Column) })
	r.Ranges = slices.DeleteFunc(slices.Clone(r.Ranges), func(rule RangeRule) bool { return isSkipped(rule.Column) })
	r.Inputs, r.Vectors = slices.Clone(r.Inputs), maps.Clone(r.Vectors)
	for i := range r.Inputs {
		if in := &r.Inputs[i]; skips(in) {
			in.skipped = true
			delete(r.Vectors, in.Name)
		}
	}
}

// PaddingID is the id with which PyTorch's lists are usually padded.
const PaddingID = "0"

// IDDictionary has the known ids of some tables.
type IDDictionary struct {
	Tables []string      `json:"tables"`
	Values *CategoryList `json:"values,omitzero"` // in bytewise order
	// ZeroPads says that PaddingID stands for padding, even if Values has it.
	ZeroPads bool `json:"zero_pads,omitempty"`

	index func() *dictionary.Frozen // builds on the first call
}

// Encoding returns the layout of the rows of a user's model, or nil for other rows. t may be nil.
func (t *Transform) Encoding() *usermodel.Encoding {
	if t == nil || !t.def.Config.HasModule() {
		return nil
	}
	e := &usermodel.Encoding{Inputs: buffer.Map(t.def.Config.Inputs, func(in ModuleInput) usermodel.Input { return in.Input })}
	for _, d := range t.def.Dictionaries {
		e.Dictionaries = append(e.Dictionaries, usermodel.Dictionary{Tables: d.Tables, IDs: int64(d.Values.len())})
	}
	return e
}

// KeepsLists is ModuleSpec.KeepsLists for a trained model. t may be nil.
func (t *Transform) KeepsLists(column string) bool {
	return t != nil && slices.ContainsFunc(t.def.Config.Inputs, func(in ModuleInput) bool { return in.Name == column && in.List })
}

// addModuleInputs passes the columns that prediction needs to add.
func (def *Definition) addModuleInputs(add func(Input)) {
	for _, in := range def.Config.Inputs {
		add := func(column Input) {
			column.HasDefault = in.Optional
			add(column)
		}
		switch {
		case in.LossOnly:
		case in.List:
			add(Input{Name: in.Name, Type: "list"})
		case in.Type == usermodel.ID:
			add(Input{Name: in.Name, Type: "category", Known: def.Dictionaries[in.Dictionary].Values.first(KnownExamples)})
		default:
			for _, column := range in.Columns() {
				if def.Config.Read[column].IsTime() {
					add(Input{Name: column, Type: "time"})
				}
				add(Input{Name: column, Type: "number"})
			}
		}
	}
}

// maxWords bounds the words of a row, so that those of a shard can be counted in 32 bits.
const maxWords = 1 << 18

// checkModule validates the inputs and the dictionaries of a decoded Transform.
func (def *Definition) checkModule() error {
	r := &def.Config
	if !r.HasModule() && len(def.Dictionaries) == 0 {
		return nil
	}
	if def.Sparse || r.Label != nil || r.Weight+r.Exposure+r.Offset+r.User != "" || len(r.Text) > 0 || r.HashBits > 0 {
		return fmt.Errorf("a model with inputs has no label, weight, text or hashed features")
	}
	names, used := map[string]bool{"": true}, make([]bool, len(def.Dictionaries))
	for _, in := range r.Inputs {
		isID := in.Type == usermodel.ID
		switch {
		case names[in.Name]:
			return fmt.Errorf("input %q has no name of its own", in.Name)
		case !isID && in.Type != usermodel.Float && in.Type != usermodel.Integer:
			return fmt.Errorf("input %s has the unknown type %q", in.Name, in.Type)
		case in.Length < 0 || in.Length > maxWords || in.List && in.Length == 0,
			in.IsVector() && (isID || r.Vectors[in.Name].Length != in.Length):
			return fmt.Errorf("input %s has the length %d", in.Name, in.Length)
		case len(in.Separator) > 1 || !strings.Contains(cell.Separators, in.Separator):
			return fmt.Errorf("input %s has the unknown separator %q", in.Name, in.Separator)
		case isID && (in.Dictionary < 0 || in.Dictionary >= len(used)), !isID && in.Dictionary != 0:
			return fmt.Errorf("input %s has no dictionary %d", in.Name, in.Dictionary)
		case isID:
			used[in.Dictionary] = true
		}
		names[in.Name] = true
	}
	for _, f := range r.Features {
		i := r.InputOf(f.Column)
		if i < 0 || f.Kind != NumericKind || !f.Standardize || f.IsFlag() || r.Inputs[i].List ||
			r.Inputs[i].Type != usermodel.Float {
			return fmt.Errorf("feature %s is not a standardized input", f.Name())
		}
	}
	for i, d := range def.Dictionaries {
		if !used[i] || len(d.Tables) == 0 || !buffer.Ascending(d.Tables) || !d.Values.ascends(1) {
			return fmt.Errorf("dictionary %d is unused, has no tables, or is not sorted", i)
		}
	}
	return nil
}
