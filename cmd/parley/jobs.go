package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"parley/internal/report/display"
	"parley/node"
	"parley/node/client"
	"parley/node/exit"
	"parley/node/httpapi"
)

// defaultJobLimit is the default of --limit.
const defaultJobLimit = 20

func jobsCommand() *cobra.Command {
	var filter httpapi.JobFilter
	var asJSON bool
	c := &cobra.Command{
		Use:   "jobs",
		Short: "List the jobs of a cluster",
		Long: `Jobs lists the running, queued and recently finished jobs of a cluster, newest first. LOSS is the
mean training loss of the current epoch so far, or that of a full-batch method's last accepted step.
WHY shows what the job is waiting for and the time that it has left, or why it ended. A job whose
model has failed run.publish.require is done, and WHY begins with "rejected". WINDOW has the partitions
that a job reads. It is a column only on a terminal, and otherwise the end of WHY.

--json lists all jobs in submission order, unless other flags filter them.

Exit codes: 0 success; 2 usage error; 3 cluster unreachable.`,
		Example: `  parley jobs --cluster 127.0.0.1:7700
  parley jobs --phase failed --since 24h
  parley jobs --json`,
	}
	f := c.Flags()
	f.BoolVar(&asJSON, "json", false, "print JSON")
	f.IntVar(&filter.Limit, "limit", defaultJobLimit, "maximum number of jobs to list; 0 for all")
	f.StringVar(&filter.Phase, "phase", "", "only jobs in this phase, such as training, done or failed")
	f.StringVar(&filter.User, "user", "", "only jobs submitted by this user")
	f.DurationVar(&filter.Since, "since", 0, "only jobs submitted within this period, such as 24h")
	c.PreRunE = func(*cobra.Command, []string) error {
		if asJSON && !c.Flags().Changed("limit") {
			filter.Limit = 0
		}
		if err := filter.Check(); err != nil {
			return exit.Usagef("--%w", err)
		}
		return nil
	}
	return clusterCommand(c, func(ctx context.Context, cl *client.Client, _ []string) error {
		s, err := cl.Status(ctx, "")
		if err != nil {
			return err
		}
		all := node.StatusOf(s)
		jobs := filter.Of(all.Jobs, time.Now())
		if asJSON {
			return printJSON(os.Stdout, struct {
				Coordinator string        `json:"coordinator"`
				Jobs        []httpapi.Job `json:"jobs"`
			}{all.Coordinator, jobs})
		}
		slices.Reverse(jobs)
		if err := printJobs(os.Stdout, jobs, terminalWidth() > 0); err != nil || len(jobs) < filter.Limit || filter.Limit == 0 {
			return err
		}
		filter.Limit = 0
		if more := len(filter.Of(all.Jobs, time.Now())) - len(jobs); more > 0 {
			_, err = display.Printf("\nand %d older ones: --limit 0 lists all\n", more)
		}
		return err
	})
}

// hidesTotals reports whether a job's epochs and rounds are shown without their totals. A terminal omits them if they
// are only upper limits, or if the rounds are not known yet, since the epochs may then be a placeholder.
func hidesTotals(terminal, converges bool, rounds uint64) bool {
	return terminal && (converges || rounds == 0)
}

// outOf formats a count of epochs or rounds with its total, or alone if hideTotal is set.
func outOf(done, total any, separator string, hideTotal bool) string {
	if hideTotal {
		return fmt.Sprint(done)
	}
	return fmt.Sprint(done, separator, total)
}

func printJobs(out io.Writer, jobs []httpapi.Job, terminal bool) error {
	if len(jobs) == 0 {
		_, err := display.Fprintln(out, "no jobs")
		return err
	}
	w := newTable(out)
	end := newLastColumns(jobs, terminal)
	display.Fprintf(w, "JOB\tUSER\tSUBMITTED\tPHASE\tEPOCH\tLOSS\tTIME\tRESTARTS\tKEPT UNTIL\t%s\n", end.header())
	for _, j := range jobs {
		took := time.Duration(j.Seconds * float64(time.Second)).Round(100 * time.Millisecond)
		kept := "-"
		if !j.KeptUntil.IsZero() {
			kept = j.KeptUntil.Local().Format(time.DateOnly)
		}
		display.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%d\t%s\t%s\n", j.ID, cmp.Or(j.User, "-"), j.Submitted.Local().Format("2006-01-02 15:04"),
			phaseCell(&j, terminal), outOf(j.Epoch, j.Epochs, "/", hidesTotals(terminal, j.Converges, j.Rounds)),
			digits(j.Loss, 5), took, j.Restarts, kept,
			end.cells(&j, formatWaitReason(j.Cause, j.Owner, j.Why, j.Since, timeLeft(j.Left))))
	}
	if err := w.Flush(); err != nil {
		return err
	}
	for _, j := range jobs {
		printJobWarning(out, j.ID, j.Warning)
	}
	return nil
}
