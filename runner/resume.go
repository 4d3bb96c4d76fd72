package runner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/coordinator"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
	"parley/node/access"
	"parley/node/client"
	"parley/node/exit"
)

// Continue resumes a job from its last checkpoint. request.Path is its output, or its ID on a standing cluster. The
// overrides repeat those URLs of its data whose secrets were not stored, or name the encoding of its files.
func (r Runner) Continue(ctx context.Context, request Request) (*Result, error) {
	run := r.begin(request)
	defer run.end()
	j, err := run.jobToResume(ctx, request.Path)
	if err == nil {
		err = j.Complete(request.Overrides)
	}
	if err != nil {
		return nil, err
	}
	if !request.Force && !request.Resume && !j.Run.KeepsVersions() && outputStateOf(j.Output) == someModel {
		return nil, exit.Usagef("%s contains a finished model, so there is nothing to resume: "+
			"use parley train --force to retrain it", request.Path)
	}
	if err := run.checkStoredCode(j); err != nil {
		return nil, err
	}
	if err := pinCode(j); err != nil {
		return nil, err
	}
	return (&submission{run: run, job: j, stored: true}).train(ctx)
}

// Resubmit is Continue for a request.Path that is the ID of a job, even if a directory has that name.
func (r Runner) Resubmit(ctx context.Context, request Request) (*Result, error) {
	run := r.begin(request)
	defer run.end()
	j, err := run.jobOfID(ctx, request.Path)
	if err == nil {
		err = j.Complete(request.Overrides)
	}
	if err != nil {
		return nil, err
	}
	// The job needs no consent, since its code runs only on the cluster that has run it before. Files that are not on this
	// machine are left to the nodes, which verify them.
	if _, unreadable := hashCode(j); unreadable == nil {
		if err := pinCode(j); err != nil {
			return nil, err
		}
	}
	return (&submission{run: run, job: j, stored: true}).train(ctx)
}

// IsResumable reports whether a job in a phase has ended without a model.
func IsResumable(phase string) bool {
	return phase == string(coordinator.Failed) || phase == string(coordinator.Stopped)
}

// jobToResume returns the job to resume, given its output or its ID on a cluster.
func (r *run) jobToResume(ctx context.Context, name string) (*job.Job, error) {
	if strings.Contains(name, "://") {
		return r.jobOf(ctx, strings.TrimRight(name, "/"))
	}
	_, err := os.Stat(name)
	switch {
	case err == nil:
		return r.jobOf(ctx, access.SharedPath(name))
	case !r.Cluster.standing():
		return nil, exit.Usagef("%s: no such directory: give a job's output directory, "+
			"or its ID together with --cluster. A job that ended before training began has no output yet: "+
			"start it again with parley train", name)
	}
	j, err := r.jobOfID(ctx, name)
	if param.KindOf(err) == param.Invalid {
		return nil, fmt.Errorf("%s: no such local directory, and no such job on the cluster: %w", name, err)
	}
	return j, err
}

// jobOf reads the job of an output from its job.json, or else from its latest checkpoint. The output may have been
// moved since.
func (r *run) jobOf(ctx context.Context, output string) (*job.Job, error) {
	var text []byte
	err := error(fs.ErrNotExist)
	if !strings.Contains(output, "://") {
		// An unfinished job with run.publish is there, and the output's own job is that of the current version.
		if text, err = artifact.ReadJob(filepath.Join(output, client.CandidateDir)); errors.Is(err, fs.ErrNotExist) {
			text, err = artifact.ReadJob(output)
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		text, err = r.specOf(ctx, job.DefaultCheckpoints(output))
	}
	if err != nil {
		return nil, exit.With(exit.Usage, err)
	}
	j, err := job.Decode(text)
	if err != nil {
		return nil, exit.Usagef("%s: %w", output, err)
	}
	if j.Run.Checkpoint.To == job.DefaultCheckpoints(j.Output) {
		j.Run.Checkpoint.To = job.DefaultCheckpoints(output)
	}
	j.Output = output
	return j, nil
}

// specOf returns the encoded job of the latest checkpoint.
func (r *run) specOf(ctx context.Context, to string) ([]byte, error) {
	remote := r.storage.Remote()
	defer remote.Close()
	store, err := remote.Checkpoints(to)
	if err != nil {
		return nil, err
	}
	found, corrupt, err := checkpoint.Complete(ctx, store)
	if err != nil {
		return nil, err
	}
	found = slices.DeleteFunc(found,
		func(e checkpoint.Entry) bool { return !checkpoint.OwnerOf(e.Manifest.Spec).InOutput() })
	if len(found) == 0 {
		return nil, errors.Join(append(corrupt, fmt.Errorf("%s: there is no checkpoint to resume from; "+
			"use parley train to start over", to))...)
	}
	last := found[len(found)-1].Manifest
	extra := struct{ Submitted json.RawMessage }{last.Spec} // only a job with two fits has the field
	_ = json.Unmarshal(last.Extra, &extra)                  // a checkpoint may have no Extra
	return extra.Submitted, nil
}

// jobOfID fetches a failed or stopped job from a cluster.
func (r *run) jobOfID(ctx context.Context, id string) (*job.Job, error) {
	cl, err := r.remoteClient(ctx)
	if err != nil {
		return nil, err
	}
	s, err := cl.Status(ctx, id)
	if err != nil {
		return nil, err
	}
	switch found := s.GetJobs()[0]; {
	case found.GetTask() != "":
		return nil, exit.Usagef("job %s is one of parley %s, which cannot be resumed: run that command again", id,
			found.GetTask())
	case found.GetPhase() == string(coordinator.Done):
		return nil, exit.Usagef("job %s is done: there is nothing to resume", id)
	case !IsResumable(found.GetPhase()):
		return nil, exit.Usagef("job %s is %s: only a job that has failed or was stopped can be resumed", id,
			found.GetPhase())
	case found.GetSpec() == nil:
		return nil, exit.Usagef("job %s cannot be resumed by its ID: %s", id, found.GetCause())
	default:
		return job.Decode(found.GetSpec())
	}
}
