package evaluate

import (
	"context"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/predict/offline"
)

// unitReader has the memory for evaluating one unit.
type unitReader struct {
	*Evaluator
	sum      *Accumulator
	outcomes [2][]metric.Outcome // of a batch, for each model
	skip     []bool              // the rows of the batch that are bad for either model
	key      []byte
	rejected offline.Notes // about the rows whose stored prediction is unusable
}

// unitRows is the number of rows that one core evaluates at a time, and maxParts the most parts that units are grouped in.
const unitRows, maxParts = 16 * offline.BatchRows, 64

func (e *Evaluator) parts() [][]offline.Unit {
	units := e.models[0].data.Units(unitRows)
	return slices.Collect(slices.Chunk(units, max(1, (len(units)+maxParts-1)/maxParts)))
}

// Parts returns into how many parts the rows are divided. They depend on the number of rows alone.
func (e *Evaluator) Parts() int { return len(e.parts()) }

// Accumulate evaluates the parts from first to end on all cores, and passes their accumulators to emit, in order.
func (e *Evaluator) Accumulate(ctx context.Context, first, end int, emit func(*Accumulator) error) error {
	parts := e.parts()[first:end]
	units, sum, merged := slices.Concat(parts...), new(Accumulator), 0
	return offline.InOrder(ctx, len(units), func(ctx context.Context, i int) (*Accumulator, error) { return e.readUnit(ctx, units[i]) },
		func(next *Accumulator) error {
			if len(parts[0]) > 1 {
				if err := e.merge(sum, next, e.partLevels); err != nil {
					return err
				}
				if merged++; merged < len(parts[0]) {
					return nil
				}
				sum.compact(e.partLevels)
				next, sum, merged = sum, new(Accumulator), 0
			}
			parts = parts[1:]
			return emit(next)
		})
}

func (e *Evaluator) readUnit(ctx context.Context, u offline.Unit) (a *Accumulator, err error) {
	a = &Accumulator{Segments: make([]Partition, len(e.options.By))}
	r := unitReader{Evaluator: e, sum: a}
	a.Notes[0], err = e.models[0].data.Read(ctx, u, func(b *offline.Batch) error { return r.addBatch(ctx, b) })
	if err == nil {
		err = e.models[0].data.Merge(&a.Notes[0], r.rejected)
	}
	if err != nil {
		return nil, err
	}
	a.compact(e.partLevels)
	return a, nil
}

func (r *unitReader) addBatch(ctx context.Context, b *offline.Batch) error {
	// Unlabeled rows get a known label as a placeholder. Otherwise all would count as rows of an unseen class.
	if r.options.Unlabeled && len(r.models[0].Stored.Labels) > 0 {
		buffer.Fill(b.Features.Labels, r.models[0].Stored.Labels[0])
	}
	if err := r.scoreBatch(ctx, b); err != nil {
		return err
	}
	r.drift.Add(&r.sum.Drift, &b.Features, b.Inputs, r.skip)
	for i, skip := range r.skip {
		if !skip {
			r.addRow(b, i)
		}
	}
	return r.checkSegments(r.sum)
}

// scoreBatch sets the outcomes of all models, and the rows to skip.
func (r *unitReader) scoreBatch(ctx context.Context, b *offline.Batch) error {
	r.skip = append(r.skip[:0], make([]bool, b.Features.Rows())...)
	if err := r.score(0, b); err != nil || len(r.models) == 1 {
		return err
	}
	return r.scoreOther(ctx, &b.Features)
}

// score sets the outcomes of a model.
func (r *unitReader) score(model int, b *offline.Batch) (err error) {
	m, first := r.models[model], b.Features.FirstRow
	if m.Target != nil && r.stored == nil {
		if err := r.readTargetLabels(m.Target, b); err != nil {
			return err
		}
	}
	if r.stored != nil {
		err = r.scoreStored(b)
	} else {
		r.outcomes[model], err = m.Outcomes(r.outcomes[model][:0], &b.Features, m.threshold)
	}
	if err != nil {
		return err
	}
	for _, bad := range b.Bad {
		r.skip[bad.Row-first] = true
	}
	for i := range r.skip {
		if o := &r.outcomes[model][i]; !r.skip[i] && !linalg.FiniteScalar(o.Margin+o.Prediction+o.Loss) {
			return param.Errorf(param.Invalid, "row %d: the prediction of %s is not a finite number: correct the row's extreme values", first+int64(i)+1, m.Stored.Dir())
		} else if !r.skip[i] && o.Weight > 0 && !linalg.FiniteScalar(o.CustomLoss) {
			return param.Errorf(param.Invalid, "row %d: model.loss.expression of %s is NaN or infinite: correct the row's label, or leave the row out", first+int64(i)+1, m.Stored.Dir())
		}
	}
	return nil
}

