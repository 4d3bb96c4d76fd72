// Package convert writes the rows of a dataset in another format. The main function is Run. parley
// data convert calls it with an open datashard.Scanner and a Target, which is inferred from the
// name of the output file.
//
// Run streams the rows in order, a few thousand at a time, so memory does not grow with the data.
// If a format needs something in advance, such as the column types, Run makes an extra pass.
//
// Training on the output sees the same data as training on the input. Raw columns are written with
// the types that training infers for them: numeric, datetime, boolean or text. Sparse rows keep
// their exact values and their column indices.
//
// Run starts no goroutines. Calls for different datasets may be concurrent.
package convert

import (
	"bufio"
	"context"
	"errors"
	"io"

	"parley/datashard"
	"parley/datashard/format/columnar"
	"parley/internal/coltype"
	"parley/internal/param"
	"parley/internal/plan"
)

// Options say how rows are converted. The zero value is usable.
type Options struct {
	// Features writes the rows that training would see, also of data with columns of
	// cells, whose cells are written otherwise.
	Features bool
	// Amounts says that labels are numbers to predict. Without it, labels 0 and 1 are taken
	// for classes, which vw text has as -1 and 1: Vowpal Wabbit learns nothing from rows with
	// the label 0 when it learns classes.
	Amounts bool
	// TempDir is for the temporary files of npz. Empty means os.TempDir().
	TempDir string
}

// Result describes what was written.
type Result struct {
	Rows    int64 // written
	Left    int64 // bad rows that were left out, as data.quality allows
	Bytes   int64 // of the source's text, after decompression
	Columns int64 // of sparse rows, those without a value too; else of cells
	// Used is how many columns a reader of the values alone would find: one more than
	// the largest column with a value. It is 0 for columns of cells.
	Used int64
	// Unknown counts the values that were left out since the model being processed has no
	// column for them.
	Unknown int64
	// Signed reports that labels 0 and 1 were written as -1 and 1.
	Signed bool
	// Names are those of the columns of sparse rows, or nil.
	Names []string
	// Unread are the fields of JSON that were left out, and why.
	Unread []coltype.Decision
	// Schema has the columns of the files of RunParts.
	Schema columnar.Schema
}

// bufferBytes is between the loops over rows and the file.
const bufferBytes = 1 << 20

// Run writes all rows of a dataset to w, in the format and compression of the
// target. It does not close w. The dataset was just opened: Run describes it.
//
// Errors are Invalid if the target cannot hold such rows, if a row or cell is not
// what it should be (then they name file and line), or those of datashard's Describe
// and Load. What was written until then is of no use.
func Run(ctx context.Context, d *datashard.Scanner, to Target, w io.Writer, o Options) (*Result, error) {
	c := &conversion{scanner: d, to: to, options: o}
	cells := !d.Schema().Sparse() && !o.Features
	if cells && !to.holdsCells() {
		return nil, param.Errorf(param.Invalid, "%s: %s files hold features, but the data has raw columns: pass --job or --model to define the features", to.Name, to.Format)
	}
	buffer := bufio.NewWriterSize(w, bufferBytes)
	packed, err := Compress(buffer, to.suffix)
	if err != nil {
		return nil, err
	}
	c.w = packed
	if cells {
		err = c.cells(ctx)
	} else {
		err = c.features(ctx)
	}
	if err := errors.Join(err, packed.Close()); err != nil {
		return nil, err
	}
	return &c.result, buffer.Flush()
}

// RunParts writes the rows of a dataset with columns of cells to Parquet files, one after the
// other, with about as many rows each. name is that of the dataset, for messages. create makes the
// file of a part.
func RunParts(ctx context.Context, d *datashard.Scanner, name string, parts int, create func(part int) (io.WriteCloser, error)) (*Result, error) {
	if d.Schema().Sparse() {
		return nil, param.Errorf(param.Invalid, "%s: only data with named columns can be split into parts: convert sparse rows to a single file", name)
	}
	c := &conversion{scanner: d, to: Target{Name: name, Format: "parquet"}, parts: parts, create: create}
	return &c.result, c.cells(ctx)
}

// conversion is the state of one call of Run or RunParts.
type conversion struct {
	scanner  *datashard.Scanner
	rows     *datashard.Loader // set by begin
	to       Target
	w        io.Writer
	options  Options
	manifest *plan.Manifest
	result   Result

	parts  int // of RunParts, 0 for a single file
	create func(part int) (io.WriteCloser, error)
}

// begin sets the loader of the rows.
func (c *conversion) begin(rows *datashard.Loader) {
	c.rows, c.manifest = rows, rows.Manifest()
	c.result.Unread = rows.Schema().Unread(c.manifest.Rows)
	for _, f := range c.manifest.Files {
		c.result.Bytes += f.Bytes
	}
}
