package rowfilter

import (
	"slices"

	"parley/datashard/format/columnar"
	"parley/datashard/format/document"
	"parley/datashard/location"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/condition"
	"parley/internal/rows/table"
)

// filteredTable is a source of typed rows without the rows that do not match.
type filteredTable struct {
	columnar.Source
	filter *rowFilter
	path   string
	read   table.Batch
}

// Table returns a source with the rows of c that match. c is the content of the file.
func (wf *Filter) Table(file *location.File, c columnar.Source) columnar.Source {
	names := buffer.Map(c.Schema().Fields, func(f columnar.Field) string { return f.Name })
	declared := map[string]condition.Kind{}
	for _, f := range c.Schema().Fields {
		if t, ok := columnar.ParseType(f.Type, ""); ok && !slices.Contains(c.Schema().Cells, f.Name) {
			declared[f.Name] = DeclaredKind(t)
		}
	}
	return &filteredTable{Source: c, filter: wf.newRowFilter(file, names, declared), path: file.Path}
}

// DeclaredKind returns the entry of condition.Notation.Declared for a column of a type.
func DeclaredKind(t columnar.Type) condition.Kind {
	switch {
	case t.ID == columnar.FloatType && t.Bits == 32:
		return condition.Float32
	case t.ID == columnar.StringType, t.ID == columnar.BinaryType, t.ID == columnar.HexType:
		return condition.Text
	}
	return ""
}

// CountsOf returns what the filter has found so far in a result of Table, and nothing for other sources.
func CountsOf(c columnar.Source) Counts {
	if t, ok := c.(*filteredTable); ok {
		return t.filter.Counts
	}
	return Counts{}
}

func (t *filteredTable) NextTable(dst *table.Batch, want []int) error {
	for fields := slices.Concat(want, t.filter.want); ; {
		if err := t.Source.NextTable(&t.read, fields); err != nil {
			return err
		}
		passed, _, err := t.filter.pass(&t.read, t.read.Columns[len(want):])
		if err != nil {
			return param.Errorf(param.Invalid, "%s: where: %w", t.path, err)
		}
		if documents, ok := t.Source.(*document.Reader); ok {
			documents.NoteFiltered(passed)
		}
		if len(passed) == 0 {
			continue
		}
		dst.Rows = len(passed)
		dst.Columns = append(dst.Columns[:0], t.read.Columns[:len(want)]...)
		for i := range dst.Columns {
			dst.Columns[i].Select(&dst.Columns[i], passed)
		}
		return nil
	}
}
