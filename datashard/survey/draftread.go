package survey

import (
	"slices"
	"strings"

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
		d.line("  read: {%s}   # how these numbers and times are written", strings.Join(slices.Compact(entries), ", "))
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
		if len(notes) == most || !open || c.reading != cell.AsCategory || c.isLevels {
			continue
		}
		if why := coltype.WhyPatterned(scalar(c.Name), c.sampledValues()); why != "" {
			notes = append(notes, strings.ToUpper(why[:1])+why[1:]+".")
		}
	}
	return notes
}

// sampledValues returns up to a few thousand distinct values from all over the sampled rows, sorted.
func (c *Column) sampledValues() []string {
	const most = 4000
	var values []string
	for row := 0; row < len(c.sample.cells); row += 1 + len(c.sample.cells)/most {
		text := c.sample.cells[row]
		if end := strings.LastIndexAny(text, "|,;"); len(text) == shownBytes && end > 0 { // the sample has cut its last item
			text = text[:end]
		}
		if text != "" {
			values = append(values, text)
		}
	}
	slices.Sort(values)
	return slices.Compact(values)
}

// hasOnlyLists reports whether all text columns have lists, and the user has left it open how they are split.
func (d *jobDraft) hasOnlyLists() bool {
	return d.given.Data.Text == nil && !slices.ContainsFunc(d.texts, func(c *Column) bool { return !c.isList() })
}

// isList reports whether the values of a column are lists such as wifi|pool.
func (c *Column) isList() bool { return c.hasTags || coltype.ListExample(c.sampledValues()) != "" }
