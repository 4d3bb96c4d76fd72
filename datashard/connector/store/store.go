// Package store defines the interface to databases and other stores that cannot be read by byte
// ranges. Each package below it implements one kind of store: it opens a Table, whose rows are read
// in parts, concurrently. Package stage writes them to files, which are then read as a dataset.
package store

import (
	"context"

	"parley/datashard/format/columnar"
	"parley/internal/job"
	"parley/internal/rows/table"
)

// Request says which rows to read from a store.
type Request struct {
	// URL is the store's address: a scheme such as postgres, a host, and a database. A password in it never appears in
	// messages.
	URL job.Location
	// Table is the name of a table, collection or the like. Query is an alternative to it, in the store's own query
	// language.
	Table, Query string
	// Select are the columns that are wanted, nil for all. Where is a condition in the store's
	// own language, or "".
	Select []string
	Where  string
	// Order names a column with unique values by which the rows are sorted. Without it they come in the store's own
	// order.
	Order string
	// Parts is how many parts the rows are to be read in, at most.
	Parts int
}

// Table is an open table. All its parts are read from one snapshot, if the store supports snapshots.
type Table interface {
	// Schema has the columns, with the types that files are to have.
	Schema() columnar.Schema
	// Snapshot names the state of the store that is read, or is "" if the store may change
	// meanwhile.
	Snapshot() string
	// Parts is the number of parts. The table's rows are those of the parts, in order.
	Parts() int
	// Read calls each with the rows of a part, some thousands at a time. The batch is valid
	// during the call. Parts may be read at once.
	Read(ctx context.Context, part int, each func(*table.Batch) error) error
	Close() error
}

// Cells returns the schema of a store whose columns have no types. They are read as text, and their types are later
// inferred from the values, as for a csv file.
func Cells(columns []string) (s columnar.Schema) {
	for _, name := range columns {
		s.Fields = append(s.Fields, columnar.Field{Name: name, Kind: table.Text})
		s.Cells = append(s.Cells, name)
	}
	return s
}

// A batch is handed over when it reaches one of these limits. A single row may exceed the limit on bytes.
const (
	batchRows = 8192
	batchText = 4 << 20
)

// Builder builds a batch of rows, cell by cell.
type Builder struct {
	batch table.Batch
	text  int // bytes in the batch
	each  func(*table.Batch) error
}

// NewBuilder returns a builder of rows with these columns, which calls each for full batches.
func NewBuilder(fields []columnar.Field, each func(*table.Batch) error) *Builder {
	b := &Builder{each: each, batch: table.Batch{Columns: make([]table.Column, len(fields))}}
	for i := range fields {
		b.batch.Columns[i].Kind = fields[i].Kind
	}
	return b
}

// Number sets the next cell of a column of numbers.
func (b *Builder) Number(column int, x float64) { b.batch.Columns[column].AddNumber(x) }

// Time sets the next cell of a column of times.
func (b *Builder) Time(column int, t int64) { b.batch.Columns[column].AddTime(t) }

// Text sets the next cell of a column of texts.
func (b *Builder) Text(column int, text []byte) {
	b.batch.Columns[column].AddText(text)
	b.text += len(text)
}

// Missing sets the next cell of any column to no value.
func (b *Builder) Missing(column int) { b.batch.Columns[column].AddMissing() }

// EndRow ends a row, of which all cells were set.
func (b *Builder) EndRow() error {
	if b.batch.Rows++; b.batch.Rows < batchRows && b.text < batchText {
		return nil
	}
	return b.Flush()
}

// Flush hands over the rows that are left.
func (b *Builder) Flush() error {
	if b.batch.Rows == 0 {
		return nil
	}
	err := b.each(&b.batch)
	b.batch.Rows, b.text = 0, 0
	for i := range b.batch.Columns {
		b.batch.Columns[i].Clear()
	}
	return err
}