// scoreOther sets the outcomes of the other model for the same rows, with the same sample weights.
func (r *unitReader) scoreOther(ctx context.Context, rows *batch.CSR) error {
	data := r.models[1].data
	notes, err := data.Read(ctx, offline.Unit{First: rows.FirstRow, Rows: int64(rows.Rows())}, func(b *offline.Batch) error {
		r.sum.RowHashes = r.matcher.appendHashes(r.sum.RowHashes, b)
		return r.score(1, b)
	})
	if err != nil {
		return err
	}
	for i, skip := range r.skip {
		own, other := &r.outcomes[0][i], &r.outcomes[1][i]
		if other.Weight = own.Weight; !skip && !r.sameLabel(own, other) {
			return param.Errorf(param.Invalid, "--against: the two models read different labels from row %d: compare models with the same data.label and the same positive class", rows.FirstRow+int64(i)+1)
		}
	}
	return data.Merge(&r.sum.Notes[1], notes)
}

func (r *unitReader) sameLabel(own, other *metric.Outcome) bool {
	a, b := r.models[0], r.models[1]
	switch {
	case own.Unseen || other.Unseen:
		return true
	case len(a.Classes) == 0 || len(b.Classes) == 0: // labels are float32, each relative to its model's offset
		x, y := own.Label+a.Stored.LabelOffset, other.Label+b.Stored.LabelOffset
		return math.Abs(x-y) <= 1e-6*(math.Abs(own.Label)+math.Abs(other.Label))+1e-12*math.Abs(x)
	case isBinary(own.Kind) || isBinary(other.Kind): // compare indices: data.label.map may change the names
		return own.Actual == other.Actual
	}
	return a.Classes[own.Actual] == b.Classes[other.Actual]
}

func (r *unitReader) addRow(b *offline.Batch, i int) {
	if r.models[0].Job.Data.Weight.AreCounts() {
		for m := range r.models {
			r.outcomes[m][i].Repeats = batch.Count(r.outcomes[m][i].Weight) - 1
		}
	}
	own, sum := r.rowOf(0, i), r.sum
	sum.All.add(nil, &own, true)
	if own.Unseen {
		sum.UnseenClasses++
	}
	for c := range sum.Segments {
		r.key = segmentKey(r.key[:0], &b.Cells.Columns[c], i)
		sum.Segments[c].add(r.key, &own, false)
	}
	if len(r.models) > 1 {
		other := r.rowOf(1, i)
		sum.Other.add(nil, &other, false)
		rescore(other.Outcome, own.Outcome)
		r.addToFolds(&sum.Folds[0], &own, b.Features.FirstRow+int64(i))
		r.addToFolds(&sum.Folds[1], &other, b.Features.FirstRow+int64(i))
	}
}

// rowOf returns row i of the batch for a model.
//
// The holdout of a job with data.negative_rate is downsampled, unlike all other rows that are evaluated. It is measured
// as the job does: the probabilities are those before the correction, and the decisions count for the population.
func (r *unitReader) rowOf(model, i int) row {
	o, own := &r.outcomes[model][i], r.models[0]
	if !own.data.IsSubset() || !own.Job.Data.Downsampled() || o.Kind != metric.Classification || o.Unseen {
		return newRow(o)
	}
	o.Margin -= float64(plan.Correction(own.Job))
	o.Loss, _ = linalg.Logistic(o.Margin, o.Actual == 1)
	downsampled := newRow(o)
	downsampled.negativeRate = own.Job.Data.NegativeRate
	return downsampled
}

// addToFolds adds the row at a position to its fold of the jackknife. A counted row, which stands for several equal
// rows, is spread over the folds as those rows would be.
func (r *unitReader) addToFolds(folds *Partition, whole *row, position int64) {
	if r.periodOf != nil {
		r.key = append(r.key[:0], byte(r.periodOf(position)))
		folds.add(r.key, whole, false)
		return
	}
	if whole.Repeats <= 0 {
		r.key = append(r.key[:0], foldOf(position))
		folds.add(r.key, whole, false)
		return
	}
	if folds.Levels > 2*maxLevels {
		folds.compact(maxLevels, new(sorter))
	}
	var shares [256]int64
	plan.Deal(shares[:], 1+whole.Repeats, position)
	part := *whole.Outcome
	for fold, n := range shares {
		if n > 0 {
			part.Weight, part.Repeats = float64(n), n-1
			share := newRow(&part)
			share.negativeRate = whole.negativeRate
			folds.add([]byte{byte(fold)}, &share, false)
		}
	}
}
