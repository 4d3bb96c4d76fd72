package artifact

import "parley/internal/job/kind"

// DecisionThreshold returns the value above which a binary classifier's prediction stands for the positive
// class. It is a probability, or a margin for hinge. Without model.threshold it is 0.5, or 0 for hinge.
func (m *Model) DecisionThreshold() float64 {
	switch {
	case m.Threshold != nil:
		return *m.Threshold
	case kind.Of(m.Kind).Loss("").Margins:
		return 0
	}
	return 0.5
}
