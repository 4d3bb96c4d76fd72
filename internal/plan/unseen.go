package plan

import (
	"slices"

	"parley/internal/kind"
)

// UnseenClasses returns the labels of test data that are none of the model's classes. It is nil
// without test data, and for models without classes.
func (p *Plan) UnseenClasses(test *Manifest) (unseen []Label) {
	if labels := p.Job.Model.RowLoss().Labels; test == nil || labels != kind.TwoClasses && labels != kind.Classes {
		return nil
	}
	classes := p.Train.LabelValues()
	for _, l := range test.Labels {
		if _, known := slices.BinarySearch(classes, l.Value); !known {
			unseen = append(unseen, l)
		}
	}
	return unseen
}
