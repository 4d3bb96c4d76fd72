package evaluate

// This file evaluates a user's own model with model.targets. Each target is measured by an Evaluator, as a model of its
// kind would be, and the results are joined with the model's own loss.

import (
	"context"
	"math"
	"slices"

	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/predict"
	"parley/predict/offline"
)

// targetsTask has one pass. Its units are those of loss, followed by the parts of each target.
type targetsTask struct {
	options Options
	loss    *batchTask // nil for stored predictions
	targets []*Evaluator
}

func newTargetsTask(ctx context.Context, model *predict.Scorer, data []*offline.Dataset,
	o Options) (_ offline.Task, err error) {
	if err := o.check(model); err != nil {
		return nil, err
	}
	t := &targetsTask{options: o}
	if o.Predictions == "" {
		if t.loss, err = newBatchTask(ctx, model, data, o); err != nil {
			return nil, err
		}
	}
	for _, target := range model.Targets() {
		own := o
		own.Require = nil
		own.Corpus = nil
		own.Against = sameTarget(o.Against, target.Target)
		if lossOf(target).Labels != objective.TwoClasses {
			own.Threshold = nil
		}
		e, err := New(ctx, target, data, own)
		if err != nil {
			return nil, err
		}
		t.targets = append(t.targets, e)
	}
	return t, nil
}

// sameTarget returns the target of another model that predicts the same as t, or nil. other may be nil.
func sameTarget(other *predict.Scorer, t *predict.Target) *predict.Scorer {
	if other == nil {
		return nil
	}
	var found *predict.Scorer
	for _, s := range other.Targets() {
		if s.Target.Target == t.Target && s.Target.Classes == t.Classes && (found == nil || s.Target.Name == t.Name) {
			found = s
		}
	}
	return found
}

// tasks returns the tasks that make up this one, and the units of each.
func (t *targetsTask) tasks() (all []offline.Task, units []int) {
	if t.loss != nil {
		all, units = append(all, t.loss), append(units, t.loss.units())
	}
	for _, e := range t.targets {
		all, units = append(all, e), append(units, e.Parts())
	}
	return all, units
}

// Run runs a unit of one of the tasks.
func (t *targetsTask) Run(ctx context.Context, state []byte, unit int) ([]byte, error) {
	tasks, units := t.tasks()
	for i, task := range tasks {
		if unit < units[i] {
			return task.Run(ctx, state, unit)
		}
		unit -= units[i]
	}
	return nil, param.Errorf(param.Invalid, "the evaluation has no such part")
}

// Next is like Evaluator.Next.
func (t *targetsTask) Next(ctx context.Context, state []byte, encoded [][]byte) (pass plan.Pass, err error) {
	tasks, units := t.tasks()
	if state == nil {
		pass = plan.Pass{Doing: "evaluates the rows", State: []byte("{}")}
		for _, n := range units {
			pass.Units += n
		}
		return pass, nil
	}
	results := make([]*Result, len(tasks))
	for i, task := range tasks {
		if pass, err = task.Next(ctx, state, encoded[:units[i]]); err != nil {
			return pass, err
		}
		if results[i], err = DecodeResult(pass.State); err != nil {
			return pass, err
		}
		encoded = encoded[units[i]:]
	}
	pass.State, err = encodeResult(t.join(results))
	return pass, err
}

// join returns the result of the model, given those of its tasks. Only a single target has tables, such as the lift.
func (t *targetsTask) join(results []*Result) *Result {
	ofTargets := results[len(results)-len(t.targets):]
	r := new(*results[0])
	if len(ofTargets) == 1 {
		r = new(*ofTargets[0])
	}
	r.Metrics, r.ErrorBounds = map[string]float64{}, map[string]float64{}
	r.Segments, r.Warnings = []Segment{}, []param.Warning{}
	if t.loss != nil {
		own := results[0]
		r.Rows, r.BadRows = own.Rows, own.BadRows
		r.Batches = own.Batches
		r.Drift = own.Drift
		r.Metrics, r.Intervals = own.Metrics, own.Intervals
		if r.Against = own.Against; r.Against != nil {
			r.Against.margins = map[string]float64{}
		}
	}
	for i, of := range ofTargets {
		r.addTarget(of, t.targets[i].models[0].Target.Name, len(ofTargets))
	}
	for _, of := range results {
		for _, w := range of.Warnings {
			if !slices.Contains(r.Warnings, w) {
				r.Warnings = append(r.Warnings, w)
			}
		}
	}
	r.Requirements = t.options.Require.Results(r.Measures())
	return r
}

// addTarget adds the metrics, segments and differences of one of so many targets.
func (r *Result) addTarget(of *Result, output string, targets int) {
	metric.AddOfTarget(r.Metrics, of.Metrics, output, targets)
	metric.AddOfTarget(r.ErrorBounds, of.ErrorBounds, output, targets)
	for _, s := range of.Segments {
		i := slices.IndexFunc(r.Segments, func(known Segment) bool { return known.isOfSameRows(&s) })
		if i < 0 {
			i = len(r.Segments)
			r.Segments = append(r.Segments, Segment{Column: s.Column, Value: s.Value,
				Metrics: map[string]float64{}, ErrorBounds: map[string]float64{}})
		}
		joined := &r.Segments[i]
		joined.Rows = max(joined.Rows, s.Rows)
		metric.AddOfTarget(joined.Metrics, s.Metrics, output, targets)
		metric.AddOfTarget(joined.ErrorBounds, s.ErrorBounds, output, targets)
	}
	if c := of.Against; c != nil {
		metric.AddOfTarget(r.Against.Metrics, c.Metrics, output, targets)
		metric.AddOfTarget(r.Against.Differences, c.Differences, output, targets)
		metric.AddOfTarget(r.Against.margins, c.margins, output, targets)
	}
}

func (s *Segment) isOfSameRows(other *Segment) bool {
	if s.Value == nil || other.Value == nil {
		return s.Column == other.Column && s.Value == other.Value
	}
	return s.Column == other.Column && *s.Value == *other.Value
}

// readTargetLabels gives a batch the labels of a target, which its rows have among their words. It skips the rows that
// have none.
func (r *unitReader) readTargetLabels(t *predict.Target, b *offline.Batch) (err error) {
	rows := &b.Features
	if rows.Labels, err = t.Labels(rows.Labels[:0], rows.Offsets, rows.Values); err != nil {
		return err
	}
	for i, label := range rows.Labels {
		if math.IsNaN(float64(label)) {
			rows.Labels[i], r.skip[i] = 0, true
		}
	}
	return nil
}
