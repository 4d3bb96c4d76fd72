package feature

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/report/display"
)

// featureEntry is an item of data.features for a single column, after lists and patterns are expanded.
type featureEntry struct {
	job.Feature
	path string // of the item in the job
}

// Automatic reports whether each column without another purpose is a feature.
func (s *Spec) Automatic() bool {
	if s.User != "" || s.Module != nil || slices.ContainsFunc(s.Features, func(f job.Feature) bool { return f.Ignore == "" }) {
		return false
	}
	return s.Text == nil || len(s.Features) > 0 && s.Rules.Has(compat.ColumnSelection)
}

// Mentions reports whether the job asks for a column by its name.
func (s *Spec) Mentions(name string) bool {
	q := s.Quality
	_, read := s.Read[name]
	is := func(c *job.Column) bool { return c != nil && c.Column == name }
	switch {
	case read, s.Module.Names(name), is(s.Weight), is(s.Exposure), is(s.Offset), name != "" && (name == s.User || name == s.Item || name == s.Group),
		slices.Contains(s.Split.Columns(), name), s.Label != nil && s.Label.Column == name,
		s.Text != nil && (s.Text.Label == name || slices.Contains(textFields(s.Text), name)):
		return true
	case q != nil && (q.Unique == name || q.Range[name] != nil || slices.Contains(sortedKeys(q.MaxMissing), name)):
		return true
	}
	return slices.ContainsFunc(s.Features, func(f job.Feature) bool {
		return f.Ignore == "" && slices.Contains(f.Columns(), name) ||
			slices.ContainsFunc(f.Cross, func(part string) bool { return part == name || strings.HasPrefix(part, name+".") })
	})
}

// reserved returns the columns of label, weight, exposure, offset, user, item and text.
func (r *featureConfig) reserved() []string {
	return append([]string{r.labelColumn(), r.Weight, r.Exposure, r.Offset, r.User, r.Item}, r.Text...)
}

// isPattern reports whether a name in data.features is a glob pattern. An exact column name takes precedence.
func (c *planCompiler) isPattern(name string) bool {
	return strings.ContainsAny(name, "*?[") && !c.index.Has(name)
}

// entries expands data.features into ignored and listed columns, and reports whether a listed item is a pattern.
//
// A pattern gets the columns that nothing else has claimed. Claims come in this order: label,
// weight, exposure, text and data.split.group; names; patterns of ignore; other patterns, as they are listed.
func (c *planCompiler) entries() (ignored, listed []featureEntry, patterns bool) {
	claimed := map[string]string{} // by which pattern; "" is by name
	for _, name := range append(c.plan.config.reserved(), c.plan.groupColumn(), c.spec.Group) {
		claimed[name] = ""
	}
	for _, f := range c.spec.Features {
		for _, name := range c.columnsOf(f) {
			claimed[name] = ""
			patterns = patterns || f.Ignore == "" && c.isPattern(name)
		}
	}
	for i, f := range c.spec.Features {
		if f.Ignore != "" {
			ignored = c.expand(ignored, i, claimed)
		}
	}
	for i, f := range c.spec.Features {
		if f.Ignore == "" {
			listed = c.expand(listed, i, claimed)
		}
	}
	return ignored, listed, patterns
}

// expand appends the entries of item i of data.features.
func (c *planCompiler) expand(entries []featureEntry, i int, claimed map[string]string) []featureEntry {
	f, at := c.spec.Features[i], fmt.Sprintf("data.features[%d]", i)
	if f.Columns() == nil {
		return append(entries, featureEntry{f, at})
	}
	for _, name := range c.columnsOf(f) {
		columns := []string{name}
		if c.isPattern(name) {
			columns = c.claim(at, name, claimed)
		}
		for _, column := range columns {
			entries = append(entries, featureEntry{f.Of(column), at})
		}
	}
	return entries
}

// claim returns the columns that a pattern gets, in the order of the data. The same pattern gets
// the same columns again, so that they can be both numbers and bins.
func (c *planCompiler) claim(at, pattern string, claimed map[string]string) (columns []string) {
	var taken []string
	for _, name := range c.columns {
		// A slash is an ordinary character in the name of a column.
		ok, err := path.Match(strings.ReplaceAll(pattern, "/", "\x00"), strings.ReplaceAll(name, "/", "\x00"))
		if err != nil {
			c.fault(at, "%q is neither a column nor a valid pattern: close each [ with ]; %s", pattern, Suggest(pattern, c.columns))
			return nil
		}
		switch by, is := claimed[name]; {
		case !ok || name == "":
		case is && by != pattern:
			taken = append(taken, name)
		default:
			claimed[name] = pattern
			columns = append(columns, name)
		}
	}
	switch {
	case len(columns) > 0:
	case len(taken) > 0:
		c.fault(at, "the pattern %q matches only columns that have another use (%s): change or remove it", pattern, listOf(taken))
	default:
		c.fault(at, "no column matches the pattern %q; %s", pattern, Suggest(pattern, c.columns))
	}
	return columns
}

// Ignored returns the columns that data.features ignores and that the job has no other use for.
func (p *Plan) Ignored() []string {
	return slices.DeleteFunc(slices.Clone(p.ignored), p.index.Has)
}

// listOf joins names for a message, and abbreviates a long list.
func listOf(names []string) string { return display.Abbreviate(names, 20) }

// Suggest returns the end of a message about an unknown column: the closest name, and the available ones.
func Suggest(name string, columns []string) string {
	if len(columns) == 0 {
		return "the data has no named columns"
	}
	if len(columns) == 1 && strings.Contains(columns[0], "::") {
		return `the only column is ` + columns[0] + `: the separator "::" needs the format csv, and as many cells in each line`
	}
	if len(columns) == 1 && slices.Contains(strings.Fields(columns[0]), name) {
		return "the only column is " + columns[0] + ": if spaces separate the cells, use the format spaces"
	}
	const longest = 64 // the edit distance takes quadratic time
	best, least := "", max(1, min(3, len(name)/3))+1
	for _, column := range columns {
		if max(len(name), len(column)) > longest {
			continue
		}
		if d := job.Distance(name, column); d < least {
			best, least = column, d
		}
	}
	if best != "" {
		best = "did you mean " + best + "? "
	}
	return best + "the columns are " + listOf(columns)
}

// ForWideVector returns the settings for sparse rows that are the vectors of a column. Their reader has already
// followed the names of the label and of the features.
func (s Spec) ForWideVector() Spec {
	if s.Label != nil && s.Label.Column != "" && s.Label.Above == nil && s.Label.Map == nil {
		s.Label = nil
	}
	s.Features = nil
	return s
}
