package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"parley/coordinator"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/report/display"
	"parley/node"
	"parley/node/access"
	"parley/node/client"
	"parley/node/exit"
	parleyv1 "parley/proto/parley/v1"
)

func jobCommand() *cobra.Command {
	return commandGroup("job", "Inspect, scale, stop or resume a job, or fetch its model", `  parley job why a9a-3f07c2 --cluster 127.0.0.1:7700
  parley job schema`,
		schemaCommand(),
		jobSubcommand("show ID", "Show the state and recent events of a job", `Show prints the phase, epoch, round, loss and running time of a job, what it is waiting for, its
window, whether its model was published or rejected, and its most recent events.

Exit codes: 0 success; 2 usage error, or unknown job; 3 cluster unreachable.`, anyPhase, statusOf(showJob)),
		eventsCommand(),
		jobSubcommand("why ID", "Explain what a job is waiting for, or why it ended", `Why prints what a job is waiting for and for how long, or why it ended, followed by the events that
led to this.

Exit codes: 0 success; 2 usage error, or unknown job; 3 cluster unreachable.`, anyPhase, statusOf(whyJob)),
		jobSubcommand("profile ID", "Show a job's time breakdown per worker, and any straggler", `Profile prints each worker's average time per round, split by activity, and the straggler: the
worker that the others wait for most. It then prints how busy the nodes were in each phase, how long
each one computed, transferred and waited, the busiest link, and what limited the job.
It works on running and finished jobs. docs/reference/metrics.md explains the columns.

Exit codes: 0 success; 2 usage error, or unknown job; 3 cluster unreachable.`, anyPhase, profileJob),
		jobSubcommand("stop ID", "Stop a job after a final checkpoint, from which parley resume continues", `Stop stops a job after a final checkpoint, and waits until the job has ended. Running it a second
time stops the job immediately. It has no effect on a job that has already ended.

Exit codes: 0 the job has ended; 1 it did not end within 20 s (up to 5 min more for a model above
2^28 parameters); 2 usage error, or unknown job; 3 cluster unreachable.`, isRunning, stopJob),
		jobResumeCommand(),
		scaleCommand(),
		fetchCommand(),
		removeCommand(),
	)
}

func schemaCommand() *cobra.Command {
	c := &cobra.Command{Use: "schema", Short: "Print the JSON Schema of the job file",
		Long: `Schema prints the JSON Schema of the job file, which editors use for completion and validation.
docs/reference/job.md describes all job keys.

Exit codes: 0 success; 2 usage error.`,
		Example: "  parley job schema > job.schema.json"}
	c.RunE = func(*cobra.Command, []string) error {
		_, err := os.Stdout.Write(job.Schema())
		return err
	}
	return c
}

// jobAction is what a subcommand does with one job. s is the cluster's status, with only that job.
type jobAction func(ctx context.Context, cl *client.Client, s *parleyv1.StatusReply, id string, asJSON bool) error

// jobSubcommand returns a subcommand that acts on one job of a cluster. wanted selects the phases for shell completion.
func jobSubcommand(use, short, long string, wanted func(phase string) bool, call jobAction) *cobra.Command {
	var asJSON bool
	c := &cobra.Command{Use: use, Short: short, Long: long,
		Args: exactArgs("a job ID, as listed by parley jobs"), ValidArgsFunction: completeArgs(completeJobs(wanted))}
	example := "  parley job " + strings.Replace(use, "ID", "a9a-3f07c2", 1)
	c.Example = example + " --cluster 127.0.0.1:7700\n" + example + " --json"
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return clusterCommand(c, func(ctx context.Context, cl *client.Client, args []string) error {
		s, err := cl.Status(ctx, args[0])
		if err != nil {
			return err
		}
		return call(ctx, cl, s, args[0], asJSON)
	})
}

// statusOf returns an action that prints a job's status as JSON, or with the function text.
func statusOf(text func(*parleyv1.JobStatus, []*parleyv1.MemberStatus)) jobAction {
	return func(_ context.Context, _ *client.Client, s *parleyv1.StatusReply, _ string, asJSON bool) error {
		if asJSON {
			return printJSON(os.Stdout, node.StatusOf(s))
		}
		text(s.GetJobs()[0], s.GetMembers())
		return nil
	}
}

