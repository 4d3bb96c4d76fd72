package main

import (
	"context"
	"os"

	"github.com/spf13/cobra"

	"parley/internal/artifact/versions"
	"parley/internal/job"
	"parley/node/access"
	"parley/node/exit"
	"parley/runner"
)

// taskFlags are the flags of a command that can run as a job on a cluster.
type taskFlags struct {
	clusterOptions
	stage string
}

func (o *taskFlags) add(c *cobra.Command) {
	o.addFlags(c, "run as a job, uploading the local files that the nodes do not see,")
	c.Flags().StringVar(&o.stage, "stage", "", "with --cluster: a directory or s3:// URL, shared by all trainers, in which the rows of a database or command are staged")
}

// job returns the job that runs a task on some rows. The paths in it are absolute. output may be empty.
func (o *taskFlags) job(t job.Task, rows predictRows, output string) (*job.Job, error) {
	r := rows.store
	source := job.Source{Path: rows.Path, Format: rows.Format, Vocab: access.SharedPath(rows.Vocab), Labels: access.SharedPath(rows.Labels),
		Version: job.TableVersion(rows.Version), AsOf: rows.AsOf, Table: r.Table, Query: r.Query, Where: r.Where, Order: r.Order}
	_, command := rows.Path.Command()
	switch info, err := os.Stat(rows.Path.Full()); {
	case r.Catalog != "":
		source.Path, source.Catalog, source.Table = "", r.Catalog, rows.Path.Full()
	case command || rows.Path.IsStore():
		if o.stage == "" {
			return nil, exit.Usagef("with --cluster, the rows of a database or command are staged as files: give a shared directory with --stage")
		}
		if command && source.Format == "" {
			source.Format = job.FormatAt(rows.Path.Full(), rows.Partitions())
		}
	case r.Table+r.Query+r.Order != "":
		return nil, exit.Usagef("%s: --table, --query and --order apply only to databases such as postgres://", rows.Path)
	case rows.Path == "-" || err == nil && !info.Mode().IsRegular() && !info.IsDir():
		return nil, exit.Usagef("trainers cannot read standard input or a pipe: write the rows to a file, or omit --cluster")
	default:
		source.Path = access.SharedPath(rows.Path)
	}
	for i := range t.Models {
		t.Models[i].Path = access.SharedPath(t.Models[i].Path)
	}
	return job.NewTask(t, source, access.SharedPath(o.stage), access.SharedPath(output)), nil
}

// pin returns the path from which a job should read a model. If model is an output with versions, that is the path
// of its current version, which is protected from pruning until release is called.
func (o *taskFlags) pin(ctx context.Context, model string) (path string, release func()) {
	if o.cluster == "" || model == "" {
		return model, func() {}
	}
	remote := storage.Remote()
	path, unpin := versions.Pin(ctx, access.SharedPath(model), remote.Checkpoints)
	return path, func() {
		unpin()
		remote.Close()
	}
}

// runner returns the runner of the task's job.
func (o *taskFlags) runner() runner.Runner {
	return runner.Runner{Cluster: o.target(), Observer: newProgress(os.Stderr)}
}
