package main

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math/bits"
	"os"
	"runtime/debug"
	"time"

	"github.com/spf13/cobra"

	"parley/datashard"
	"parley/datashard/connector/stage"
	"parley/datashard/convert"
	"parley/datashard/format"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/numeric/objective"
	"parley/internal/report/display"
	"parley/node/access"
	"parley/node/exit"
	"parley/predict/offline"
)

// convertOptions are the flags of parley data convert.
type convertOptions struct {
	job, model, format string
	bits, parts        int
	force, json        bool
	tableSelection
	unlabeled bool
}

// convertResult is what parley data convert --json prints.
type convertResult struct {
	File    string `json:"file"`
	Format  string `json:"format"`
	Rows    int64  `json:"rows"`
	Columns int64  `json:"columns"`
	Left    int64  `json:"bad_rows"`       // skipped
	Unknown int64  `json:"unknown_values"` // in columns that the model does not have
}

const convertHelp = `Convert reads the rows of SRC (a file, a directory, a glob, a URL, or - for standard input) and
writes them to DST (a file or an s3:// URL). The extension of DST selects the format: .svm .vw .csv
.tsv .jsonl (optionally followed by .gz or .zst), .arrow, .parquet, or .npz (a SciPy sparse matrix
plus the labels).

Arrow and Parquet files preserve the column types (numeric, date, datetime, boolean and string), so
training on the new file gives the same model. csv, tsv and jsonl files cannot mark a column as
categorical: if its values are all digits, it may become numeric, which changes the model. To keep
it categorical, set data.read in the job, as in {grade: category}.

Nested fields and numeric arrays of jsonl become columns, as in training. libsvm, vw, uci-bow and
idx data keep their column indices; in csv, tsv and jsonl the columns are named c0, c1 and so on.

SRC can also be a database such as postgres://HOST/DATABASE, with --table or --query. With --parts
N, DST is a directory of N Parquet files, written in parallel, and a _manifest.json that records
their source.

With --job, Convert writes the features that training on SRC would use. With --model, it writes the
features as that model computes them. In both cases DST.vocabulary.txt lists the column names.

DST is written atomically. A bad row aborts the conversion, unless the job's
data.quality.max_bad_rows allows it, in which case bad rows are skipped and counted.

Exit codes: 0 success; 1 the model of --model is corrupt; 2 usage error, SRC cannot be read, or DST
cannot be written.`

func dataConvertCommand() *cobra.Command {
	var o convertOptions
	c := &cobra.Command{
		Use:   "convert SRC DST",
		Short: "Convert data to another format, or export the features used for training",
		Long:  convertHelp,
		Example: `  parley data convert train.csv train.parquet
  parley data convert 'days/*.csv.gz' train.svm.zst --job job.yaml
  parley data convert orders/ orders.parquet --as-of 2024-01-31
  parley data convert postgres://db.example/shop orders --table orders --order id --parts 8
  parley data convert test.csv test.npz --model runs/flights`,
		Args:              exactArgs("SRC", "DST"),
		ValidArgsFunction: completeArgs(anyFile, anyFile),
	}
	o.addFlags(c)
	c.RunE = func(c *cobra.Command, args []string) error { return o.run(c, args[0], args[1]) }
	return c
}

func (o *convertOptions) addFlags(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&o.job, "job", "", "job file whose data section defines how to read SRC and how to compute its features")
	completeFlag(c, "job", jobFiles)
	f.StringVar(&o.model, "model", "", "trained model whose feature transform is applied")
	completeFlag(c, "model", directories)
	f.BoolVar(&o.unlabeled, "unlabeled", false, "with --model: accept SRC without labels, as parley predict does")
	f.StringVar(&o.format, "format", "", "format of SRC (default: from its extension, else that of the job or model, else libsvm)")
	completeFlag(c, "format", oneOf(format.Names()...))
	selectionFlags(c, &o.tableSelection)
	f.IntVar(&o.parts, "parts", 0, "write DST as a directory with this many Parquet files and a manifest")
	f.IntVar(&o.bits, "bits", 0, "for vw data: hash features into 2^bits columns (default: 18, or data.hash of the job)")
	f.BoolVar(&o.force, "force", false, "overwrite DST if it exists")
	f.BoolVar(&o.json, "json", false, "print a summary as JSON")
}

func (o convertOptions) run(c *cobra.Command, from, to string) error {
	if err := o.check(); err != nil {
		return exit.With(exit.Usage, err)
	}
	if access.IsPartOf(to, from) || o.parts > 0 && access.IsPartOf(from, to) {
		return exit.Usagef("%s would replace the input, which would be lost: choose another name", job.Location(to))
	}
	if o.parts > 0 {
		removeLeftovers(to)
		if job.Location(from).IsStore() {
			return o.stage(c.Context(), from, to)
		}
	}
	return withInput(c, (*job.Location)(&from), &o.store, func() error {
		if o.parts > 0 {
			return o.splitFiles(c.Context(), from, to)
		}
		return convertData(c.Context(), o, from, to)
	})
}

func (o convertOptions) check() error {
	switch {
	case o.job != "" && o.model != "":
		return errors.New("--job and --model are mutually exclusive: only one of them can define the features")
	case o.unlabeled && o.model == "":
		return errors.New("--unlabeled requires --model, which defines the features")
	case o.bits != 0 && (o.job != "" || o.model != ""):
		return errors.New("--bits cannot be combined with --job or --model, which use data.hash.bits")
	case o.parts < 0 || o.parts > 10_000:
		return errors.New("--parts must be between 1 and 10000")
	case o.parts > 0 && (o.job != "" || o.model != "" || o.bits != 0):
		return errors.New("--parts copies the columns unchanged: omit --job, --model and --bits")
	case o.bits < 0 || o.bits > 28:
		return errors.New("--bits must be between 1 and 28")
	}
	return nil
}

