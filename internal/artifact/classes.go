package artifact

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/param"
)

// ClassNames returns the values in the data that a model's classes stand for, if data.label.map or data.label.above has
// turned them into numbers. It is nil if the classes are the data's own values. label may be nil.
func ClassNames(label *job.Label, classes []string) []string {
	if label == nil {
		return nil
	}
	if label.Above != nil && len(classes) == 2 {
		column := cmp.Or(label.Column, "label")
		return []string{fmt.Sprintf("%s <= %v", column, *label.Above), fmt.Sprintf("%s > %v", column, *label.Above)}
	}
	values := map[string][]string{}
	for _, value := range slices.Sorted(maps.Keys(label.Map)) {
		class := param.FormatLabel(float32(label.Map[value]))
		if value == "*" {
			value = "(other)"
		}
		values[class] = append(values[class], value)
	}
	names := slices.Clone(classes)
	for i, class := range classes {
		if values[class] != nil {
			names[i] = strings.Join(values[class], " or ")
		}
	}
	if slices.Equal(names, classes) {
		return nil
	}
	return names
}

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
