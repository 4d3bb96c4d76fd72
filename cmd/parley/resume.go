package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/internal/artifact"
	"parley/internal/checkpoint"
	"parley/internal/job"
	"parley/internal/param"
	"parley/node/client"
)

func resumeCommand() *cobra.Command {
	var o trainOptions
	c := &cobra.Command{
		Use:   "resume OUTPUT|ID [KEY=ADDRESS...]",
		Short: "Continue a job from its last complete checkpoint",
		Long: `Resume continues a job that was interrupted or lost, from its last complete checkpoint, or from the start
if it has none yet. The number of servers and trainers may be another one. With run.consistency bsp, the
default, the model has the same bits as without the interruption.

OUTPUT is the output of the job, a folder or an s3:// URL. The settings of the job are read from there,
or from the checkpoint in its folder checkpoints. ID names a job that the cluster remembers. The data
must be the same, and in the same place. Users, passwords and signatures in the addresses of data are not
kept in the output: give such an address again, after its key.

The job continues in this process, or on a cluster with --cluster. All servers of that cluster must see
the checkpoints.

Exit codes: 0 done; 1 the job failed; 2 usage, or there is no job to go on with;
3 cluster unreachable; 130 interrupted, after another checkpoint.`,
		Example: `  parley resume runs/a9a
  parley resume runs/a9a --servers 3 --trainers 2
  parley resume runs/a9a --cluster 127.0.0.1:7700
  parley resume a9a-1f2e3d --cluster 127.0.0.1:7700
  parley resume s3://bucket/runs/a9a
  parley resume runs/a9a 'data.train.path=https://user:password@host/a9a.svm'`,
		Args:              takesSome("the output of a job or its id"),
		ValidArgsFunction: arguments(outputs),
	}
	f := c.Flags()
	f.StringVar(&o.cluster, "cluster", "", "resume on the cluster of the agent at this address, not in this process")
	values(c, "cluster", nodes)
	tokenFlag(c)
	o.addFlags(c)
	c.RunE = do(func(c *cobra.Command, args []string) error {
		if err := o.check(c); err != nil {
			return exit(exitUsage, err)
		}
		j, err := resumed(c.Context(), o.cluster, args[0])
		if err == nil {
			err = j.Complete(args[1:])
		}
		if err != nil {
			return err
		}
		if _, err := artifact.Open(j.Output); err == nil && !o.force && !client.Replaces(j.Output) {
			return exit(exitUsage, fmt.Errorf("%s holds a finished model: there is nothing to go on with; parley train with --force trains it anew", args[0]))
		}
		return launch(c.Context(), o, j, true)
	})
	return c
}

// jobResumeCommand is parley resume for a job of a cluster, there.
func jobResumeCommand() *cobra.Command {
	var o trainOptions
	c := &cobra.Command{
		Use:   "resume ID",
		Short: "Continue a job that has failed or was stopped, on its cluster",
		Long: `Resume submits a job of a cluster again and follows it, as parley train does. The job continues from its
last complete checkpoint, or from the start if it has none, and gets a new id. parley resume ID --cluster does the same.

Exit codes: 0 done; 1 the job failed; 2 usage, there is no such job, or it is not over or is done; 3 cluster unreachable; 130 interrupted, after another checkpoint.`,
		Example: `  parley job resume a9a-3f07c2 --cluster 127.0.0.1:7700
  parley job resume a9a-3f07c2 --detach --json`,
		Args:              takes("the ID of a job, which parley jobs lists"),
		ValidArgsFunction: arguments(jobs(isBroken)),
	}
	clusterFlag(c, &o.cluster)
	o.addOutputFlags(c, "print the job's id and return")
	c.RunE = do(func(c *cobra.Command, args []string) error {
		j, err := jobOfID(c.Context(), o.cluster, args[0])
		if err != nil {
			return err
		}
		return launch(c.Context(), o, j, true)
	})
	return c
}

// resumed returns the job of an output, or of an id on a cluster.
func resumed(ctx context.Context, cluster, name string) (*job.Job, error) {
	if strings.Contains(name, "://") {
		return jobOf(ctx, strings.TrimRight(name, "/"))
	}
	_, err := os.Stat(name)
	switch {
	case err == nil:
		path, err := filepath.Abs(name)
		if err != nil {
			return nil, err
		}
		return jobOf(ctx, path)
	case cluster == "":
		return nil, exit(exitUsage, fmt.Errorf("%s: no such folder: give the output of a job, or its id together with --cluster. A job that ended before training began has no output yet: parley train starts it again", name))
	}
	j, err := jobOfID(ctx, cluster, name)
	if param.KindOf(err) == param.Invalid {
		return nil, fmt.Errorf("%s: no such folder here, and no such job there: %w", name, err)
	}
	return j, err
}

// jobOf returns the job of an output: of its job.json, or else of its newest
// checkpoint. The output may have been copied to another place since.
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
		return nil, exit(exitUsage, fmt.Errorf("%s: %w", output, err))
	}
	if j.Run.Checkpoint.To == job.DefaultCheckpoints(j.Output) {
		j.Run.Checkpoint.To = job.DefaultCheckpoints(output)
	}
	j.Output = output
	return j, nil
}

// specOf returns the job of the newest checkpoint.
func specOf(ctx context.Context, to string) ([]byte, error) {
	remote := newRemote()
	defer remote.Close()
	store, err := remote.Checkpoints(to)
	if err != nil {
		return nil, err
	}
	found, damaged, err := checkpoint.Complete(ctx, store)
	if err != nil {
		return nil, err
	}
	found = slices.DeleteFunc(found, func(e checkpoint.Entry) bool { return !checkpoint.OwnerOf(e.Manifest.Spec).InOutput() })
	if len(found) == 0 {
		return nil, errors.Join(append(damaged, fmt.Errorf("%s: there is no checkpoint to resume from; parley train starts anew", to))...)
	}
	return found[len(found)-1].Manifest.Spec, nil
}

// jobOfID asks a cluster for a job that can go on.
func jobOfID(ctx context.Context, cluster, id string) (*job.Job, error) {
	if err := checkCluster(cluster); err != nil {
		return nil, err
	}
	cl, err := connect(ctx, cluster)
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	s, err := cl.Status(ctx, id)
	if err != nil {
		return nil, err
	}
	switch found := s.GetJobs()[0]; {
	case isDone(found.GetPhase()):
		return nil, exit(exitUsage, fmt.Errorf("job %s is done: there is nothing to resume", id))
	case !isEnd(found.GetPhase()):
		return nil, exit(exitUsage, fmt.Errorf("job %s is %s: only a job that has failed or was stopped can be resumed", id, found.GetPhase()))
	default:
		return job.Decode(found.GetSpec())
	}
}
