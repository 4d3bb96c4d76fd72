package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/datashard"
	"parley/datashard/connector/objectstore"
	"parley/datashard/connector/stage"
	"parley/internal/artifact"
	"parley/internal/feature/datastats"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/parse/coltype"
	"parley/internal/plan"
	"parley/internal/report/display"
	"parley/node/access"
	"parley/node/exit"
)

// checkOptions are the flags of parley data check.
type checkOptions struct {
	json       bool
	quarantine string
}

func dataCheckCommand() *cobra.Command {
	var o checkOptions
	c := &cobra.Command{
		Use:   "check JOB.yaml [key=value ...]",
		Short: "Validate a job's data without training",
		Long: `Check reads all rows of the training and test data, as training would, validates them against the
job's data.quality rules, and prints a report. Without data.quality, no bad rows are allowed. With
--json the output is only JSON, whether or not the data passes, so that another program can parse
it.

Exit codes: 0 the data passes; 2 usage error, or the data fails validation or cannot be read.`,
		Example: `  parley data check job.yaml
  parley data check job.yaml data.quality.max_bad_rows=10 --json > quality.json
  parley data check job.yaml --quarantine bad.jsonl`,
		Args:              needsJob,
		ValidArgsFunction: completeOverrides,
	}
	c.Flags().BoolVar(&o.json, "json", false, "print only the report, as JSON")
	c.Flags().StringVar(&o.quarantine, "quarantine", "", "write all bad rows to this file as JSON Lines, with set, row, file, line, offset, code, reason and excerpt")
	c.RunE = func(c *cobra.Command, args []string) error {
		j, err := job.Load(args[0], args[1:], storage.FormatDetector(c.Context()))
		if err != nil {
			return err
		}
		return checkData(c.Context(), o, args[0], j)
	}
	return c
}

// checkData validates the data of a job, prints the report, and writes the bad rows to the quarantine file.
func checkData(ctx context.Context, o checkOptions, path string, j *job.Job) error {
	remote := storage.Remote()
	defer remote.Close()
	c := &dataCheck{data: j.Data, remote: remote}
	if j.Model.About().RunsCode {
		c.module = datastats.SpecFor(j).Module
		warnf("code_not_run", "the model's code is not run, so only the columns that the job file names are checked "+
			"as its inputs: training may find further bad rows, such as those with a missing integer")
	}
	if c.data.Quality == nil {
		c.data.Quality = &job.Quality{}
	}
	err := c.runTo(ctx, o.quarantine)
	if ctx.Err() != nil {
		return err
	}
	if err := c.print(os.Stdout, o.json, err); err != nil {
		return err
	}
	if err == nil && !c.passed() {
		err = exit.Usagef("%s: the data failed validation", path)
	}
	return err
}

// dataCheck is one run of parley data check.
type dataCheck struct {
	data        job.Data
	module      *fitting.ModuleSpec // nil unless the model is the user's own
	remote      objectstore.Remote
	bad         *json.Encoder // writes the quarantine file; nil without one
	train, test *checkedSet
}

// checkedSet is the validation report of one dataset.
type checkedSet struct {
	datastats.QualityReport
	Columns []checkedColumn `json:"columns"` // those that were read
	// Decisions describe the columns that need special handling, as in report.json.
	Decisions []coltype.Decision `json:"decisions"`
	// ModelColumns and Classes are the numbers of the model's inputs and classes, which an mlp needs as the first and
	// last entry of model.layers. They are set only for training data that passes the check, and Classes only if the
	// labels can be classes.
	ModelColumns int64 `json:"model_columns,omitempty"`
	Classes      int   `json:"classes,omitempty"`
}

type checkedColumn struct {
	Name    string `json:"name"`
	Missing int64  `json:"missing"` // rows without a value
}

func (c *dataCheck) passed() bool {
	return c.train != nil && c.train.Passed && (c.data.Test == nil || c.test != nil && c.test.Passed)
}

// runTo runs the check and writes all bad rows to a file, unless it is "".
func (c *dataCheck) runTo(ctx context.Context, quarantine string) error {
	if quarantine == "" {
		return c.run(ctx)
	}
	err := access.CheckNotInput("--quarantine", quarantine, c.data.Train.Path.Full(), cmp.Or(c.data.Test, new(job.Source)).Path.Full())
	if err == nil {
		err = checkReplaceable(ctx, "--quarantine", quarantine, beginsWith(artifact.QuarantineStart))
	}
	if err != nil {
		return exit.With(exit.Usage, err)
	}
	f, err := pendingFile(quarantine, 0o600)
	if err != nil {
		return fmt.Errorf("--quarantine %w", err)
	}
	defer f.Abort()
	w := bufio.NewWriter(f)
	c.bad = json.NewEncoder(w)
	if err := c.run(ctx); err != nil {
		return err
	}
	if err := w.Flush(); err != nil {
		return err
	}
	return f.Commit()
}

func (c *dataCheck) run(ctx context.Context) error {
	m, err := c.checkSet(ctx, plan.SetTrain, c.data.Train, nil, &c.train)
	if err == nil && c.data.Test != nil {
		_, err = c.checkSet(ctx, plan.SetTest, *c.data.Test, m, &c.test)
	}
	return err
}

// spec says how the rows are read.
func (c *dataCheck) spec() fitting.Spec {
	spec := datastats.SpecOf(&c.data)
	if c.module != nil {
		spec.Module = c.module
		spec.Target = fitting.NoTarget
	}
	return spec
}

