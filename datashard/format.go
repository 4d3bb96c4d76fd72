package datashard

import (
	"bytes"
	"cmp"
	"io"
	"maps"
	"slices"

	"parley/datashard/format/columnar"
	"parley/datashard/format/jsonl"
	"parley/datashard/format/libsvm"
	"parley/datashard/format/vw"
	"parley/internal/rows/table"
)

// formatSpec describes an input format: how its rows are found, or how its files are decoded.
type formatSpec struct {
	name   string
	sparse bool // rows are sparse features, not raw columns
	quotes bool // quoted cells may contain newlines
	comma  byte // the separator; 0 if it is detected from the first file
	// rows notes where the rows of c's text begin.
	rows func(c *scanChunk)
	// unpack converts a file that cannot be read by lines to text.
	unpack unpacker
	// columnar opens a file of typed columns.
	columnar func(r io.ReaderAt, size int64, name string) (*columnar.File, error)
}

// formats has all formats by name. Those with unpack or columnar are decoded to another one: see formatOfRows.
var formats = map[string]*formatSpec{
	"libsvm":  {name: "libsvm", sparse: true, rows: libsvmRows},
	"vw":      {name: "vw", sparse: true, rows: vwRows},
	"csv":     {name: "csv", quotes: true, rows: csvRows},
	"tsv":     {name: "tsv", comma: '\t', quotes: true, rows: csvRows},
	"spaces":  {name: "spaces", comma: ' ', quotes: true, rows: csvRows},
	"jsonl":   {name: "jsonl", rows: func(c *scanChunk) { jsonl.Rows(&c.at, c.lines.text) }},
	"text":    {name: "text", rows: func(c *scanChunk) { lineRows(&c.at, c.lines.text) }},
	"uci-bow": {name: "uci-bow", sparse: true, rows: libsvmRows, unpack: unpackBow},
	"idx":     {name: "idx", sparse: true, rows: libsvmRows, unpack: unpackIdx},
	"arrow":   {name: "arrow", columnar: columnar.OpenArrow},
	"parquet": {name: "parquet", columnar: columnar.OpenParquet},

	"matrix-market": {name: "matrix-market", sparse: true, rows: libsvmRows, unpack: unpackMatrix},
	"documents":     {name: "documents"}, // see documents.go
}

// typedFormat is that of the decoded rows of Parquet and Arrow tables: see typed.go.
var typedFormat = &formatSpec{name: "typed"}

// formatOfRows returns the format of a file's data once it is opened.
func (l *Listing) formatOfRows(u *unpackedInfo) *formatSpec {
	if u.Format == typedFormat.name {
		return typedFormat
	}
	return cmp.Or(formats[u.Format], l.stored)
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

func csvRows(c *scanChunk) {
	c.csv.Rows(&c.at, c.lines.text)
}

// lineRows takes every line as a row, empty ones too.
func lineRows(at *table.RowOffsets, text []byte) {
	for i := 0; i < len(text); i += bytes.IndexByte(text[i:], '\n') + 1 {
		at.Total++
		at.Add(i, at.Total)
	}
}

func (s *Source) vwBits() int {
	if h := s.Spec.Hash; h != nil {
		return h.Bits
	}
	return vw.DefaultBits
}
