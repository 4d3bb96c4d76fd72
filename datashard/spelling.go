package datashard

import (
	"cmp"
	"maps"
	"slices"

	"parley/datashard/format/columnar"
	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/table"
)

// newSpeller returns the Speller of the columns that the source needs, and then of some more. Where several parts of
// the source spell a name differently, the model's spelling goes before the job's, and that before an earlier model's.
func (p *columnPolicy) newSpeller(more []string) *table.Speller {
	s := p.request
	if !p.matchesNames {
		return table.NewSpeller(nil, nil)
	}
	needed := p.model().NeededColumns()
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

// renamer returns a function that gives each of a file's columns its needed name, or nil if they all have theirs.
func renamer(speller *table.Speller, columns []string) (func(string) string, error) {
	renamed, err := speller.Match(columns)
	if len(renamed) == 0 {
		return nil, err
	}
	return func(name string) string { return cmp.Or(renamed[name], name) }, nil
}

// respelledTable is a typed file with other names for some fields.
type respelledTable struct {
	columnSource
	schema columnar.Schema
}

func (t *respelledTable) Schema() columnar.Schema { return t.schema }

// respelled returns a typed file whose fields have the needed names.
func (p *columnPolicy) respelled(c columnSource, path string) (columnSource, error) {
	schema := c.Schema()
	rename, err := renamer(p.speller(), buffer.Map(schema.Fields, func(f columnar.Field) string { return f.Name }))
	if err != nil {
		return nil, param.Errorf(param.Invalid, "%s: %w", path, err)
	}
	if rename == nil {
		return c, nil
	}
	schema.Fields, schema.Cells = slices.Clone(schema.Fields), buffer.Map(schema.Cells, rename)
	for i := range schema.Fields {
		schema.Fields[i].Name = rename(schema.Fields[i].Name)
	}
	return &respelledTable{c, schema}, nil
}

// respell renames the columns of all files once more, for names that were not known when they were opened.
func (s *Schema) respell() error {
	for _, l := range s.distinct {
		rename, err := renamer(s.speller, l.columns())
		if err != nil {
			return param.Errorf(param.Invalid, "%s: %w", l.path, err)
		}
		if rename != nil {
			l.fileHeader = l.withNames(rename)
		}
	}
	return nil
}

// respellFields gives the fields of jsonl their needed names. Other fields of several files are spelled as in the
// first. Fields that differ only in case stay distinct if a line has both. It also sets s.exactFields.
func (s *Schema) respellFields() error {
	twins, first := map[string]bool{}, map[string]string{}
	for _, l := range s.distinct {
		if _, err := s.speller.Match(l.Twins); err != nil {
			return param.Errorf(param.Invalid, "%s: %w", l.path, err)
		}
		for _, name := range l.Twins {
			twins[table.Fold(name)] = true
		}
	}
	rename := func(name string) string {
		fold := table.Fold(name)
		if twins[fold] {
			return name
		}
		if len(s.speller.Spellings(name)) > 0 || len(s.layouts) == 1 {
			return s.speller.Of(name)
		}
		first[fold] = cmp.Or(first[fold], s.speller.Of(name))
		return first[fold]
	}
	names := buffer.Map(s.names, rename)
	s.names, s.unpacked.Tags = nil, buffer.Map(s.unpacked.Tags, rename)
	s.addNames(names)
	s.exactFields = twins
	spelled := map[string]string{}
	for _, name := range slices.AppendSeq(names, maps.Keys(s.kinds)) {
		fold := table.Fold(name)
		spelled[fold] = cmp.Or(spelled[fold], name)
		s.exactFields[fold] = twins[fold] || spelled[fold] != name || len(s.speller.Spellings(name)) > 1
	}
	return nil
}

// Spelling returns the name of the column that a user's name stands for: the same, or else the only one that differs
// from it only in case. Without such a column it returns the name itself.
func (s *Schema) Spelling(name string) string {
	if slices.Contains(s.names, name) {
		return name
	}
	return table.NewSpeller(s.names, nil).Of(name)
}
