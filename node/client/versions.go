package client

// This file is the part of an Output for jobs with run.publish, whose model becomes a version or is rejected.

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	"parley/internal/artifact"
	"parley/internal/artifact/versions"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
	"parley/internal/storage/source"
	"parley/internal/storage/tempdir"
)

// CandidateDir is the directory, in a local output, that collects the results of a batch job with run.publish. So the
// output's own logs stay those of its current version, whatever becomes of the job. It remains if the job fails.
const CandidateDir = ".candidate"

// OpenVersions opens the output of a batch job with run.publish, and locks it until Close. It finishes a publication
// that was interrupted there. adopted is as in versions.Output.Settle.
func OpenVersions(ctx context.Context, j *job.Job, options source.Options) (o *Output, adopted int, err error) {
	o = &Output{Dir: filepath.Join(j.Output, CandidateDir), root: j.Output, settings: j.Run.Publish}
	if strings.Contains(j.Output, "://") {
		// A store that cannot be written fails when the lock is taken.
		o.url, o.remote = strings.TrimRight(j.Output, "/"), source.New(options)
		o.Dir, err = tempdir.Make("", "parley-output-")
	} else {
		err = artifact.CheckOutput(j.Output, true)
	}
	if err == nil {
		o.Versions, err = versions.Open(j.Output, o.openStore)
	}
	if err == nil {
		o.unlock, err = o.Versions.Lock(ctx)
	}
	if err == nil {
		err = o.Versions.CheckOwnFiles(ctx)
	}
	if err == nil {
		adopted, err = o.Versions.Settle(ctx)
	}
	if err != nil {
		o.Close()
		return nil, 0, err
	}
	return o, adopted, nil
}

func (o *Output) openStore(path string) (checkpoint.Store, error) {
	if o.remote == nil {
		return checkpoint.Folder(path), nil
	}
	prefix, err := o.remote.Prefix(path)
	if err != nil {
		return nil, err // a nil *Prefix would be a Store
	}
	return prefix, nil
}

// ClearCandidate removes what an earlier job has collected.
func (o *Output) ClearCandidate() error {
	if o.url != "" {
		return nil
	}
	return os.RemoveAll(o.Dir)
}

// submitVersion stores what was collected among the versions, and replaces the report by the one that is stored.
func (o *Output) submitVersion(ctx context.Context, model *artifact.Model, report *artifact.Report, force bool) error {
	if report.Publication == nil {
		return param.Errorf(param.Invalid, "the report has no verdict on run.publish")
	}
	stored, err := o.Versions.Submit(ctx, versions.Entry{Model: model, Report: report, Logs: o.Dir}, o.settings, force)
	if err != nil {
		return err
	}
	*report = *stored
	o.stored = true
	return nil
}

// saveRejected stores the last model of a stream that has failed its requirements. The output's own model stays.
func (c *Client) saveRejected(ctx context.Context, to *Output, id, node string, report *artifact.Report) error {
	dir, err := tempdir.Make("", "parley-rejected-")
	if err != nil {
		return err
	}
	defer tempdir.Remove(dir)
	model, err := c.fetchVerified(ctx, id, node, &Output{Dir: dir}, report, false)
	if err != nil {
		return err
	}
	output, err := versions.Open(to.location(), to.openStore)
	if err != nil {
		return err
	}
	return output.Reject(ctx, versions.Entry{Model: model, Report: report, Logs: to.Dir})
}
