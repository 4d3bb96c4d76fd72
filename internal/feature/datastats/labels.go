package datastats

import (
	"maps"
	"slices"
	"strconv"

	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/feature/screening"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/migrate"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/parse/coltype"
	"parley/internal/plan"
	"parley/internal/report/display"
)

// SpecFor is SpecOf for the rows that a job trains on, whose labels are kept exact.
func SpecFor(j *job.Job) fitting.Spec {
	s := SpecOf(&j.Data)
	s.Target = targetOf(j)
	s.Inference = j.Model.Inference
	s.Trees = j.Model.About().OrderOnly
	s.FitsTrainingRows = !j.Run.FitsHeldOutRows()
	s.Decomposition = fitting.DecompositionOf(j)
	s.IsSample = j.Candidate
	s.Binary = j.NeedsTwoClasses()
	if s.Module = moduleOf(j); s.Module != nil {
		s.Target = fitting.NoTarget
	}
	return s
}

func targetOf(j *job.Job) fitting.LabelUse {
	switch labels := j.Model.RowLoss().Labels; {
	case j.Run.RoundsLabels() || labels == objective.Ignored:
		return fitting.NoTarget
	case j.AutoLoss == job.AnyLoss:
		return fitting.ForAny
	case j.Model.ClassWeight != "":
		return fitting.ForClasses
	case labels == objective.Counts, labels == objective.Numbers && !j.Model.RowLoss().ShiftInvariant():
		return fitting.ForCounts
	case labels == objective.Numbers:
		return fitting.ForNumbers
	}
	return fitting.ForClasses
}

// recode updates the labels in a manifest to match the Transform's label coding: as class codes, or relative to an
// offset.
func (f *Collector) recode(m *plan.Manifest, codes bool, offset float64) {
	m.LabelCodes, m.LabelOffset = codes, offset
	switch {
	case codes:
		labels, more := f.total().AllRows().Labels().Codes()
		m.Labels = labels
		m.MoreLabels = more
		m.Least = nil
	case offset != 0 && m.Least != nil: // the label counts are of values rounded without the offset: drop them
		m.Labels, m.MoreLabels = nil, true
		m.Least.Value = float32(float64(m.Least.Value) - offset)
	}
}

// nameLabels gives the classes of test data the values that they have in the training data, and
// feature.UnseenClass to those that it lacks. It merges the spellings of a class. given is data.label, or nil.
func nameLabels(m, like *plan.Manifest, given *job.Label) error {
	values := map[string]float32{}
	for _, l := range like.Labels {
		if l.Name != "" {
			values[l.Name] = l.Value
		}
	}
	classes := coltype.NewSpellings(slices.Collect(maps.Keys(values)))
	classes.KeepsCase = given != nil && given.Case == coltype.KeepCase
	if !migrate.Options(like.Rules).ExactLabels {
		m.Labels = mergeSpellings(m.Labels, classes)
	}
	for i := range m.Labels {
		l := &m.Labels[i]
		switch value, known := values[l.Name]; {
		case like.MoreLabels || l.Name == "" && len(values) == 0:
		case l.Name == "" && m.Classes != nil: // a file of labels, whose other names were not kept
			l.Name = "(other)"
		case known:
			l.Value = value
		case len(values) == 0:
			return param.Errorf(param.Invalid, "%s: label %q is a string, but the training labels are numbers: correct the labels",
				locationIn(m)(l.File, l.Line), l.Name)
		default:
			l.Name, l.Value = l.Text(), feature.UnseenClass
		}
	}
	return nil
}

// mergeSpellings gives labels the names of their classes, and adds up those of one class.
func mergeSpellings(labels []plan.Label, classes *coltype.Spellings) (merged []plan.Label) {
	at := map[string]int{}
	for _, l := range labels {
		if l.Name != "" {
			l.Name, _ = classes.Find(l.Name)
		}
		if i, seen := at[l.Name]; seen && l.Name != "" {
			merged[i].Rows += l.Rows
			continue
		}
		at[l.Name] = len(merged)
		merged = append(merged, l)
	}
	return merged
}

// UnmatchedKeys returns the warning about keys of data.label.map that no row of a dataset has.
func UnmatchedKeys(path string, keys []string) []param.Warning {
	if len(keys) == 0 {
		return nil
	}
	return []param.Warning{param.Warningf("label_map_unmatched", "%s: no row has the label %s of data.label.map: its keys must match the labels of this dataset exactly", path, someOf(keys))}
}

// someOf quotes the first of some labels.
func someOf(labels []string) string { return display.Abbreviate(buffer.Map(labels, strconv.Quote), 5) }

// guessTask sets IntegerClasses of the manifest of training data, and warns if the other task is plausible too.
func (f *Collector) guessTask(m *plan.Manifest, t *feature.Transform) {
	isOther := func(l plan.Label) bool { return l.Name != "" || l.Value != float32(int64(l.Value)) }
	if len(m.Labels) <= 2 || slices.ContainsFunc(m.Labels, isOther) {
		return
	}
	classes, doubt, ok := f.total().HasClasses(m.Labels, t)
	if ok {
		m.IntegerClasses = &classes
	}
	if doubt == screening.RealDoubt {
		m.Warnings = append(m.Warnings, param.Warningf("uncertain_task", "the integers of the label %s may be codes "+
			"or quantities: set model.loss to softmax or to mse", f.plan.LabelColumn()))
	}
}
