package lake

import (
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/condition"
	"parley/internal/rows/table"
)

// ColumnStats are the statistics of a column in a data file, from the table's metadata. The zero
// value means unknown.
type ColumnStats struct {
	// Least and Most are bounds of the values. That of texts may be the beginning of the largest one.
	Least, Most Scalar
	// Full says that no value is missing, and Void that all are.
	Full, Void bool
}

// Where restricts the table to the rows that match a condition, and prunes the data files that
// cannot have such rows.
func (t *Table) Where(text string) error {
	columns := buffer.Map(t.Columns, func(c Column) condition.Column {
		return condition.Column{Name: c.Name, Kind: c.Type.compared()}
	})
	where, err := condition.Parse(text, columns)
	if err != nil {
		return param.Errorf(param.Invalid, "where: %w", err)
	}
	t.where = where
	t.Parts = slices.DeleteFunc(t.Parts, func(p DataFile) bool { return !where.May(t.rangesOf(&p)) })
	return nil
}

// compared returns how conditions compare the values of a type.
func (t Type) compared() condition.Kind {
	switch t {
	case Int, Long:
		return condition.Exact
	case Float:
		return condition.Float32
	case Double:
		return condition.Float
	case Text:
		return condition.Text
	case Bool:
		return condition.Bool
	case Date:
		return condition.Date
	case Time, FineTime:
		return condition.Time
	case LocalTime, FineLocalTime:
		return condition.LocalTime
	case Bytes:
		return condition.Bytes
	}
	if t.IsDecimal() {
		return condition.Exact
	}
	return ""
}

// rangesOf returns what is known of the columns of the condition in a part.
func (t *Table) rangesOf(p *DataFile) []condition.Range {
	var known map[int]ColumnStats
	if p.Known != nil {
		known = p.Known()
	}
	ranges := make([]condition.Range, len(t.where.Columns))
	for i, column := range t.where.Columns {
		cell, set := p.Set[column]
		if !set {
			cell, set = p.Fallback[column]
		}
		k := known[column]
		if set {
			k = ColumnStats{Least: cell, Most: cell, Full: cell.There, Void: !cell.There}
		}
		of := t.Columns[column].Type
		ranges[i] = condition.Range{Least: k.Least.bound(of), Most: k.Most.bound(of), Cut: !set, Full: k.Full, Void: k.Void}
	}
	return ranges
}

// bound returns the value as a one-cell column, or nil if it is null.
func (c Scalar) bound(t Type) *table.Column {
	if !c.There {
		return nil
	}
	return new(c.column(t, 1))
}
