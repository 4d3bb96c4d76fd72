package main

import (
	"context"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"parley/datashard"
	"parley/datashard/format"
	"parley/internal/job"
	"parley/internal/report/display"
	"parley/node/access"
	"parley/node/exit"
	"parley/runner"
	"parley/runner/survey"
)

// profileOptions are the flags of parley data profile.
type profileOptions struct {
	format, label, page string
	columns             []string
	job, json, allRows  bool
	tableSelection
}

func dataProfileCommand() *cobra.Command {
	var o profileOptions
	c := &cobra.Command{
		Use:   "profile PATH",
		Short: "Profile a dataset: column types, missing values, distributions, labels, bad rows",
		Long: `Profile reads all rows of PATH (a file, a directory, a glob, a URL, or - for standard input) once.
For each column it shows the type and the number of missing and distinct values. Numeric columns get
minimum, mean, maximum and a histogram, and categorical columns their most frequent categories. It
also reports the likely label column (--label selects another), columns that predict the label
suspiciously well (possible target leakage), and bad rows.

With --job it prints a job file instead. That job trains on the data as it is, and its comments
explain what was inferred. It is drafted from a sample if the data is large. With --html it also
writes a web page with charts.

Exit codes: 0 success, regardless of data quality; 2 usage error, or PATH cannot be read.`,
		Example: `  parley data profile flights.csv.gz
  parley data profile flights.csv.gz --html flights.html
  parley data profile flights.csv.gz --job > job.yaml && parley train job.yaml
  parley data profile policies.csv --label claims --job > job.yaml
  parley data profile s3://shop/orders --version 12 --select price,city,bought
  parley data profile clicks.txt --format tsv --columns click,i1,i2,c1,c2`,
		Args:              exactArgs("PATH"),
		ValidArgsFunction: completeArgs(anyFile),
	}
	f := c.Flags()
	f.StringVar(&o.format, "format", "", "data format (default: from the extension of PATH, else libsvm)")
	completeFlag(c, "format", oneOf(format.Names()...))
	f.StringSliceVar(&o.columns, "columns", nil, "comma-separated column names, for csv and tsv files without a header")
	f.StringVar(&o.label, "label", "", "label column (default: inferred)")
	selectionFlags(c, &o.tableSelection)
	f.BoolVar(&o.job, "job", false, "print only a starter job file")
	f.BoolVar(&o.allRows, "all-rows", false, "with --job: "+allRowsUsage)
	f.BoolVar(&o.json, "json", false, "print only the profile, as JSON")
	f.StringVar(&o.page, "html", "", "also write an HTML report with charts to this file")
	c.RunE = func(c *cobra.Command, args []string) error {
		if o.job && o.json {
			return exit.Usagef("--job and --json are mutually exclusive: both write to standard output")
		}
		in, err := storage.OpenInput(c.Context(), job.Location(args[0]), c.InOrStdin(), &o.store)
		if err != nil {
			return err
		}
		defer in.Close()
		if o.job && in.Dir != "" {
			return exit.Usagef("--job: %s can be read only once, but a job reads its data several times: copy it to a file and use that", in.Name)
		}
		return in.Explain(o.run(c.Context(), in))
	}
	return c
}

// run profiles the data. The file of --html is created first, so that an unwritable path fails early.
func (o *profileOptions) run(ctx context.Context, in *access.Input) (err error) {
	var page pending
	if o.page != "" {
		if info, err := os.Stat(o.page); err == nil && info.IsDir() {
			return exit.Usagef("--html %s: is a directory: give a file name", o.page)
		}
		if page, err = createPage(o.page, in.Path.Full()); err != nil {
			return err
		}
		defer page.Abort()
	}
	s, err := o.profile(ctx, in)
	if err != nil {
		return err
	}
	if err := o.print(os.Stdout, s, in.Dir == ""); err != nil {
		return err
	}
	if name := o.suspectName(s); name != "" {
		warnf("uncertain_header", "the first line names a column %s: if the file has no header and that line is "+
			"data, name the columns with --columns", name)
	}
	if page == nil {
		return nil
	}
	if err := s.WithWholeVectors().WritePage(page); err != nil {
		return err
	}
	return page.Commit()
}

