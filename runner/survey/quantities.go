package survey

import (
	"slices"

	"parley/internal/feature/profile"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/coltype"
)

// This file has package profile decide about the columns that may be ids, as it does for a job.

// findQuantities retypes the columns that the label shows to be quantities. The user's settings stand.
func (s *Survey) findQuantities() {
	infers := s.given == nil || s.given.Data.Features == nil && s.given.Model.Init == ""
	s.typed.Label = s.Label.Values.position
	for i := range s.typed.Columns {
		c, read := &s.typed.Columns[i], s.source.GivenRead[s.Columns[i].Name]
		c.IsInput = i != s.typed.Label && read != "ignore" && s.Columns[i].Type != Unread
		c.IsOpen = infers && read == ""
	}
	s.typed.FindQuantities()
	for i := range s.Columns {
		c := &s.Columns[i]
		if c.typed.IsMeasured && c.asQuantity != nil {
			*c = c.asQuantity()
			s.extrapolateColumn(c)
			s.Decisions = slices.DeleteFunc(s.Decisions, func(d coltype.Decision) bool { return d.Column == c.Name })
			s.Decisions = append(s.Decisions, *c.decision)
		}
		c.asQuantity = nil // it holds the counts of all values
	}
}

// findUnused sets d.unused, once the columns have their roles.
func (d *jobDraft) findUnused() {
	s := d.survey
	if s.typed == nil { // the rows are sparse
		return
	}
	t := *s.typed
	t.Columns, t.Label = slices.Clone(t.Columns), -1
	if s.Label != nil {
		t.Label = s.Label.Values.position
	}
	for i := range t.Columns {
		t.Columns[i].IsInput = false
	}
	for _, c := range slices.Concat(d.inputs, d.texts) {
		t.Columns[c.position].IsInput = c.Type != Unread
		t.Columns[c.position].IsOpen = s.continued == nil && d.given.Data.Read[c.Name] == ""
	}
	d.unused = t.Unused()
}

// quantityWarnings warns of the columns whose looks the label contradicts.
func (d *jobDraft) quantityWarnings() []param.Warning {
	if !d.supervised() {
		return nil
	}
	return profile.DoubtWarnings(buffer.Map(d.inputs, func(c *Column) string { return c.typed.Doubt }))
}
