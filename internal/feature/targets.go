package feature

import (
	"cmp"

	"parley/internal/job"
	"parley/internal/param"
)

// sparseLabelColumn is the column of a table that has the labels for a model of sparse rows, unless its job names one.
const sparseLabelColumn = "label"

// WithoutFeatures returns a transform of tables that reads only the label, the sample weight and the exposure, as t
// does.
//
// Sparse rows have no named columns, and t may be nil for them. Their labels are then read by the job's rule, which may
// be nil too. classes are the model's names of the labels, if it has any.
func (t *Transform) WithoutFeatures(label *job.Label, classes []string) *Transform {
	from := Config{Rules: Rules}
	if t != nil {
		from = t.def.Config
	}
	// A transform must have columns. Hashed ones exist without any features, and stay empty.
	only := Definition{Classes: classes, Config: Config{HashBits: 1,
		Rules: from.Rules, Scale: 1, Missing: from.Missing,
		Label: from.Label, Labels: from.Labels, LabelCodes: from.LabelCodes, LabelOffset: from.LabelOffset,
		Weight: from.Weight, WeightMap: from.WeightMap, Exposure: from.Exposure, Read: from.Read}}
	if from.Label != nil {
		only.Classes = t.def.Classes
	} else {
		label = cmp.Or(label, new(job.Label))
		only.Config.Label = &LabelRule{Column: cmp.Or(label.Column, sparseLabelColumn), Above: label.Above,
			Map: label.Map}
	}
	for _, rule := range from.Ranges {
		if c := rule.Column; c == from.LabelColumn() || c == from.Weight || c == from.Exposure {
			only.Config.Ranges = append(only.Config.Ranges, rule)
		}
	}
	return new(Transform).set(only, Layout{columns: param.HashedColumns(1)})
}
