package fm

import (
	"fmt"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
)

// Hooks are the kind.Hooks of fm.
type Hooks struct{}

// Check rejects a model that is too large.
func (Hooks) Check(p *plan.Plan) error {
	if p.Keys > p.MaxKeys() {
		return fmt.Errorf("model.kind fm would have %d parameters, %d for each of %d columns, but the limit is %d: lower model.rank, or use fewer columns (data.hash.bits, data.text.max_terms)",
			p.Keys, p.Width, p.Train.Columns, p.MaxKeys())
	}
	return nil
}

// Init draws the factors, and leaves the weights and the bias 0. With stagewise all parameters start at 0.
func (Hooks) Init(j *job.Job, _ plan.Layers, penalized param.Key) func(values []float32, lo param.Key) {
	if j.Optimizer.Stagewise() {
		return nil
	}
	width, weights := j.Model.FactorWidth()
	bias := penalized
	if j.Model.PenalizeBias {
		bias -= param.Key(width)
	}
	drawn := plan.NewFactorInitializer(j.Run.Seed)
	return func(values []float32, lo param.Key) {
		at := int(lo % param.Key(width)) // the key's position within its column, whose weights precede its factors
		for i := range values {
			values[i] = 0
			if key := lo + param.Key(i); key < bias && at >= weights {
				values[i] = drawn.At(key, j.Model.InitScale)
			}
			at++
			if at == width {
				at = 0
			}
		}
	}
}

// Describe adds the bounds of the predictions to model.json.
func (Hooks) Describe(m *artifact.Model, p *plan.Plan) { m.Clip = Clip(p.Job, p.Train) }

// Clip returns the lowest and the highest label if the labels are a few distinct numbers, such as ratings, and
// otherwise nil. Predictions under the squared loss are clipped to this range, and expected labels are scaled to it.
func Clip(j *job.Job, train *plan.Manifest) []float32 {
	m := &j.Model
	var labels []float32
	for _, l := range train.Labels { // a label that only held-out rows have must not widen the bounds
		if l.Held == 0 || l.Held < l.Rows || m.ExpectedLabel {
			labels = append(labels, l.Value)
		}
	}
	if m.ExpectedLabel && len(labels) > 0 {
		return []float32{labels[0], labels[len(labels)-1]}
	}
	// An offset can move a prediction out of the labels' range.
	offset := train.Statistics != nil && train.Statistics.Offset != nil
	if !m.RowLoss().IsLeastSquares() || offset || len(labels) == 0 || len(labels) > param.FewLabels {
		return nil
	}
	clip := []float32{labels[0], labels[len(labels)-1]}
	if e := train.Earlier; e != nil { // in a warm start, the new rows may lack some of the earlier labels
		if len(e.Clip) != 2 {
			return nil
		}
		clip = []float32{min(clip[0], e.Clip[0]), max(clip[1], e.Clip[1])}
	}
	return clip
}
