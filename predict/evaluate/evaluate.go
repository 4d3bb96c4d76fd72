// Package evaluate measures a trained model on a dataset: metrics, segments, lift and calibration, drift, permutation
// importance, and a paired comparison with another model. docs/guides/evaluation.md defines the results.
//
// [Run] does it all in one process. Its steps are those of an [Evaluator]: each part of the rows gives an [Accumulator], the
// accumulators are merged in the order of the parts, and their sum gives a [Result]. So the result does not depend on the
// cores or nodes that read the parts. parley evaluate and serve/loader use this package.
//
// gate.go measures the model of a training job for run.publish, beside the output's current version
// (docs/adr/0064-versions.md).
//
// An Evaluator is safe for concurrent use; an Accumulator is not.
package evaluate

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync"

	"parley/internal/artifact"
	"parley/internal/diagnostics/drift"
	"parley/internal/diagnostics/require"
	"parley/internal/job/kind"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/rows/table"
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
	// IncludeSeen lets a model recommend the items that a user has had, so that repeated events count.
	IncludeSeen bool `json:",omitempty"`
	// Predictions names a column with stored predictions, which are measured instead of the model's own. With a *, it names
	// the probabilities of the classes, whose labels replace the *.
	Predictions string `json:",omitempty"`
	// Corpus opens the items among which model.retrieval ranks those of the rows. If it is nil, that is not measured.
	Corpus Opener `json:"-"`
}

// Evaluator evaluates a model on an open dataset.
type Evaluator struct {
	options  Options
	models   []*subject // the model, and the one that it is compared with
	drift    *drift.Counter
	matcher  *rowMatcher         // for the other model; may be nil
	stored   *storedPredictions  // nil if the model computes the predictions
	periodOf func(row int64) int // the jackknife fold of a row that is held out by time; nil for random folds
	warnings []param.Warning
	grouping sync.Mutex // held while a part of the groups is in memory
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
	return run(ctx, model, in, o, func(m *artifact.Model, in offline.Input) (*offline.Dataset, error) { return r.Open(ctx, m, in) })
}

// run is Run with a function that opens the rows for each model.
func run(ctx context.Context, model *predict.Scorer, in offline.Input, o Options, open Opener) (*Result, error) {
	inputs, err := o.Inputs(model, in)
	if err != nil {
		return nil, err
	}
	var data []*offline.Dataset
	for i, m := range o.Models(model) {
		d, err := open(m.Stored, inputs[i])
		if err != nil {
			return nil, fmt.Errorf("%s%w", prefixOf[i], err)
		}
		defer d.Close()
		data = append(data, d)
	}
	if model.Output == predict.Items || model.Output == predict.Named || lossOf(model).Ranks {
		return runTask(ctx, model, data, o)
	}
	e, err := New(ctx, model, data, o)
	if err != nil {
		return nil, err
	}
	sum := new(Accumulator)
	if err := e.Accumulate(ctx, 0, e.Parts(), func(next *Accumulator) error { return e.Merge(sum, next) }); err != nil {
		return nil, err
	}
	return e.Result(ctx, sum)
}

// prefixOf begins the messages about each of Options.Models.
var prefixOf = [...]string{"", "--against: "}

// Models returns the model, followed by Against if there is one.
func (o *Options) Models(model *predict.Scorer) []*predict.Scorer {
	if o.Against == nil {
		return []*predict.Scorer{model}
	}
	return []*predict.Scorer{model, o.Against}
}

// Inputs checks the options, and returns how each of Models reads the data.
func (o *Options) Inputs(model *predict.Scorer, in offline.Input) (all []offline.Input, err error) {
	in.Keep = distinct(slices.Concat(o.By, o.storedColumns(model))) // the segments are found by their positions
	in.Evaluation = true
	in.TargetsOnly = o.Predictions != ""
	for _, m := range o.Models(model) {
		in.Labeled = o.readsLabels(m)
		if m.Output == predict.Items {
			in = in.OfEvents(m.Recommender)
			in.Evaluation = false
		}
		all, in.Keep = append(all, in), nil
	}
	return all, o.check(model)
}

