package datashard

import (
	"bytes"
	"cmp"
	"io"
	"maps"
	"slices"

	"parley/datashard/format/columnar"
	"parley/datashard/format/libsvm"
	"parley/datashard/format/vw"
	"parley/internal/rows/table"
)

// formatSpec describes an input format. There is one value for each, so pointers can be compared.
type formatSpec struct {
	name   string // as in the job file
	sparse bool   // rows are sparse features, not raw columns
	quotes bool   // it is csv or a variant, whose quoted cells may contain newlines
	comma  byte   // the separator of such a format; 0 if it is detected from the first file
	// converted says that a file cannot be read by lines, and is converted to libsvm text as a whole.
	converted bool
	// columnar opens a file of typed columns. It is nil for other formats.
	columnar func(r io.ReaderAt, size int64, name string) (*columnar.File, error)
}

// hasLines reports whether the stored files are text whose lines are the rows, so that a part of one can be read.
func (f *formatSpec) hasLines() bool {
	return !f.converted && f.columnar == nil && f.name != "documents"
}

// formats has all formats by name. Those without lines are decoded to libsvm text or to typed rows.
var formats = map[string]*formatSpec{
	"libsvm":  {name: "libsvm", sparse: true},
	"vw":      {name: "vw", sparse: true},
	"csv":     {name: "csv", quotes: true},
	"tsv":     {name: "tsv", comma: '\t', quotes: true},
	"spaces":  {name: "spaces", comma: ' ', quotes: true},
	"jsonl":   {name: "jsonl"},
	"text":    {name: "text"},
	"uci-bow": {name: "uci-bow", sparse: true, converted: true},
	"idx":     {name: "idx", sparse: true, converted: true},
	"arrow":   {name: "arrow", columnar: columnar.OpenArrow},
	"parquet": {name: "parquet", columnar: columnar.OpenParquet},

	"matrix-market": {name: "matrix-market", sparse: true, converted: true},
	"documents":     {name: "documents"},
}

// formatNamed returns the format with a name, or nil if there is none.
func formatNamed(name string) *formatSpec { return formats[name] }

// typedFormat is that of the decoded rows of Parquet and Arrow tables: see typed.go.
var typedFormat = &formatSpec{name: "typed"}

// formatOfRows returns the format of a file's data once it is opened. stored is that of the file itself.
func (u *unpackedInfo) formatOfRows(stored *formatSpec) *formatSpec {
	if u.Format == typedFormat.name {
		return typedFormat
	}
	return cmp.Or(formatNamed(u.Format), stored)
}

// detectsSeparator reports whether the first file says what separates cells.
func (f *formatSpec) detectsSeparator() bool { return f.quotes && f.comma == 0 }

// Formats returns the names of all formats, in order.
func Formats() []string { return slices.Sorted(maps.Keys(formats)) }

func libsvmRows(c *scanChunk) {
	c.peek.Labels, c.peek.Zeros = c.peek.Labels[:0], 0
	libsvm.Rows(&c.at, &c.peek, c.lines.text)
	for i, label := range c.peek.Labels {
		c.labels.add(label, 1, 0, int64(c.at.Lines[i]))
	}
}

// vwRows reads the labels of rows that begin with one.
func vwRows(c *scanChunk) {
	c.unlabelled = c.vw.Rows(&c.at, c.lines.text)
	for i, start := range c.at.Starts {
		if label, ok := vw.Label(c.lines.text, int(start)); ok {
			c.labels.add(label, 1, 0, int64(c.at.Lines[i]))
		}
	}
}

// lineRows takes every line as a row, empty ones too.
func lineRows(at *table.RowOffsets, text []byte) {
	for i := 0; i < len(text); i += bytes.IndexByte(text[i:], '\n') + 1 {
		at.Total++
		at.Add(i, at.Total)
	}
}

func (r *request) vwBits() int {
	if h := r.Spec.Hash; h != nil {
		return h.Bits
	}
	return vw.DefaultBits
}
