// Package evaluate measures a trained model on a dataset: metrics, segments, lift and calibration, drift, permutation
// importance, and a paired comparison with another model. docs/evaluation.md defines the results.
//
// [Run] does it all in one process. Its steps are those of an [Evaluator]: each part of the rows gives an [Accumulator], the
// accumulators are merged in the order of the parts, and their sum gives a [Result]. So the result does not depend on the
// cores or nodes that read the parts. parley evaluate and serve/loader use this package.
//
// An Evaluator is safe for concurrent use; an Accumulator is not.
package evaluate

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"parley/internal/artifact"
	"parley/internal/drift"
	"parley/internal/kind"
	"parley/internal/param"
	"parley/internal/require"
	"parley/internal/table"
	"parley/predict"
	"parley/predict/offline"
)

// Options say what is evaluated besides the metrics.
type Options struct {
	By []string // columns whose values are segments
	// Against is a model to compare with on the same rows, or nil. It uses its own threshold.
	Against    *predict.Scorer `json:"-"`
	Threshold  *float64        // replaces the decision threshold of a binary classifier
	Importance bool
	Require    require.List
	// Unlabeled takes rows without labels, for their drift and their mean prediction.
	Unlabeled  bool
	MaxBadRows int64 // rows that may be invalid, and are then left out
}

// Evaluator evaluates a model on an open dataset.
type Evaluator struct {
	options  Options
	models   []*subject // the model, and the one that it is compared with
	drift    *drift.Counter
	warnings []param.Warning
}

// subject is a model, and the dataset as it reads it.
type subject struct {
	*predict.Scorer
	data      *offline.Dataset
	threshold float64
}

// Run evaluates a model on all cores. Errors about the options or the data are param.Invalid. A requirement that is not
// met is no error: see Result.Measures.
func Run(ctx context.Context, r offline.Reader, model *predict.Scorer, in offline.Input, o Options) (*Result, error) {
	e, err := Open(ctx, r, model, in, o)
	if err != nil {
		return nil, err
	}
	defer e.Close()
	sum := new(Accumulator)
	if err := e.Accumulate(ctx, 0, e.Parts(), func(next *Accumulator) error { return e.Merge(sum, next) }); err != nil {
		return nil, err
	}
	return e.Result(ctx, sum)
}

// Open opens the data for a model. The caller closes the Evaluator.
func Open(ctx context.Context, r offline.Reader, model *predict.Scorer, in offline.Input, o Options) (*Evaluator, error) {
	if err := o.check(model); err != nil {
		return nil, err
	}
	o.By = distinct(o.By)
	e := &Evaluator{options: o}
	err := e.readBaseline(model.Stored)
	if in.Keep = o.By; err == nil {
		err = e.open(ctx, r, model, in, o.Threshold)
	}
	if in.Keep = nil; err == nil && o.Against != nil {
		if err = e.open(ctx, r, o.Against, in, nil); err != nil {
			err = fmt.Errorf("--against: %w", err)
		}
	}
	if err != nil {
		e.Close()
		return nil, err
	}
	return e, nil
}

func distinct(names []string) (once []string) {
	for _, name := range names {
		if !slices.Contains(once, name) {
			once = append(once, name)
		}
	}
	return once
}

// Close releases the data.
func (e *Evaluator) Close() {
	for _, m := range e.models {
		m.data.Close()
	}
}

func lossOf(m *predict.Scorer) kind.Loss { return m.Job.Model.RowLoss() }

