package inmemory

import (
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

// blockValues is about how many values a block has: their cells and features then fit into a second-level cache.
const blockValues = 20 << 10

// blockRows returns the rows in a block of so many columns. Much fewer would not repay the work for each column.
func blockRows(columns int) int { return min(max(256, blockValues/max(1, columns)&^31), 4096) }

// A Visitor gets the features of the next rows, which are valid until it returns.
type Visitor func(features *batch.CSR) error

// Reader computes a model's features for unlabeled rows in memory. It gives the same features as a datashard.Loader,
// but skips the listing, the scan and the copies that they make. It passes them to a Visitor in blocks that stay in
// the processor's cache. Only one goroutine at a time may use a Reader.
type Reader struct {
	Transform *feature.Transform // nil if rows are used unchanged

	fields   []columnar.Field // the columns of the last rows
	applier  *feature.Applier // bound to fields
	cells    table.Batch      // of the last rows, if they were a table
	matrix   []float32        // the last rows, if they came by columns
	features batch.CSR        // of the last rows
}

// ReadTable reads an Arrow stream with a table of so many rows. It fails if a row is bad.
func (r *Reader) ReadTable(stream []byte, rows int, visit Visitor) error {
	f, err := columnar.OpenArrow(columnar.InMemory(stream), int64(len(stream)), "the rows")
	if err != nil {
		return err
	}
	defer f.Close()                                                                      // read only
	c, _ := vectorcell.WithLists(f, func(f columnar.Field) (vectorcell.ListUse, error) { // which never fails
		if r.Transform.KeepsLists(f.Name) {
			return vectorcell.ListUse{JSON: f.List != 0}, nil
		}
		return vectorcell.ListUse{Length: r.Transform.VectorLength(f.Name), Tags: f.List == columnar.StringLists}, nil
	})
	if c.Schema().Sparse {
		return errNeedsLoader
	}
	if err := r.bind(c.Schema()); err != nil {
		return err
	}
	c.KeepCodes(blockRows(len(r.applier.Want())))
	for ; rows > 0; rows -= r.features.Rows() {
		if err := r.readBatch(c); err != nil {
			return err
		}
		if err := visit(&r.features); err != nil {
			return err
		}
	}
	if rows < 0 {
		return errNeedsLoader
	}
	return nil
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

// readBatch computes the features of the next rows of a table.
func (r *Reader) readBatch(c columnar.Source) error {
	cells := &r.cells
	if err := c.NextTable(cells, r.applier.Want()); err != nil {
		return err
	}
	for i, column := range r.applier.Want() {
		cells.Columns[i].Zone = r.fields[column].Zone()
	}
	vectorcell.MarkBad(cells, func(i int) string { return r.applier.Names()[i] }, r.Transform.VectorLength)
	r.features.Reset()
	r.applier.Apply(&r.features, cells)
	if len(cells.Bad) > 0 || cells.Rows == 0 {
		return errNeedsLoader
	}
	return nil
}
