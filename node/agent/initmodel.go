package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/method"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
)

// applyWarmStart sets new ranges to the parameters of model.init, if the job has one. Each node verifies the model
// once, and reads only the parameters of its ranges.
func (w *jobRanges) applyWarmStart(m *parleyv1.Create, ranges []*ps.Range) error {
	j, err := job.Decode(m.GetSpec())
	if err != nil || len(ranges) == 0 || j.Model.Init == "" {
		return err
	}
	if h, ok := method.HooksOf(j).(selfStarter); ok && h.StartsItself(j) {
		return nil
	}
	dir, end, err := w.agent.model(w.ctx, j.Model.Init.Full(), j.Uploads.Inputs["model.init"])
	if err != nil {
		return fmt.Errorf("model.init: %w", err)
	}
	defer end()
	b, err := openWarmStart(dir, j, m)
	if err != nil && dir != j.Model.Init.Full() { // dir is a temporary copy, so name the original
		err = fmt.Errorf("copy of %s: %w", j.Model.Init, err)
	}
	if err != nil {
		return fmt.Errorf("model.init: %w", err)
	}
	defer b.Close()
	drawn := initializerOf(j, m)
	for _, r := range ranges {
		if err := b.set(r, drawn); err != nil {
			return fmt.Errorf("model.init: %w", err)
		}
		r.SetPrior(b.prior)
	}
	return nil
}

// model returns a local copy of a model, which end removes if it is one. u is zero unless it was uploaded.
func (a *Agent) model(ctx context.Context, name string, u job.Upload) (dir string, end func(), err error) {
	if u.Name != "" {
		return a.config.Uploads.Model(ctx, u)
	}
	if err := a.mayRead(name); err != nil {
		return "", nil, err
	}
	return a.config.Model(ctx, name, a.config.DataDir)
}

// mayRead rejects a model, or the output around it, if it is missing, or jobs may not read it or one of its files.
func (a *Agent) mayRead(model string) error {
	policy := a.config.Permit.ForModels()
	if policy.Read(model) != nil {
		return a.config.Permit.Read(model) // whose error lists only --data-roots
	}
	// Errors are ignored: a URL has no directory, and opening the model reports what is missing.
	dir, _ := artifact.Locate(model)
	for _, folder := range []string{model, filepath.Join(model, artifact.ModelDir), dir} {
		files, _ := os.ReadDir(folder)
		for _, f := range files {
			if f.IsDir() {
				continue
			}
			if err := policy.Read(filepath.Join(folder, f.Name())); err != nil {
				return err
			}
		}
	}
	if err := a.checkVisible(policy, model); err != nil {
		return err
	}
	_, err := artifact.Open(model)
	if errors.Is(err, artifact.ErrNoModel) && filepath.IsAbs(model) && !a.config.Embedded { // it may have only checkpoints
		return param.Errorf(param.Invalid, "%s: has no model on this node: %s", model, sharedStorageHint)
	}
	return nil
}

// openWarmStart opens the model in dir, and matches it with the model of an order.
func openWarmStart(dir string, j *job.Job, m *parleyv1.Create) (*warmStart, error) {
	earlier, err := artifact.Open(dir)
	if err != nil {
		return nil, err
	}
	if got := earlier.SHA256(); got != j.Model.InitSHA256 {
		return nil, param.Errorf(param.Invalid, "%s has parameters with SHA-256 %s on this node, but %.64q where the job was submitted: the model has changed, or differs on this node",
			j.Model.Init, got, j.Model.InitSHA256)
	}
	to := artifact.ModelDescription{Model: &artifact.Model{}}
	if err := rpc.Unpack(m.GetColumns(), &to); err != nil {
		return nil, err
	}
	var vocabulary []byte
	if len(m.GetVocabulary()) > 0 {
		if err := rpc.Unpack(m.GetVocabulary(), &vocabulary); err != nil {
			return nil, err
		}
	}
	b, err := earlier.Begin(to.Model, vocabulary)
	if err != nil {
		return nil, err
	}
	w, err := newWarmStart(b, to, j)
	if h, ok := method.HooksOf(j).(priorReader); ok && err == nil {
		w.prior, err = h.Prior(earlier)
	}
	if err != nil {
		b.Close()
	}
	return w, err
}

// layersOf returns the layers of an order's model, nil if it has none.
func layersOf(m *parleyv1.Create) plan.Layers {
	if len(m.GetLayers()) < 2 {
		return nil
	}
	return rpc.Numbers[int](m.GetLayers())
}
