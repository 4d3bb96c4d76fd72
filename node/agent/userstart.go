package agent

import (
	"fmt"

	"parley/internal/artifact/warmstart"
	"parley/internal/job"
	"parley/internal/net/rpc"
	"parley/internal/plan"
	"parley/method/custom"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
)

// continueUserModel sets new ranges of a user's model to the parameters of model.init or model.start_from. Those that
// the earlier model lacks start as they would without it.
func (w *jobRanges) continueUserModel(m *parleyv1.Create, j *job.Job, seed *plan.Seed, ranges []*ps.Range) (err error) {
	key, name, pinned := earlierModelOf(j)
	defer func() { err = wrap(key, err) }()
	dir, end, err := w.agent.model(w.ctx, name.Full(), j.Uploads.Inputs[key])
	if err != nil {
		return err
	}
	defer end()
	earlier, err := warmstart.OpenPinned(dir, name, pinned)
	if err != nil {
		return err
	}
	train, err := rpc.UnpackManifest(seed.Earlier.Manifest)
	if err != nil {
		return fmt.Errorf("manifest: %w", err)
	}
	t, err := w.transform(train, m.GetPass())
	if err != nil {
		return fmt.Errorf("manifest: %w", err)
	}
	start, err := custom.OpenWarmStart(earlier, j, t)
	if err != nil {
		return err
	}
	defer start.Close()
	for _, r := range ranges {
		if err := continueRange(r, seed.Weights, start); err != nil {
			return err
		}
	}
	return nil
}

// earlierModelOf returns the key by which a job names its earlier model, with that model and its hash.
func earlierModelOf(j *job.Job) (key string, name job.Location, sha256 string) {
	if j.Model.Init != "" {
		return "model.init", j.Model.Init, j.Model.InitSHA256
	}
	return startFromKey, j.Model.StartFrom, j.StartingPoint.SHA256()
}

// continueRange sets one range. dense has the values with which the module has made its dense tensors.
func continueRange(r *ps.Range, dense plan.SparseWeights, start *custom.WarmStart) error {
	spec := r.Spec()
	values := make([]float32, spec.Span.Len())
	spec.Initial.Draw(values, spec.Span.Lo)
	offsets, weights, err := dense.Decode(spec.Span)
	if err != nil {
		return err
	}
	for i, offset := range offsets {
		values[offset] = weights[i]
	}
	if err := start.Set(values, spec.Span.Lo); err != nil {
		return err
	}
	return r.SetWeights(values)
}
