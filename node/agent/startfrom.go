package agent

import (
	"bytes"
	"encoding/json"
	"fmt"

	"parley/internal/artifact"
	"parley/internal/artifact/warmstart"
	"parley/internal/job"
	"parley/internal/net/rpc"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
)

// startFromKey is the job key of the earlier model, and its key in job.Uploads.Inputs.
const startFromKey = "model.start_from"

// startDir returns a local copy of the model at model.start_from, as Agent.model does.
func (w *jobScope) startDir(j *job.Job) (dir string, end func(), err error) {
	return w.agent.model(w.ctx, j.Model.StartFrom.Full(), j.Uploads.Inputs[startFromKey])
}

// startFromEarlier sets new ranges to the parameters of the model at model.start_from. Those that it lacks stay as they
// are.
func (w *jobRanges) startFromEarlier(m *parleyv1.Create, j *job.Job, seed *plan.EarlierSeed, ranges []*ps.Range) error {
	dir, end, err := w.startDir(j)
	if err != nil {
		return err
	}
	defer end()
	earlier, err := warmstart.OpenPinned(dir, j.Model.StartFrom, j.StartingPoint.SHA256())
	if err != nil {
		return err
	}
	to := artifact.ModelDescription{Model: &artifact.Model{}}
	if err := rpc.Unpack(m.GetColumns(), &to); err != nil {
		return err
	}
	b, err := w.matchEarlier(earlier, to.Model, seed.Manifest, m.GetPass())
	if err != nil {
		return err
	}
	defer b.Close()
	if j.AlignsVectors() {
		return alignWith(b, ranges, !seed.AlignOnly)
	}
	start, err := newWarmStart(b, to, j)
	if err != nil {
		return err
	}
	start.labelShift = earlier.LabelOffset - to.LabelOffset
	for _, r := range ranges {
		if err := start.set(r, nil); err != nil {
			return err
		}
	}
	return nil
}

// matchEarlier opens the earlier parameters by the columns of the new model, which a packed manifest names.
func (w *jobRanges) matchEarlier(earlier, to *artifact.Model, manifest []byte,
	pass string) (*artifact.WarmStart, error) {
	train, err := rpc.UnpackManifest(manifest)
	if err != nil {
		return nil, fmt.Errorf("manifest: %w", err)
	}
	t, err := w.transform(train, pass)
	if err != nil {
		return nil, fmt.Errorf("manifest: %w", err)
	}
	was, err := warmstart.ColumnsOf(earlier)
	if err != nil {
		return nil, err
	}
	return earlier.BeginWith(to, warmstart.MatchColumns(was, warmstart.ColumnsOfData(train, t)))
}

// alignWith gives each range of als its items' earlier vectors, which are 0 for new items. With start it begins there.
func alignWith(earlier *artifact.WarmStart, ranges []*ps.Range, start bool) error {
	for _, r := range ranges {
		span := r.Spec().Span
		vectors := make([]float32, span.Len())
		if err := earlier.Set(vectors, span.Lo); err != nil {
			return err
		}
		r.SetPrior(vectors)
		if !start {
			continue
		}
		if err := r.SetWeights(vectors); err != nil {
			return err
		}
	}
	return nil
}

// startsElsewhere reports whether two encoded jobs have found different things at model.start_from. The checkpoints of
// one are then of no use to the other, which starts over instead of failing for them.
func startsElsewhere(spec, other []byte) bool {
	var a, b struct {
		StartingPoint json.RawMessage `json:"starting_point"`
	}
	if json.Unmarshal(spec, &a) != nil || json.Unmarshal(other, &b) != nil {
		return false
	}
	return a.StartingPoint != nil && b.StartingPoint != nil && !bytes.Equal(a.StartingPoint, b.StartingPoint)
}
