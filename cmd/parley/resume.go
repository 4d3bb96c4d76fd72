package main

import (
	"github.com/spf13/cobra"

	"parley/node/access"
	"parley/node/exit"
	"parley/runner"
)

func resumeCommand() *cobra.Command {
	var o trainOptions
	c := &cobra.Command{
		Use:   "resume OUTPUT|ID [KEY=VALUE...]",
		Short: "Continue a job from its last complete checkpoint",
		Long: `Resume continues an interrupted or lost job from its last complete checkpoint, or from the start if
it has none yet. The number of servers and trainers may differ from the first run. With the default
run.consistency bsp, the model is bit-identical to that of an uninterrupted run.

OUTPUT is the job's output directory or s3:// URL. The job's settings are read from there, or from
the checkpoint in its checkpoints subdirectory. ID is a job that the cluster still retains. The data
must be unchanged and in the same location. User names, passwords and signatures in data URLs are
not stored in the output, so pass such a URL again as KEY=ADDRESS. A job that lacks the encoding
of its files takes data.train.encoding=NAME and data.test.encoding=NAME. A custom model needs
--allow-exec, and its files must be unchanged.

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
			return exit.With(exit.Usage, err)
		}
		o.Resume = o.cluster == schedulerCluster // a scheduler may repeat the command after the job has finished
		return o.print(o.runner().Continue(c.Context(), o.request(args)))
	}
	o.addMonitor(c)
	o.wrap(c, &o.data, directoryOf)
	return c
}

// jobResumeCommand is parley resume for a job ID on a cluster.
func jobResumeCommand() *cobra.Command {
	var o trainOptions
	c := &cobra.Command{
		Use:   "resume ID [KEY=VALUE...]",
		Short: "Resume a failed or stopped job on its cluster",
		Long: `Resume resubmits a job of a cluster and follows it, as parley train does. The job gets a new ID and
continues from its last complete checkpoint, or from the start if it has none. This is the same as
parley resume ID --cluster, and takes the same keys, such as data.train.encoding=NAME. But the
job's own code needs no --allow-exec.

Exit codes: 0 success; 1 the job failed; 2 usage error, or the job is unknown, still running or
already complete; 3 cluster unreachable; 130 interrupted, after writing a checkpoint.`,
		Example: `  parley job resume a9a-3f07c2 --cluster 127.0.0.1:7700
  parley job resume a9a-3f07c2 --detach --json`,
		Args:              atLeastOneArg("a job ID, as listed by parley jobs"),
		ValidArgsFunction: completeArgs(completeJobs(runner.IsResumable)),
	}
	clusterFlag(c, &o.cluster)
	o.addOutputFlags(c, "print the job ID and exit without waiting")
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := access.CheckAddress(o.cluster); err != nil {
			return err
		}
		return o.print(o.runner().Resubmit(c.Context(), o.request(args)))
	}
	return c
}
