package agent

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/checkpoint"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/streamjob"
	"parley/internal/versions"
	parleyv1 "parley/proto/parley/v1"
)

// stagedDir is where this node keeps the model of a stream job until it is published.
func (w *jobRunner) stagedDir() string {
	return filepath.Join(w.agent.config.DataDir, "staged", string(w.id))
}

// publish stages a model or installs it. The coordinator has given up an earlier order that still runs.
func (w *jobRunner) publish(o *streamjob.Order, m *parleyv1.StreamOrder) {
	s := &w.stream
	if s.cancel != nil {
		s.cancel()
	}
	ctx, cancel := context.WithCancel(w.ctx)
	s.cancel = cancel
	w.respond(o.Ticket, func() (r streamjob.Report, err error) {
		s.publishing.Lock()
		defer s.publishing.Unlock()
		switch {
		case ctx.Err() != nil:
			err = context.Cause(ctx)
		case o.Stage:
			_, _, err = w.writeModel(ctx, m.GetSave(), w.stagedDir())
		default:
			r.Version, err = w.install(ctx, m.GetSpec(), o.Install)
		}
		return r, err
	})
}

func (w *jobRunner) install(ctx context.Context, spec []byte, o *streamjob.Install) (version int, err error) {
	j, err := job.Decode(spec)
	if err != nil {
		return 0, err
	}
	output, err := w.openOutput(j)
	if err != nil {
		return 0, err
	}
	model, err := artifact.Open(w.stagedDir())
	if err != nil {
		return 0, err
	}
	report := new(artifact.Report)
	if err := json.Unmarshal(o.Report, report); err != nil || report.Stream == nil {
		return 0, param.Errorf(param.Invalid, "malformed report of a publication")
	}
	report.ModelSHA256 = model.SHA256()
	return output.Publish(ctx, model, report, j.Run.Publish.Keep)
}

func (w *jobRunner) openOutput(j *job.Job) (*versions.Output, error) {
	for _, name := range []string{"", "/" + versions.Dir} {
		if err := w.agent.config.Permit.Write(j.Output + name); err != nil {
			return nil, fmt.Errorf("output: %w", err)
		}
	}
	store, err := w.agent.config.Checkpoints(j.Output)
	if err != nil {
		return nil, fmt.Errorf("output: %w", err)
	}
	return versions.Open(j.Output, store), nil
}

// findStream returns the checkpoints that a stream job may continue from, oldest first. Unless the job starts from
// scratch, it is an error if there are none and the output has a model, which the job would replace.
func (w *jobRunner) findStream(ctx context.Context, store checkpoint.Store, j *job.Job, restart bool) (found []checkpoint.Candidate, err error) {
	output, err := w.openOutput(j)
	if err != nil {
		return nil, err
	}
	all, _, err := checkpoint.Complete(ctx, store)
	if err != nil {
		return nil, err
	}
	for _, e := range all {
		var of struct {
			Output string
			Run    struct{ Until string }
		}
		_ = json.Unmarshal(e.Manifest.Spec, &of) // what cannot be read is of another job
		if of.Run.Until != "" && (w.checkpoints.owner.InOutput() || strings.TrimRight(of.Output, "/") == strings.TrimRight(j.Output, "/")) {
			found = append(found, checkpoint.Candidate{Entry: e})
		}
	}
	slices.SortStableFunc(found, func(a, b checkpoint.Candidate) int { return a.Manifest.Created.Compare(b.Manifest.Created) })
	if restart || len(found) > 0 {
		return found, nil
	}
	return nil, output.CheckUnused(ctx, j.Public().Run.Checkpoint.To)
}
