package offline

import (
	"context"
	"slices"
	"sync"

	"parley/datashard"
	"parley/datashard/holdout"
	"parley/internal/artifact"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/table"
	"parley/predict"
)

// BatchRows is the number of rows of a Batch. Only the last batch of a unit has fewer.
const BatchRows = 1024

// Batch is consecutive rows: their features, their kept cells, and which of them are bad.
type Batch = datashard.Batch

// Dataset is an opened input, whose rows are numbered from 0 in the order of its files.
type Dataset struct {
	Model *artifact.Model
	Rows  int64
	// MaxBadRows is how many rows may be invalid. With more, reading fails. It may be set before the first read.
	MaxBadRows int64

	input   Input
	set     *datashard.Loader
	held    *holdout.Set // the only rows that are read, or nil for all: see Reread
	release func()       // nil after Adopt, whose caller owns the files
	readers sync.Pool    // of *datashard.BatchReader
}

// Unit is consecutive rows of a dataset. Units depend on the number of rows alone, and not on files, cores or nodes.
type Unit struct {
	First, Rows int64
}

// Open decodes the files of an input on all cores, and counts their rows. Decoded data beyond 64 MiB is kept in a
// temporary file. The caller closes the dataset.
func (r Reader) Open(ctx context.Context, m *artifact.Model, in Input) (*Dataset, error) {
	source, err := in.source(m)
	if err != nil {
		return nil, err
	}
	source.LocalHash = true
	scanner, err := datashard.Open(ctx, source, datashard.Options{Remote: r.Remote, Blocks: r.Decoded})
	if err != nil {
		return nil, err
	}
	for _, w := range scanner.Warnings() {
		r.Warn(w.Message)
	}
	d := &Dataset{Model: m, input: in}
	d.release = func() { _ = scanner.Close() } // the files were only read
	d.set, err = scanner.Describe(ctx)
	if err == nil {
		err = d.prepare()
	}
	if err != nil {
		d.Close()
		return nil, err
	}
	return d, nil
}

// prepare checks the rows against the model, once the dataset has its manifest.
func (d *Dataset) prepare() error {
	m, manifest := d.Model, d.set.Manifest()
	d.Rows = manifest.Rows
	j, err := m.MadeBy()
	if err != nil || d.input.IDColumns != nil {
		return err
	}
	if n := manifest.Pixels; n > 0 && n != m.Columns && j.Data.Train.Format == "idx" {
		return param.Errorf(param.Invalid, "%s: has images of %d pixels, but the model was trained on images of %d: use images of the same size", d.Path(), n, m.Columns)
	}
	reader, err := d.set.NewBatchReader()
	if err != nil {
		return err
	}
	d.readers.Put(reader)
	d.readers.New = func() any {
		reader, _ := d.set.NewBatchReader() // it succeeded above
		return reader
	}
	return nil
}

// Close releases the files of a dataset from Open or Reread.
func (d *Dataset) Close() { d.release() }

// Keep returns the names of the columns in Batch.Cells.
func (d *Dataset) Keep() []string { return d.input.Keep }

// Data returns the underlying dataset, for its columns and their types.
func (d *Dataset) Data() *datashard.Loader { return d.set }

// Units divides the dataset into units of so many rows. The last one may have fewer.
func (d *Dataset) Units(rows int64) []Unit { return Units(d.Rows, rows) }

// Units is Dataset.Units for a total number of rows.
func Units(total, rows int64) (units []Unit) {
	for first := int64(0); first < total; first += rows {
		units = append(units, Unit{First: first, Rows: min(rows, total-first)})
	}
	return units
}

// Read calls each with the batches of a unit, in order. A batch is valid during the call, which may modify it. Two
// datasets with the same rows have the same batches. Read fails as soon as the unit has more than MaxBadRows bad rows.
func (d *Dataset) Read(ctx context.Context, u Unit, each func(*Batch) error) (Notes, error) {
	reader := d.readers.Get().(*datashard.BatchReader)
	defer d.readers.Put(reader)
	var notes Notes
	for first, end := u.First, u.First+u.Rows; first < end; first += BatchRows {
		rows := min(BatchRows, end-first)
		if !d.Reads(first, rows) {
			notes.Omitted += rows
			continue
		}
		b, err := reader.Read(ctx, first, rows)
		if err != nil {
			return notes, err
		}
		d.rejectUndefined(b)
		if err := d.Merge(&notes, d.notesOf(b)); err != nil {
			return notes, err
		}
		if err := each(b); err != nil {
			return notes, err
		}
	}
	return notes, nil
}

// ReadKeys is datashard.BatchReader.ReadKeys for the rows from first on. The cells are valid during the call of each.
func (d *Dataset) ReadKeys(ctx context.Context, first int64, keys []datashard.RowKey, each func(cells *table.Batch)) error {
	reader := d.readers.Get().(*datashard.BatchReader)
	defer d.readers.Put(reader)
	cells, err := reader.ReadKeys(ctx, first, keys)
	if err == nil {
		each(cells)
	}
	return err
}

// rejectUndefined marks the rows as bad whose values the model does not accept, such as negative counts, and sets these
// rows' values to 0.
func (d *Dataset) rejectUndefined(b *Batch) {
	rows := &b.Features
	for {
		row, err := predict.CheckValues(d.Model, rows)
		if err == nil {
			return
		}
		clear(rows.Values[rows.Offsets[row]:rows.Offsets[row+1]])
		bad := plan.BadRow{Row: rows.FirstRow + int64(row), File: d.Path(), Code: "value", Reason: err.Error()}
		if at, found := slices.BinarySearchFunc(b.Bad, bad.Row, func(x plan.BadRow, row int64) int { return int(x.Row - row) }); !found {
			b.Bad = slices.Insert(b.Bad, at, bad)
		}
	}
}
