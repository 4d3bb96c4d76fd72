// Package columnar reads and writes Arrow IPC and Parquet files. A File returns its rows in order
// and in batches: as raw columns (table.Batch), or as sparse feature rows (batch.CSR) if the file
// holds those. A Writer writes either kind. datashard and parley data convert call this package.
//
// Files of these formats can be corrupt, or declare more data than they have, in more ways than
// text can. So every declared length is checked against the size of the file before memory is
// allocated, and a panic in a library becomes an error that names the file. Only one goroutine at a
// time may use a File or a Writer.
package columnar

import (
	"cmp"
	"io"
	"slices"
	"strings"

	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// Schema says what a file holds. A sparse file has the columns label (float32; in Arrow also float64),
// weight and exposure (float32) if it needs them, indices (list of uint32) and
// values (list of float32) and no others. In Arrow, values may instead be a list of a fixed size with a value for each
// of the Columns, without indices. Every other file is a table.
type Schema struct {
	Sparse bool
	// ZeroBased is false where the indices of the file count from 1. It is kept
	// as the file's metadata "parley.zero_based"; without that they count from 0.
	// Readers and writers convert: rows in memory always hold columns from 0.
	ZeroBased bool
	// Columns is how many columns the rows may use, from the file's metadata
	// "parley.columns", or 0 if that is not known.
	Columns int64
	Fields  []Field
	// Cells names the text columns that were copied from a text file such as csv. Readers infer their types from the
	// values, as they would for that file. It is stored as the metadata "parley.cells".
	Cells []string
	// Truths gives, by column name, how the original text file spelled true in a boolean column, if not in lowercase:
	// True or TRUE. It is stored as the metadata "parley.truths".
	Truths map[string]string
	// Zones gives a writer the time zone of each datetime column, by name. The column types are always written as UTC,
	// so the zones are stored as the metadata "parley.zones". A reader returns them from Field.Zone.
	Zones map[string]string
}

// Field is one column of a file.
type Field struct {
	Name string
	Kind table.Kind
	// Type is the type in the file's own words, for display. For a writer it may be one of
	// those in writetypes.go.
	Type string
	// Unsupported columns cannot be asked for, unless ShowTypes or ReadLists is called: lists outside of
	// a sparse file, structs, maps, unions, durations.
	Unsupported bool
	// Bytes marks a binary column that is not text, such as images or hashes. Its cells are returned in hexadecimal.
	Bytes bool
	// Index marks a column that was the index of a pandas data frame.
	Index bool
	// Categorical columns had that dtype in pandas, whatever the type of their values.
	Categorical bool
	// Dictionary columns have Arrow's dictionary type, like R's factors and the categoricals of Polars.
	Dictionary bool
	// Period columns had that dtype in pandas, which stores the number of months or other periods since 1970.
	Period bool
	// List is set for a column that File.ReadLists can read.
	List ListKind
	// IntegerElements says that the elements of the lists have an integer type.
	IntegerElements bool
	// Width is the length of Spark's vectors if only File.ReadWide can read them, and otherwise 0.
	Width int
	// Vector marks a column that its reader has made of one element of a list of numbers.
	Vector bool
	// ID is the Parquet field ID, by which table formats such as Iceberg identify a column, or 0 if there is none.
	ID int

	// Location is the time zone of a datetime column, if it comes from the file's metadata and not from the type. See
	// Zone.
	Location string
	// Exact, if not nil, is the type that a Writer gives the column, whatever the Kind of its cells.
	Exact *Type
}

const (
	maxRows   = 8192    // of a batch: some hundred KB a column
	maxText   = 4 << 20 // bytes of a batch's texts, unless one row has more
	maxValues = 1 << 20 // a batch ends once the lists of a column have so many numbers
	listRows  = 1024    // of a batch with lists, unless KeepCodes says otherwise
)

// rowSource reads the rows of a file in one of the two formats.
type rowSource interface {
	// left returns how many rows remain in the record batch or row group that is open, at least one. It returns io.EOF
	// at the end of the file.
	left() (int, error)
	// cursors returns the cursors of the wanted columns, each with the current row
	// in memory.
	cursors(want []int) ([]*columnCursor, error)
	// advance moves past the given number of rows, which is at most the last result of left.
	advance(rows int)
	close()
}

// File is an open file. Its rows are read once, in order.
type File struct {
	cells  table.Batch // of sparse rows
	labels []float64   // of these, unrounded
	lists  []int       // the fields of ReadLists
	name   string
	in     *inputFile
	schema Schema
	layout sparseColumns
	bytes  []bool // by field: it is binary, and may or may not hold text
	typed  bool   // unsupported columns may be requested: see ShowTypes
	rows   int64
	next   int64 // position of the next row in the file
	src    rowSource

	jsonLists []int // the fields of ReadJSONLists

	// A window is a run of rows whose column kinds are chosen together. NextTable returns it as one batch, or after
	// KeepCodes as several.
	window   int          // the rows that remain in the current window
	kinds    []table.Kind // the kinds of the requested columns in it
	partRows int          // the batch size set by KeepCodes, or 0
	recoder  *recoder
}

// OpenArrow opens size bytes of Arrow IPC data, in the file or the stream format, which it detects from the first
// bytes. name is for messages. The error is Invalid if the data is not Arrow or its version is too new, and Corrupt if
// it is damaged.
func OpenArrow(r io.ReaderAt, size int64, name string) (*File, error) {
	return open(r, size, name, openArrow)
}

// OpenParquet opens the Parquet file of size bytes behind r. name is for
// messages. Errors are those of OpenArrow.
func OpenParquet(r io.ReaderAt, size int64, name string) (*File, error) {
	return open(r, size, name, openParquet)
}

// OpenPart is like OpenParquet, for a data file of a table such as Delta or Iceberg. The table's schema says which
// columns are binary, so OpenPart does not scan for them: it sets no Field.Bytes, and returns their cells unchanged.
func OpenPart(r io.ReaderAt, size int64, name string) (*File, error) {
	return OpenBounded(r, size, name, 0)
}

// OpenBounded is OpenPart for untrusted input. Reading fails with param.Full once the file has
// decompressed to more than the given number of bytes; 0 means no limit.
func OpenBounded(r io.ReaderAt, size int64, name string, bound int64) (*File, error) {
	f := &File{name: name, in: &inputFile{r: r, name: name, size: size, bound: bound}, rows: -1}
	return f, f.guard(func() error { return openParquet(f) })
}

func open(r io.ReaderAt, size int64, name string, format func(f *File) error) (*File, error) {
	f := &File{name: name, in: &inputFile{r: r, name: name, size: size}, rows: -1}
	if err := f.guard(func() error { return format(f) }); err != nil {
		return nil, err
	}
	return f, f.markBytes(func() (*File, error) {
		again := &File{name: name, in: &inputFile{r: r, name: name, size: size}, rows: -1}
		return again, again.guard(func() error { return format(again) })
	})
}

// IsNumber reports whether the cells of a field are numbers. Decimals are, though they come as text.
func (f Field) IsNumber() bool {
	return f.Kind == table.Number || strings.Contains(strings.ToLower(f.Type), "decimal")
}

// Schema returns what the file holds. The caller must not change its fields.
func (f *File) Schema() Schema { return f.schema }

// ShowTypes allows unsupported columns to be requested. Each of their cells that is not null then has the name of the
// column's type as its text.
func (f *File) ShowTypes() { f.typed = true }

// Rows returns the number of rows of the whole file, or -1 for a stream, which does not say.
func (f *File) Rows() int64 { return f.rows }

// NextTable fills dst with the next rows of the columns want, given as positions
// in Schema().Fields: some thousands of rows at most, and at least one; at the
// end io.EOF. dst and its memory are reused; nothing of it refers to the file.
// A column whose values do not all fit its kind is of kind Text in this batch: integers
// beyond 2^53, in all their digits, and times before 1677 or after 2262, as RFC 3339 writes them.
func (f *File) NextTable(dst *table.Batch, want []int) error {
	dst.Rows, dst.Bad = 0, dst.Bad[:0]
	if err := f.check(want); err != nil {
		return err
	}
	return f.guard(func() error { return f.nextTable(dst, want) })
}

// check rejects columns that cannot be read.
func (f *File) check(want []int) error {
	for _, i := range want {
		if i < 0 || i >= len(f.schema.Fields) {
			return param.Errorf(param.Invalid, "%s: there is no column %d: the file has %d", f.name, i, len(f.schema.Fields))
		}
		if c := f.schema.Fields[i]; c.Unsupported && !f.typed && !f.isList(i) {
			return param.Errorf(param.Invalid, "%s: column %s: cannot read values of type %s: exclude the column, or store it as numbers, text or timestamps", f.name, table.Quote(c.Name), c.Type)
		}
	}
	return nil
}

func (f *File) nextTable(dst *table.Batch, want []int) error {
	rows, err := f.src.left()
	if err != nil {
		return err
	}
	cursors, err := f.src.cursors(want)
	if err != nil {
		return err
	}
	if f.window == 0 {
		f.beginWindow(cursors, want, rows)
	}
	rows = min(f.window, cmp.Or(f.partRows, maxRows))
	f.window -= rows
	for len(dst.Columns) < len(want) {
		dst.Columns = append(dst.Columns, table.Column{})
	}
	dst.Columns = dst.Columns[:len(want)]
	for i, c := range cursors {
		if err := f.fill(&dst.Columns[i], c, rows, f.kinds[i], &f.schema.Fields[want[i]]); err != nil {
			return err
		}
	}
	dst.Rows = rows
	f.src.advance(rows)
	f.next += int64(rows)
	return nil
}

// beginWindow starts a window of at most the given number of rows, and chooses the kind of each column in it. A
// 16-digit integer is formatted differently as a number and as text, so the kind is chosen for the whole window, and
// does not depend on the batch size of KeepCodes.
func (f *File) beginWindow(cursors []*columnCursor, want []int, rows int) {
	rows = min(rows, max(maxRows, f.partRows))
	for _, c := range cursors {
		rows = min(rows, c.left())
	}
	for i, c := range cursors {
		if !f.isList(want[i]) {
			rows = c.fit(rows, f.schema.Fields[want[i]].Kind)
		}
	}
	f.window, f.kinds = rows, f.kinds[:0]
	for i, c := range cursors {
		kind := f.schema.Fields[want[i]].Kind
		if kind == table.Number && f.partRows > 0 && !c.allNumbers(rows) {
			kind = table.Text
		}
		f.kinds = append(f.kinds, kind)
	}
}

// fill sets a column to the next rows of a field.
func (f *File) fill(dst *table.Column, c *columnCursor, rows int, kind table.Kind, field *Field) error {
	cells := dst
	if values := f.recoder.encode(dst, c, rows, kind); values != nil {
		cells, c, rows = dst.Values, values, values.left()
	}
	if row := c.fill(cells, rows, kind); row >= 0 {
		if dst.Codes != nil {
			row = slices.Index(dst.Codes, uint16(row))
		}
		return f.invalid(f.next+int64(row), "column %s: the %s value %s", table.Quote(field.Name), field.Type, misfitText)
	}
	if dst.Kind = cells.Kind; field.Bytes {
		inHex(cells)
	}
	if strings.HasPrefix(field.Type, "bool") {
		respell(cells, f.schema.Truths[field.Name])
	}
	return nil
}

// NextSparse resets dst and fills it with the next rows of a sparse file, some
// thousands at most and at least one; at the end io.EOF. FirstRow is the row's
// position in the file. Columns that do not ascend strictly within a row, values
// that are missing or not finite, and lists of different lengths are Invalid
// errors naming the row.
func (f *File) NextSparse(dst *batch.CSR) error {
	*dst = batch.CSR{
		FirstRow: f.next, Labels: dst.Labels[:0], Weights: dst.Weights[:0], Exposure: dst.Exposure[:0],
		Offsets: append(dst.Offsets[:0], 0), Columns: dst.Columns[:0], Values: dst.Values[:0],
	}
	if f.layout.weight < 0 {
		dst.Weights = nil
	}
	if f.layout.exposure < 0 {
		dst.Exposure = nil
	}
	if !f.schema.Sparse {
		return param.Errorf(param.Invalid, "%s: is a table, not sparse rows, which have the columns label, indices and values (lists of uint32 and of float32)", f.name)
	}
	return f.guard(func() error { return f.nextSparse(dst) })
}

// Close releases the memory of the file; what it was opened on stays open.
func (f *File) Close() error {
	if f.src != nil {
		f.src.close()
	}
	f.src = closedSource{}
	return nil
}

// closedSource is the source of a closed file.
type closedSource struct{}

func (closedSource) left() (int, error)                     { return 0, io.EOF }
func (closedSource) cursors([]int) ([]*columnCursor, error) { return nil, io.EOF }
func (closedSource) advance(int)                            {}
func (closedSource) close()                                 {}
