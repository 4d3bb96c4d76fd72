package survey

// This file reads the rows of a table into the accumulators of its columns, and into the samples.

import (
	"context"
	"slices"

	"parley/datashard"
	"parley/datashard/excerpt"
	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// profileColumns reads the cells of all columns.
func (s *Survey) profileColumns(ctx context.Context, d *datashard.Loader, locale coltype.Locale, p Profiler) error {
	names := d.Schema().Columns()
	s.positions = map[string]int{}
	for i, name := range names {
		s.positions[name] = i
	}
	s.trials = s.newTrialSampler(len(names))
	s.hashed = newHashSampler(len(names))
	r := &tableReader{survey: s, profiler: p, names: names, columns: s.newAccumulators(d, locale, p),
		sampled: newSampler(len(names))}
	keepsNumbers := func(i int) bool { return r.columns[i].wide != nil }
	add := func(b *table.Batch, first int64) error { return r.add(ctx, b, first) }
	err := d.CellsWithNumbers(ctx, buffer.Sequence[int](len(names)), keepsNumbers, add)
	if err != nil {
		return err
	}
	for i := range s.Places {
		place := &s.Places[i]
		if place.File, place.Line, err = d.Place(ctx, place.Row); err != nil {
			return err
		}
	}
	if err := r.finish(ctx); err != nil {
		return err
	}
	s.Decisions = append(s.Decisions, d.Schema().Unread(s.Rows)...)
	s.folders = d.Schema().FolderKeys()
	return nil
}

// newAccumulators returns an accumulator for each column of a table.
func (s *Survey) newAccumulators(d *datashard.Loader, locale coltype.Locale, p Profiler) []*columnAccumulator {
	names := d.Schema().Columns()
	kinds := d.Schema().KindsWithLevels()
	room := newBudget()
	var wide *wideTable
	if p.Given != nil && p.Label != "" && len(names) > wideColumns && s.Rows*int64(len(names)) > wideCells {
		wide = new(wideTable)
	}
	return buffer.Map(names, func(name string) *columnAccumulator {
		c := newColumnAccumulator(name, room)
		c.schemaType = cell.Reading(kinds[name])
		c.profile.Commas = d.Schema().Commas()
		c.profile.Locale = locale
		c.scale = s.scale
		c.counter.runGap = uint32(s.Rows / excerpt.Runs)
		c.isLabel = p.Label != "" && name == p.Label
		if c.isLabel {
			c.counter.room = newBudget() // the other columns must not take the room for its classes
		} else {
			c.wide = wide
		}
		return c
	})
}

// tableReader has the state of one pass over the rows of a table.
type tableReader struct {
	survey   *Survey
	profiler Profiler
	names    []string             // of the columns
	columns  []*columnAccumulator // in the same order
	sampled  *reservoirSampler

	skip   []bool   // which rows of the current batch are bad
	hashes []uint64 // of the cells of its current column
}

// add adds a batch of rows. first is the number of its first row in the table.
func (r *tableReader) add(ctx context.Context, b *table.Batch, first int64) error {
	s, p := r.survey, r.profiler
	r.findBadRows(b, first)
	s.hashed.begin(first, r.skip)
	for i, c := range r.columns {
		if ctx.Err() != nil { // a wide table may be cancelled for its memory, which grows with each column
			return context.Cause(ctx)
		}
		cells := &b.Columns[i]
		if p.Given != nil {
			markMissing(cells, b.Rows, p.Given.Data.Missing)
		}
		r.hashes = cellHashes(r.hashes, cells, b.Rows)
		c.addCells(cells, r.hashes, r.skip)
		s.hashed.add(i, r.hashes)
		if p.observe != nil {
			p.observe(c.name, cells, first, r.skip)
		}
	}
	r.sampled.add(b, first, r.skip)
	if p.Trials {
		s.trials.add(b, first, r.skip)
	}
	p.Progress("profiling", float64(first)/float64(s.Rows))
	return nil
}

// findBadRows sets r.skip for a batch, and counts its bad rows.
func (r *tableReader) findBadRows(b *table.Batch, first int64) {
	if p := r.profiler; p.Given != nil && p.Given.Data.Unreadable != "refuse" && p.Label != "" { // as the drafted job will
		b.MarkHeaders(r.names)
	}
	r.skip = buffer.Zeros(r.skip, b.Rows)
	for _, bad := range b.Bad {
		r.skip[bad.Row] = true
		r.survey.addBad(plan.BadRow{Row: first + int64(bad.Row), Code: bad.Code, Reason: bad.Reason})
	}
}

// finish adds the profiles of the columns to the survey.
func (r *tableReader) finish(ctx context.Context) error {
	s := r.survey
	s.sampled = r.sampled.rows
	for i, c := range r.columns {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		column := c.finish()
		column.sample = newSample(r.sampled.column(i), c.reading)
		column.position = i
		column.reading = c.reading
		if n := column.Numbers; c.summarizes && n != nil && c.reading.IsNumber() { // its first rows may be atypical
			n.Quartiles[2] = column.sample.quantile(0.75)
		}
		s.Columns = append(s.Columns, column)
		if column.decision != nil {
			s.Decisions = append(s.Decisions, *column.decision)
		}
	}
	return nil
}

// markMissing marks the cells of a text column that the user's data.missing lists, as the drafted job will.
func markMissing(cells *table.Column, rows int, markers []string) {
	if len(markers) == 0 || cells.Kind != table.Text {
		return
	}
	if cells.Missing == nil {
		cells.Missing = make([]bool, rows)
	}
	for row := range rows {
		cells.Missing[row] = cells.Missing[row] || slices.Contains(markers, string(cells.Cell(row)))
	}
}