func (o *Options) check(model *predict.Scorer) error {
	loss, t := lossOf(model), o.Threshold
	switch {
	case o.MaxBadRows < 0:
		return param.Errorf(param.Invalid, "--max-bad-rows must be at least 0")
	case o.Unlabeled && (o.Against != nil || o.Importance || t != nil):
		return param.Errorf(param.Invalid, "--against, --importance and --threshold need labels: omit them, or --unlabeled")
	case o.Importance && loss.Labels == kind.Ignored:
		return param.Errorf(param.Invalid, "--importance applies to supervised models, but this is an %s model: see parley topics for its terms", model.Stored.Kind)
	case t != nil && loss.Labels != kind.TwoClasses:
		return param.Errorf(param.Invalid, "--threshold applies to binary classifiers, but this %s model predicts %s", model.Stored.Kind, model.DescribeOutput())
	case t != nil && (*t-*t != 0 || !loss.Margins && (*t < 0 || *t > 1)):
		return param.Errorf(param.Invalid, "--threshold %v: must be a probability from 0 to 1, or a finite margin for hinge", *t)
	case o.Against != nil && !slices.ContainsFunc(loss.Metrics, func(name string) bool { return slices.Contains(lossOf(o.Against).Metrics, name) }),
		o.Against != nil && (loss.Labels == kind.Classes) != (lossOf(o.Against).Labels == kind.Classes) && len(model.Classes) != len(o.Against.Classes):
		return param.Errorf(param.Invalid, "--against: the %s model predicts %s and the %s model %s, so their metrics cannot be compared",
			model.Stored.Kind, model.DescribeOutput(), o.Against.Stored.Kind, o.Against.DescribeOutput())
	}
	return nil
}

func (e *Evaluator) warn(code, format string, values ...any) {
	e.warnings = append(e.warnings, param.Warningf(code, format, values...))
}

// NoBaseline is the code of the warning that drift cannot be measured.
const NoBaseline = "no_baseline"

func (e *Evaluator) readBaseline(m *artifact.Model) error {
	text, err := m.Read(artifact.BaselineFile)
	if err != nil {
		return err
	}
	baseline, err := drift.Decode(text)
	if err != nil {
		return param.Errorf(param.Corrupt, "%s: %w", filepath.Join(m.Dir(), artifact.BaselineFile), err)
	}
	switch {
	case text != nil:
	case m.Sizes().Topics > 0:
		e.warn(NoBaseline, "drift is not measured: topic models store no statistics of their training data")
	default:
		e.warn(NoBaseline, "drift is not measured: the model has no statistics of its training data, because an older version of Parley trained it or its sparse features are hashed")
	}
	e.drift = drift.NewCounter(baseline, m.Columns)
	return nil
}

// open adds a model, and opens the data for it.
func (e *Evaluator) open(ctx context.Context, r offline.Reader, model *predict.Scorer, in offline.Input, threshold *float64) error {
	supervised := lossOf(model).Labels != kind.Ignored
	in.Evaluation, in.Labeled = true, !e.options.Unlabeled && (supervised || model.Job.Data.Weight != nil)
	data, err := r.Open(ctx, model.Stored, in)
	if err != nil {
		return err
	}
	data.MaxBadRows = e.options.MaxBadRows
	m := &subject{model, data, model.Stored.DecisionThreshold()}
	if threshold != nil {
		m.threshold = *threshold
	}
	if e.models = append(e.models, m); data.Rows != e.models[0].data.Rows {
		return param.Errorf(param.Invalid, "%s: has %d rows for one model and %d for the other: give --format and --columns", in.Path, e.models[0].data.Rows, data.Rows)
	}
	return e.checkTargets(m, in, supervised)
}

// checkTargets rejects data without labels, and warns of missing weights and exposures. The readers would take
// all labels for 0.
func (e *Evaluator) checkTargets(m *subject, in offline.Input, supervised bool) error {
	set := m.data.Data()
	if supervised && in.Labeled && in.Labels == "" && set.NeedsLabelFile() {
		return param.Errorf(param.Invalid, "%s: its labels are in a separate file: give that with --labels", in.Path)
	}
	if set.Sparse() {
		return nil
	}
	label, weight, exposure := set.Transform().Targets()
	lacks := func(name string) bool { return name != "" && !slices.Contains(set.Columns(), name) }
	if supervised && in.Labeled && lacks(label) {
		return param.Errorf(param.Invalid, "%s: has no column %s, which is the label in the training data: add it, or use --unlabeled to measure only drift", in.Path, table.Quote(label))
	}
	if lacks(weight) && in.Labeled && m == e.models[0] {
		e.warn("no_weight", "the data has no column %s, which is the sample weight in the training data: all rows have weight 1", table.Quote(weight))
	}
	if lacks(exposure) {
		e.warn("no_exposure", "the data has no column %s, which is the exposure in the training data: all rows have exposure 1", table.Quote(exposure))
	}
	return nil
}