// checkSet checks a dataset. For test data, like is the manifest of the training data.
func (c *dataCheck) checkSet(ctx context.Context, set plan.Set, s job.Source, like *plan.Manifest, to **checkedSet) (*plan.Manifest, error) {
	if s.Catalog != "" {
		found, err := stage.Locate(ctx, s)
		if err != nil {
			return nil, fmt.Errorf("data.%s: %w", set, err)
		}
		s = found.Pin(s)
	}
	source := stage.DatasetSource(s, &c.data)
	source.Spec = c.spec()
	if like != nil && !like.Sparse {
		source.Spellings = like.Names
	}
	d, err := datashard.Open(ctx, source, datashard.Options{Remote: c.remote, CacheBytes: -1})
	if err != nil {
		return nil, fmt.Errorf("data.%s: %w", set, err)
	}
	defer d.Close()
	m, found, err := c.findings(ctx, d, set, like)
	if err != nil {
		return nil, fmt.Errorf("data.%s: %w", set, err)
	}
	r := &checkedSet{QualityReport: found.Report(m)}
	r.Set = set
	for i := range r.Places {
		r.Places[i].Set = set
	}
	for _, column := range found.Summary().Columns {
		r.Columns = append(r.Columns, checkedColumn{column.Name, column.Missing})
	}
	r.Decisions = found.Decisions()
	if r.Passed && like == nil { // the feature definitions may be invalid too
		if fitted, err := found.Train(m); err != nil {
			r.Passed = false
			r.Faults = append(r.Faults, fitting.QualityFault{Key: "data", Text: err.Error()})
		} else {
			r.ModelColumns = fitted.Columns
			r.Decisions = datastats.DecisionsOf(fitted.Decisions)
			if !fitted.MoreLabels {
				r.Classes = len(fitted.Labels)
			}
		}
	}
	if c.module != nil { // the model may read any of the columns that seem to be ignored
		r.ModelColumns = 0
		r.Decisions = slices.DeleteFunc(r.Decisions, func(d coltype.Decision) bool { return !c.module.Names(d.Column) })
	}
	r.Reasons, r.Places, r.Faults = orEmpty(r.Reasons), orEmpty(r.Places), orEmpty(r.Faults)
	r.Columns, r.Decisions = orEmpty(r.Columns), orEmpty(r.Decisions)
	*to = r
	return m, nil
}

// findings reads all rows in parallel. For a quarantine file it reads them again, in order, because which rows are
// bad depends on the inferred column types.
func (c *dataCheck) findings(ctx context.Context, d *datashard.Scanner, set plan.Set, like *plan.Manifest) (*plan.Manifest, *datastats.Collector, error) {
	m, found, err := d.Findings(ctx, like)
	if err != nil || c.bad == nil {
		return m, found, err
	}
	fitter, err := d.Fitter(ctx, m)
	if err != nil {
		return nil, nil, err
	}
	spec := datastats.WithoutAbsentIgnored(c.spec(), m.Names) // the scan has checked the training data
	found, err = datastats.New(set, spec, m)
	for i := 0; err == nil && i < m.FitUnits(); i++ {
		var part *datastats.UnitStats
		if part, err = fitter.Fit(ctx, plan.Unit{Number: i}, math.MaxInt64); err != nil {
			break
		}
		for _, b := range part.Bad {
			b.Set = set
			if err := c.bad.Encode(b); err != nil {
				return nil, nil, err
			}
		}
		err = found.Add(part)
	}
	if err == nil && like == nil {
		_, err = found.AfterSurvey(m) // m is that of the last pass, so none follows
	}
	return m, found, err
}

// print prints the report. With asJSON it includes the error that aborted the check, if any.
func (c *dataCheck) print(w io.Writer, asJSON bool, failed error) error {
	if !asJSON {
		var b strings.Builder
		for _, r := range []*checkedSet{c.train, c.test} {
			if r != nil {
				r.describe(&b)
			}
		}
		_, err := io.WriteString(w, b.String())
		return err
	}
	report := struct {
		Passed bool        `json:"passed"`
		Error  string      `json:"error,omitempty"` // why the data could not be read
		Train  *checkedSet `json:"train,omitempty"`
		Test   *checkedSet `json:"test,omitempty"`
	}{Passed: c.passed(), Train: c.train, Test: c.test}
	if failed != nil {
		report.Error = failed.Error()
	}
	return printJSON(w, report)
}

// describe writes the report as text.
func (r *checkedSet) describe(b *strings.Builder) {
	verdict := "passes"
	if !r.Passed {
		verdict = "fails"
	}
	display.Fprintf(b, "%s data %s: %s: %d rows, %d bad (at most %d allowed)\n", r.Set, verdict, r.Path, r.Rows, r.BadRows, r.Allowed)
	for _, reason := range r.Reasons {
		display.Fprintf(b, "  %s: %s\n", display.Plural(reason.Rows, "bad row"), reason.Code)
	}
	for _, place := range r.Places {
		display.Fprintf(b, "  %s:%d: %s\n", place.File, place.Line, place.Reason)
	}
	if more := r.BadRows - int64(len(r.Places)); more > 0 && len(r.Places) > 0 {
		display.Fprintf(b, "  and %d more\n", more)
	}
	for _, fault := range r.Faults {
		display.Fprintf(b, "  %s: %s\n", fault.Key, fault.Text)
	}
	for _, d := range slices.Concat(fitting.Grouped(r.Decisions)) {
		if !d.Plain() {
			display.Fprintf(b, "  column %s\n", d.String())
		}
	}
	for _, column := range r.Columns {
		described := slices.ContainsFunc(r.Decisions, func(d coltype.Decision) bool { return d.Column == column.Name && !d.Plain() })
		if column.Missing > 0 && !described {
			display.Fprintf(b, "  column %s: no value in %s (%.4g%%)\n",
				column.Name, display.Plural(column.Missing, "row"), 100*float64(column.Missing)/float64(max(1, r.Rows)))
		}
	}
}
