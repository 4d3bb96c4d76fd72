package rollback

import (
	"context"
	"path/filepath"
	"strings"

	"parley/internal/artifact"
	"parley/internal/artifact/versions"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
	"parley/node"
)

// Promotion describes the publication of a model by hand.
type Promotion struct {
	Model  string // an absolute path or a URL, of a model or of an output
	Output string // an absolute path, or an s3:// URL
	Remote *node.Remote
	Warn   func(message string)
}

// Promote publishes a model as the next version of an output, whatever the requirements of its job. It returns the
// number of that version, and the description of the model. If it is interrupted, it can be repeated.
func Promote(ctx context.Context, p Promotion) (version int, model *artifact.Model, err error) {
	entry, release, err := p.openModel(ctx)
	if err != nil {
		return 0, nil, err
	}
	defer release()
	if !strings.Contains(p.Output, "://") {
		if err := artifact.CheckOutput(p.Output, true); err != nil {
			return 0, nil, err
		}
	}
	output, err := versions.Open(p.Output, p.Remote.Checkpoints)
	if err != nil {
		return 0, nil, err
	}
	unlock, err := output.Lock(ctx)
	if err != nil {
		return 0, nil, err
	}
	defer unlock()
	if err := output.CheckOwnFiles(ctx); err != nil {
		return 0, nil, err
	}
	ofStream, err := checkNoStream(ctx, output, p.Output, p.Remote)
	if err != nil {
		return 0, nil, err
	}
	if version, err = output.Promote(ctx, entry, job.Location(p.Model).String()); err == nil && ofStream {
		p.Warn("the stream of this output continues from its own checkpoints, and its next version replaces this one")
	}
	return version, entry.Model, err
}

// openModel verifies the model, and finds its report: in a version it is beside model.json, and in an output above it.
func (p Promotion) openModel(ctx context.Context) (e versions.Entry, release func(), err error) {
	if strings.HasPrefix(p.Model, "s3://") {
		return versions.Fetch(ctx, p.Model, p.Remote.Checkpoints)
	}
	dir, release, err := p.Remote.Model(ctx, p.Model, "")
	if err != nil {
		return e, nil, err
	}
	model, err := artifact.Open(dir)
	if err == nil {
		reportDir := model.Dir()
		if filepath.Base(reportDir) == artifact.ModelDir {
			reportDir = filepath.Dir(reportDir)
		}
		e, err = versions.OpenEntry(model.Dir(), reportDir)
	}
	if err != nil {
		release()
		return e, nil, err
	}
	return e, release, nil
}

// checkNoStream refuses to change an output while its stream is running, since a stream does not take the lock. It
// reports whether the output has a stream.
func checkNoStream(ctx context.Context, output *versions.Output, path string, remote *node.Remote) (bool, error) {
	spec, err := output.StreamJob(ctx)
	if err != nil || spec == nil {
		return false, err
	}
	j, err := job.Decode(spec)
	if err != nil {
		return false, param.Errorf(param.Corrupt, "%s: %w", output, err)
	}
	owner, location := checkpoint.OwnerOf(spec), j.Run.Checkpoint.To
	if owner.InOutput() { // which may have been moved
		location = job.DefaultCheckpoints(path)
	}
	store, err := remote.Checkpoints(location)
	if err != nil {
		return false, err
	}
	return true, checkpoint.CheckStopped(ctx, store, owner)
}
