package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/process/clock"
	"parley/internal/report/display"
	"parley/node/client"
	"parley/node/exit"
	parleyv1 "parley/proto/parley/v1"
	"parley/runner"
)

func waitCommand() *cobra.Command {
	var timeout time.Duration
	var asJSON bool
	c := &cobra.Command{
		Use:   "wait ID...",
		Short: "Wait for jobs on a cluster to end",
		Long: `Wait blocks until all the given jobs have ended, and prints the outcome of each. Interrupting it
does not affect the jobs.

When it returns, the results of detached jobs are in their output directories. It is an error if a
node has access to the output but cannot write the results. If no node has access, that is a warning,
or an error for a job with run.publish. In all cases parley job fetch downloads the results.

Exit codes: 0 all jobs succeeded; 1 a job failed, was stopped or is still running after --timeout,
or its results could not be written; 2 usage error, or unknown job; 3 cluster unreachable; 4 all
jobs are done, but a model fails run.publish.require; 130 interrupted.`,
		Example: `  parley wait a9a-3f07c2 --cluster 127.0.0.1:7700 --timeout 1h
  parley wait a9a-3f07c2 b7-0c11d9 --json`,
		Args:              atLeastOneArg("job IDs, as listed by parley status"),
		ValidArgsFunction: completeJobs(anyPhase),
	}
	c.Flags().DurationVar(&timeout, "timeout", 0, "maximum time to wait, such as 90s or 1h (default: no limit)")
	c.Flags().BoolVar(&asJSON, "json", false, "print a JSON array with an object for each finished job")
	c.PreRunE = func(*cobra.Command, []string) error {
		if timeout < 0 {
			return exit.Usagef("--timeout %v is negative: give a duration such as 90s, or omit it", timeout)
		}
		return nil
	}
	return clusterCommand(c, func(ctx context.Context, cl *client.Client, ids []string) error {
		if timeout > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, timeout)
			defer cancel()
		}
		if !asJSON {
			return waitAll(ctx, cl, ids, timeout, func(e jobOutcome) { display.Println(e) })
		}
		all := []jobOutcome{}
		err := waitAll(ctx, cl, ids, timeout, func(e jobOutcome) { all = append(all, e) })
		if code := exit.Code(err); code != exit.Done && code != exit.Failed && code != exit.Unmet { // there is no such job
			return err
		}
		return errors.Join(err, printJSON(os.Stdout, all))
	})
}

// pollInterval is the polling interval while waiting for a job to end.
const pollInterval = 100 * time.Millisecond

// waitAll waits for each job in turn, and calls onEnd with its outcome.
func waitAll(ctx context.Context, cl *client.Client, ids []string, timeout time.Duration, onEnd func(jobOutcome)) error {
	var bad, unwritten, rejected int
	for _, id := range ids {
		j, err := waitForEnd(ctx, cl, id)
		switch {
		case errors.Is(err, context.DeadlineExceeded) && ctx.Err() != nil:
			return exit.Failuref("job %s has not ended after %v: %s", id, timeout, waitReason(j))
		case err != nil:
			return err
		}
		if !isDone(j.GetPhase()) {
			bad++
		}
		end := outcomeOf(j)
		onEnd(end)
		if end.Refusal != "" {
			rejected++
		}
		if end.Undelivered != "" {
			warnf("results_on_cluster", "job %s: %s", id, end.Undelivered)
			if j.GetDeliveryFailed() || publishesVersion(j) {
				unwritten++
			}
		}
	}
	switch {
	case bad > 0:
		return exit.Failuref("%d of %d jobs did not succeed", bad, len(ids))
	case unwritten > 0:
		return exit.Failuref("the results of %d of %d jobs were not written to their outputs", unwritten, len(ids))
	case rejected > 0:
		return exit.With(exit.Unmet, fmt.Errorf("the models of %d of %d jobs were rejected", rejected, len(ids)))
	}
	return nil
}

// publishesVersion reports whether a job is to publish a version. Such a job has not done its work until the model is
// in its output, since that is where servers look for it.
func publishesVersion(s *parleyv1.JobStatus) bool {
	j, err := job.Decode(s.GetSpec())
	return err == nil && j.Publishes()
}

// undelivered returns why the results of a job are missing from its output. It returns "" if they are
// there, even if the cluster does not know that, as after parley job fetch.
func undelivered(s *parleyv1.JobStatus) string {
	var report artifact.Report
	if j, err := job.Decode(s.GetSpec()); s.GetUndelivered() != "" && err == nil && json.Unmarshal(s.GetReport(), &report) == nil {
		if m, err := artifact.Open(j.Output); err == nil && m.SHA256() == report.ModelSHA256 {
			return ""
		}
	}
	return s.GetUndelivered()
}

// waitForEnd polls a job until it has ended. On error it returns the last status that it received.
func waitForEnd(ctx context.Context, cl *client.Client, id string) (j *parleyv1.JobStatus, err error) {
	for {
		s, err := cl.AwaitStatus(ctx, id)
		if ctx.Err() != nil {
			return j, ctx.Err()
		}
		if err != nil {
			return j, err
		}
		j = s.GetJobs()[0]
		if hasEnded(j.GetPhase()) && !j.GetDelivering() {
			return j, nil
		}
		if !clock.Sleep(ctx, pollInterval) {
			return j, ctx.Err()
		}
	}
}

// jobOutcome is the outcome of a job.
type jobOutcome struct {
	Job   string `json:"job"`
	Phase string `json:"phase"`           // done, failed or stopped
	Cause string `json:"cause,omitempty"` // of a job that is not done
	// Undelivered says why the results of a job that is done are not in its output.
	Undelivered string `json:"undelivered,omitempty"`
	// Published and Refusal are those of parleyv1.JobStatus.
	Published *bool  `json:"published,omitempty"`
	Refusal   string `json:"refusal,omitempty"`
}

func outcomeOf(j *parleyv1.JobStatus) jobOutcome {
	return jobOutcome{Job: j.GetJob(), Phase: j.GetPhase(), Cause: runner.CauseOf(j), Undelivered: undelivered(j),
		Published: j.Published, Refusal: j.GetRefusal()}
}

func (e jobOutcome) String() string {
	if e.Refusal != "" {
		return fmt.Sprintf("job %s is %s, but its model is rejected: %s", e.Job, e.Phase, e.Refusal)
	}
	if e.Cause == "" {
		return fmt.Sprintf("job %s is %s", e.Job, e.Phase)
	}
	return fmt.Sprintf("job %s is %s: %s", e.Job, e.Phase, e.Cause)
}
