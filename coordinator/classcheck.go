package coordinator

// This file checks the classes of a classification job. checkData (datacheck.go) calls it before training, to reject
// labels that no classifier could learn. The warnings about classes without training rows go into the job's Result.
//
// A manifest describes a dataset. Its Labels are the distinct labels, each with its number of Rows, of which Held are
// held out from training or unused. If there are too many distinct labels to list, MoreLabels is set and Labels is
// empty. A plan's Keys is the number of parameters, and its Width the number for each column, which grows with the
// classes.

import (
	"parley/internal/job/kind"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
)

// regressionSetting returns the setting to suggest to a classification job whose labels look numeric. That is the
// first loss of its model kind that takes numbers as labels, or else another kind.
func regressionSetting(k *kind.Kind) string {
	for _, loss := range k.Losses {
		if k.Loss(loss).Labels == objective.Numbers {
			return "model.loss " + loss
		}
	}
	return "model.kind linear"
}

// checkClasses validates the labels and the size of a multiclass model.
func checkClasses(p *plan.Plan, test *plan.Manifest) error {
	train := p.Train
	name := p.Job.Model.Kind
	switch n := len(train.Labels); {
	case train.MoreLabels:
		return param.Errorf(param.Invalid, "%s: model.kind %s supports at most %d classes (%d if the labels are not "+
			"all integers), but the data has more distinct labels: use %s for regression",
			train.Files[0].Path, name, param.MaxLabels, param.FewLabels, regressionSetting(p.Job.Model.About()))
	case n < 2:
		return param.Errorf(param.Invalid, "%s: model.kind %s needs at least two classes, "+
			"but all rows have the label %s: %s",
			train.Files[0].Path, name, train.Labels[0].Quoted(), singleClassHint(p.Job.Data.Train))
	}
	if p.Keys > p.MaxKeys() {
		return param.Errorf(param.Invalid, "%s: model.kind %s would have %d parameters, for %d columns and %d "+
			"classes, but the limit is %d: use fewer columns (data.hash.bits, data.text.max_terms), "+
			"or fewer classes (data.label.map)",
			train.Files[0].Path, name, p.Keys, train.Columns, p.Width, p.MaxKeys())
	}
	return checkTestLabels(train, test)
}

// checkTestLabels rejects test data with too many distinct labels.
func checkTestLabels(train, test *plan.Manifest) error {
	if test != nil && test.MoreLabels {
		return param.Errorf(param.Invalid, "%s: the test data has more than %d distinct labels, "+
			"the training data %d: correct the labels",
			test.Files[0].Path, param.FewLabels, len(train.Labels))
	}
	return nil
}

// unseenClasses warns of classes that only the test data, or only the rows that are held out, have.
// holdout is the summary of those rows, or nil.
func (d *jobData) unseenClasses(holdout *metric.Summary) []param.Warning {
	// d.test is the manifest of the test data, or nil.
	if labels := d.plan.UnseenClasses(d.test); labels != nil {
		return unseenWarning("data.test", d.test, labels,
			"add rows of these classes to the training data, or correct their labels")
	}
	// Earlier is set in a warm start, whose model may have learned a class from other rows.
	if holdout == nil || d.train.Earlier != nil {
		return nil
	}
	var labels []plan.Label
	// ClassRows counts the evaluated holdout rows of each class. Held alone would not do, since it includes unused
	// rows, which are in no metric. If Held equals Rows, no row of the class is left for training.
	for k, rows := range holdout.ClassRows(len(d.train.Labels)) {
		if l := d.train.Labels[k]; rows > 0 && l.Held > 0 && l.Held == l.Rows {
			labels = append(labels, l)
		}
	}
	return unseenWarning("data.holdout", d.train, labels,
		"add more rows of these classes, or hold out other rows (data.fold)")
}

// unseenWarning returns the warning for some labels of the dataset m, or nil if there are none. key is the job's
// setting for these rows, and remedy the advice.
func unseenWarning(key string, m *plan.Manifest, labels []plan.Label, remedy string) []param.Warning {
	if labels == nil {
		return nil
	}
	rows := int64(0)
	for _, l := range labels {
		rows += l.Rows
	}
	listed := &plan.Manifest{Files: m.Files, Labels: labels}
	return []param.Warning{param.Warningf("unseen_classes", "%s: %d of %d rows count as errors in the metrics, "+
		"because no training row has their class. Unseen classes: %s: %s",
		key, rows, m.Rows, listed.DescribeLabels(), remedy)}
}