func (o *profileOptions) profile(ctx context.Context, in *access.Input) (*survey.Survey, error) {
	source := datashard.Source{Path: in.Path, Format: o.format, Columns: o.columns}
	o.tableSelection.applyTo(&source)
	if source.Format == "" {
		source.Format = job.GuessAt(in.Path.Full(), source.Partitions())
	}
	remote := storage.Remote()
	defer remote.Close()
	profiler := survey.Profiler{ShowsHash: o.json || o.page != ""}
	if o.job {
		report, stop := newProgress(os.Stderr).Drafting("sampling", runner.FirstDraftLine)
		defer stop()
		profiler.Label, profiler.Progress = o.label, report
		if !o.allRows && o.page == "" {
			profiler.Limit = survey.DraftLimit
		}
	}
	s, err := profiler.Profile(ctx, source, datashard.Options{Remote: remote, CacheBytes: 64 << 20})
	if err != nil {
		return nil, err
	}
	s.Catalog = o.store.Catalog
	if s.Catalog != "" || in.Dir != "" {
		s.Path = job.Location(in.Name)
	}
	if in.Dir != "" {
		for i := range s.Places {
			s.Places[i].File = in.Name
		}
	}
	if o.job && slices.ContainsFunc([]job.Location{s.Path, s.Catalog, source.Labels, source.Vocab}, job.Location.HasSecrets) {
		notef("the job has no secrets of the address: give it in full to parley train, which names the key")
	}
	s.Path = s.Path.Redacted()
	s.Catalog = s.Catalog.Redacted()
	if o.label != "" && (!o.job || s.Rows == 0) {
		err = s.SetLabel(o.label)
	}
	return s, err
}

// suspectName returns a column name that looks like a numeric value, or "". It suggests that the file has no
// header, so that its first row was taken for the column names.
func (o *profileOptions) suspectName(s *survey.Survey) string {
	if !job.IsDelimited(s.Format) || len(o.columns) > 0 {
		return ""
	}
	for _, c := range s.Columns {
		if _, err := strconv.ParseFloat(c.Name, 64); err == nil && strings.ContainsAny(c.Name, "0123456789") {
			return c.Name
		}
	}
	return ""
}

// print writes the requested output. again says whether the data can be read again, which a starter job requires.
func (o *profileOptions) print(w io.Writer, s *survey.Survey, again bool) error {
	switch {
	case o.job:
		text, err := s.Draft()
		if err == nil {
			_, err = w.Write(text)
		}
		return err
	case o.json:
		return printJSON(w, s.WithVectorsAndElements())
	}
	if err := s.WithWholeVectors().Print(w, terminalWidth()); err != nil {
		return err
	}
	if again && terminalWidth() > 0 && s.IsEventLog() {
		display.Fprintf(w, "\nThis looks like a log of events, which needs no label: model: als recommends items to its users.\n")
	}
	if again && s.CanDraft() {
		_, err := display.Fprintf(w, "\nA job to start from: parley data profile %s --job > job.yaml\n", strings.Join(o.commandLine(s.Path.String()), " "))
		return err
	}
	return nil
}

// commandLine returns the arguments that repeat this command, for a hint.
func (o *profileOptions) commandLine(path string) []string {
	args := []string{access.Quoted(path)}
	for _, flag := range []struct{ name, value string }{
		{"format", o.format}, {"columns", strings.Join(o.columns, ",")}, {"label", o.label}, {"labels", o.labels}, {"vocab", o.vocab},
		{"encoding", o.encoding}, {"select", strings.Join(o.store.Select, ",")}, {"version", o.version}, {"as-of", o.asOf}, {"catalog", o.store.Catalog.String()},
		{"table", o.store.Table}, {"query", o.store.Query}, {"where", o.store.Where}, {"order", o.store.Order},
	} {
		if flag.value != "" {
			args = append(args, "--"+flag.name, access.Quoted(job.Location(flag.value).String()))
		}
	}
	return args
}
