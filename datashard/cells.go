package datashard

import (
	"context"
	"slices"

	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// This file gives access to the raw cells of a dataset, before any features are made of them, and to the place of a row
// in its file. Profiles, conversions and error messages use it.
//
// Rows arrive in runs (rowRun), which are consecutive rows of one file. A rowParser parses a run into its field table,
// a table.Batch of columns. A column holds text, numbers or times, and may be dictionary-encoded until Expand gives
// each row a cell of its own. The batch lists the rows that could not be parsed in Bad.

// Cells calls each with the wanted columns (positions in Schema.Columns) of all rows, as text and in order. first is
// the position of the batch's first row. A batch is valid during the call.
func (l *Loader) Cells(ctx context.Context, want []int, each func(b *table.Batch, first int64) error) error {
	r := l.schema.newRowParser(l.manifest)
	// A block is the shardsPerBlock consecutive shards that a loader reads and parses together. The locator finds their
	// rows in the files.
	for shards := range slices.Chunk(l.manifest.Shards, l.shardsPerBlock) {
		err := l.locator.eachParsedRun(ctx, r, shards, want, func(r *rowParser, run rowRun) error {
			text := table.Batch{Rows: r.table.Rows, Bad: r.table.Bad, Columns: slices.Clone(r.table.Columns)}
			for i, c := range text.Columns {
				text.Columns[i] = asText(c, text.Rows)
			}
			return each(&text, run.first)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// TypedCells is Cells for some consecutive shards, whose columns stay as they are stored: numbers and times may be
// binary, and any column may be dictionary-encoded.
func (l *Loader) TypedCells(ctx context.Context, shards []plan.Shard, want []int,
	each func(b *table.Batch, first int64) error) error {
	return l.eachCells(ctx, shards, want, func(r *rowParser, run rowRun) error { return each(&r.table, run.first) })
}

// Place reads a row to return its file and its first line, counted from 1, for messages.
func (l *Loader) Place(ctx context.Context, row int64) (file string, line int64, err error) {
	m := l.manifest
	if row < 0 || row >= m.Rows {
		return "", 0, param.Errorf(param.Invalid, "%s: there is no row %d: there are %d", l.source.Path, row, m.Rows)
	}
	err = l.locator.eachRun(ctx, row, 1, new(extentBuffer), func(run rowRun) error {
		// run.line is the line on which the run, here a single row, begins. If each row is a document in a file of its
		// own, place returns that file instead.
		file, line = run.place(run.line)
		return nil
	})
	return file, line, err
}

// ErrorAt returns an error about a row, which begins with its file and line.
func (l *Loader) ErrorAt(ctx context.Context, row int64, reason string) error {
	file, line, err := l.Place(ctx, row)
	if err != nil {
		return err
	}
	return param.Errorf(param.Invalid, "%s:%d: %s", file, line, reason)
}

// eachCells parses the wanted columns of consecutive shards, with a parser from the pool. It calls each after every run
// of rows, whose cells are then in the parser's table.
func (l *Loader) eachCells(ctx context.Context, shards []plan.Shard, want []int,
	each func(*rowParser, rowRun) error) error {
	r := l.parsers.Get().(*rowParser)
	defer l.parsers.Put(r)
	return l.locator.eachParsedRun(ctx, r, shards, want, each)
}

// asText returns a column whose numbers or times are written as text.
func asText(c table.Column, rows int) table.Column {
	c.Expand()
	if c.Kind != table.Text {
		// Rewrite replaces each cell by the text that AppendText gives for it.
		c.Rewrite(rows, c.AppendText)
	}
	return c
}