// readsLabels reports whether a model's rows are read with labels and sample weights. That includes a topic model with
// data.weight, which ignores the labels but needs the weights.
func (o *Options) readsLabels(m *predict.Scorer) bool {
	return !o.Unlabeled && (lossOf(m).Labels != objective.Ignored || m.Job.Data.Weight != nil || m.Output == predict.Named)
}

// New returns an Evaluator. data has a dataset for each of Options.Inputs, which the caller closes.
func New(ctx context.Context, model *predict.Scorer, data []*offline.Dataset, o Options) (*Evaluator, error) {
	if err := o.check(model); err != nil {
		return nil, err
	}
	o.By = distinct(o.By)
	e := &Evaluator{options: o}
	for i, scorer := range o.Models(model) {
		m := &subject{scorer, data[i], scorer.Stored.DecisionThreshold()}
		m.data.MaxBadRows, e.models = o.MaxBadRows, append(e.models, m)
		if err := e.checkData(m); err != nil {
			return nil, fmt.Errorf("%s%s: %w", prefixOf[i], m.data.Data().Manifest().Files[0].Path, err)
		}
	}
	if o.Against != nil {
		e.matcher = newRowMatcher(data[1])
		if n, periodOf := data[0].Periods(timeFolds); n >= leastFolds {
			e.periodOf = periodOf
		}
	}
	if o.Threshold != nil {
		e.models[0].threshold = *o.Threshold
	}
	if o.Predictions != "" {
		return e, e.prepareStored(ctx)
	}
	if model.Target != nil { // the batchTask of its model counts the drift
		e.drift = drift.NewCounter(new(drift.Baseline), 0)
		return e, nil
	}
	counter, warnings, err := newDriftCounter(model)
	e.drift = counter
	e.warnings = append(e.warnings, warnings...)
	return e, err
}

func (e *Evaluator) prepareStored(ctx context.Context) (err error) {
	m := e.models[0]
	e.drift = drift.NewCounter(new(drift.Baseline), 0) // the features are not read
	if e.stored, err = newStoredPredictions(ctx, m, &e.options); err != nil {
		return err
	}
	if e.stored.hasOnlyClasses() && m.Output != predict.Class {
		e.warn("input", "the column %s has classes, so logloss and auc are not measured: they need the probabilities",
			table.Quote(e.options.Predictions))
	}
	return nil
}

func distinct(names []string) (once []string) {
	for _, name := range names {
		if !slices.Contains(once, name) {
			once = append(once, name)
		}
	}
	return once
}

func lossOf(m *predict.Scorer) objective.Loss { return m.Job.Model.RowLoss() }

