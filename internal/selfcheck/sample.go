package selfcheck

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/internal/leakage"
	"parley/internal/objective"
	"parley/internal/param"
	"parley/internal/scaling"
)

// maxNamed bounds the features that a warning names.
const maxNamed = 5

// Features says what the columns of a sample are.
type Features interface {
	FeatureName(column uint32) string
	IsTime(column uint32) bool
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
	if leaks := slices.DeleteFunc(leakage.Features(sample, labels), features.IsTime); len(leaks) > 0 { // times are known beforehand
		all = append(all, param.Warningf("leakage", "%s alone predicts the label almost perfectly, which suggests leakage: leave it out if it is not known at prediction time", listed(leaks, features)))
	}
	return stats, all
}

// SampleBytes estimates the memory that OfSample takes beside the sample's Used and Places. The search for leaks counts the
// values of each column, and has two copies of those whose columns repeat.
func SampleBytes(sample *scaling.Sample) int64 {
	used := len(sample.Used())
	return sample.MeasureBytes() + 4*int64(used) + 16*int64(len(sample.Rows.Columns)-used)
}

// offsetUnit returns the size of the differences in an offset that matter.
func offsetUnit(s *scaling.Statistics) float64 {
	if s.Offset.InLabel {
		return cmp.Or(s.LabelDeviation, math.Inf(1))
	}
	return 1
}

func listed(columns []uint32, features Features) string {
	var names []string
	for _, c := range columns[:min(len(columns), maxNamed)] {
		names = append(names, features.FeatureName(c))
	}
	if names = slices.Compact(names); len(columns) > maxNamed {
		names = append(names, fmt.Sprintf("%d more", len(columns)-maxNamed))
	}
	return strings.Join(names, ", ")
}
