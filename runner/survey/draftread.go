package survey

import (
	"slices"
	"strings"
	"sync"

	"parley/internal/job"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

// readings writes data.read for the columns that training might read otherwise than the profile has. listed says that
// data.features gives the type of each column.
func (d *jobDraft) readings(listed bool) {
	var entries []string
	for i := range d.survey.Columns {
		c := &d.survey.Columns[i]
		isLabel := c == d.survey.Label.Values
		if d.given.Data.Read[c.Name] != "" || checkColumnName(c.Name) != "" || !isLabel && !d.isFeature(c) {
			continue
		}
		// Training infers a notation from the training rows, but the only limit or the only hour may be held out.
		r := cell.Undecided
		if _, limits := c.reading.CutLimits(); limits && c.unit == "" || c.reading == cell.Duration {
			r = c.reading
		} else if c.marked && (isLabel && d.givenMap() == nil || !listed || c.reading.HasFormat()) {
			r = c.reading // the markers may hide it
		} else if isLabel && c.mixed && !d.mapsLabel() && d.goal.option == "" {
			r = cell.AsCategory
		} else if !listed && !isLabel && c.unlistedAs != r && slices.Contains(d.inputs, c) {
			r = c.unlistedAs
		}
		if !listed && d.isWhole(c) {
			entries = append(entries, scalar(c.vector)+": number")
		} else if r != cell.Undecided && d.survey.continued == nil {
			entries = append(entries, scalar(c.Name)+": "+scalar(string(r)))
		}
	}
	if entries != nil {
		d.line("  read: {%s}   # how these cells are read", strings.Join(slices.Compact(entries), ", "))
	}
}

// unreadNotations returns a note for each column that is a category or an id, although it looks like numbers, times or
// lists.
func (d *jobDraft) unreadNotations() (notes []string) {
	const most = 10
	for i := range d.survey.Columns {
		c := &d.survey.Columns[i]
		open := c.reading == cell.AsCategory && slices.Contains(d.inputs, c)
		if slices.Contains(d.texts, c) { // as words, 1h and 30m are still no numbers
			open = d.givenFields() == nil && !c.isList()
		}
		open = open && d.given.Data.Features == nil && d.given.Data.Read[c.Name] == ""
		if len(notes) == most || !open || c.reading != cell.AsCategory || c.isLevels || d.survey.Format == job.Documents {
			continue
		}
		if why := coltype.WhyPatterned(scalar(c.Name), c.sampledValues()); why != "" {
			notes = append(notes, strings.ToUpper(why[:1])+why[1:]+".")
		}
	}
	return notes
}

// sampledValues returns up to a few thousand distinct values from all over the sampled rows, sorted. The caller must
// not change them.
func (c *Column) sampledValues() []string {
	if c.sample.distinct == nil { // it has no sample
		return nil
	}
	return c.sample.distinct()
}

// distinctValues returns a function that finds the sampledValues of some cells once.
func distinctValues(cells []string) func() []string {
	return sync.OnceValue(func() (values []string) {
		const most = 4000
		for row := 0; row < len(cells); row += 1 + len(cells)/most {
			text := cells[row]
			if end := strings.LastIndexAny(text, "|,;"); len(text) == shownBytes && end > 0 {
				text = text[:end] // the sample has cut its last item
			}
			if text != "" {
				values = append(values, text)
			}
		}
		slices.Sort(values)
		return slices.Compact(values)
	})
}

// hasOnlyLists reports whether all text columns have lists, and the user has left it open how they are split.
func (d *jobDraft) hasOnlyLists() bool {
	return d.given.Data.Text == nil && !slices.ContainsFunc(d.texts, func(c *Column) bool { return !c.isList() })
}

// isList reports whether the values of a column are lists such as wifi|pool.
func (c *Column) isList() bool { return c.hasTags || coltype.ListExample(c.sampledValues()) != "" }
