package inmemory

import (
	"bytes"
	"errors"
	"slices"

	"parley/datashard/format/columnar"
	"parley/datashard/format/vectorcell"
	"parley/internal/feature"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// errNeedsLoader says that a Reader cannot use the rows. Reading them with a datashard.Loader gives a detailed error.
var errNeedsLoader = errors.New("the rows are not valid rows of the model")

// Reader computes a model's features for unlabeled rows in memory. It gives the same features as a datashard.Loader,
// but skips the listing, the scan and the copies that they make. A result is valid until the next call. Only one
// goroutine at a time may use a Reader.
type Reader struct {
	Transform *feature.Transform // nil if rows are used unchanged

	fields   []columnar.Field // the columns of the last rows
	applier  *feature.Applier // bound to fields
	cells    table.Batch      // of the last rows, if they were a table
	features batch.CSR        // of the last rows
}

// ReadTable returns the features of an Arrow stream with a table of so many rows. It fails if a row is bad.
func (r *Reader) ReadTable(stream []byte, rows int) (*batch.CSR, error) {
	f, err := columnar.OpenArrow(bytes.NewReader(stream), int64(len(stream)), "the rows")
	if err != nil {
		return nil, err
	}
	defer f.Close()                                                                      // read only
	c, _ := vectorcell.WithLists(f, func(f columnar.Field) (vectorcell.ListUse, error) { // which never fails
		if r.Transform.KeepsLists(f.Name) {
			return vectorcell.ListUse{JSON: f.List != 0}, nil
		}
		return vectorcell.ListUse{Length: r.Transform.VectorLength(f.Name), Tags: f.List == columnar.StringLists}, nil
	})
	if c.Schema().Sparse {
		return nil, errNeedsLoader
	}
	if err := r.bind(c.Schema()); err != nil {
		return nil, err
	}
	r.features.Reset()
	for r.features.Rows() < rows {
		if err := r.appendBatch(c); err != nil {
			return nil, err
		}
	}
	if r.features.Rows() != rows {
		return nil, errNeedsLoader
	}
	return &r.features, nil
}

// bind prepares the applier for a schema, unless the last rows had the same.
func (r *Reader) bind(schema columnar.Schema) error {
	if schema.Sparse != (r.Transform == nil || r.Transform.TakesSparse()) || len(schema.Cells) > 0 {
		return errNeedsLoader
	}
	if r.Transform == nil || r.applier != nil && slices.Equal(r.fields, schema.Fields) {
		return nil
	}
	var names []string
	kinds := map[string]string{}
	if !schema.Sparse {
		for _, f := range schema.Fields {
			names = append(names, f.Name)
			kinds[f.Name] = string(columnar.KindOf(f))
		}
	}
	applier, err := r.Transform.BindUnlabeled(names)
	if err != nil {
		return err
	}
	applier.Typed(kinds)
	r.fields = schema.Fields
	r.applier = applier
	return nil
}

// appendBatch appends the features of the next rows of a table.
func (r *Reader) appendBatch(c columnar.Source) error {
	cells := &r.cells
	if err := c.NextTable(cells, r.applier.Want()); err != nil {
		return err
	}
	for i, column := range r.applier.Want() {
		cells.Columns[i].Zone = r.fields[column].Zone()
	}
	vectorcell.MarkBad(cells, func(i int) string { return r.applier.Names()[i] }, r.Transform.VectorLength)
	r.applier.Apply(&r.features, cells)
	if len(cells.Bad) > 0 || cells.Rows == 0 {
		return errNeedsLoader
	}
	return nil
}