// convertHeap is the soft memory limit of a conversion. It keeps the process below about 400 MB.
const convertHeap = 256 << 20

func convertData(ctx context.Context, o convertOptions, from, to string) error {
	began := time.Now()
	debug.SetMemoryLimit(convertHeap)
	target, err := convert.TargetOf(to)
	if err != nil {
		return err
	}
	source, labels, err := o.source(from)
	if err != nil {
		return err
	}
	out, err := newDestination(ctx, to, o.force, access.ModeOfCopy(from))
	if err != nil {
		return err
	}
	defer out.end()
	remote := storage.Remote()
	defer remote.Close()
	set, err := datashard.Open(ctx, source, datashard.Options{Remote: remote, CacheBytes: 64 << 20})
	if err != nil {
		return err
	}
	defer set.Close()
	printWarnings(set.Warnings()...)
	var result *convert.Result
	if err := out.write("", func(w io.Writer) (err error) {
		result, err = convert.Run(ctx, set, target, w,
			convert.Options{Features: o.job != "" || o.model != "", Amounts: labels == objective.Numbers || labels == objective.Counts})
		return err
	}); err != nil {
		return err
	}
	if err := out.finish(result.Names); err != nil {
		return err
	}
	printConversion(result, target, time.Since(began))
	if o.json {
		return printJSON(os.Stdout, convertResult{to, target.Format, result.Rows, result.Columns, result.Left, result.Unknown})
	}
	return nil
}

// source returns how to read SRC, and the type of its labels if a job or a model defines it.
func (o convertOptions) source(path string) (s datashard.Source, labels objective.LabelType, err error) {
	model := new(job.Model)
	switch {
	case o.model != "":
		m, err := artifact.VerifyPresent(o.model, func(string) {})
		if err != nil {
			return s, labels, err
		}
		if s, err = offline.Source(m); err != nil {
			return s, labels, err
		}
		trained, err := m.MadeBy()
		if err != nil {
			return s, labels, err
		}
		model = &trained.Model
	case o.job != "":
		j, err := job.Load(o.job, nil)
		if err != nil {
			return s, labels, err
		}
		model = &j.Model
		s = stage.DatasetSource(j.Data.Train, &j.Data)
	case o.bits != 0:
		s.Spec.Hash = &job.Hash{Bits: o.bits}
	}
	if model.About().IDsOnly {
		return s, labels, exit.Usagef("model.kind %s has no features: convert the events without --job and --model, or get the vectors with parley model export --to npz", model.Kind)
	}
	if model.About().RunsCode {
		return s, labels, exit.Usagef("model.kind %s has no features, since its code reads the columns themselves: "+
			"convert the rows without --job and --model", model.Kind)
	}
	labels = model.RowLoss().Labels
	s.Path, s.Unlabeled = job.Location(path), o.unlabeled
	o.tableSelection.applyTo(&s)
	detected := job.FormatAt(path, s.Partitions())
	if (s.Format == "" || s.Format == job.Documents) && job.HoldsDocuments(path, s.Partitions()) {
		detected = job.Documents
	}
	s.Format = cmp.Or(o.format, detected, s.Format)
	if o.bits != 0 && s.Format != "vw" {
		return s, labels, exit.Usagef("--bits applies only to vw data")
	}
	return s, labels, nil
}

// printConversion prints a summary, and what a reader of DST needs to know.
func printConversion(r *convert.Result, to convert.Target, took time.Duration) {
	seconds := max(took.Seconds(), 1e-3)
	display.Fprintf(os.Stderr, "%s: %d rows of %d columns in %.1f s (%.0f MB/s of text)\n", to.Name, r.Rows, r.Columns, seconds, float64(r.Bytes)/1e6/seconds)
	if r.Left > 0 {
		display.Fprintf(os.Stderr, "%d bad rows were skipped, as data.quality.max_bad_rows allows\n", r.Left)
	}
	for _, d := range r.Unread {
		display.Fprintf(os.Stderr, "field %s was skipped: %s\n", d.Column, d.Why)
	}
	if r.Unknown > 0 {
		display.Fprintf(os.Stderr, "%d values in columns beyond the model's %d were dropped\n", r.Unknown, r.Columns)
	}
	if r.Signed {
		display.Fprintln(os.Stderr, "labels 0 and 1 were written as -1 and 1, which vw expects for classification")
	}
	switch bits := max(1, bits.Len64(uint64(r.Columns-1))); {
	case to.Format == "libsvm" && r.Used < r.Columns:
		display.Fprintf(os.Stderr, "libsvm does not record the number of columns: readers will see %d of the %d, because the rest are empty\n", r.Used, r.Columns)
	case to.Format == "vw" && bits > 18:
		display.Fprintf(os.Stderr, "the file has more columns than vw's default: read it with vw -b %d, and in Parley with data.hash: {bits: %d}\n", bits, bits)
	case to.Format == "vw" && r.Columns != 1<<18:
		display.Fprintf(os.Stderr, "to preserve the column indices, read the file in Parley with data.hash: {bits: %d}\n", bits)
	}
}
