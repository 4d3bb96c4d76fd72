package metric

// This file has the metrics of the outputs of a user's own model that predict labels (model.targets). They are named
// OUTPUT.METRIC, and with a single target also METRIC.

import (
	"maps"
	"slices"
	"strings"
)

// TargetNames returns the names of a metric of an output, in a model with so many targets.
func TargetNames(output, metric string, targets int) []string {
	if targets == 1 {
		return []string{metric, output + "." + metric}
	}
	return []string{output + "." + metric}
}

// AddOfTarget adds values by metric to dst, under their TargetNames.
func AddOfTarget[T any](dst, values map[string]T, output string, targets int) {
	for metric, x := range values {
		for _, name := range TargetNames(output, metric, targets) {
			dst[name] = x
		}
	}
}

// CutTarget splits the name of a metric. output is "" unless the name has one.
func CutTarget(name string) (output, metric string) {
	dot := strings.LastIndexByte(name, '.')
	return name[:max(0, dot)], name[dot+1:]
}

// Target returns the summary of an output, which it adds if s has none yet.
func (s *Summary) Target(output string) *Summary {
	if s.Targets == nil {
		s.Targets = map[string]*Summary{}
	}
	if s.Targets[output] == nil {
		s.Targets[output] = &Summary{Bits: s.Bits}
	}
	return s.Targets[output]
}

func (s *Summary) mergeTargets(o *Summary) error {
	for _, output := range slices.Sorted(maps.Keys(o.Targets)) {
		if err := s.Target(output).Merge(o.Targets[output]); err != nil {
			return err
		}
	}
	return nil
}
