package datashard

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/zeebo/xxh3"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/table"
)

// This file hashes what a model reads of each row. predict/corpus uses the keys to recognize the rows whose results it
// has stored already. For a table, the cells of the model's input columns are hashed, which saves computing the
// features. Sparse rows, such as libsvm, have no cells, so their features are computed and hashed.
//
// Kept columns (Source.Keep), such as an id, are those that the caller wants back as they are, in Batch.Cells. They
// affect a key only if they are inputs too. A run is some consecutive rows of one file.

// RowKey is a hash of all that a model reads of a row. Rows with equal keys have the same features under that model,
// wherever they are. With 128 bits, different rows do not get the same key by chance.
type RowKey = xxh3.Uint128

// ReadKeys sets keys to those of the rows from first on, and returns the rows' Batch.Cells, which are valid until the
// reader's next call. It is much faster than Read for text, which it does not tokenize. A row that cannot be parsed is
// an Invalid error. The source must have a model, in Source.Fitted.
func (r *BatchReader) ReadKeys(ctx context.Context, first int64, keys []RowKey) (*table.Batch, error) {
	r.batch.Cells.Rows = 0
	keysOf := r.keysOfCells
	if r.featureParser.schema.Sparse() {
		keysOf = r.keysOfFeatures
	}
	err := r.loader.locator.eachRun(ctx, first, int64(len(keys)), &r.featureParser.buffer, func(run rowRun) error {
		return keysOf(keys[run.first-first:][:run.rows], run)
	})
	return &r.batch.Cells, err
}

// keysOfFeatures sets keys to the hashes of the features of a run of sparse rows, and appends its kept cells to the
// batch. Their text would not do, since its ids may count from 0 or 1.
func (r *BatchReader) keysOfFeatures(keys []RowKey, run rowRun) error {
	rows := &r.batch.Features
	rows.Reset()
	// This parses the run into rows. The nils are an empty list of bad rows to append to, and no collector of
	// statistics.
	bad, err := r.featureParser.appendRun(rows, nil, run, nil)
	if err != nil {
		return err
	}
	if len(bad) > 0 {
		return param.Errorf(param.Invalid, "%s", badRowMessage(bad[0]))
	}
	var content []byte
	for row := range keys {
		// Known leaves out the features beyond the model's columns, which the model ignores.
		columns, values, _ := rows.Known(row, int(r.loader.source.Fitted.Columns))
		content = append(append(content[:0], buffer.View[byte](columns)...), buffer.View[byte](values)...)
		keys[row] = xxh3.Hash128(content)
	}
	return r.appendCells(run)
}

// keysOfCells hashes the cells of the model's input columns. It parses them together with the kept columns, and so
// reads the text only once.
func (r *BatchReader) keysOfCells(keys []RowKey, run rowRun) error {
	p := r.featureParser
	// The applier computes the model's features, and Want lists the positions of the columns that it reads. r.keep has
	// those of the kept columns. parseCells fills p.table with the wanted columns, in that order.
	inputs := r.featureParser.applier.Want()
	want := slices.Clone(inputs)
	for _, column := range r.keep {
		if !slices.Contains(want, column) {
			want = append(want, column)
		}
	}
	if err := p.parseCells(run, want); err != nil {
		return err
	}
	if len(p.table.Bad) > 0 {
		return param.Errorf(param.Invalid, "%s", badRowMessage(run.badRow(&p.offsets, p.table.Bad[0])))
	}
	// The run must have as many rows as the scan has found there.
	if err := run.checkRows(p.table.Rows); err != nil {
		return err
	}

	// The names, time zones and declared types (kinds) of the columns affect the features too. They seed the hash of
	// each row. Expand undoes a dictionary encoding, so that each row has a cell of its own.
	var content []byte
	for i, column := range inputs {
		c := &p.table.Columns[i]
		c.Expand()
		content = fmt.Appendf(content, "%q %q %q", p.names[column], c.Zone, p.schema.kinds[p.names[column]])
	}
	seed := xxh3.Hash(content)
	for row := range keys {
		content = content[:0]
		for i := range inputs {
			content = appendCellContent(content, &p.table.Columns[i], row)
		}
		keys[row] = xxh3.Hash128Seed(content, seed)
	}

	cells := &r.batch.Cells
	for i, column := range r.keep {
		appendColumn(&cells.Columns[i], cells.Rows, &p.table.Columns[slices.Index(want, column)], len(keys))
	}
	cells.Rows += len(keys)
	return nil
}

// appendCellContent appends a cell in a form that tells it from any other cell, also if further cells follow.
func appendCellContent(dst []byte, c *table.Column, row int) []byte {
	if c.IsMissing(row) {
		return append(dst, 0)
	}
	dst = append(dst, 1+byte(c.Kind)) // 0 is a missing cell
	switch c.Kind {
	case table.Number:
		return binary.LittleEndian.AppendUint64(dst, math.Float64bits(c.Numbers[row]))
	case table.Time:
		return binary.LittleEndian.AppendUint64(dst, uint64(c.Times[row]))
	}
	// Plain marks text that was a number in JSON. Its point is a decimal point in any locale, so it may give another
	// feature than the same text as a string.
	dst = append(dst, byte(linalg.OneIf(len(c.Plain) > 0 && c.Plain[row])))
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(c.Cell(row))))
	return append(dst, c.Cell(row)...)
}
