package main

import (
	"os"

	"github.com/spf13/cobra"

	"parley/internal/report/display"
	"parley/node/exit"
	"parley/node/rollback"
)

func modelRollbackCommand() *cobra.Command {
	r := rollback.Request{Warn: warner("stream_continuation")}
	var asJSON bool
	c := &cobra.Command{
		Use:   "rollback OUTPUT --to N",
		Short: "Return an output to an earlier version",
		Long: `Rollback publishes version N of an output again, under a new number, so that parley serve --watch
loads it. parley model versions lists the numbers. A batch job that is repeated on the same rows
leaves the rollback in place, and its next model is compared with this one.

Stop a stream first, with Ctrl-C or parley job stop. When it runs again, it continues from the
weights and the optimizer state of that version. Without --start, it continues after the rows of
version N, and reads all later ones again. With --start it skips the rows up to the present end of
the stream, or up to a time. The report records them in stream.rollbacks. This machine must then
reach the source.

Exit codes: 0 success; 1 the version is corrupt, or the source or the output is unavailable; 2 usage
error, no such version, or the job is still running.`,
		Example: `  parley model rollback models/delay --to 27
  parley model rollback runs/clicks --to 11 --start latest
  parley model rollback runs/clicks --to 11 --start 2024-01-31T07:05:00Z
  parley model rollback s3://bucket/runs/clicks --to 11`,
		Args:              exactArgs("the output of a job with run.publish"),
		ValidArgsFunction: completeArgs(directories),
	}
	f := c.Flags()
	f.IntVar(&r.To, "to", 0, "number of the version to return to (required)")
	f.StringVar((*string)(&r.Start), "start", "", "where a stream continues: latest, or a time (UTC unless it has an offset)")
	f.StringVar(&r.Source, "source", "", "path or URL of the stream, if it has moved or has a password")
	f.BoolVar(&asJSON, "json", false, "print the result as JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		// The error is replaced below, because its message suggests values that this flag does not accept.
		start, _ := r.Start.Parse()
		switch {
		case r.To < 1:
			return exit.Usagef("--to must be the number of a directory in OUTPUT/versions: parley model versions lists them")
		case f.Changed("start") && !start.Latest && start.Time.IsZero():
			return exit.Usagef("--start must be latest or a time such as 2024-01-31T07:05:00Z, not %q", r.Start)
		}
		r.Output = absolutePath(args[0])
		r.Remote = storage.Remote()
		defer r.Remote.Close()
		done, err := rollback.Run(c.Context(), r)
		switch {
		case err != nil:
			return err
		case asJSON:
			return printJSON(os.Stdout, done)
		}
		printRollback(done)
		return nil
	}
	return c
}

func printRollback(r *rollback.Result) {
	display.Printf("version %d is published again as version %d\n", r.To, r.Version)
	switch {
	case !r.OfStream:
	case r.Start == "":
		display.Printf("run the job again: it learns all rows after those of version %d, bad ones too; --start skips them\n", r.To)
	case r.SkippedRows == nil:
		display.Printf("run the job again: it continues at %s; the skipped rows could not be counted\n", r.Start)
	default:
		display.Printf("run the job again: it continues at %s, and skips %d rows\n", r.Start, *r.SkippedRows)
	}
}
