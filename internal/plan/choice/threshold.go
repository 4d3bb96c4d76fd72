package choice

import (
	"fmt"

	"parley/internal/job"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
)

// Threshold is the decision threshold of a trained model, and what there is to say about it.
type Threshold struct {
	Value     *float64 // nil without model.threshold
	Decisions []Decision
	// Err says that no threshold does what the job asks for.
	Err error
}

// ApplyThreshold determines the decision threshold that model.threshold asks for from a model's evaluation. It updates
// the summaries, so that their counts of predicted classes are those of the saved model, with that threshold and the
// correction for data.negative_rate.
func ApplyThreshold(j *job.Job, sums map[plan.Set]*metric.Summary) (t Threshold) {
	for set, s := range sums {
		if set != plan.SetTest && j.Data.Downsampled() { // the test data was evaluated with the correction
			s.NegativeRate = j.Data.NegativeRate
		}
	}
	at := 0.5
	switch want := j.Model.Threshold; {
	case want == nil && !j.Data.Downsampled():
		return t
	case want == nil:
	case want.Value != nil:
		at, t.Value = *want.Value, want.Value
	default:
		if j.Refitted != nil {
			t.Value = j.Refitted.Threshold
		} else {
			t = chooseThreshold(want, sums)
		}
		if t.Value == nil {
			return t
		}
		at = *t.Value
	}
	for _, s := range sums {
		s.Decide(at)
	}
	return t
}

// chooseThreshold chooses on the rows that were not trained on, unless none of them is positive.
func chooseThreshold(want *job.Threshold, sums map[plan.Set]*metric.Summary) (t Threshold) {
	goal, better := goalOf(want)
	for _, set := range []plan.Set{plan.SetHoldout, plan.SetTest, plan.SetTrain} {
		if sums[set] == nil {
			continue
		}
		cut, ok := sums[set].BestCut(better)
		if !ok {
			continue
		}
		rows := map[plan.Set]string{plan.SetHoldout: "holdout rows", plan.SetTest: "test rows", plan.SetTrain: "training rows"}[set]
		found := fmt.Sprintf("precision %.4f, recall %.4f, f1 %.4f", cut.Precision, cut.Recall, cut.F1())
		why := fmt.Sprintf("%s on the %s (%s)", goal, rows, found)
		if cut.Precision < want.Precision {
			t.Err = param.Errorf(param.Invalid, "model.threshold.precision: no threshold reaches %g on the %s, where the "+
				"closest one has %s: lower it, or improve the model", want.Precision, rows, found)
			return t
		}
		if set == plan.SetTrain {
			why += "; new rows may do worse: choose it on held-out rows with data.holdout"
		}
		t.Value, t.Decisions = &cut.Threshold, []Decision{{"model.threshold", cut.Threshold, why}}
		return t
	}
	t.Err = param.Errorf(param.Invalid, "model.threshold: none can be chosen without positive rows: add some, or set it "+
		"to a number")
	return t
}

// goalOf returns what a threshold is chosen for, and the order of thresholds by that.
func goalOf(want *job.Threshold) (goal string, better func(a, b metric.Cut) bool) {
	switch {
	case want.Precision > 0:
		return fmt.Sprintf("it has the highest recall with a precision of at least %g", want.Precision), func(a, b metric.Cut) bool {
			if min(a.Precision, b.Precision) >= want.Precision || a.Precision == b.Precision {
				return a.Recall > b.Recall
			}
			return a.Precision > b.Precision
		}
	case want.Recall > 0:
		return fmt.Sprintf("it is the highest with a recall of at least %g", want.Recall), func(_, b metric.Cut) bool { return b.Recall < want.Recall }
	}
	return "it has the highest f1", func(a, b metric.Cut) bool { return a.F1() > b.F1() }
}
