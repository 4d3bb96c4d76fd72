package format

import (
	"io"
	"maps"
	"slices"

	"parley/datashard/format/columnar"
)

// Spec describes an input format. There is one value for each, so pointers can be compared.
type Spec struct {
	Name   string // as in the job file
	Sparse bool   // rows are sparse features, not raw columns
	Quotes bool   // it is csv or a variant, whose quoted cells may contain newlines
	Comma  byte   // the separator of such a format; 0 if it is detected from the first file
	// Converted says that a file cannot be read by lines, and is converted to sparse rows as a whole.
	Converted bool
	// Binary says that the files are not text.
	Binary bool
	// SameSize says that the decoded rows are about as large as the files.
	SameSize bool
	// Columnar opens a file of typed columns. It is nil for other formats.
	Columnar func(r io.ReaderAt, size int64, name string) (*columnar.File, error)
}

// HasLines reports whether the stored files are text whose lines are the rows, so that a part of one can be read.
func (f *Spec) HasLines() bool {
	return !f.Converted && f.Columnar == nil && f.Name != "documents"
}

// DetectsSeparator reports whether the first file says what separates cells.
func (f *Spec) DetectsSeparator() bool { return f.Quotes && f.Comma == 0 }

// formats has all formats by name. Those without lines are decoded to blocks of sparse or typed rows.
var formats = map[string]*Spec{
	"libsvm":  {Name: "libsvm", Sparse: true},
	"vw":      {Name: "vw", Sparse: true},
	"csv":     {Name: "csv", Quotes: true},
	"tsv":     {Name: "tsv", Comma: '\t', Quotes: true},
	"spaces":  {Name: "spaces", Comma: ' ', Quotes: true},
	"jsonl":   {Name: "jsonl"},
	"text":    {Name: "text"},
	"uci-bow": {Name: "uci-bow", Sparse: true, Converted: true},
	"idx":     {Name: "idx", Sparse: true, Converted: true, Binary: true},
	"arrow":   {Name: "arrow", Binary: true, SameSize: true, Columnar: columnar.OpenArrow},
	"parquet": {Name: "parquet", Binary: true, Columnar: columnar.OpenParquet},

	"matrix-market": {Name: "matrix-market", Sparse: true, Converted: true},
	"npz":           {Name: "npz", Sparse: true, Converted: true, Binary: true},
	"documents":     {Name: "documents"},
}

// Named returns the format with a name, or nil if there is none.
func Named(name string) *Spec { return formats[name] }

// Names returns the names of all formats, in order.
func Names() []string { return slices.Sorted(maps.Keys(formats)) }

// Typed is that of the decoded rows of Parquet and Arrow tables: see BlockRows.
var Typed = &Spec{Name: "typed"}

// The rows of Parquet and Arrow tables are decoded once, and kept as a sequence of blocks (table.Batch.AppendBlock).
const (
	// BlockRows is the usual limit on the rows of a block. It is small, since a shard is read as the whole blocks that
	// it overlaps.
	BlockRows = 512
	// LongBlockRows is the limit for data that is read in order. Long blocks pay there, since each value of a block's
	// dictionaries is formatted, counted and looked up only once.
	LongBlockRows = 1 << 15
)
