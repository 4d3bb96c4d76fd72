package main

import (
	"context"
	"encoding/json"

	"parley/internal/artifact"
	"parley/internal/artifact/warmstart"
	"parley/internal/job"
	"parley/internal/param"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

// trialRunner trains variants of one job on one cluster, which parses and uploads their data only once.
type trialRunner struct {
	client  *client.Client
	uploads *uploader
	warm    *warmstart.Model // nil without model.init

	keepsModels bool // each model is copied to the output of its job
}

// startTrials connects to the cluster that the flags give, or starts an embedded one, for variants of the job j.
func (o trainOptions) startTrials(ctx context.Context, j *job.Job) (r *trialRunner, end func(), err error) {
	r = new(trialRunner)
	if r.warm, err = applyWarmStart(ctx, j); err != nil {
		return nil, nil, err
	}
	var disconnect func()
	if r.client, disconnect, err = o.connect(ctx, j); err != nil {
		return nil, nil, err
	}
	r.uploads = newUploader(r.client, o.cluster)
	end = func() { r.uploads.close(ctx); disconnect() }
	if err := r.uploads.prepare(ctx, new(*j)); err != nil { // or each trial would fail for it
		end()
		return nil, nil, err
	}
	return r, end, nil
}

// train trains a job without progress output, and returns its report. Without keepsModels, the model is discarded. The
// error has the kind of the job's fault, for tune.IsRepeatable.
func (r *trialRunner) train(ctx context.Context, j *job.Job) (*artifact.Report, error) {
	if err := r.warm.Apply(j); err != nil {
		return nil, err
	}
	if err := r.uploads.prepare(ctx, j); err != nil {
		return nil, err
	}
	id, err := r.client.Submit(ctx, j, false)
	if err != nil {
		return nil, err
	}
	outcome, err := followOrStop(ctx, r.client, id, nopWatcher{}, func() {})
	if err != nil {
		return nil, exit(exitFailed, err)
	}
	if outcome.GetFault() != nil {
		return nil, &param.Error{Kind: param.ErrorKind(outcome.GetFault().GetKind()), Err: failure(id, outcome)}
	}
	var report artifact.Report
	if err := json.Unmarshal(outcome.GetReport(), &report); err != nil {
		return nil, failuref("report of job %s: %w", id, err)
	}
	if r.keepsModels {
		if _, err := r.client.Fetch(ctx, id, outcome.GetModel(), j.Output, true); err != nil {
			// The job was valid, even if the error calls its output invalid, so the kind of that error is dropped.
			return nil, failuref("model of job %s: %v", id, err)
		}
	}
	return &report, r.client.Remove(ctx, id)
}

// nopWatcher ignores the progress of a job.
type nopWatcher struct{}

func (nopWatcher) Event(artifact.Event)       {}
func (nopWatcher) Status(*parleyv1.JobStatus) {}
