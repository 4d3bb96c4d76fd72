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

// AbsentClasses returns the numbers of the classes that a warm start keeps of the earlier model, and
// that no row has.
func (m *Manifest) AbsentClasses() (absent []int) {
	for k, l := range m.Labels {
		if m.Earlier != nil && l.Rows == 0 {
			absent = append(absent, k)
		}
	}
	return absent
}
