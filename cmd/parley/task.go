package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/stream/versions"
	"parley/node/client"
	"parley/predict/scoring"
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
	source := job.Source{Path: rows.Path, Format: rows.Format, Vocab: sharedPath(rows.Vocab), Labels: sharedPath(rows.Labels),
		Version: job.TableVersion(rows.Version), AsOf: rows.AsOf, Table: r.Table, Query: r.Query, Where: r.Where, Order: r.Order}
	_, command := job.Command(rows.Path)
	switch info, err := os.Stat(rows.Path); {
	case r.catalog != "":
		source.Path, source.Catalog, source.Table = "", r.catalog, rows.Path
	case command || job.IsStore(rows.Path):
		if o.stage == "" {
			return nil, usageErrorf("with --cluster, the rows of a database or command are staged as files: give a shared directory with --stage")
		}
		if command && source.Format == "" {
			source.Format = job.FormatAt(rows.Path)
		}
	case r.Table+r.Query+r.Order != "":
		return nil, usageErrorf("%s: --table, --query and --order apply only to databases such as postgres://", rows.Path)
	case rows.Path == "-" || err == nil && !info.Mode().IsRegular() && !info.IsDir():
		return nil, usageErrorf("trainers cannot read standard input or a pipe: write the rows to a file, or omit --cluster")
	default:
		source.Path = sharedPath(rows.Path)
	}
	for i := range t.Models {
		t.Models[i].Path = sharedPath(t.Models[i].Path)
	}
	return job.NewTask(t, source, sharedPath(o.stage), sharedPath(output)), nil
}

// pin returns the path from which a job should read a model. If model is the output of a stream job, that is the path
// of its current version, which is protected from pruning until release is called.
func (o *taskFlags) pin(ctx context.Context, model string) (path string, release func()) {
	if o.cluster == "" || model == "" {
		return model, func() {}
	}
	remote := newRemote()
	path, unpin := versions.Pin(ctx, sharedPath(model), remote.Checkpoints)
	return path, func() {
		unpin()
		remote.Close()
	}
}

// sharedPath returns a path as other nodes need it: absolute, unless it is empty or a URL.
func sharedPath(path string) string {
	if whole, err := filepath.Abs(path); err == nil && path != "" && !strings.Contains(path, "://") {
		return whole
	}
	return path
}

// run uploads the files and models of a task, runs its job, and returns the result. out is the task's output, or nil.
// If the trainers cannot write there, run downloads the output from the cluster afterwards. The argument run is the
// name of this run, as in scoring.Options.
func (o *taskFlags) run(ctx context.Context, j *job.Job, models []*artifact.Model, out *scoring.Output, run string) ([]byte, error) {
	cl, err := o.open(ctx)
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	uploads := newUploader(cl, o.cluster)
	defer uploads.close(ctx)
	if out != nil {
		err = uploads.session.RedirectResults(ctx, j, out.LocalDir())
	}
	if j.Uploads.Results != "" {
		err = out.Check(ctx)
	}
	if err == nil {
		err = uploads.prepare(ctx, j, models...)
	}
	if err != nil {
		return nil, err
	}
	result, err := o.follow(ctx, cl, j)
	if err == nil && j.Uploads.Results != "" {
		err = out.Download(ctx, uploads.session.Results(j.Uploads.Results), run)
	}
	return result, err
}

// follow submits the job of a task, shows its progress, and returns its result. Cancelling ctx stops the job.
func (o *taskFlags) follow(ctx context.Context, cl *client.Client, j *job.Job) ([]byte, error) {
	id, err := cl.Submit(ctx, j, false)
	if err != nil {
		return nil, err
	}
	p := newProgress(os.Stderr)
	p.line("job %s on the cluster of %s", id, o.describe())
	outcome, err := followOrStop(ctx, cl, id, p, func() { p.line("stopping the job ...") })
	p.erase()
	switch {
	case ctx.Err() != nil && (err != nil || outcome.GetFault() != nil):
		return nil, exit(exitInterrupted, fmt.Errorf("interrupted: job %s was stopped", id))
	case err != nil:
		return nil, exit(exitFailed, err)
	case outcome.GetFault() != nil:
		outcome.Fault.Message = strings.NewReplacer("data.train: ", "", "data.test: ", "").Replace(outcome.Fault.Message) // the user has written no job file
		return nil, failure(id, outcome)
	}
	return outcome.GetReport(), nil
}
