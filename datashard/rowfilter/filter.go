package rowfilter

import (
	"slices"
	"strings"

	"parley/datashard/columnuse"
	"parley/datashard/format"
	"parley/datashard/location"
	"parley/datashard/rawfile"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/condition"
	"parley/internal/rows/table"
	"parley/internal/storage/partition"
)

// Filter applies a condition to the files of one dataset. It is immutable.
type Filter struct {
	Where      *condition.Untyped // the condition
	Policy     *columnuse.Policy  // how the job writes missing values and numbers
	Stored     *format.Spec       // the format of the files
	Sizes      *rawfile.Limits    // how text is cut into chunks
	SingleFile bool               // the dataset has only one file, so that a column which it lacks is an error at once
	Progress   func()             // is called after each chunk of text
}

// Counts is what the condition has found in a split.
type Counts struct {
	Excluded int64  `json:",omitempty"` // the rows that do not match
	Has      []bool `json:",omitempty"` // whether the file has each column of the condition
}

// Parse parses the condition on the rows of the dataset at a path, whose files have the format f.
func Parse(path, text string, f *format.Spec) (*condition.Untyped, error) {
	if f.Sparse || f.Name == "text" {
		return nil, NoColumnsError(path)
	}
	where, err := condition.ParseUntyped(text)
	if err != nil {
		return nil, param.Errorf(param.Invalid, "%s: where: %w", path, err)
	}
	return where, nil
}

// NoColumnsError returns the error for a condition on data without named columns.
func NoColumnsError(path string) error {
	return param.Errorf(param.Invalid, "%s: has no named columns, so its rows cannot be filtered: remove where", path)
}

// NoSuchColumnError returns the error for a condition on a column that is not among the given ones.
func NoSuchColumnError(path, name string, columns []string) error {
	return param.Errorf(param.Invalid, "%s: where: there is no column %s%s: correct the condition", path,
		table.Quote(name), columnuse.ColumnsHint(columns))
}

// rowFilter applies the condition to the batches of one file.
type rowFilter struct {
	*condition.Matcher
	Counts
	names  []string  // of the columns of the condition, as the file spells them
	want   []int     // the positions in the file of those columns of the condition that it has
	fixed  []*string // by column of the condition: its value in all rows, partition.Null for none; nil if it is read
	cells  []table.Column
	passed []int
}

// newRowFilter finds the columns of the condition among those of a file and its partition keys. Case is
// ignored if no name matches exactly. declared is as in condition.Notation.
func (wf *Filter) newRowFilter(file *location.File, columns []string, declared map[string]condition.Kind) *rowFilter {
	f := new(rowFilter)
	all := slices.Concat(columns, file.AllKeys)
	names := slices.Clone(wf.Where.Names)
	for i, name := range names {
		at := slices.Index(all, name)
		if at < 0 {
			at = slices.IndexFunc(all, func(column string) bool { return strings.EqualFold(column, name) })
		}
		value := new(partition.Null)
		switch {
		case at >= len(columns):
			names[i] = all[at]
			*value = file.AllValues[at-len(columns)]
		case at >= 0:
			names[i] = all[at]
			value = nil
			f.want = append(f.want, at)
		}
		f.Has = append(f.Has, at >= 0)
		f.fixed = append(f.fixed, value)
	}
	f.names = names
	f.Matcher = wf.matcher(names, wf.Policy.Spec.Read, declared)
	return f
}

// matcher returns the Matcher of the condition for columns with these names and notations.
func (wf *Filter) matcher(names []string, read map[string]cell.Reading,
	declared map[string]condition.Kind) *condition.Matcher {
	return wf.Where.Matcher(names, condition.Notation{Missing: wf.Policy.Spec.Missing, Read: read,
		Declared: declared, NoNull: wf.Stored.Quotes})
}

// pass returns the rows of a batch that match, given its columns of want. Bad rows pass, so that they are
// reported. After an error, row is the one that has caused it.
func (f *rowFilter) pass(b *table.Batch, read []table.Column) (passed []int, row int, err error) {
	f.cells = f.cells[:0]
	f.passed = f.passed[:0]
	for _, value := range f.fixed {
		if value != nil {
			f.cells = append(f.cells, partition.Cells(*value, b.Rows))
			continue
		}
		read[0].Expand()
		f.cells = append(f.cells, read[0])
		read = read[1:]
	}
	for row := range b.Rows {
		ok := b.Bad.Has(row)
		if !ok {
			if ok, err = f.Matches(f.cells, row); err != nil {
				return nil, row, err
			}
		}
		if ok {
			f.passed = append(f.passed, row)
		}
	}
	f.Excluded += int64(b.Rows - len(f.passed))
	return f.passed, 0, nil
}
