package main

import (
	"context"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/coordinator/report"
	"parley/internal/artifact/versions"
	"parley/internal/diagnostics/require"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/report/display"
	"parley/internal/report/retraining"
	"parley/node"
	"parley/node/rollback"
)

func modelVersionsCommand() *cobra.Command {
	var asJSON bool
	var html string
	c := &cobra.Command{
		Use:   "versions OUTPUT",
		Short: "List the published versions of an output",
		Long: `Versions lists the models that an output keeps, oldest first, with their windows, metrics and hashes.
The last one is the current one. The metrics are those that run.publish has measured, on each job's own
test data or holdout. If the last job's model was rejected, that follows the list.

--html also writes a page that charts the metrics over time, with the requirements, and with each
model's difference from the version before it.

Exit codes: 0 success; 1 the output is unavailable; 2 usage error, or the output has no versions.`,
		Example: `  parley model versions models/delay
  parley model versions models/delay --html versions.html
  parley model versions s3://bucket/models/delay --json`,
		Args:              exactArgs("the output of a job with run.publish"),
		ValidArgsFunction: completeArgs(directories),
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print a JSON array with an object for each version")
	c.Flags().StringVar(&html, "html", "", "also write a self-contained page with charts to this file")
	c.RunE = func(c *cobra.Command, args []string) error {
		remote := storage.Remote()
		defer remote.Close()
		output := absolutePath(args[0])
		history, err := rollback.History(c.Context(), output, remote)
		if err != nil {
			return err
		}
		if history.HasForeignModel {
			warnf("foreign_model", "the directory model of %s has a model that is none of its versions, and is not "+
				"in use. The next job with run.publish, rollback or promotion keeps it as a version: "+
				"delete it if that is not wanted", job.Location(args[0]))
		}
		r := retraining.Report{
			Versions:   history.Summaries(),
			Rejected:   history.PendingRejection(),
			MainMetric: report.MainMetric,
		}
		r.Earlier, r.EarlierAfter = history.EarlierRejection()
		if n := len(history.Versions); n > 0 && history.Versions[n-1].Report.Stream != nil {
			r.StreamRequires = streamRequirements(c.Context(), output, remote)
		}
		if c.Flags().Changed("html") {
			if err := writePage(html, r.Page(job.Location(args[0]).String())); err != nil {
				return err
			}
		}
		if asJSON {
			return printJSON(os.Stdout, r.Versions)
		}
		return printVersions(os.Stdout, r)
	}
	return c
}

// streamRequirements returns those of the stream that an output belongs to. The versions can be shown without them, so
// it returns nil if its job cannot be read.
func streamRequirements(ctx context.Context, output string, remote *node.Remote) require.List {
	o, err := versions.Open(output, remote.Checkpoints)
	if err != nil {
		return nil
	}
	spec, err := o.StreamJob(ctx)
	if err != nil || spec == nil {
		return nil
	}
	j, err := job.Decode(spec)
	if err != nil || !j.Run.KeepsVersions() {
		return nil
	}
	return j.Run.Publish.Requirements()
}

// printVersions prints a table of the versions, and of the rejected model if it is the latest.
func printVersions(out io.Writer, r retraining.Report) error {
	header, rows := r.Table()
	table := newTable(out)
	for _, cells := range slices.Insert(rows, 0, header) {
		display.Fprintln(table, display.Raw(strings.Join(buffer.Map(cells, display.Escape), "\t")))
	}
	if err := table.Flush(); err != nil || r.Rejected == nil {
		return err
	}
	_, err := display.Fprintf(out, "\nThe last model was rejected: %s\n", r.Rejected.Refusal)
	return err
}
