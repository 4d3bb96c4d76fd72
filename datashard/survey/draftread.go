package survey

import (
	"slices"
	"strings"

	"parley/internal/parse/cell"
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
		if _, limits := c.reading.CutLimits(); limits || c.reading == cell.Duration {
			r = c.reading
		} else if !listed && !isLabel && slices.Contains(d.inputs, c) {
			r = c.unlistedAs
		}
		if r != cell.Undecided {
			entries = append(entries, scalar(c.Name)+": "+scalar(string(r)))
		}
	}
	if entries != nil {
		d.line("  read: {%s}   # how these numbers and times are written", strings.Join(entries, ", "))
	}
}
