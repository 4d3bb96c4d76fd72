package main

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"parley/internal/artifact"
	"parley/internal/param"
	"parley/internal/report/chart"
	"parley/internal/report/comparison"
	"parley/internal/report/display"
	"parley/node/mlflow"
)

// runsFlags are the flags of parley runs.
type runsFlags struct {
	json         bool
	html, mlflow string
}

func runsCommand() *cobra.Command {
	var f runsFlags
	c := &cobra.Command{
		Use:   "runs OUTPUT...",
		Short: "Compare the settings, metrics and training time of finished runs",
		Long: `Runs compares the output directories of finished jobs, one column per run. It prints the settings
that differ (except paths and names), the metrics, the time and the model's SHA-256. A + marks the
best value of each metric. Lists of names are reduced to the items that differ and truncated to fit;
--json shows them in full.

--html also writes a page that groups the runs by their data, ranks each group and overlays the
curves.

--mlflow also logs each run to an MLflow tracking server, unless it is there already. It accepts
jobs that have failed or were stopped too, and leaves them out of the comparison.
` + mlflowHelp + `

Exit codes: 0 success; 1 logging to MLflow failed; 2 usage error, or a directory has no finished run.`,
		Example: `  parley runs runs/mnist runs/mnist-dropout
  parley runs runs/* --json
  parley runs runs/* --html runs.html
  parley runs runs/* --mlflow http://127.0.0.1:5000`,
		Args:              atLeastOneArg("the output directories of one or more runs"),
		ValidArgsFunction: directories,
	}
	c.Flags().BoolVar(&f.json, "json", false, "print JSON")
	c.Flags().StringVar(&f.html, "html", "", "also write a self-contained page with rankings and curves to this file")
	c.Flags().StringVar(&f.mlflow, "mlflow", "", "also log the runs to the MLflow tracking server at this `URL`")
	c.RunE = func(c *cobra.Command, args []string) error {
		if c.Flags().Changed("mlflow") {
			return f.compareAndLog(c, args)
		}
		var runs []*comparison.Run
		for _, dir := range args {
			r, err := readRun(dir)
			if err != nil {
				return err
			}
			if c.Flags().Changed("html") {
				r.History = readHistory(dir)
				r.History.AddWindows(r.Report.Stream)
			}
			runs = append(runs, r)
		}
		return f.compare(c, runs)
	}
	return c
}

// compareAndLog reads all directories before it logs the first one.
func (f *runsFlags) compareAndLog(c *cobra.Command, dirs []string) error {
	client, err := newMLflowClient(f.mlflow)
	if err != nil {
		return err
	}
	var records []*mlflow.Record
	var done []*comparison.Run
	for _, dir := range dirs {
		r, err := readRecord(dir)
		if err != nil {
			return err
		}
		records = append(records, r)
		if r.Report != nil {
			done = append(done, r.Run)
		}
	}
	if err := f.compare(c, done); err != nil {
		return err
	}
	return logRuns(c.Context(), client, records)
}

func (f *runsFlags) compare(c *cobra.Command, runs []*comparison.Run) error {
	if c.Flags().Changed("html") {
		if err := writePage(f.html, chart.SortablePage("Comparison of runs", comparison.Page{}.HTML(runs))); err != nil {
			return err
		}
	}
	switch {
	case f.json:
		return printRunsJSON(os.Stdout, runs)
	case len(runs) == 0:
		return nil
	}
	return printRuns(os.Stdout, runs)
}

// readRun reads a run from its output directory.
func readRun(dir string) (*comparison.Run, error) {
	report, err := artifact.ReadReport(dir)
	if os.IsNotExist(err) {
		err = param.Errorf(param.Invalid, "%s: not a finished run: %s is missing", dir, artifact.ReportFile)
	}
	if err != nil {
		return nil, err
	}
	return readSettings(dir, report)
}

// readSettings returns the run of a directory's job file and a report, which may be nil. The version of a stream has no
// job file, nor has a model that was promoted without one, so their settings come from the model.
func readSettings(dir string, report *artifact.Report) (*comparison.Run, error) {
	text, err := os.ReadFile(filepath.Join(dir, artifact.JobFile))
	if os.IsNotExist(err) && report != nil {
		if model, missing := artifact.Open(dir); missing == nil {
			return comparison.New(dir, model.Job, report)
		}
	}
	if err != nil {
		return nil, err
	}
	return comparison.New(dir, text, report)
}

// readHistory reads the events of an output directory. A run whose events were deleted has no curves.
func readHistory(dir string) (h comparison.History) {
	if err := artifact.EachEvent(dir, h.Add); err != nil && !os.IsNotExist(err) {
		display.Fprintf(os.Stderr, "warning: %s has no curves: %v\n", dir, err)
	}
	return h
}

// maxCellWidth is the maximum width of a setting in a table, in characters.
const maxCellWidth = 60

func printRuns(out io.Writer, runs []*comparison.Run) error {
	w := newTable(out)
	var effective []*comparison.Run
	for _, r := range runs {
		display.Fprintf(w, "\t%s", r.Name)
		effective = append(effective, r.Effective())
	}
	display.Fprintln(w)
	rows, width := comparison.Table(effective), maxCellWidth
	if columns := terminalWidth(); columns > 0 { // the runs should stand side by side
		const narrowest = 15
		titles := 0
		for _, row := range rows {
			titles = max(titles, textWidth(row.Title))
		}
		width = min(width, max(narrowest, (columns-titles)/len(runs)-cellGap))
	}
	for _, row := range rows {
		display.Fprintf(w, "%s", row.Title)
		for _, cell := range row.Cells {
			text := []rune(display.Printable(cell.Text))
			if len(text) > width {
				text = append(text[:width-1], '…')
			}
			display.Fprintf(w, "\t%s", string(text))
			if cell.Best {
				display.Fprintf(w, " +")
			}
		}
		display.Fprintln(w)
	}
	return w.Flush()
}

// shownRun is a run in what parley runs --json prints.
type shownRun struct {
	Output   string                     `json:"output"`
	Settings map[string]json.RawMessage `json:"settings"` // that differ
	Report   *artifact.Report           `json:"report"`
}

func printRunsJSON(out io.Writer, runs []*comparison.Run) error {
	keys := comparison.Differing(runs)
	shown := []shownRun{}
	for _, r := range runs {
		s := shownRun{Output: r.Name, Settings: map[string]json.RawMessage{}, Report: r.Report}
		for _, key := range keys {
			if v, ok := r.Settings[key]; ok {
				s.Settings[key] = v
			}
		}
		shown = append(shown, s)
	}
	return printJSON(out, shown)
}
