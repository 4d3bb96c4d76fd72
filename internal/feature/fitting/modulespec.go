package fitting

import (
	"slices"

	"parley/internal/job"
	"parley/internal/rows/table"
	"parley/internal/usermodel"
)

// ModuleSpec says which columns a user's model reads.
type ModuleSpec struct {
	// Arguments is nil where only the job file is known. The columns that this names then stand in for them.
	Arguments []usermodel.Argument
	Tables    map[string]job.ColumnNames `json:",omitempty"` // model.tables
	Lengths   map[string]int             `json:",omitempty"` // model.lengths
	// Padded are the tables of a PyTorch module that have padding_idx=0.
	Padded []string `json:",omitempty"`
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

// KeepsLists reports whether the lists of a column must be read as single cells, in the syntax of cell.List, and never
// as vectors. Columns of ids are among these even without a length, so that the fit can ask for one. m may be nil.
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

// dictionaries groups the tables that share a column, directly or through other tables. The groups and their members
// are sorted.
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
