package selfcheck

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/internal/diagnostics/leakage"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/parse/coltype"
	"parley/internal/plan/scaling"
)

// maxNamed bounds the features that a warning names.
const maxNamed = 5

// Features says what the columns of a sample are.
type Features interface {
	FeatureName(column uint32) string
	IsTime(column uint32) bool
	// TextColumns returns the names of the text columns, and a function that gives the index of the one whose term a
	// column is, or -1.
	TextColumns() (names []string, of func(column uint32) int)
}

// OfSample returns the statistics of a sample of the training rows, as scaling.Measure does, and the warnings
// that the sample calls for.
func OfSample(sample *scaling.Sample, labels objective.LabelType, features Features) (stats *scaling.Statistics, all []param.Warning) {
	if stats = scaling.Measure(sample); stats == nil {
		return nil, nil
	}
	if len(stats.Imprecise) > 0 {
		all = append(all, param.Warningf("feature_precision", "the values of %s vary too little for their size: 32-bit floats have 7 digits, so differences are lost; subtract a constant from them",
			listed(stats.Imprecise, features)))
	}
	if o := stats.Offset; o != nil && o.Resolution > 0.01*offsetUnit(stats) {
		all = append(all, param.Warningf("feature_precision", "the values of data.offset are too large for 32-bit floats, which resolve only differences of %.2g there; subtract a constant from them", o.Resolution))
	}
	return stats, append(all, leakageWarnings(sample, labels, features)...)
}

// leakageWarnings warns of features that alone predict the label, and of texts that only some labels have.
func leakageWarnings(sample *scaling.Sample, labels objective.LabelType, features Features) []param.Warning {
	leaks := leakage.Features(sample, labels)
	if !labels.AreClasses() { // a numeric label often follows a trend or a season, which is no leak
		leaks = slices.DeleteFunc(leaks, features.IsTime)
	}
	subject, advice := listed(leaks, features), ""
	if slices.ContainsFunc(leaks, func(c uint32) bool { return hasManyCategories(sample, c) && !features.IsTime(c) }) {
		advice = "; if it identifies customers or the like with several rows each, validate on new ones with data.split.group"
	}
	texts, textOf := features.TextColumns()
	for i, name := range texts {
		if subject == "" && leakage.ByPresence(sample, labels, func(c uint32) bool { return textOf(c) == i }) {
			subject = "whether column " + name + " is empty"
		}
	}
	if subject == "" {
		return nil
	}
	return []param.Warning{param.Warningf("leakage", "%s alone predicts the label almost perfectly, which suggests leakage: "+
		"leave it out if it is not known at prediction time%s", subject, advice)}
}

// hasManyCategories reports whether a column belongs to a categorical feature that may be an id.
func hasManyCategories(sample *scaling.Sample, column uint32) bool {
	return slices.ContainsFunc(sample.Categories, func(s scaling.ColumnSpan) bool {
		return s.First <= column && column < s.End && s.End-s.First >= coltype.MinValues
	})
}

// SampleBytes estimates the memory that OfSample takes beside the sample's Used and Places. The search for leaks counts the
// values of each column, and has two copies of those whose columns repeat.
func SampleBytes(sample *scaling.Sample) int64 {
	used := len(sample.Used())
	return sample.MeasureBytes() + 4*int64(used) + 16*int64(len(sample.Rows.Columns)-used)
}

// offsetUnit returns the scale against which differences in data.offset are judged: the label's standard deviation if
// the offset is subtracted from the label, and otherwise 1, since it is added to the margin.
func offsetUnit(s *scaling.Statistics) float64 {
	if s.Offset.InLabel {
		return cmp.Or(s.LabelDeviation, math.Inf(1))
	}
	return 1
}

func listed(columns []uint32, features Features) string {
	names := buffer.Map(columns[:min(len(columns), maxNamed)], features.FeatureName)
	if names = slices.Compact(names); len(columns) > maxNamed {
		names = append(names, fmt.Sprintf("%d more", len(columns)-maxNamed))
	}
	return strings.Join(names, ", ")
}
