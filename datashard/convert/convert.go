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
	"parley/internal/param"
	"parley/internal/parse/coltype"
	"parley/internal/plan"
)

// Options say how rows are converted. The zero value is usable.
type Options struct {
	// Features writes the extracted features instead of the raw columns.
	Features bool
	// Amounts says that labels are regression targets. Otherwise vw output has -1 and 1 for the classes 0 and 1,
	// since Vowpal Wabbit ignores the label 0 in classification.
	Amounts bool
	// TempDir is for the temporary files of npz. Empty means os.TempDir().
	TempDir string
}

// Result describes what was written.
type Result struct {
	Rows    int64 // written
	Left    int64 // bad rows that were left out, as data.quality allows
	Bytes   int64 // of the source's text, after decompression
	Columns int64 // the width of sparse rows, including unused columns, or the number of raw columns
	// Used is one more than the largest column with a value. It is 0 for raw columns.
	Used int64
	// Unknown counts the values that were dropped because the model has no column for them.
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

// bufferBytes is the size of the output buffer.
const bufferBytes = 1 << 20

// Run scans a dataset from datashard.Open, and writes all rows to w in the target's format. It does not close w.
//
// The error is Invalid if the target cannot hold the rows, or if a row is malformed. The output is then incomplete.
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

// RunParts writes raw columns to several Parquet files with about equal row counts. name is for messages.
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
	c.result.Bytes = rows.TextBytes()
}
