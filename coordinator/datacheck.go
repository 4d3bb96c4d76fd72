package coordinator

// This file rejects data before a job trains on it: manifests that are malformed, and labels or sizes that do not suit
// the model. The scan calls checkManifests, the fitter checkTransform, and the planner checkData. The checks keep no
// state, and each error about the user's data says what to change.
//
// A manifest describes a dataset as the trainers have found it. The checks read these parts of it:
//   - Labels are the distinct labels. Each has a Name if it is categorical, and otherwise only a Value. If there are
//     too many to list, MoreLabels is set and Labels is empty.
//   - Least is the smallest label. It is nil unless the labels are numbers.
//   - Bad has the numbers of the rows that are quarantined as malformed.
//   - Transform and Lists are the fitted preprocessing and its dictionaries of categories.
//
// RowLoss is the loss that the job minimizes, and its Labels says which type of labels that needs. Loss.Formula is nil
// unless the loss is a user's own expression.

import (
	"fmt"

	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
)

// checkManifests rejects malformed manifests. They come from the network, and later code trusts them.
func checkManifests(train, test *plan.Manifest) error {
	if err := checkManifest(train); err != nil || test == nil {
		return err
	}
	return checkManifest(test)
}

// checkManifest checks that the counts of one manifest are in range, that its labels name files which exist, that its
// bad rows are sorted, and that its shards cover all rows in order.
func checkManifest(m *plan.Manifest) error {
	if m == nil || m.Rows < 1 || m.Columns < 0 || m.Columns > plan.MaxColumns+1 || len(m.Files) == 0 ||
		len(m.Labels) > param.MaxLabels {
		return param.Errorf(param.Invalid, "malformed manifest")
	}
	for _, l := range m.Labels {
		if l.File < 0 || l.File >= len(m.Files) {
			return param.Errorf(param.Invalid, "malformed manifest: a label of file %d of %d", l.File, len(m.Files))
		}
	}
	if l := m.Least; l != nil && (l.File < 0 || l.File >= len(m.Files)) {
		return param.Errorf(param.Invalid, "malformed manifest: a label of file %d of %d", l.File, len(m.Files))
	}
	for i, row := range m.Bad {
		if row < 0 || row >= m.Rows || i > 0 && row <= m.Bad[i-1] {
			return param.Errorf(param.Invalid, "malformed manifest: bad row %d", row)
		}
	}
	// Folds is the division of the rows by data.split, which only the later phase Fitting may add.
	if m.Folds != nil {
		return param.Errorf(param.Invalid, "malformed manifest: it is already split")
	}
	rows := int64(0)
	for i, s := range m.Shards {
		if s.ID != param.ShardID(i) || s.FirstRow != rows || s.Rows < 1 || s.Rows > m.Rows-rows {
			return param.Errorf(param.Invalid, "malformed manifest: data shard %d", i)
		}
		rows += s.Rows
	}
	if rows != m.Rows {
		return param.Errorf(param.Invalid, "malformed manifest: %d rows in the shards of %d", rows, m.Rows)
	}
	return nil
}

// checkData rejects data that the model cannot be trained on.
func checkData(hooks kind.Hooks, p *plan.Plan, test *plan.Manifest) error {
	train := p.Train
	if p.TrainRows == 0 {
		return param.Errorf(param.Invalid, "data.holdout: all %d rows are held out: nothing is left to train on",
			train.Rows)
	}
	if share := p.Job.Data.Holdout; share > 0 && p.HeldOut == 0 {
		return param.Errorf(param.Invalid, "data.holdout: %g of %d rows holds out no rows, "+
			"so there is nothing to validate on: raise it, or remove it", share, train.Rows)
	}
	// Pixels is 0 for data that has no images.
	if test != nil && test.Pixels != train.Pixels && test.Pixels*train.Pixels != 0 {
		return param.Errorf(param.Invalid, "%s: has images of %d pixels, but the training images have %d: "+
			"use images of the same size",
			test.Files[0].Path, test.Pixels, train.Pixels)
	}
	if err := checkBinary(p.Job); err != nil {
		return err
	}
	if err := checkSize(hooks, p); err != nil {
		return err
	}
	if err := checkLabels(p, test); err != nil {
		return err
	}
	// This fails if the job gives a weight to a class that the data does not have.
	if _, err := p.GivenClassWeights(); err != nil {
		return param.Errorf(param.Invalid, "%w: name only its classes, of which there are %s",
			err, train.DescribeLabels())
	}
	return nil
}

// checkBinary rejects model.threshold and data.negative_rate if the loss that was chosen from the labels is not that of
// a binary classifier.
func checkBinary(j *job.Job) error {
	key := "data.negative_rate"
	if j.Model.Threshold != nil {
		key = "model.threshold"
	} else if j.Data.NegativeRate == 0 {
		return nil
	}
	// With ExpectedLabel, numeric labels are learned as classes, but the model predicts a number.
	if j.Model.RowLoss().Labels == objective.TwoClasses && !j.Model.ExpectedLabel {
		return nil
	}
	return param.Errorf(param.Invalid, "%s is only for binary classifiers, but the labels have selected model.loss "+
		"%s: remove it, or make the labels two classes and set model.loss to logistic", key, j.Model.Loss)
}

