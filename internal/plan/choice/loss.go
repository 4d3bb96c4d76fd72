package choice

import (
	"fmt"
	"slices"

	"parley/internal/job"
	"parley/internal/numeric/objective"
	"parley/internal/plan"
)

// Loss sets the loss that suits the labels, in a job with AutoLoss. oneOutput says that the model cannot have classes.
func Loss(j *job.Job, train *plan.Manifest, oneOutput bool) Decision {
	labels, why := labelKind(train)
	oneOutput = oneOutput || j.Data.Offset != nil
	loss := "softmax"
	switch {
	case labels == objective.TwoClasses:
		loss = "logistic"
	case j.AutoLoss == job.ClassLoss:
		why = "model.class_weight or run.stop.metric says that the labels are classes"
	case labels == objective.Numbers:
		loss = "mse"
	case oneOutput && train.LabelNames() == nil && len(train.Labels) > 1:
		loss, why = "mse", "the labels are numbers, and the model has one output"
	}
	j.SetAutoLoss(loss)
	return Decide("model.loss", loss, why)
}

// labelKind tells whether the labels of a dataset are two classes, several classes or numbers, and
// why. Whole numbers can be either. The fit of a table has decided that by its features. Otherwise they are
// taken for class codes unless their frequencies look like those of a quantity.
func labelKind(train *plan.Manifest) (objective.LabelType, string) {
	const (
		fewClasses   = 32 // more classes than this must be numbered without gaps, and be about equally frequent
		rowsPerClass = 5
		evenCounts   = 3
		forNumbers   = "; set model.loss if they are classes"
	)
	labels, n := train.Labels, len(train.Labels)
	switch {
	case n == 2:
		return objective.TwoClasses, "the labels have two values"
	case train.LabelNames() != nil || train.MoreLabels && train.Least == nil:
		return objective.Classes, "the labels are strings"
	case n == 1: // the label check rejects such data later
		return objective.Classes, "all rows have the same label"
	case n == 0 || slices.ContainsFunc(labels, func(l plan.Label) bool { return l.Value != float32(int64(l.Value)) }):
		return objective.Numbers, "the labels are numbers"
	case train.IntegerClasses != nil && *train.IntegerClasses:
	case train.IntegerClasses != nil:
		return objective.Numbers, "the labels are integers that behave like a quantity" + forNumbers
	case n > 3 && !train.Counted && train.Rows < int64(rowsPerClass*n) || n > fewClasses && !(isNumbered(labels) && plan.Balanced(labels, evenCounts)):
		return objective.Numbers, fmt.Sprintf("the labels are %d distinct integers%s", n, forNumbers)
	case n > 4 && hasOnePeak(labels) && !plan.Balanced(labels, evenCounts):
		return objective.Numbers, "the labels are integers that are distributed like ratings or counts" + forNumbers
	}
	return objective.Classes, fmt.Sprintf("the labels are %d integers that look like class codes; set model.loss if they are a regression target", n)
}

// isNumbered reports whether whole labels count from 0 or 1 without gaps.
func isNumbered(labels []plan.Label) bool {
	first, last := labels[0].Value, labels[len(labels)-1].Value
	return (first == 0 || first == 1) && int(last-first) == len(labels)-1
}

// hasOnePeak reports whether the frequencies of labels fall on both sides of the most frequent one, up to
// sampling noise.
func hasOnePeak(labels []plan.Label) bool {
	peak := 0
	for i, l := range labels {
		if l.Rows > labels[peak].Rows {
			peak = i
		}
	}
	for i := 1; i < len(labels); i++ {
		inner, outer := labels[i-1].Rows, labels[i].Rows
		if i <= peak {
			inner, outer = outer, inner
		}
		if rise := float64(outer - inner); rise > 0 && rise*rise > 9*float64(outer+inner) {
			return false
		}
	}
	return true
}
