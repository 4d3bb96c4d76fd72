package feature

import (
	"fmt"
	"maps"
	"slices"

	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/dictionary"
	"parley/internal/rows/table"
	"parley/internal/usermodel"
)

// A user's own model has no features. Its functions name columns, and get their values as floats, integers or rows of
// embedding tables. So its rows are words in the layout of a usermodel.Encoding. The files module*.go compile, fit and
// encode these inputs. A standardized input is also an ordinary numeric feature, which gives it a mean and a deviation.

// ModuleSpec says which columns a user's model reads.
type ModuleSpec struct {
	// Arguments is nil where only the job file is known. The columns that this names then stand in for them.
	Arguments []usermodel.Argument
	Tables    map[string]job.ColumnNames `json:",omitempty"` // model.tables
	Lengths   map[string]int             `json:",omitempty"` // model.lengths
}

// Columns returns the names of the arguments, followed by those in Tables and Lengths. m may be nil.
func (m *ModuleSpec) Columns() (names []string) {
	if m == nil {
		return nil
	}
	for _, a := range m.Arguments {
		names = append(names, a.Name)
	}
	for _, name := range sortedKeys(m.Tables) {
		names = append(names, m.Tables[name]...)
	}
	return append(names, sortedKeys(m.Lengths)...)
}

// Names reports whether a column is one of Columns. m may be nil.
func (m *ModuleSpec) Names(column string) bool {
	is := func(a usermodel.Argument) bool { return a.Name == column }
	return m != nil && (slices.ContainsFunc(m.Arguments, is) || m.KeepsLists(column))
}

// KeepsLists reports whether the lists of a column must be read as single cells, in the syntax of cell.List, and never as
// vectors. Columns of ids are among these even without a length, so that the fit can ask for one. m may be nil.
func (m *ModuleSpec) KeepsLists(column string) bool {
	return m != nil && (m.Lengths[column] > 0 || m.tableOf(column) != "")
}

// tableOf returns the first table that a column indexes, or "".
func (m *ModuleSpec) tableOf(column string) (first string) {
	for name, columns := range m.Tables {
		if (first == "" || name < first) && slices.Contains(columns, column) {
			first = name
		}
	}
	return first
}

// dictionaries groups the tables that share a column, directly or through other tables. The groups and their members are
// sorted.
func (m *ModuleSpec) dictionaries() (groups [][]string) {
	left := sortedKeys(m.Tables)
	for len(left) > 0 {
		group := []string{left[0]}
		left = left[1:]
		for i := 0; i < len(group); i++ {
			columns := table.NewIndex(m.Tables[group[i]])
			left = slices.DeleteFunc(left, func(other string) bool {
				shares := slices.ContainsFunc(m.Tables[other], columns.Has)
				if shares {
					group = append(group, other)
				}
				return shares
			})
		}
		slices.Sort(group)
		groups = append(groups, group)
	}
	return groups
}

// moduleInput is an input of a user's model. Its Type is empty in a Plan that has yet to choose between floats and
// integers.
type moduleInput struct {
	usermodel.Input
	// List says that the input is one column of padded lists. Otherwise an input with a Length is a vector, which has a
	// column for each element.
	List bool `json:"list,omitempty"`

	skipped bool // its columns are not read, and its words are 0
}

func (in *moduleInput) isVector() bool { return in.Length > 0 && !in.List }

// columns returns the columns of the data that the input is made of.
func (in *moduleInput) columns() []string {
	switch {
	case in.skipped:
		return nil
	case !in.isVector():
		return []string{in.Name}
	}
	return buffer.Map(table.FirstColumns(in.Length), func(i int) string { return table.Element(in.Name, i) })
}

// hasModule reports whether the rows are those of a user's model.
func (r *featureConfig) hasModule() bool { return len(r.Inputs) > 0 }

// inputOf returns the position of the input that reads a column, or -1.
func (r *featureConfig) inputOf(column string) int {
	vector := table.VectorOf(column)
	return slices.IndexFunc(r.Inputs, func(in moduleInput) bool {
		return in.Name == column && !in.isVector() || in.Name == vector && in.isVector()
	})
}

// words returns the number of words of a row. An input without a type counts as floats.
func (r *featureConfig) words() (n int) {
	for i := range r.Inputs {
		n += r.Inputs[i].Words()
	}
	return n
}

// skipLossInputs changes a copy of a Transform's settings so that the columns that only the loss needs are not read.
func (r *featureConfig) skipLossInputs() {
	if !r.hasModule() {
		return
	}
	isSkipped := func(column string) bool {
		i := r.inputOf(column)
		return i >= 0 && r.Inputs[i].LossOnly
	}
	r.Features = slices.DeleteFunc(slices.Clone(r.Features), func(f featureSpec) bool { return isSkipped(f.Column) })
	r.Ranges = slices.DeleteFunc(slices.Clone(r.Ranges), func(rule rangeRule) bool { return isSkipped(rule.Column) })
	r.Inputs, r.Vectors = slices.Clone(r.Inputs), maps.Clone(r.Vectors)
	for i := range r.Inputs {
		if in := &r.Inputs[i]; in.LossOnly {
			in.skipped = true
			delete(r.Vectors, in.Name)
		}
	}
}

