package main

import (
	"cmp"

	"github.com/spf13/cobra"

	"parley/datashard"
	"parley/datashard/format"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/parse/charset"
	"parley/node/access"
	"parley/predict/offline"
)

// tableSelection selects the table version and the columns to read. Its flags are named after the keys of data.train.
type tableSelection struct {
	version string
	asOf    string
	store   access.StoreRequest
	// labels and vocab are the files that accompany some formats.
	labels, vocab string
	encoding      string
}

// storeFlags adds the flags of a request and of a table version, which are named after the keys of data.train.
func storeFlags(c *cobra.Command, r *access.StoreRequest, version, asOf *string) {
	f := c.Flags()
	f.StringVar(version, "version", "", "version of a Delta table, or snapshot ID, branch or tag of an Iceberg table (default: the latest)")
	f.StringVar(asOf, "as-of", "", "timestamp: read the table version that was current at that time")
	f.StringVar((*string)(&r.Catalog), "catalog", "", "URL of an Iceberg catalog; the path is then a table name, such as shop.orders")
	f.StringVar(&r.Table, "table", "", "for a database such as postgres://: the table to read")
	f.StringVar(&r.Query, "query", "", "for a database: a query in its own language, instead of --table")
	f.StringVar(&r.Where, "where", "", "row filter, such as \"price > 10 and city = 'Oslo'\"; for a database, in its own language")
	f.StringVar(&r.Order, "order", "", "for a database: a column with unique values that defines the row order")
}

func selectionFlags(c *cobra.Command, o *tableSelection) {
	f := c.Flags()
	f.StringVar(&o.labels, "labels", "", "label file of uci-bow, matrix-market, npz or idx data")
	f.StringVar(&o.vocab, "vocab", "", "vocabulary file of uci-bow, matrix-market or npz data")
	f.StringSliceVar(&o.store.Select, "select", nil, "columns to read, separated by commas (default: all)")
	encodingFlag(c, &o.encoding)
	storeFlags(c, &o.store, &o.version, &o.asOf)
}

// applyTo applies the selection to a source.
func (o *tableSelection) applyTo(s *datashard.Source) {
	s.Version, s.AsOf, s.Where = job.TableVersion(o.version), o.asOf, o.store.Where
	s.LastPartitions, s.Pin = 0, "" // like where, these are about the data of a job
	s.Labels, s.Vocab = cmp.Or(job.Location(o.labels), s.Labels), cmp.Or(job.Location(o.vocab), s.Vocab)
	s.Encoding = cmp.Or(o.encoding, s.Encoding)
	if o.store.Select != nil {
		s.Select = o.store.Select
	}
}

// predictRows are the flags that describe the input rows.
type predictRows struct {
	offline.Input
	store access.StoreRequest
}

// rowFlags adds the flags that describe how to read raw rows.
func rowFlags(c *cobra.Command, rows *predictRows) {
	formatFlags(c, rows)
	vocabFlag(c, rows)
}

func vocabFlag(c *cobra.Command, rows *predictRows) {
	c.Flags().StringVar((*string)(&rows.Vocab), "vocab", "", "vocabulary file of uci-bow, matrix-market or npz data, if its words or their order differ from the training data")
}

func formatFlags(c *cobra.Command, rows *predictRows) {
	c.Flags().StringVar(&rows.Format, "format", "", "data format (default: from the file extension, else that of the training data)")
	completeFlag(c, "format", oneOf(format.Names()...))
	c.Flags().StringSliceVar(&rows.Columns, "columns", nil, "comma-separated column names, for csv and tsv files without a header; '' if there is a header (default: as in the training data)")
	encodingFlag(c, &rows.Encoding)
	storeFlags(c, &rows.store, &rows.Version, &rows.AsOf)
}

func keepFlag(c *cobra.Command, rows *predictRows) {
	c.Flags().StringSliceVar(&rows.Keep, "keep", nil, "comma-separated input columns to copy to the output, such as an id")
}

// setPath completes the input once the flags are parsed.
func (p *predictRows) setPath(c *cobra.Command, path string) {
	p.Path = job.Location(path)
	p.HasColumns = c.Flags().Changed("columns")
}

// open calls f with the dataset, as a model reads it.
func (p *predictRows) open(c *cobra.Command, m *artifact.Model, f func(*offline.Dataset) error) error {
	return withInput(c, &p.Path, &p.store, func() error {
		return p.read(func(r offline.Reader, in offline.Input) error {
			d, err := r.Open(c.Context(), m, in)
			if err != nil {
				return err
			}
			defer d.Close()
			return f(d)
		})
	})
}

// read calls f with a reader and the input that the flags describe.
func (p predictRows) read(f func(offline.Reader, offline.Input) error) error {
	remote := storage.Remote()
	defer remote.Close()
	p.Where = p.store.Where
	return f(offline.Reader{Remote: remote, Warn: warner("input")}, p.Input)
}

// withInput calls do with *path set to a seekable copy of the input, if one is needed. It modifies r as storage.OpenInput
// does.
func withInput(c *cobra.Command, path *job.Location, r *access.StoreRequest, do func() error) error {
	in, err := storage.OpenInput(c.Context(), *path, c.InOrStdin(), r)
	if err != nil {
		return err
	}
	defer in.Close()
	defer func(before job.Location) { *path = before }(*path)
	*path = in.Path
	return in.Explain(do())
}

// encodingName is the value of --encoding.
type encodingName string

// encodingFlag adds --encoding, which applies to all text files of rows that a command reads.
func encodingFlag(c *cobra.Command, name *string) {
	c.Flags().Var((*encodingName)(name), "encoding",
		"IANA `name` of the encoding of text data, such as windows-1252 or shift_jis (default: UTF-8, or as a byte order mark says)")
	completeFlag(c, "encoding", oneOf("utf-8", "windows-1252", "windows-1250", "shift_jis", "utf-16le"))
}

// Set implements pflag.Value.
func (e *encodingName) Set(name string) error {
	*e = encodingName(name)
	return charset.Validate(name)
}

// String implements pflag.Value.
func (e *encodingName) String() string { return string(*e) }

// Type implements pflag.Value.
func (e *encodingName) Type() string { return "string" }
