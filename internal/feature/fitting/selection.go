package fitting

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"parley/internal/feature"
	"parley/internal/job"
)

// featureEntry is an item of data.features for a single column, after lists and patterns are expanded.
type featureEntry struct {
	job.Feature
	path string // of the item in the job
}

// isPattern reports whether a name in data.features is a glob pattern. An exact column name takes precedence.
func (c *planCompiler) isPattern(name string) bool {
	return strings.ContainsAny(name, "*?[") && !c.Index.Has(name)
}

// entries expands data.features into ignored and listed columns, and reports whether a listed item is a pattern.
//
// A pattern gets the columns that nothing else has claimed. Claims come in this order: label,
// weight, exposure, text and data.split.group; names; patterns of ignore; other patterns, as they are listed.
func (c *planCompiler) entries() (ignored, listed []featureEntry, patterns bool) {
	claimed := map[string]string{} // by which pattern; "" is by name
	for _, name := range append(c.plan.config.Reserved(), c.plan.groupColumn(), c.spec.Group) {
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
	for _, name := range c.Columns {
		// A slash is an ordinary character in the name of a column.
		ok, err := path.Match(strings.ReplaceAll(pattern, "/", "\x00"), strings.ReplaceAll(name, "/", "\x00"))
		if err != nil {
			c.Fault(at, "%q is neither a column nor a valid pattern: close each [ with ]; %s", pattern, feature.Suggest(pattern, c.Columns))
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
		c.Fault(at, "the pattern %q matches only columns that have another use (%s): change or remove it", pattern, feature.ListOf(taken))
	default:
		c.Fault(at, "no column matches the pattern %q; %s", pattern, feature.Suggest(pattern, c.Columns))
	}
	return columns
}

// Ignored returns the columns that data.features ignores and that the job has no other use for.
func (p *Plan) Ignored() []string {
	return slices.DeleteFunc(slices.Clone(p.ignored), p.index.Has)
}
