package versions

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
)

// CheckUnused returns an error if the output already has a model or published versions, which a job that starts from
// scratch would replace. checkpoints is the job's checkpoint location, for the message.
func (o *Output) CheckUnused(ctx context.Context, checkpoints string) error {
	list, err := o.List(ctx)
	if err != nil {
		return fmt.Errorf("output: %w", err)
	}
	if shown := job.Location(o.path).String(); list.Current() > 0 {
		return param.Errorf(param.Invalid, "%s has published versions, but %s has no checkpoint with their offsets and optimizer state: restore the checkpoints, return to a version with parley model rollback, or train with --force to start from scratch", shown, checkpoints)
	} else if f, err := o.store.Open(ctx, artifact.ModelDir+"/"+artifact.ModelFile); err == nil {
		_ = f.Close() // read only
		return param.Errorf(param.Invalid, "%s already holds a finished model: choose another output, or replace it with --force", shown)
	}
	return nil
}

// Publication is a model of a stream to publish.
type Publication struct {
	Model *artifact.Model // a local one
	// Report lists the new version as the last of Stream.Versions. Publish gives it its number.
	Report *artifact.Report
	// Checkpoint is the directory in Checkpoints that has the model's optimizer state and offsets, or "".
	Checkpoints checkpoint.Store
	Checkpoint  string
}

// Publish publishes a model of a stream, completes its report, and deletes all but the newest keep versions. It returns
// the number of the version. If the model equals the newest version, it keeps that number. If the newest version comes
// from the same training history and has learned from more rows, Publish does nothing and returns 0.
func (o *Output) Publish(ctx context.Context, p Publication, keep int) (int, error) {
	list, err := o.List(ctx)
	if err != nil {
		return 0, err
	}
	version, err := o.numberOf(ctx, p.Report, list)
	if err != nil || version == 0 {
		return 0, err
	}
	s := p.Report.Stream
	s.Version, s.PublishedRows = version, p.Report.Rows
	last := len(s.Versions) - 1
	s.Versions[last].Version = version
	s.Versions = artifact.AddVersion(s.Versions[:last], s.Versions[last], keep)
	s.Published = s.Versions[len(s.Versions)-1].Published
	if err := o.keepState(ctx, version, p); err != nil {
		return 0, err
	}
	o.removeLeftovers()
	e := Entry{Model: p.Model, Report: p.Report}
	if version == list.Current() {
		err = o.complete(ctx, e, version, keep)
	} else {
		err = o.publish(ctx, e, version, keep)
	}
	if err != nil {
		return 0, err
	}
	return version, nil
}

// numberOf returns the version number under which the model of a report is published, or 0 if it is outdated.
func (o *Output) numberOf(ctx context.Context, r *artifact.Report, list artifact.VersionList) (int, error) {
	last := list.Current()
	if last == 0 {
		return list.Next(), nil
	}
	newest, err := o.Report(ctx, last)
	switch {
	case param.KindOf(err) == param.Corrupt:
	case err != nil:
		return 0, err
	case newest.Stream == nil: // a batch job has published it, or it was promoted
	case len(newest.Stream.Rollbacks) > 0 && newest.Stream.Began.After(r.Stream.Began):
		return 0, param.Errorf(param.Denied, "%s was rolled back while this job was running: run the job again to continue from version %d",
			job.Location(o.path), last)
	case !newest.Stream.Began.Equal(r.Stream.Began):
	case newest.Rows > r.Rows:
		return 0, nil
	case newest.Rows == r.Rows && newest.ModelSHA256 == r.ModelSHA256:
		return last, nil
	}
	return list.Next(), nil
}

// Recent rebuilds the list artifact.Stream.Versions from the reports of the output's newest versions.
func (o *Output) Recent(ctx context.Context) (all []artifact.StreamVersion, err error) {
	list, err := o.List(ctx)
	for _, n := range list.Complete[max(0, len(list.Complete)-artifact.RecentVersions):] {
		switch r, err := o.Report(ctx, n); {
		case err == nil && r.Stream != nil:
			all = append(all, r.Stream.Newest())
		case err == nil || param.KindOf(err) == param.Corrupt:
			all = append(all, artifact.StreamVersion{Version: n})
		default:
			return nil, err
		}
	}
	return all, err
}

// StreamJob returns the encoded job of the newest version that a stream has published, or nil if there is none.
func (o *Output) StreamJob(ctx context.Context) ([]byte, error) {
	h, err := o.History(ctx)
	if err != nil {
		return nil, err
	}
	for _, v := range slices.Backward(h.Versions) {
		var m struct{ Job json.RawMessage }
		var spec bytes.Buffer // model.json is indented
		if v.Report.Stream != nil && json.Unmarshal(o.modelFile(ctx, nameOf(v.Number)), &m) == nil && json.Compact(&spec, m.Job) == nil {
			return spec.Bytes(), nil
		}
	}
	return nil, nil
}
