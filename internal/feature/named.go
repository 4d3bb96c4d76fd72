package feature

import (
	"maps"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/rows/table"
)

// NamedColumns returns the columns that the spec names, in any role and in no particular order. Patterns are among
// them as they are written.
func (s *Spec) NamedColumns() []string {
	names := slices.Concat([]string{s.User, s.Item, s.Group}, s.Split.Columns(), sortedKeys(s.Read), s.Module.Columns())
	for _, c := range []*job.Column{s.Weight, s.Exposure, s.Offset} {
		if c != nil {
			names = append(names, c.Column)
		}
	}
	if s.Label != nil {
		names = append(names, s.Label.Column)
	}
	if s.Text != nil {
		names = append(append(names, s.Text.Label), textFields(s.Text)...)
	}
	if q := s.Quality; q != nil {
		names = slices.AppendSeq(slices.AppendSeq(append(names, q.Unique), maps.Keys(q.Range)), maps.Keys(q.MaxMissing))
	}
	for _, f := range s.Features {
		names = append(append(names, f.Columns()...), f.Cross...)
	}
	return withVectors(names)
}

// NeededColumns returns the columns that t reads, including the label, in no particular order. t may be nil.
func (t *Transform) NeededColumns() []string {
	if t == nil || t.sparse {
		return nil
	}
	return withVectors(t.config.needs())
}

// withVectors adds the vectors whose elements are among some names, one by one or as the pattern vector.*.
func withVectors(names []string) []string {
	last := ""
	for _, name := range names {
		vector, isPattern := strings.CutSuffix(name, ".*")
		if !isPattern {
			vector = table.VectorOf(name)
		}
		if vector != "" && vector != last {
			names = append(names, vector)
			last = vector
		}
	}
	return names
}
