package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
	"parley/node/client"
)

func resumeCommand() *cobra.Command {
	var o trainOptions
	c := &cobra.Command{
		Use:   "resume OUTPUT|ID [KEY=ADDRESS...]",
		Short: "Continue a job from its last complete checkpoint",
		Long: `Resume continues an interrupted or lost job from its last complete checkpoint, or from the start if
it has none yet. The number of servers and trainers may differ from the first run. With the default
run.consistency bsp, the model is bit-identical to that of an uninterrupted run.

OUTPUT is the job's output directory or s3:// URL. The job's settings are read from there, or from
the checkpoint in its checkpoints subdirectory. ID is a job that the cluster still retains. The data
must be unchanged and in the same location. User names, passwords and signatures in data URLs are
not stored in the output, so pass such a URL again as KEY=ADDRESS.

The job continues in this process, or on a cluster with --cluster or --hosts. Checkpoints that
the parameter servers do not see are uploaded.

Exit codes: 0 success; 1 the job failed; 2 usage error, or there is no job to resume; 3 cluster
unreachable; 130 interrupted, after writing a checkpoint.`,
		Example: `  parley resume runs/a9a
  parley resume runs/a9a --servers 3 --trainers 2
  parley resume runs/a9a --cluster 127.0.0.1:7700
  parley resume a9a-1f2e3d --cluster 127.0.0.1:7700
  parley resume s3://bucket/runs/a9a
  parley resume runs/a9a 'data.train.path=https://user:password@host/a9a.svm'`,
		Args:              atLeastOneArg("a job's output directory or ID"),
		ValidArgsFunction: completeArgs(completeOutputs),
	}
	o.clusterOptions.addFlags(c, "resume")
	o.addFlags(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := o.check(c); err != nil {
			return exit(exitUsage, err)
		}
		o.resume = o.cluster == schedulerCluster // a scheduler may repeat the command after the job has finished
		j, err := o.jobToResume(c.Context(), args[0])
		if err == nil {
			err = j.Complete(args[1:])
		}
		if err != nil {
			return err
		}
		if _, err := artifact.Open(j.Output); err == nil && !o.force && !o.resume && !j.IsStream() && !client.Replaces(j.Output) {
			return usageErrorf("%s contains a finished model, so there is nothing to resume: use parley train --force to retrain it", args[0])
		}
		return runJob(c.Context(), o, j, true)
	}
	o.addMonitor(c)
	o.wrap(c, &o.data, directoryOf)
	return c
}

// jobResumeCommand is parley resume for a job ID on a cluster.
func jobResumeCommand() *cobra.Command {
	var o trainOptions
	c := &cobra.Command{
		Use:   "resume ID",
		Short: "Resume a failed or stopped job on its cluster",
		Long: `Resume resubmits a job of a cluster and follows it, as parley train does. The job gets a new ID and
continues from its last complete checkpoint, or from the start if it has none. This is the same as
parley resume ID --cluster.

Exit codes: 0 success; 1 the job failed; 2 usage error, or the job is unknown, still running or
already complete; 3 cluster unreachable; 130 interrupted, after writing a checkpoint.`,
		Example: `  parley job resume a9a-3f07c2 --cluster 127.0.0.1:7700
  parley job resume a9a-3f07c2 --detach --json`,
		Args:              exactArgs("a job ID, as listed by parley jobs"),
		ValidArgsFunction: completeArgs(completeJobs(isResumable)),
	}
	clusterFlag(c, &o.cluster)
	o.addOutputFlags(c, "print the job ID and exit without waiting")
	c.RunE = func(c *cobra.Command, args []string) error {
		j, err := o.jobOfID(c.Context(), args[0])
		if err != nil {
			return err
		}
		return runJob(c.Context(), o, j, true)
	}
	return c
}

// jobToResume returns the job to resume, given its output or its ID on a cluster.
func (o *clusterOptions) jobToResume(ctx context.Context, name string) (*job.Job, error) {
	if strings.Contains(name, "://") {
		return jobOf(ctx, strings.TrimRight(name, "/"))
	}
	_, err := os.Stat(name)
	switch {
	case err == nil:
		return jobOf(ctx, sharedPath(name))
	case !o.standing():
		return nil, usageErrorf("%s: no such directory: give a job's output directory, or its ID together with --cluster. A job that ended before training began has no output yet: start it again with parley train", name)
	}
	j, err := o.jobOfID(ctx, name)
	if param.KindOf(err) == param.Invalid {
		return nil, fmt.Errorf("%s: no such local directory, and no such job on the cluster: %w", name, err)
	}
	return j, err
}

// jobOf reads the job of an output from its job.json, or else from its latest checkpoint. The output may have been
// moved since.
func jobOf(ctx context.Context, output string) (*job.Job, error) {
	var text []byte
	err := error(fs.ErrNotExist)
	if !strings.Contains(output, "://") {
		text, err = artifact.ReadJob(output)
	}
	if errors.Is(err, fs.ErrNotExist) {
		text, err = specOf(ctx, job.DefaultCheckpoints(output))
	}
	if err != nil {
		return nil, exit(exitUsage, err)
	}
	j, err := job.Decode(text)
	if err != nil {
		return nil, usageErrorf("%s: %w", output, err)
	}
	if j.Run.Checkpoint.To == job.DefaultCheckpoints(j.Output) {
		j.Run.Checkpoint.To = job.DefaultCheckpoints(output)
	}
	j.Output = output
	return j, nil
}

// specOf returns the encoded job of the latest checkpoint.
func specOf(ctx context.Context, to string) ([]byte, error) {
	remote := newRemote()
	defer remote.Close()
	store, err := remote.Checkpoints(to)
	if err != nil {
		return nil, err
	}
	found, corrupt, err := checkpoint.Complete(ctx, store)
	if err != nil {
		return nil, err
	}
	found = slices.DeleteFunc(found, func(e checkpoint.Entry) bool { return !checkpoint.OwnerOf(e.Manifest.Spec).InOutput() })
	if len(found) == 0 {
		return nil, errors.Join(append(corrupt, fmt.Errorf("%s: there is no checkpoint to resume from; use parley train to start over", to))...)
	}
	last := found[len(found)-1].Manifest
	extra := struct{ Submitted json.RawMessage }{last.Spec} // only a job with two fits has the field
	_ = json.Unmarshal(last.Extra, &extra)                  // a checkpoint may have no Extra
	return extra.Submitted, nil
}

// jobOfID fetches a failed or stopped job from a cluster.
func (o *clusterOptions) jobOfID(ctx context.Context, id string) (*job.Job, error) {
	cl, err := o.open(ctx)
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	s, err := cl.Status(ctx, id)
	if err != nil {
		return nil, err
	}
	switch found := s.GetJobs()[0]; {
	case found.GetTask() != "":
		return nil, usageErrorf("job %s is one of parley %s, which cannot be resumed: run that command again", id, found.GetTask())
	case isDone(found.GetPhase()):
		return nil, usageErrorf("job %s is done: there is nothing to resume", id)
	case !hasEnded(found.GetPhase()):
		return nil, usageErrorf("job %s is %s: only a job that has failed or was stopped can be resumed", id, found.GetPhase())
	case found.GetSpec() == nil:
		return nil, usageErrorf("job %s cannot be resumed by its ID: %s", id, found.GetCause())
	default:
		return job.Decode(found.GetSpec())
	}
}
