package datastats

import (
	"maps"
	"path"
	"slices"
	"strings"

	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// WithoutAbsentIgnored returns a spec that no longer ignores what is not among some columns. Test data is read with it,
// since it need not have the columns that the job ignores. In training data such a name is probably misspelled.
func WithoutAbsentIgnored(s fitting.Spec, columns []string) fitting.Spec {
	index := table.NewIndex(columns)
	isAbsent := func(name string) bool {
		if index.Has(name) || index.Elements(name) != nil {
			return false
		}
		return !strings.ContainsAny(name, "*?[") || !slices.ContainsFunc(columns, func(column string) bool {
			matches, err := path.Match(strings.ReplaceAll(name, "/", "\x00"), strings.ReplaceAll(column, "/", "\x00"))
			return matches || err != nil // as in package feature, a slash is an ordinary character
		})
	}
	var features []job.Feature
	for _, f := range s.Features {
		if f.Ignore == "" || !slices.ContainsFunc(f.Columns(), isAbsent) {
			features = append(features, f)
			continue
		}
		for _, name := range f.Columns() {
			if !isAbsent(name) {
				features = append(features, f.Of(name))
			}
		}
	}
	s.Features, s.Read = features, maps.Clone(s.Read)
	maps.DeleteFunc(s.Read, func(name string, r cell.Reading) bool { return r == cell.AsIgnored && isAbsent(name) })
	return s
}
