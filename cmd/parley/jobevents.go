package main

import (
	"context"
	"encoding/json"
	"io"
	"os"

	"github.com/spf13/cobra"

	"parley/internal/artifact"
	"parley/internal/process/panics"
	"parley/internal/report/display"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

func eventsCommand() *cobra.Command {
	return jobSubcommand("events ID", "Stream the events of a job until it ends", `Events prints all past events of a job, then follows new ones until the job ends. Interrupting the
command does not affect the job. With --json each event is one line, as in events.jsonl.

Exit codes: 0 the job has ended, successfully or not; 1 the coordinator was lost; 2 usage error, or
unknown job; 3 cluster unreachable; 130 interrupted.`, anyPhase, followJob)
}

func followJob(ctx context.Context, cl *client.Client, _ *parleyv1.StatusReply, id string, asJSON bool) error {
	_, err := cl.Follow(ctx, id, eventPrinter{os.Stdout, asJSON})
	return err
}

// eventPrinter prints a job's events as they arrive.
type eventPrinter struct {
	out    io.Writer
	asJSON bool
}

func (t eventPrinter) Event(e artifact.Event) {
	if !t.asJSON {
		printEvent(t.out, e)
		return
	}
	line := panics.Must(json.Marshal(e)) // it comes from JSON
	display.Fprintln(t.out, display.JSON(line))
}

func (eventPrinter) Status(*parleyv1.JobStatus) {}

func printEvent(out io.Writer, e artifact.Event) {
	display.Fprintf(out, "%s  %-10s  %s\n", e.Time.Local().Format("2006-01-02 15:04:05.000"), e.Kind, e.Message)
}
