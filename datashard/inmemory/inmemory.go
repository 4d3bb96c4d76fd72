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
var errNeedsLoader = errors.New("the rows are not a single batch of valid rows of the model")

// Reader computes a model's features for a few unlabeled rows in memory. It gives the same features as a
// datashard.Loader, but skips the listing and the scan, which would dominate the time for so few rows. Only one
// goroutine at a time may use it.
type Reader struct {
	Transform *feature.Transform // nil if rows are used unchanged

	fields  []columnar.Field // the columns of the last rows
	applier *feature.Applier // bound to fields
}

// Read returns the features of an Arrow stream with one batch of so many rows. It fails if a row is bad.
func (r *Reader) Read(stream []byte, rows int) (*batch.CSR, error) {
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
	if err := r.bind(c.Schema()); err != nil {
		return nil, err
	}
	features := new(batch.CSR)
	bad, err := r.apply(features, f, c)
	if err == nil && (len(bad) > 0 || features.Rows() != rows) {
		err = errNeedsLoader
	}
	return features, err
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

// apply sets dst to the features of a file's first batch. c is the same file, with its lists.
func (r *Reader) apply(dst *batch.CSR, f *columnar.File, c columnar.Source) (bad table.BadRows, err error) {
	if f.Schema().Sparse {
		if err = f.NextSparse(dst); err == nil && r.applier != nil {
			r.applier.ApplySparse(dst, &bad)
		}
		return bad, err
	}
	var cells table.Batch
	if err := c.NextTable(&cells, r.applier.Want()); err != nil {
		return nil, err
	}
	for i, column := range r.applier.Want() {
		cells.Columns[i].Zone = r.fields[column].Zone()
	}
	vectorcell.MarkBad(&cells, func(i int) string { return r.applier.Names()[i] }, r.Transform.VectorLength)
	dst.Reset()
	r.applier.Apply(dst, &cells)
	return cells.Bad, nil
}
