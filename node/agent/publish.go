package agent

import (
	"context"
	"encoding/json"
	"path/filepath"

	"parley/internal/artifact"
	"parley/internal/artifact/versions"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/stream/streamjob"
	parleyv1 "parley/proto/parley/v1"
)

// stagedDir is where this node keeps the model of a stream job until it is published, and that of a batch job while it
// is compared.
func (w *jobRunner) stagedDir() string {
	return filepath.Join(w.agent.config.DataDir, "staged", string(w.id))
}

// publish stages or installs a model. It cancels an earlier such order that is still running, since the coordinator has
// abandoned that one.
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
	output, err := w.storage.openOutput(j)
	if err != nil {
		return 0, err
	}
	model, err := artifact.Open(w.stagedDir())
	if err != nil {
		return 0, err
	}
	report := new(artifact.Report)
	if err := json.Unmarshal(o.Report, report); err != nil || report.Stream == nil || len(report.Stream.Versions) == 0 {
		return 0, param.Errorf(param.Invalid, "malformed report of a publication")
	}
	report.ModelSHA256 = model.SHA256()
	store, err := w.storage.openStore(spec)
	if err != nil {
		return 0, err
	}
	p := versions.Publication{Model: model, Report: report, Checkpoints: store, Checkpoint: o.Checkpoint}
	return output.Publish(ctx, p, j.Run.Publish.Keep)
}
