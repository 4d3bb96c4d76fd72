package agent

import (
	"context"
	"encoding/json"
	"fmt"
	"os"

	"parley/internal/artifact"
	"parley/internal/artifact/warmstart"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/diskspace"
	"parley/predict"
	"parley/predict/evaluate"
	parleyv1 "parley/proto/parley/v1"
)

// compare executes parleyv1.Save.Compare: it assembles the job's model from the servers, and measures it
// beside the current version of the output. It cancels an earlier such order.
func (w *jobRunner) compare(m *parleyv1.Save) {
	ctx, cancel := context.WithCancel(w.ctx)
	if w.comparing != nil {
		w.comparing()
	}
	w.comparing = cancel
	w.group.Go(func() {
		defer cancel()
		saved := &parleyv1.Saved{}
		c, err := w.measureCandidate(ctx, m)
		if err == nil {
			saved.Comparison, err = json.Marshal(c)
		}
		if ctx.Err() == nil {
			saved.Fault = parleyv1.FaultOf(err)
			w.send(saved)
		}
	})
}

func (w *jobRunner) measureCandidate(ctx context.Context, m *parleyv1.Save) (*artifact.Comparison, error) {
	j, err := job.Decode(m.GetSpec())
	if err != nil {
		return nil, err
	}
	gate, err := w.newGate(ctx, j)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(w.stagedDir(), 0o755); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(w.stagedDir(), "") // an order that was cancelled may still be using its own
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	err = diskspace.Retry(dir, func() error {
		_, _, err := w.writeModel(ctx, m, dir)
		return err
	})
	if err == nil {
		gate.Candidate, err = openCandidate(dir)
	}
	if err != nil {
		return nil, err
	}
	defer gate.Candidate.Close()
	if current := j.Current(); current != nil {
		var end func()
		if gate.Current, end, err = w.openCurrent(ctx, j); err != nil {
			return nil, fmt.Errorf("version %d of the output: %w", current.Version, err)
		}
		defer end()
		defer gate.Current.Close()
	}
	if err := w.allowGateCode(j, gate); err != nil {
		return nil, err
	}
	return gate.Compare(ctx)
}

// newGate returns a gate with the rows of a job, but without its models.
func (w *jobRunner) newGate(ctx context.Context, j *job.Job) (evaluate.Gate, error) {
	gate := evaluate.Gate{Version: j.Current(), Train: w.data.dataset(false)}
	if j.Data.Test != nil {
		gate.Test = w.data.dataset(true)
	}
	if gate.Train == nil || j.Data.Test != nil && gate.Test == nil {
		return gate, param.Errorf(param.Retryable, "the data is not open on this trainer")
	}
	rows, err := gate.Train.Training()
	if err != nil {
		return gate, err
	}
	gate.Manifest = rows.Manifest()
	if j.Data.Test != nil || j.Data.Holdout == 0 {
		return gate, nil
	}
	held, err := rows.Holdout(ctx, j.Data.Holdout, j.Data.Fold)
	if err == nil && held.Rows() > 0 {
		gate.Holdout = held
	}
	return gate, err
}

// allowGateCode lets the models of a gate run their code, if they have any. The current version needs the user's consent
// unless it has the code of the job. It is not run if it is not compared, as beside a candidate without code.
func (w *jobRunner) allowGateCode(j *job.Job, gate evaluate.Gate) error {
	if gate.Candidate.Output != predict.Named || gate.Test == nil && gate.Holdout == nil {
		return nil
	}
	if err := w.allowCode(gate.Candidate); err != nil {
		return err
	}
	current := gate.Current
	if current == nil || current.Output != predict.Named || gate.WhyIncomparable() != "" {
		return nil
	}
	own := gate.Candidate.Job.Model.CustomOptions
	own.CodeSHA256 = gate.Candidate.Stored.Files[artifact.CodeFile]
	isOwn := own.RunsSameCode(&current.Job.Model.CustomOptions, current.Stored.Files[artifact.CodeFile])
	if !isOwn && !j.Publishing.AllowExec {
		return param.Errorf(param.Invalid, "%w", j.Current().OtherCode())
	}
	return w.allowCode(current)
}

// allowCode lets a model of a gate run its code, if this node may run any.
func (w *jobRunner) allowCode(model *predict.Scorer) error {
	if !w.agent.config.Exec {
		return param.Errorf(param.Invalid, "this node does not allow jobs to run code: start its agent with --allow-exec")
	}
	model.AllowExec()
	model.OnPrint = func(line string) { w.agent.config.Logger.Info("the model printed", "line", line) }
	return nil
}

// openCurrent opens the version that a job is compared with. end releases it.
func (w *jobRunner) openCurrent(ctx context.Context, j *job.Job) (model *predict.Scorer, end func(), err error) {
	current := j.Current()
	path := artifact.VersionPath(j.Output, current.Version)
	dir, end, err := w.agent.model(ctx, path, j.Uploads.Inputs[job.CurrentVersionKey])
	if err != nil {
		return nil, nil, err
	}
	stored, err := warmstart.OpenPinned(dir, job.Location(path), current.ModelSHA256)
	if err == nil {
		model, err = predict.NewScorer(stored)
	}
	if err != nil {
		end()
		return nil, nil, err
	}
	return model, end, nil
}

// openCandidate opens the model that the job has just written to a directory, and verifies its files.
func openCandidate(dir string) (*predict.Scorer, error) {
	m, err := artifact.VerifyPresent(dir, func(string) {}) // only files that prediction does not need may be missing
	if err != nil {
		return nil, err
	}
	return predict.NewScorer(m)
}