// Checker is an optional hook for model kinds that have their own requirements on the data.
type Checker interface {
	// Check rejects a plan before its labels are checked. The error says what to change.
	Check(*plan.Plan) error
}

// checkSize rejects a model that does not fit the data's columns, or is too large. A Dense kind stores all of its
// parameters. One that is also InParts, as topic models are, need not fit into one node's memory, and has a higher
// limit.
func checkSize(hooks kind.Hooks, p *plan.Plan) error {
	if h, ok := hooks.(Checker); ok {
		if err := h.Check(p); err != nil {
			return param.Errorf(param.Invalid, "%s: %w", p.Train.Files[0].Path, err)
		}
	}
	mostDense := param.Key(plan.MaxDenseKeys)
	if p.Job.Model.About().InParts {
		mostDense = plan.MaxTopicKeys
	}
	m := &p.Job.Model
	columns := p.Train.Columns
	switch {
	case m.About().InParts && columns > plan.MaxTopicColumns:
		return param.Errorf(param.Invalid, "%s: there are %d columns, but the limit of model.kind %s is %d: "+
			"use fewer (data.hash.bits, data.text.max_terms)",
			p.Train.Files[0].Path, columns, m.Kind, plan.MaxTopicColumns)
	// Bias is the index of the first parameter after those of the columns, and so their number.
	case m.About().Dense && p.Bias() > mostDense:
		return param.Errorf(param.Invalid, "%s: model.%ss %d of %d columns would be %d parameters, "+
			"but the limit is %d: use fewer columns (data.hash.bits, data.text.max_terms)",
			p.Train.Files[0].Path, m.About().Component, m.Topics, columns, p.Bias(), mostDense)
	// A wide model is too large for dense storage, so a round must not touch all of its parameters. With ssp or asp, L2
	// regularization would do so. Synchronous rounds (bsp) can defer it for untouched parameters, and ftrl and the
	// full-batch methods do not apply it that way.
	case p.Wide() && m.L2 > 0 && !p.Job.Method().FullBatch() && p.Job.Optimizer.Kind != "ftrl" &&
		p.Job.Run.Consistency != "bsp":
		return param.Errorf(param.Invalid, "%s: with run.consistency %s, model.l2 changes all of the model's %d "+
			"parameters in each round: use bsp, or remove model.l2",
			p.Train.Files[0].Path, p.Job.Run.Consistency, p.Keys)
	}
	return nil
}

// checkLabels rejects labels that are not what the loss needs.
func checkLabels(p *plan.Plan, test *plan.Manifest) error {
	train := p.Train
	needed := p.Job.Model.RowLoss().Labels
	if needed != objective.Ignored && len(train.Labels) == 0 && !train.MoreLabels && train.Least == nil {
		return param.Errorf(param.Invalid, "%s: model.kind %s needs labels, but the data has none: %s",
			train.Files[0].Path, p.Job.Model.Kind, missingLabelsHint(p.Job.Data.Train))
	}
	switch needed {
	case objective.TwoClasses:
		return checkBinaryLabels(p, test)
	case objective.Classes:
		if p.Job.Data.Offset != nil {
			return param.Errorf(param.Invalid, "%s: the labels are several classes, whose probabilities data.offset "+
				"would not change: remove it, or set model.loss", train.Files[0].Path)
		}
		return checkClasses(p, test)
	case objective.Counts:
		return checkCounts(p, test)
	case objective.Numbers:
		return checkNumbers(&p.Job.Model, p.Train)
	}
	return nil
}

// checkNumbers rejects categorical labels for regression.
func checkNumbers(m *job.Model, train *plan.Manifest) error {
	// The labels pass if they are numbers, or if there are none. Too many to list, without a Least, are categorical.
	if train.Least != nil || !train.MoreLabels && (len(train.Labels) == 0 || train.Labels[0].Name == "") {
		return nil
	}
	what := m.Kind
	switch m.Loss {
	case "": // the kind has only one loss
	case "squared":
		what += " with the squared loss"
	default:
		what += " with the loss " + string(m.Loss)
	}
	return param.Errorf(param.Invalid, "%s: model.kind %s needs numeric labels, but the labels are categorical, %s: "+
		"choose another column (data.label.column), or map them to numbers (data.label.map)",
		train.Files[0].Path, what, train.DescribeLabels())
}