func showJob(j *parleyv1.JobStatus, members []*parleyv1.MemberStatus) {
	hideLimit := hidesTotals(terminalWidth() > 0, j.GetConverges(), j.GetRounds())
	epoch, loss := "epoch", "progressive, this epoch"
	if name := kind.EpochName(j.GetKind()); name != epoch && terminalWidth() > 0 {
		epoch, loss = name, "training rows"
	}
	described := &node.StatusOf(&parleyv1.StatusReply{Jobs: []*parleyv1.JobStatus{j}}).Jobs[0]
	end := lastColumns{hasWindow: terminalWidth() > 0 && described.Window != nil}
	display.Printf("job       %s\nphase     %s\n%-9s %s\nround     %s\nrows      %d\nloss      %.5f (%s)\n"+
		"restarts  %d\nrunning   %.1f s\nwhy       %s\n",
		j.GetJob(), phaseCell(described, terminalWidth() > 0),
		epoch, outOf(j.GetEpoch(), j.GetEpochs(), " of ", hideLimit),
		outOf(j.GetRound(), j.GetRounds(), " of ", hideLimit), j.GetRows(), j.GetLoss(), loss,
		j.GetRestarts(), j.GetSeconds(), end.why(described, waitReason(j)))
	if end.hasWindow {
		display.Printf("window    %v\n", described.Window)
	}
	display.Println()
	printTroubles(j, members)
	printEvents(j, func(artifact.Event) bool { return true })
}

// whyJob prints what a job is waiting for, and the events that led to it.
func whyJob(j *parleyv1.JobStatus, members []*parleyv1.MemberStatus) {
	switch {
	case j.GetCause() != "":
		display.Printf("job %s is over: %s\n", j.GetJob(), display.Block(j.GetCause()))
	case j.GetRefusal() != "":
		display.Printf("job %s is %s, but its model is rejected: %s\n", j.GetJob(), j.GetPhase(), j.GetRefusal())
	case j.GetOwner() == "":
		display.Printf("job %s is %s: it waits for nobody\n", j.GetJob(), j.GetPhase())
	default:
		display.Printf("job %s is %s and waits for %s\n", j.GetJob(), j.GetPhase(), waitReason(j))
	}
	display.Printf("restarts: %d\n\n", j.GetRestarts())
	printTroubles(j, members)
	printEvents(j, func(e artifact.Event) bool { return !e.OfEpoch() })
}

// printTroubles prints what is wrong with a job, and with the nodes that it could use.
func printTroubles(j *parleyv1.JobStatus, members []*parleyv1.MemberStatus) {
	printJobWarning(os.Stdout, j.GetJob(), j.GetWarning())
	if !hasEnded(j.GetPhase()) {
		printUnreachable(os.Stdout, members)
	}
}

func printEvents(j *parleyv1.JobStatus, wanted func(artifact.Event) bool) {
	for _, line := range j.GetEvents() {
		var e artifact.Event
		if json.Unmarshal(line, &e) == nil && wanted(e) {
			printEvent(os.Stdout, e)
		}
	}
}

// stopJob stops a job and waits until it has written its final checkpoint.
func stopJob(ctx context.Context, cl *client.Client, s *parleyv1.StatusReply, id string, asJSON bool) error {
	if j := s.GetJobs()[0]; hasEnded(j.GetPhase()) {
		if asJSON {
			return printJSON(os.Stdout, outcomeOf(j))
		}
		display.Printf("job %s was over before: it is %s\n", id, j.GetPhase())
		return nil
	}
	timeout, err := cl.Stop(ctx, id, "on request")
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	j, err := waitForEnd(ctx, cl, id)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return exit.Failuref("job %s did not end within %v: run parley job stop again to stop it immediately", id, timeout)
	case err != nil:
		return err
	case asJSON:
		return printJSON(os.Stdout, outcomeOf(j))
	}
	display.Printf("job %s is %s\n", id, j.GetPhase())
	return nil
}

// hasEnded reports whether a job in this phase has ended.
func hasEnded(phase string) bool { return coordinator.Phase(phase).IsEnd() }

