package choice

import (
	"fmt"

	"parley/internal/job"
	"parley/internal/plan"
)

// Split returns the decision that reports which rows data.split has held out. f may be nil.
func Split(f *plan.Folds) []Decision {
	if f == nil {
		return nil
	}
	var why string
	switch share := 100 * float64(f.HoldoutRows) / float64(max(1, f.TrainRows+f.HoldoutRows+f.UnusedRows)); {
	case f.Held == nil:
		why = "no rows are held out without data.holdout, so it only divides the rows on which hyperparameters are chosen"
	case f.ByTime():
		why = fmt.Sprintf("%d rows (%.1f%%) from %s to %s are held out, and %d rows up to %s are trained on",
			f.HoldoutRows, share, f.HoldoutFrom, f.HoldoutTo, f.TrainRows, f.TrainTo)
	case f.By == "copies":
		why = fmt.Sprintf("%d rows (%.1f%%) are held out, and none of the %d training rows is a copy of one", f.HoldoutRows, share, f.TrainRows)
	default:
		why = fmt.Sprintf("%d rows (%.1f%%) are held out, and %d rows with other values are trained on", f.HoldoutRows, share, f.TrainRows)
	}
	if f.UnusedRows > 0 {
		why += fmt.Sprintf("; %d later rows are not used", f.UnusedRows)
	}
	if f.MissingRows > 0 && f.ByTime() {
		why += fmt.Sprintf("; %d rows without a value count as the earliest", f.MissingRows)
	} else if f.MissingRows > 0 {
		why += fmt.Sprintf("; %d rows without a value are one group", f.MissingRows)
	}
	if len(f.Cuts) == 0 {
		why += "; all training rows have the same value, so hyperparameters are validated on random ones"
	}
	return []Decision{{"data.split." + f.By, f.Column, why}}
}

// Counts returns the decision on whether the sample weights are counts of identical rows, if the data has decided that.
// If they are, the returned job sets data.weight.counts, so that the saved model records it.
func Counts(given *job.Job, train *plan.Manifest) (*job.Job, []Decision) {
	if train.WhyCounted == "" {
		return given, nil
	}
	j := *given
	if train.Counted {
		j.Data.Weight = &job.Weight{Column: j.Data.Weight.Column, Counts: new(true)}
	}
	return &j, []Decision{{"data.weight.counts", train.Counted, train.WhyCounted}}
}