// checkCounts rejects labels that are no valid counts or amounts.
func checkCounts(p *plan.Plan, test *plan.Manifest) error {
	train := p.Train
	name := p.Job.Model.Kind
	what := "counts"
	// The variance of counts is proportional to their mean (Poisson). Higher powers are for continuous amounts.
	if p.Job.Model.VariancePower() > 1 {
		what = "amounts"
	}
	key := "model.kind"
	if loss := p.Job.Model.Loss; loss != "" {
		key = "model.loss"
		name += " with the loss " + string(loss)
	}
	if len(train.Labels) == 1 && train.Labels[0].Value == 0 && train.Labels[0].Name == "" {
		return param.Errorf(param.Invalid, "%s: model.kind %s needs %s as labels, but all labels are 0, "+
			"so there is no rate to learn: check the label column", train.Files[0].Path, name, what)
	}
	// A loss only bounds its labels from below, so it suffices that it Accepts the smallest one. Positive marks a loss
	// that rejects 0 too.
	for _, m := range []*plan.Manifest{train, test} {
		switch {
		case m == nil || m.Least == nil || p.Job.Model.RowLoss().Accepts(m.Least.Value):
		case p.Job.Model.Loss.Formula() != nil:
			return param.Errorf(param.Invalid, "%s: model.loss.link log needs labels that are not negative, "+
				"but found %s: correct it, or use the link identity",
				labelLocation(m, m.Least), m.Least.Quoted())
		case p.Job.Model.RowLoss().Positive:
			return param.Errorf(param.Invalid, "%s: model.kind %s needs positive labels, but found %s: "+
				"correct it, leave such rows out with where, or use %s tweedie for labels with zeros",
				labelLocation(m, m.Least), name, m.Least.Quoted(), key)
		default:
			return param.Errorf(param.Invalid, "%s: model.kind %s needs non-negative %s as labels, but found %s: "+
				"correct it, or use model.kind linear",
				labelLocation(m, m.Least), name, what, m.Least.Quoted())
		}
	}
	return checkNumbers(&p.Job.Model, train)
}

// labelLocation returns the file and, if known, the line where a label first occurs.
func labelLocation(m *plan.Manifest, l *plan.Label) string {
	if l.Line == 0 {
		return m.Files[0].Path
	}
	return fmt.Sprintf("%s:%d", m.Files[l.File].Path, l.Line)
}

// checkBinaryLabels rejects labels that are not those of two classes.
func checkBinaryLabels(p *plan.Plan, test *plan.Manifest) error {
	train := p.Train
	name := p.Job.Model.Kind
	switch n := len(train.Labels); {
	case p.Job.Model.Loss.Formula() != nil && (n > 2 || train.MoreLabels):
		return param.Errorf(param.Invalid, "%s: model.loss.link logit needs two classes, "+
			"but the data has more labels: use the link identity or log", train.Files[0].Path)
	case train.MoreLabels || n > 2:
		return param.Errorf(param.Invalid, "%s: model.kind %s needs two classes, but the data has %s: "+
			"use model.kind softmax for multiclass classification or linear for regression",
			train.Files[0].Path, name, train.DescribeLabels())
	case n < 2:
		return param.Errorf(param.Invalid, "%s: model.kind %s needs two classes, but all rows have the label %s: %s",
			train.Files[0].Path, name, train.Labels[0].Quoted(), singleClassHint(p.Job.Data.Train))
	}
	// The test data is rejected only if it has too many distinct labels to list.
	return checkTestLabels(train, test)
}

// missingLabelsHint says how rows of a format get labels.
func missingLabelsHint(rows job.Source) string {
	switch rows.Format {
	case "text":
		return "the text format has no labels; use jsonl or csv, with a column for the document and one for the label"
	case "vw":
		return "begin each line with its label"
	}
	return "set data.label.column"
}

// singleClassHint says what to do where all rows have one label.
func singleClassHint(rows job.Source) string {
	if job.HasLabelFile(rows.Format) && rows.Labels == "" {
		return "that is the default without a label file; set data.train.labels"
	}
	return "add rows of another class"
}

// maxWholeTransform bounds the size in bytes of the dictionaries of the jobs that send them in a single message. Each
// server of a warm start gets the names of all columns, and each checkpoint of a stream contains its transform.
const maxWholeTransform = 500_000_000

// checkTransform fails such a job before training if its dictionaries are too large.
func checkTransform(j *job.Job, train *plan.Manifest) error {
	size := len(train.Transform) + train.Lists.JSONBytes()
	// model.init names the earlier model of a warm start.
	if size <= maxWholeTransform || j.Model.Init == "" && !j.IsStream() {
		return nil
	}
	return param.Errorf(param.Invalid, "%s: the dictionaries take %d MB for %d columns, and for a warm start or a "+
		"stream the limit is %d MB: hash the features (data.hash.bits), or keep fewer of them "+
		"(data.features[].min_count, data.text.max_terms)",
		train.Files[0].Path, size/1e6, train.Columns, maxWholeTransform/1_000_000)
}