func (o *Options) check(model *predict.Scorer) error {
	if model.Output == predict.Named {
		if err := o.checkOwnLoss(model); err != nil {
			return err
		}
	}
	if o.Predictions != "" {
		if err := o.checkStored(model); err != nil {
			return err
		}
	}
	loss, t := lossOf(model), o.Threshold
	switch {
	case o.Corpus != nil && (model.Job.Model.Retrieval == nil || o.Predictions != ""):
		return param.Errorf(param.Invalid, "--corpus needs a model with model.retrieval, and no --predictions: omit it")
	case o.MaxBadRows < 0:
		return param.Errorf(param.Invalid, "--max-bad-rows must be at least 0")
	case model.Output == predict.Items && (len(o.By) > 0 || o.Importance || o.Unlabeled || t != nil):
		return param.Errorf(param.Invalid, "--by, --importance, --threshold and --unlabeled do not apply to an %s model: "+
			"omit them, and select a segment with --where", model.Stored.Kind)
	case loss.Ranks && (len(o.By) > 0 || o.Importance):
		return param.Errorf(param.Invalid, "--by and --importance do not apply to a ranking, whose metrics need whole groups: "+
			"select a segment with --where, and see parley model show for the importances")
	case model.Output != predict.Items && o.IncludeSeen:
		return param.Errorf(param.Invalid, "--include-seen applies to models that recommend, but this %s model predicts %s: omit the flag",
			model.Stored.Kind, model.DescribeOutput())
	case o.Unlabeled && (o.Against != nil || o.Importance || t != nil):
		return param.Errorf(param.Invalid, "--against, --importance and --threshold need labels: omit them, or --unlabeled")
	case o.Importance && loss.Labels == objective.Ignored:
		return param.Errorf(param.Invalid, "--importance applies to supervised models, but this is an %s model: see parley topics for its terms", model.Stored.Kind)
	case t != nil && loss.Labels != objective.TwoClasses:
		return param.Errorf(param.Invalid, "--threshold applies to binary classifiers, but this %s model predicts %s", model.Stored.Kind, model.DescribeOutput())
	case t != nil && (*t-*t != 0 || !loss.Margins && (*t < 0 || *t > 1)):
		return param.Errorf(param.Invalid, "--threshold %v: must be a probability from 0 to 1, or a finite margin for hinge", *t)
	case o.Against != nil && (model.Output == predict.Named) != (o.Against.Output == predict.Named):
		return param.Errorf(param.Invalid, "--against: a %s model and a %s model cannot be compared, since a model with its "+
			"own code has only its own loss: compare their predictions yourself", model.Stored.Kind, o.Against.Stored.Kind)
	case o.Against != nil && (model.Output == predict.Items) != (o.Against.Output == predict.Items),
		o.Against != nil && !slices.ContainsFunc(loss.Metrics, func(name string) bool { return slices.Contains(lossOf(o.Against).Metrics, name) }),
		o.Against != nil && (loss.Labels == objective.Classes) != (lossOf(o.Against).Labels == objective.Classes) && len(model.Classes) != len(o.Against.Classes):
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

// newDriftCounter returns the counter of a model's drift, with a warning if the model has no baseline.
func newDriftCounter(model *predict.Scorer) (_ *drift.Counter, warnings []param.Warning, _ error) {
	m := model.Stored
	text, err := m.Read(artifact.BaselineFile)
	if err != nil {
		return nil, nil, err
	}
	baseline, err := drift.Decode(text)
	if err != nil {
		return nil, nil, param.Errorf(param.Corrupt, "%s: %w", filepath.Join(m.Dir(), artifact.BaselineFile), err)
	}
	if text == nil {
		why := "the model has no statistics of its training data, because an older version of Parley trained it or " +
			"its sparse features are hashed"
		if about := kind.Of(m.Kind); !about.MeasuresDrift() {
			why = about.Component + " models store no statistics of their training data"
		}
		warnings = append(warnings, param.Warningf(NoBaseline, "drift is not measured: %s", why))
	}
	counter := drift.NewCounter(baseline, m.Columns)
	counter.ByCount = model.Job.Data.Weight.AreCounts()
	return counter, warnings, nil
}

// checkData rejects data without labels, which the readers would take for 0, and warns of missing weights and exposures.
func (e *Evaluator) checkData(m *subject) error {
	set, labeled := m.data.Data(), e.options.readsLabels(m.Scorer)
	supervised := labeled && lossOf(m.Scorer).Labels != objective.Ignored
	if rows := e.models[0].data.Rows; m.data.Rows != rows {
		return param.Errorf(param.Invalid, "has %d rows for one model and %d for the other: give --format and --columns", rows, m.data.Rows)
	}
	if supervised && set.Schema().LacksLabelFile() {
		return param.Errorf(param.Invalid, "its labels are in a separate file: give that with --labels")
	}
	if set.Schema().Sparse() {
		return nil
	}
	label, weight, _ := set.Transform().Targets()
	lacks := func(name string) bool { return name != "" && !slices.Contains(set.Schema().Columns(), name) }
	if lacks(label) && e.options.Predictions != "" {
		return param.Errorf(param.Invalid, "has no column %s: give the labels under that name", table.Quote(label))
	}
	if supervised && lacks(label) {
		return param.Errorf(param.Invalid, "has no column %s, which is the label in the training data: add it, or use --unlabeled to measure only drift", table.Quote(label))
	}
	if lacks(weight) && labeled && m == e.models[0] {
		e.warn("no_weight", "the data has no column %s, which is the sample weight in the training data: all rows have weight 1", table.Quote(weight))
	}
	return nil
}
