package main

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/coordinator/report"
	"parley/internal/artifact/versions"
	"parley/internal/diagnostics/require"
	"parley/internal/report/display"
	"parley/node/rollback"
)

func modelVersionsCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "versions OUTPUT",
		Short: "List the published versions of an output",
		Long: `Versions lists the models that an output keeps, oldest first, with their windows, metrics and hashes.
The last one is the current one. The metrics are those that run.publish has measured, on each job's own
test data or holdout. If the last job's model was rejected, that follows the list.

Exit codes: 0 success; 1 the output is unavailable; 2 usage error, or the output has no versions.`,
		Example: `  parley model versions models/delay
  parley model versions s3://bucket/models/delay --json`,
		Args:              exactArgs("the output of a job with run.publish"),
		ValidArgsFunction: completeArgs(directories),
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print a JSON array with an object for each version")
	c.RunE = func(c *cobra.Command, args []string) error {
		remote := storage.Remote()
		defer remote.Close()
		history, err := rollback.History(c.Context(), absolutePath(args[0]), remote)
		if err != nil {
			return err
		}
		if asJSON {
			return printJSON(os.Stdout, history.Summaries())
		}
		return printVersions(os.Stdout, history)
	}
	return c
}

// printVersions prints a table of the versions, and of the rejected model if it is the latest.
func printVersions(out io.Writer, history *versions.History) error {
	all, rejected := history.Summaries(), history.PendingRejection()
	if rejected != nil {
		all = append(all, *rejected)
	}
	metrics := shownMetrics(all)
	table := newTable(out)
	printRow := func(cells []string) {
		for i, cell := range cells {
			cells[i] = display.Escape(cell)
		}
		display.Fprintln(table, display.Raw(strings.Join(cells, "\t")))
	}
	printRow(slices.Concat([]string{"VERSION", "PUBLISHED (UTC)", "WINDOW", "ROWS"}, metrics, []string{"SHA-256", "NOTES"}))
	for _, s := range all {
		cells := []string{"-", "-", "-", fmt.Sprint(s.Rows)}
		if s.Version > 0 {
			cells[0] = fmt.Sprint(s.Version)
		}
		if !s.Published.IsZero() {
			cells[1] = s.Published.UTC().Format("2006-01-02 15:04")
		}
		if s.Window != nil {
			cells[2] = s.Window.String()
		}
		for _, name := range metrics {
			cell := "-"
			if x, ok := s.Metrics[name]; ok {
				cell = fmt.Sprintf("%.4f", x)
			}
			cells = append(cells, cell)
		}
		printRow(append(cells, fmt.Sprintf("%.12s", s.ModelSHA256), strings.Join(versionNotes(s), ", ")))
	}
	if err := table.Flush(); err != nil || rejected == nil {
		return err
	}
	_, err := display.Fprintf(out, "\nThe last model was rejected: %s\n", rejected.Refusal)
	return err
}

// shownMetrics returns the columns of the table: the main metric of the latest model, and those that its requirements
// are about.
func shownMetrics(all []versions.Summary) (names []string) {
	add := func(name string) {
		if name != "" && name != "rows" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	latest := all[len(all)-1]
	add(report.MainMetric(latest.Metrics))
	for _, r := range latest.Requirements {
		if metric, _, ok := require.CutDifference(r.Metric); ok {
			add(metric)
		}
		add(r.Metric)
	}
	return names
}

// versionNotes says what is special about a version.
func versionNotes(s versions.Summary) (notes []string) {
	switch {
	case s.Version == 0:
		notes = append(notes, "rejected")
	case s.Current:
		notes = append(notes, "current")
	}
	switch {
	case s.ModelSHA256 == "":
		notes = append(notes, "damaged")
	case s.RollbackOf > 0:
		notes = append(notes, fmt.Sprint("rollback to ", s.RollbackOf))
	case s.PromotedFrom != "":
		notes = append(notes, "promoted")
	case s.Adopted:
		notes = append(notes, "trained without run.publish")
	}
	if s.Set == "train" {
		notes = append(notes, "metrics of the training rows")
	}
	return append(notes, s.Warnings...)
}
