package runner

import (
	"context"
	"fmt"
	"strings"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/node/client"
	"parley/node/exit"
	"parley/predict/scoring"
)

// RunTask uploads the files and models of a task, runs its job, and returns the result. out is the task's output, or
// nil. If the trainers cannot write there, it downloads the output from the cluster afterwards. name is that of this
// run, as in scoring.Options.
func (r Runner) RunTask(ctx context.Context, j *job.Job, models []*artifact.Model, out *scoring.Output,
	name string) ([]byte, error) {
	run := r.begin(Request{})
	defer run.end()
	cluster, err := run.connect(ctx, j, false)
	if err != nil {
		return nil, err
	}
	defer cluster.close()
	if out != nil {
		err = cluster.uploads.RedirectResults(ctx, j, out.LocalDir())
	}
	if j.Uploads.Results != "" {
		err = out.Check(ctx)
	}
	if err == nil {
		err = cluster.prepare(ctx, j, models...)
	}
	if err != nil {
		return nil, err
	}
	result, err := run.followTask(ctx, cluster.Client, j)
	if err == nil && j.Uploads.Results != "" {
		err = out.Download(ctx, cluster.uploads.Results(j.Uploads.Results), name)
	}
	return result, err
}

// followTask submits the job of a task, shows its progress, and returns its result. Cancelling ctx stops the job.
func (r *run) followTask(ctx context.Context, cl *client.Client, j *job.Job) ([]byte, error) {
	id, err := cl.Submit(ctx, j, false)
	if err != nil {
		return nil, err
	}
	r.announce(j, id)
	outcome, err := followOrStop(ctx, cl, id, r.Observer, func() { r.notef("stopping the job ...") })
	r.Observer.Idle()
	switch {
	case ctx.Err() != nil && (err != nil || outcome.GetFault() != nil):
		return nil, exit.With(exit.Interrupted, fmt.Errorf("interrupted: job %s was stopped", id))
	case err != nil:
		return nil, exit.With(exit.Failed, err)
	case outcome.GetFault() != nil:
		withoutKeys := strings.NewReplacer("data.train: ", "", "data.test: ", "") // the user has written no job file
		outcome.Fault.Message = withoutKeys.Replace(outcome.Fault.Message)
		return nil, failure(id, outcome)
	}
	return outcome.GetReport(), nil
}