// idDictionary has the known ids of some tables.
type idDictionary struct {
	Tables []string      `json:"tables"`
	Values *categoryList `json:"values,omitzero"` // in bytewise order

	index func() *dictionary.Frozen // builds on the first call
}

// Encoding returns the layout of the rows of a user's model, or nil for other rows. t may be nil.
func (t *Transform) Encoding() *usermodel.Encoding {
	if t == nil || !t.config.hasModule() {
		return nil
	}
	e := &usermodel.Encoding{Inputs: buffer.Map(t.config.Inputs, func(in moduleInput) usermodel.Input { return in.Input })}
	for _, d := range t.dictionaries {
		e.Dictionaries = append(e.Dictionaries, usermodel.Dictionary{Tables: d.Tables, IDs: int64(d.Values.len())})
	}
	return e
}

// KeepsLists is ModuleSpec.KeepsLists for a trained model. t may be nil.
func (t *Transform) KeepsLists(column string) bool {
	return t != nil && slices.ContainsFunc(t.config.Inputs, func(in moduleInput) bool { return in.Name == column && in.List })
}

// addModuleInputs passes the columns that prediction needs to add.
func (t *Transform) addModuleInputs(add func(Input)) {
	for _, in := range t.config.Inputs {
		switch {
		case in.LossOnly:
		case in.List:
			add(Input{Name: in.Name, Type: "list"})
		case in.Type == usermodel.ID:
			add(Input{Name: in.Name, Type: "category", Known: t.dictionaries[in.Dictionary].Values.first(KnownExamples)})
		default:
			for _, column := range in.columns() {
				if t.config.Read[column].IsTime() {
					add(Input{Name: column, Type: "time"})
				}
				add(Input{Name: column, Type: "number"})
			}
		}
	}
}

// layOutModule is layOut for a user's model.
func (t *Transform) layOutModule() error {
	t.columns = int64(t.config.words())
	if t.columns > maxWords {
		return param.Errorf(param.Invalid, "the inputs of the model take %d bytes in each row, but the limit is %d: "+
			"lower model.lengths, or use shorter vectors", 4*t.columns, 4*maxWords)
	}
	for i := range t.dictionaries {
		t.dictionaries[i].prepare()
	}
	return nil
}

// maxWords bounds the words of a row, so that those of a shard can be counted in 32 bits.
const maxWords = 1 << 18

// checkModule validates the inputs and the dictionaries of a decoded Transform.
func (t *Transform) checkModule() error {
	r := &t.config
	if !r.hasModule() && len(t.dictionaries) == 0 {
		return nil
	}
	if t.sparse || r.Label != nil || r.Weight+r.Exposure+r.Offset+r.User != "" || len(r.Text) > 0 || r.HashBits > 0 {
		return fmt.Errorf("a model with inputs has no label, weight, text or hashed features")
	}
	names, used := map[string]bool{"": true}, make([]bool, len(t.dictionaries))
	for _, in := range r.Inputs {
		isID := in.Type == usermodel.ID
		switch {
		case names[in.Name]:
			return fmt.Errorf("input %q has no name of its own", in.Name)
		case !isID && in.Type != usermodel.Float && in.Type != usermodel.Integer:
			return fmt.Errorf("input %s has the unknown type %q", in.Name, in.Type)
		case in.Length < 0 || in.Length > maxWords || in.List && in.Length == 0,
			in.isVector() && (isID || r.Vectors[in.Name].Length != in.Length):
			return fmt.Errorf("input %s has the length %d", in.Name, in.Length)
		case isID && (in.Dictionary < 0 || in.Dictionary >= len(used)), !isID && in.Dictionary != 0:
			return fmt.Errorf("input %s has no dictionary %d", in.Name, in.Dictionary)
		case isID:
			used[in.Dictionary] = true
		}
		names[in.Name] = true
	}
	for _, f := range r.Features {
		i := r.inputOf(f.Column)
		if i < 0 || f.Kind != numeric || !f.Standardize || f.isFlag() || r.Inputs[i].List || r.Inputs[i].Type != usermodel.Float {
			return fmt.Errorf("feature %s is not a standardized input", f.name())
		}
	}
	for i, d := range t.dictionaries {
		if !used[i] || len(d.Tables) == 0 || !buffer.Ascending(d.Tables) || !d.Values.ascends(1) {
			return fmt.Errorf("dictionary %d is unused, has no tables, or is not sorted", i)
		}
	}
	return nil
}