func fetchCommand() *cobra.Command {
	var force, asJSON bool
	c := &cobra.Command{Use: "fetch ID DIR", Short: "Download the model and report of a finished job",
		Args: exactArgs("a job ID", "DIR"), ValidArgsFunction: completeArgs(completeJobs(isDone), directories),
		Long: `Fetch downloads a job's model from the cluster into a directory, together with report.json,
events.jsonl and job.json. The result is the same as the output directory of parley train. The
cluster retains finished jobs only for a limited time: see --keep-for and --keep-models of parley
agent.

For a stream job that is running, stopped or failed, it downloads the newest published version and
its report. A server or coordinator must be able to read the job's output.

Exit codes: 0 success; 1 the job has no model, or the download failed; 2 usage
error, unknown job, or DIR already contains a model; 3 cluster unreachable.`,
		Example: "  parley job fetch a9a-3f07c2 runs/a9a --cluster 127.0.0.1:7700"}
	c.Flags().BoolVar(&force, "force", false, "overwrite an existing model in DIR")
	c.Flags().BoolVar(&asJSON, "json", false, "print the job's report as JSON")
	return clusterCommand(c, func(ctx context.Context, cl *client.Client, args []string) error {
		return fetch(ctx, cl, args[0], args[1], force, asJSON)
	})
}

func fetch(ctx context.Context, cl *client.Client, id, dir string, force, asJSON bool) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return exit.With(exit.Usage, err)
	}
	to, err := storage.OpenOutput(ctx, dir, force)
	if err != nil {
		return err
	}
	defer to.Close()
	s, err := cl.Status(ctx, id)
	if err != nil {
		return err
	}
	found := s.GetJobs()[0]
	if list, _ := artifact.ListVersions(filepath.Join(dir, artifact.VersionsDir)); list.Current() > 0 && found.GetStream() == nil {
		return exit.Usagef("%s has published versions: fetch into another directory, and publish the model from there with "+
			"parley model promote", access.ShortPath(dir))
	}
	if found.GetStream() != nil && found.GetReport() == nil {
		report, err := fetchNewestVersion(ctx, cl, s, dir, force)
		if err != nil {
			return exit.With(exit.Failed, err)
		}
		return printFetched(report, dir, asJSON)
	}
	// A job that is still writing its results is not done, but already has a report and a model.
	if !isDone(found.GetPhase()) && found.GetReport() == nil {
		return exit.Failuref("job %s is %s: only a job that has completed successfully has a model", id, found.GetPhase())
	}
	j, err := job.Decode(found.GetSpec())
	if err == nil {
		err = j.CheckTrains()
	}
	if err != nil {
		return exit.With(exit.Failed, err)
	}
	log := client.NewEventWriter(to, j, false)
	defer log.Close()
	outcome, err := cl.Follow(ctx, id, log)
	if err != nil {
		return exit.With(exit.Failed, err)
	}
	report, err := cl.Save(to, id, outcome, log, force)
	if err != nil {
		return exit.With(exit.Failed, err)
	}
	return printFetched(report, dir, asJSON)
}

// fetchNewestVersion copies the model that a stream job has published last, and its report.
func fetchNewestVersion(ctx context.Context, cl *client.Client, s *parleyv1.StatusReply, dir string, force bool) (*artifact.Report, error) {
	j := node.StatusOf(s).Jobs[0]
	v, err := j.Version("")
	if err != nil {
		return nil, err
	}
	model, err := cl.Fetch(ctx, artifact.VersionPath(j.ID, v.Version), "", dir, force)
	if err == nil {
		err = os.Rename(filepath.Join(model.Dir(), artifact.ReportFile), filepath.Join(dir, artifact.ReportFile))
	}
	if err != nil {
		return nil, err
	}
	notef("this is version %d of the stream, after %d rows", v.Version, v.Rows)
	return artifact.ReadReport(dir)
}

func printFetched(report *artifact.Report, dir string, asJSON bool) error {
	if asJSON {
		return printJSON(os.Stdout, report)
	}
	display.Printf("model   %s  (SHA-256 %s)\nreport  %s\n",
		filepath.Join(access.ShortPath(dir), artifact.ModelDir), report.ModelSHA256, filepath.Join(access.ShortPath(dir), artifact.ReportFile))
	return nil
}
