package decoder

import (
	"bufio"
	"context"
	"errors"
	"slices"

	"parley/datashard/format/columnar"
	"parley/datashard/format/vectorcell"
	"parley/datashard/location"
	"parley/internal/parse/cell"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// withLists makes the lists of a file readable, as far as the source asks for them. A job that infers its features reads
// vectors, but lists of strings only if it names them.
func (d *Decoder) withLists(ctx context.Context, c columnar.Source) (columnar.Source, error) {
	inStrings, err := d.measureStrings(ctx, c.Schema().Fields)
	if err != nil {
		return nil, err
	}
	return vectorcell.WithLists(c, func(f columnar.Field) (vectorcell.ListUse, error) {
		if d.Policy.KeepsLists(f.Name) {
			return vectorcell.ListUse{JSON: f.List != 0}, nil
		}
		length := d.Policy.Transform().VectorLength(f.Name)
		if length == 0 && inStrings.Lengths[f.Name] > 0 && d.Policy.WantsVector(f.Name) {
			length = inStrings.Lengths[f.Name]
		}
		if length > 0 || f.List == 0 {
			return vectorcell.ListUse{Length: length}, nil
		}
		named := f.List == columnar.SparkVectors || d.Policy.AsksFor(f.Name)
		if !named && (!d.Policy.Explores(f.Name) || f.List == columnar.StringLists && !d.Policy.ShowTypes) {
			return vectorcell.ListUse{}, nil
		}
		if f.List == columnar.StringLists {
			ofModule := d.Policy.Spec.Module != nil // whose fit then says what the column needs
			return vectorcell.ListUse{Tags: !ofModule, JSON: ofModule}, nil
		}
		lengths, err := d.measure(ctx, f.Name)
		if length, even := lengths.Usual(); length <= cell.MaxElements && (even || named) {
			return vectorcell.ListUse{Length: length, Tags: length == 0 && f.List == columnar.NullLists && named}, err
		}
		return vectorcell.ListUse{}, err
	})
}

// measure counts the first lists of numbers in a column by their length. It reads them once for all files.
func (d *Decoder) measure(ctx context.Context, column string) (table.ListLengths, error) {
	d.measuring.Lock()
	defer d.measuring.Unlock()
	if lengths, ok := d.measured[column]; ok {
		return lengths, nil
	}
	m := vectorcell.NewMeter(column)
	for i := 0; i < len(d.Files) && !m.Done(); i++ {
		read := func(c columnar.Source) error {
			c, err := d.Policy.Respelled(c, d.Files[i].Path)
			if err != nil {
				return err
			}
			return m.Read(c)
		}
		if err := errors.Join(context.Cause(ctx), d.readTyped(ctx, d.Files[i], read)); err != nil {
			return nil, err
		}
	}
	d.measured[column] = m.Lengths
	return m.Lengths, nil
}

// measureStrings finds the vectors among the strings of typed files, in the first rows of the first file. It reads
// them once for all files, and only those that may be wanted as vectors. The result is cached like decoded rows, since
// a remote file would otherwise have to be fetched for it.
func (d *Decoder) measureStrings(ctx context.Context, fields []columnar.Field) (vectorcell.TextVectors, error) {
	wanted := slices.DeleteFunc(slices.Clone(fields), func(f columnar.Field) bool { return !d.Policy.MayBeVector(f) })
	if d.Stored.Columnar == nil || len(wanted) == 0 {
		return vectorcell.TextVectors{}, nil
	}
	d.measuring.Lock()
	defer d.measuring.Unlock()
	for i := 0; i < len(d.Files) && d.inStrings.Lengths == nil; i++ {
		var found struct{ Lengths, Widths map[string]int } // both stay nil if the file has no rows
		measure := func(c columnar.Source) error {
			vectors, err := d.Policy.MeasureTyped(ctx, c, d.Policy.MayBeVector)
			found.Lengths, found.Widths = vectors.Lengths, vectors.Widths
			return err
		}
		empty, err := d.convertOnce(conversion{id: plan.SplitID{File: i}, index: &found,
			settings: []any{"strings", d.Policy.MeasureKey(wanted)},
			write:    func(*bufio.Writer) error { return d.readTyped(ctx, d.Files[i], measure) }})
		if err != nil {
			return vectorcell.TextVectors{}, err
		}
		if err := empty.Close(); err != nil {
			return vectorcell.TextVectors{}, err
		}
		d.inStrings = vectorcell.TextVectors{Lengths: found.Lengths, Widths: found.Widths}
	}
	return d.inStrings, nil
}

// readTyped opens a typed file or a data file of a table, and calls read.
func (d *Decoder) readTyped(ctx context.Context, p location.File, read func(columnar.Source) error) error {
	if p.Part != nil {
		rows, err := d.Lake.Open(ctx, d.Lake.Folder, p.Part)
		if err != nil {
			return err
		}
		defer rows.Close() // read only
		return read(rows)
	}
	f, err := d.openPlain(ctx, p, d.watchRows(0))
	if err != nil {
		return err
	}
	defer f.Close() // read only
	c, err := d.Stored.Columnar(f.Random(), f.Size, f.Path)
	if err != nil {
		return err
	}
	defer c.Close() // read only
	return read(c)
}
