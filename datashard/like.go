package datashard

import (
	"cmp"
	"maps"
	"slices"

	"parley/internal/feature"
	"parley/internal/parse/cell"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// fieldsIn returns the jsonl fields of a manifest, which replace those that the rows have. keys is the
// number of partition keys, which are the last columns.
func (hr *headReader) fieldsIn(like *plan.Manifest, keys int) *jsonFields {
	if !hr.infersFields() {
		return nil
	}
	return &jsonFields{Names: like.Names[:max(0, len(like.Names)-keys)], Kinds: like.Kinds}
}

// expectedNames returns the columns that a stream's rows must have even if their files lack them. For the head, the
// first rows of the stream, these are the columns in data.read. For later segments they are the head's columns.
func (l *Listing) expectedNames() (names []string) {
	switch s := l.source; {
	case !s.Spec.Stream:
	case s.Like != nil:
		names = slices.Clone(s.Like.Names)
	default:
		names = slices.Sorted(maps.Keys(s.Spec.Read))
	}
	return slices.DeleteFunc(names, func(name string) bool { return slices.Contains(l.keyNames, name) || !l.policy.selects(name) })
}

// uniteColumns sets the columns to the union of those of the files. A file's values are missing in the columns that it
// lacks.
func (s *Schema) uniteColumns(layouts []*fileLayout) {
	if s.unpacked.Format == "" {
		s.separator = cmp.Or(s.listing.stored.comma, layouts[0].Dialect.Comma)
	}
	for _, l := range layouts {
		s.addNames(l.Names)
	}
	s.addNames(s.listing.expectedNames())
	for _, l := range layouts {
		if slices.Equal(l.Names, s.names) {
			continue
		}
		own := table.NewIndex(l.Names)
		order := make([]int, len(s.names))
		for k, name := range s.names {
			order[k] = own.Of(name)
			if order[k] != absent {
				order[k] = l.cell(order[k])
			}
		}
		l.order = order
	}
}

// Unlike compares the files of a stream's segment with its head, whose transform is t. It returns the columns that are new
// and that the job would have used, and the inputs of the model that some file lacks. New fields of jsonl are
// found only in the beginnings of files.
func (s *Schema) Unlike(t *feature.Transform) (added, lacking []string) {
	like, spec := s.source.Like, &s.source.Spec
	if s.format.sparse || t == nil {
		return nil, nil
	}
	known := table.NewIndex(like.Names)
	inputs := t.Inputs()
	for i, l := range s.layouts {
		if l.Blank || i > 0 && l == s.layouts[i-1] {
			continue
		}
		for _, name := range slices.Concat(l.Names, l.Fields) {
			if _, unread := like.Kinds[name]; spec.Automatic() && name != "" && !known.Has(name) && !unread && !s.policy.ignores(name) {
				added = append(added, name)
			}
		}
		own := table.NewIndex(slices.Concat(l.Names, s.listing.keyNames))
		for _, in := range inputs {
			if s.format.name != "jsonl" && !own.Has(in.Name) && spec.Read[in.Name] == cell.Undecided {
				lacking = append(lacking, in.Name)
			}
		}
	}
	return added, lacking
}
