package survey

import (
	"fmt"
	"maps"
	"slices"

	"parley/datashard"
	"parley/internal/feature/fitting"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// markLists marks the columns that the reader has made of lists. Tags are text, whatever they look like.
func (s *Survey) markLists(schema *datashard.Schema) {
	for i := range s.Columns {
		c := &s.Columns[i]
		if vector := table.VectorOf(c.Name); schema.VectorLength(vector) > 0 && (c.Numbers != nil || c.Type == Empty) {
			c.vector, c.Length = vector, schema.VectorLength(vector)
		}
		if c.Texts != nil && slices.Contains(schema.Tags(), c.Name) {
			c.Type, c.hasTags, c.typed.Content = Text, true, coltype.Documents
		}
	}
}

// isWhole reports whether a column belongs to a vector that the draft lists as one feature. It lists the elements if
// the user has another purpose for some of them.
func (d *jobDraft) isWhole(c *Column) bool {
	named := slices.Collect(maps.Keys(d.given.Data.Read))
	if l := d.survey.Label; l != nil {
		named = append(named, l.Column)
	}
	return c.vector != "" && !slices.ContainsFunc(named, func(n string) bool { return table.VectorOf(n) == c.vector })
}

// vector drafts the feature of a whole vector, which all its elements share.
func (d *jobDraft) vector(c *Column) (made, note string) {
	switch note = fmt.Sprintf("a vector of %d numbers", c.Length); {
	case d.given.Data.Read[c.vector] == "ignore":
		return "", "data.read ignores it"
	case d.trees:
		return fmt.Sprintf("{numeric: %s}", scalar(c.vector)), note
	}
	return fmt.Sprintf("{numeric: %s, transform: [standardize]}", scalar(c.vector)), note
}

// WithWholeVectors returns the survey for display, in which each vector is one column. It cannot draft a job.
func (s Survey) WithWholeVectors() *Survey {
	vectors := map[string]string{}
	vectorOf := func(c Column) string { return c.vector }
	s.Columns = table.FoldVectors(s.Columns, vectorOf, func(sum *Column, c Column, name string) {
		vectors[c.Name] = name
		if c.Values >= sum.Values { // a vector is missing only where all its elements are
			*sum = Column{Name: name, Type: Vector, Length: c.Length, Values: c.Values, Missing: c.Missing,
				Distinct: max(sum.Distinct, c.Distinct), About: true, Top: []ValueCount{}}
		}
	})
	s.Decisions = fitting.FoldDecisions(s.Decisions, func(column string) string { return vectors[column] })
	return &s
}

// WithVectorsAndElements is WithWholeVectors, with the elements of the vectors after all other columns.
func (s Survey) WithVectorsAndElements() *Survey {
	both := s.WithWholeVectors()
	elements := slices.DeleteFunc(slices.Clone(s.Columns), func(c Column) bool { return c.vector == "" })
	both.Columns = append(both.Columns, elements...)
	return both
}
