package profile

import (
	"parley/internal/numeric/stats"
	"parley/internal/parse/coltype"
)

// Mode says how the cells of a column are profiled.
type Mode uint8

// The modes.
const (
	Skipped     Mode = iota
	Inferred         // they may be anything
	Numbers          // they are numbers or names, and have no unit
	Measures         // they are declared numeric, and may have a unit such as bhp
	Times            // they are datetimes
	LikelyTimes      // they are parsed as datetimes, but counted as Inferred ones would be
)

// Table is the profile of some rows. Without Details, Tables of disjoint rows merge to the same Table in any order.
type Table struct {
	Modes   []Mode            // by column; they never change
	Columns []coltype.Profile // what the cells look like
	Sample  *Sample           // nil if none is kept
	Details []Details         // by column; nil unless they are asked for
}

// NewTable returns an empty profile. settings has those of all columns.
func NewTable(modes []Mode, settings coltype.Profile) *Table {
	t := &Table{Modes: modes, Columns: make([]coltype.Profile, len(modes))}
	for i := range t.Columns {
		t.Columns[i] = settings
	}
	return t
}

// Add profiles the batch that in has begun, before any row is marked bad for its cells. position returns the number of
// one of its rows in the dataset.
func (t *Table) Add(in *Counter, position func(row int) int64) {
	if t.Sample != nil {
		t.Sample.Add(in, position)
	}
	for i, mode := range t.Modes {
		switch p := &t.Columns[i]; {
		case mode == Skipped:
		case mode == Times || mode == LikelyTimes:
			in.profileTimes(p, i, mode == LikelyTimes)
		case in.hasTypedDense(i):
			p.AddDense(in.Dense(i), true)
		default:
			in.profileNumbers(p, i, mode)
		}
		if t.Details != nil {
			t.Details[i].add(in, i, position(0))
		}
	}
	t.limitMemory()
}

// Merge adds the rows of u, which stays as it is. With Details, these must follow the rows of t in the dataset.
func (t *Table) Merge(u *Table) {
	for i := range t.Columns {
		t.Columns[i].Merge(&u.Columns[i])
	}
	if t.Sample != nil {
		t.Sample.Merge(u.Sample)
	}
	for i := range t.Details {
		t.Details[i].Numbers.Merge(&u.Details[i].Numbers)
		t.Details[i].Values.merge(&u.Details[i].Values)
	}
	t.limitMemory()
}

// Code encodes or decodes the profile, without its settings and Details.
func (t *Table) Code(c *stats.Codec) {
	for i, mode := range t.Modes {
		if mode != Skipped {
			t.Columns[i].Code(c)
		}
	}
	if t.Sample != nil {
		t.Sample.code(c, len(t.Columns))
	}
}
