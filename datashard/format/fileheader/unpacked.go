package fileheader

import (
	"cmp"
	"fmt"
	"slices"

	"parley/datashard/columnuse"
	"parley/datashard/format"
	"parley/datashard/format/columnar"
	"parley/datashard/format/libsvm"
	"parley/datashard/format/vectorcell"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// Unpacked describes a binary file that was decoded or converted to text.
type Unpacked struct {
	Format    string            `json:",omitempty"` // of the result: libsvm or typed
	ZeroBased bool              `json:",omitempty"` // of the ids of sparse rows
	Weighted  bool              `json:",omitempty"` // sparse rows have weights
	Labeled   bool              `json:",omitempty"` // the file has labels, although its format may have a file of them
	Columns   int64             `json:",omitempty"` // the declared width of sparse rows, or 0
	Pixels    int64             `json:",omitempty"` // per image, or 0
	Schema    []string          `json:",omitempty"` // all columns of a table, also those that are not read
	Unread    []string          `json:",omitempty"` // columns of types that cannot be read, and the types
	Kinds     map[string]string `json:",omitempty"` // of the columns of a table, as in plan.Manifest
	Types     map[string]string `json:",omitempty"` // column types, as the file format names them
	Zones     map[string]string `json:",omitempty"` // time zones by column, as in table.Column
	Vectors   map[string]int    `json:",omitempty"` // the lengths of the vectors that are read

	Declared map[string]table.Declared `json:",omitempty"` // for the fit of a user's model

	// SparseBlocks says that the rows mean the same as libsvm text, but are in the blocks of package sparseblock.
	SparseBlocks bool `json:",omitempty"`

	Wide vectorcell.WideColumns `json:",omitzero"` // zero unless a wide vector gives the sparse rows

	Categorical []string `json:",omitempty"` // columns that the file marks as categorical
	Periods     []string `json:",omitempty"` // those that had a period dtype
	Tags        []string `json:",omitempty"` // those with lists of strings
}

// InBlocks reports whether the rows are in the blocks of package table, and not lines of text.
func (u *Unpacked) InBlocks() bool { return u.Format == format.Typed.Name || u.SparseBlocks }

// Base returns the id of the first column of sparse rows.
func (u *Unpacked) Base() libsvm.Base {
	if u.ZeroBased {
		return libsvm.ZeroBased
	}
	return libsvm.OneBased
}

// FormatOfRows returns the format of a file's data once it is opened. stored is that of the file itself.
func (u *Unpacked) FormatOfRows(stored *format.Spec) *format.Spec {
	if u.Format == format.Typed.Name {
		return format.Typed
	}
	return cmp.Or(format.Named(u.Format), stored)
}

// Hint lists the unsupported columns, for the error about a column that is not found.
func (u *Unpacked) Hint() string {
	if len(u.Unread) == 0 {
		return ""
	}
	return fmt.Sprintf("; columns of unsupported types are not read: %s: store them as numbers, text or timestamps",
		columnuse.NameList(u.Unread))
}

// Lacks is the error for a selected column that is missing or unsupported.
func (u *Unpacked) Lacks(path, name string) error {
	if slices.Contains(u.Schema, name) {
		return param.Errorf(param.Invalid, "%s: the selected column %s cannot be read%s", path, table.Quote(name),
			u.Hint())
	}
	return param.Errorf(param.Invalid, "%s: the selected column %s does not exist%s: correct select", path,
		table.Quote(name), columnuse.ColumnsHint(u.Schema))
}

// DescribeColumns returns what a schema says about the columns of a table.
func (hr *Reader) DescribeColumns(schema columnar.Schema) Unpacked {
	u := Unpacked{Format: format.Typed.Name, Kinds: map[string]string{}, Types: map[string]string{},
		Zones: map[string]string{}, Vectors: map[string]int{}}
	cells := table.NewIndex(schema.Cells)
	marksDictionaries := !hr.Policy.Rules().IsFrozen() || hr.Policy.Rules() == 0 // a conversion has no rules
	for _, f := range schema.Fields {
		u.Schema = append(u.Schema, f.Name)
		u.Types[f.Name] = f.Type
		if zone := f.Zone(); zone != "" {
			u.Zones[f.Name] = zone
		}
		u.Kinds[f.Name] = string(columnar.KindOf(f))
		if cells.Has(f.Name) {
			u.Kinds[f.Name] = string(cell.Undecided)
		}
		if f.Categorical && columnar.KindOf(f) == cell.AsNumber && !hr.Policy.Options().NumericLevels {
			u.Kinds[f.Name] = string(cell.AsCategory)
		}
		if f.Categorical || f.Dictionary && f.Kind == table.Text && marksDictionaries {
			u.Categorical = append(u.Categorical, f.Name)
		}
		if f.Vector {
			u.Vectors[table.VectorOf(f.Name)]++
		} else if f.List == columnar.StringLists {
			u.Tags = append(u.Tags, f.Name)
		}
		if f.Period {
			u.Periods = append(u.Periods, f.Name)
		}
		if f.Unsupported && f.List == columnar.NumberLists || f.Width > 0 {
			f.Type += "; a vector needs {numeric: " + f.Name + "} in data.features"
		}
		if f.Unsupported {
			u.Unread = append(u.Unread, fmt.Sprintf("%s (%s)", table.Quote(f.Name), f.Type))
		}
	}
	u.Declared = hr.Policy.DeclaredTypes(schema)
	return u
}
