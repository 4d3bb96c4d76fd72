package trainer

import (
	"context"
	"slices"

	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// This file has what a host needs for stream jobs (docs/adr/0041-streams.md), which learn from one segment of rows
// after another. node/agent scores each segment with a Scorer, and calls SetStep before it assigns the workers that
// learn from it.
//
// A step is a number of rounds on the rows of one segment, and has a plan of its own. A column is a feature of the
// model, and has Plan.Width of its Plan.Keys parameters, or weights. A block is one mini-batch. The bounds are for
// models with the log link, whose gradient would otherwise grow exponentially with an unusual value of a feature. They
// are logarithms of the predicted mean.

// stepData is the plan and the training rows that batches are built from: those of one step of a stream, or else those
// of the job.
type stepData struct {
	// plan divides the rows among the workers and rounds.
	plan *plan.Plan
	// rows loads them, standardized and with class weights.
	rows ShardLoader
	// bounds limits the logarithm of the predicted mean. It is the zero value if there are no limits.
	bounds linalg.MeanBounds
}

// SetStep gives the workers that are assigned from now on the plan and the rows of a step of a stream. A shard of
// rows may be shorter than the plan says, because it lacks its bad rows.
func (h *Host) SetStep(step *plan.Plan, rows ShardLoader, bounds linalg.MeanBounds) {
	_, standardized := h.data.forTraining(rows)
	h.step.Store(&stepData{step, standardized, bounds})
}

// Scorer measures the model that the servers have on rows of a stream. No round may run while it is used. It
// is safe for concurrent use.
type Scorer struct {
	// host has the model, and reads the parameters.
	host *Host
	// model has the parameters, or what is needed to read them as rows need them.
	model evaluationModel
	// set says whether the rows count as training rows, holdout or test data. For test data the bias is corrected for
	// any downsampling of the training rows.
	set plan.Set
}

// NewScorer returns a Scorer for a set. rows is about how many rows it will score. If they are few, it reads only the
// parameters that they need, instead of the whole model.
func (h *Host) NewScorer(ctx context.Context, set plan.Set, rows int64) (*Scorer, error) {
	p := h.config.Plan
	_, finishes := h.config.Model.(Finisher)
	finishes = finishes || h.config.Finisher != nil
	// Rows are few if they can use less than a quarter of the parameters, given their mean number of nonzeros
	// (RowValues). A Finisher, which converts the servers' parameters to those of the saved model, must see all columns
	// anyway.
	few := !finishes && 4*rows*p.RowValues()*int64(p.Width) < int64(p.Keys)
	// readsPerShard says that the model is large, and read in parts in any case. The 0 only chooses which range is read
	// first.
	model, err := h.reader.readModel(ctx, few || h.reader.readsPerShard(), 0)
	return &Scorer{h, model, set}, err
}

// Add adds the rows of some shards to a summary.
func (s *Scorer) Add(ctx context.Context, shards []*batch.CSR, into *metric.Summary) error {
	all := func(int) bool { return true }
	collected := new(batch.CSR)
	for i, rows := range shards {
		// The saved model subtracts a center from columns that lie far from 0, so the scorer does too.
		rows = s.model.centers.Apply(rows)
		if s.model.weights == nil {
			// The model was not read whole, so withWeights fetches the parameters that the rows use. Small shards are
			// collected before that, which saves round trips.
			collected.Add(rows, all)
			if len(collected.Columns) < readBatchNonzeros && i+1 < len(shards) {
				continue
			}
			rows = collected
			collected = new(batch.CSR)
		}
		err := s.host.reader.withWeights(ctx, s.model, s.set, rows, func(rows *batch.CSR, weights []float32) {
			if rows.Rows() > 0 {
				s.host.config.Model.Evaluate(rows, all, weights, into)
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// boundsOf returns the limits on the predicted mean for a block of a stream, or the zero value for none. The upper
// limit is raised to the block's largest label, since labels may have grown since the limits were set.
func (h *Host) boundsOf(b *batch.Block) (bounds linalg.MeanBounds) {
	step := h.step.Load()
	// bounds is still the zero value here, so the second test asks whether the step has no limits.
	if step == nil || step.bounds == bounds || b.Rows() == 0 {
		return bounds
	}
	bounds = step.bounds
	bounds.Most = max(bounds.Most, linalg.Log(float64(slices.Max(b.Labels))))
	return bounds
}
