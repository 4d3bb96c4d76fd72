package columnuse

import (
	"cmp"
	"maps"
	"slices"

	"parley/datashard/format/columnar"
	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/report/display"
	"parley/internal/rows/table"
)

// NewSpeller returns the Speller of the columns that the source needs, and then of some more. Where several parts of
// the source spell a name differently, the model's spelling goes before the job's, and that before an earlier model's.
func (p *Policy) NewSpeller(more []string) *table.Speller {
	s := p.Request
	if !p.MatchesNames {
		return table.NewSpeller(nil, nil)
	}
	needed := p.Transform().NeededColumns()
	add := func(names []string) {
		known := table.NewSpeller(needed, nil)
		for _, name := range names {
			if len(known.Spellings(name)) == 0 {
				needed = append(needed, name)
			}
		}
	}
	if s.Like != nil {
		needed = append(needed, s.Like.Names...)
	}
	add(slices.Concat(s.Spec.NamedColumns(), s.Select, slices.Collect(maps.Keys(s.GivenRead))))
	if earlier, _ := feature.UnpackEarlier(s.Spec.Earlier); earlier != nil { // compiling the job reports an error
		add(earlier.Transform.NeededColumns())
	}
	add(s.Columns)
	add(more)
	if s.Fitted == nil {
		return table.NewSpeller(needed, nil)
	}
	return table.NewSpeller(needed, s.Fitted.TableColumns)
}

// NeedsColumn reports whether the job or the model names a column.
func (p *Policy) NeedsColumn(name string) bool { return len(p.Speller().Spellings(name)) > 0 }

// Renamer returns a function that gives each of a file's columns its needed name, or nil if they all have theirs.
func Renamer(speller *table.Speller, columns []string) (func(string) string, error) {
	renamed, err := speller.Match(columns)
	if len(renamed) == 0 {
		return nil, err
	}
	return func(name string) string { return cmp.Or(renamed[name], name) }, nil
}

// respelledTable is a typed file with other names for some fields.
type respelledTable struct {
	columnar.Source
	schema columnar.Schema
}

func (t *respelledTable) Schema() columnar.Schema { return t.schema }

// Respelled returns a typed file whose fields have the needed names.
func (p *Policy) Respelled(c columnar.Source, path string) (columnar.Source, error) {
	schema := c.Schema()
	rename, err := Renamer(p.Speller(), buffer.Map(schema.Fields, func(f columnar.Field) string { return f.Name }))
	if err != nil {
		return nil, param.Errorf(param.Invalid, "%s: %w", path, err)
	}
	if rename == nil {
		return c, nil
	}
	schema.Fields = slices.Clone(schema.Fields)
	schema.Cells = buffer.Map(schema.Cells, rename)
	for i := range schema.Fields {
		schema.Fields[i].Name = rename(schema.Fields[i].Name)
	}
	return &respelledTable{c, schema}, nil
}

// Without returns the names that are not among others.
func Without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), table.NewIndex(others).Has)
}

// NameList names some columns for a message.
func NameList(names []string) string {
	return display.Abbreviate(names, 20)
}

// ColumnsHint lists the columns for a message, if they are known.
func ColumnsHint(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return " (the columns are " + NameList(names) + ")"
}
