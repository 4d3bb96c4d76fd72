package explain

import (
	"cmp"
	"strings"

	"parley/internal/artifact"
	"parley/internal/diagnostics/drift"
	"parley/internal/feature"
	"parley/internal/param"
)

// Baseline returns the histograms of a model's training data, which may have no columns.
func Baseline(m *artifact.Model) (*drift.Baseline, error) {
	text, err := m.Read(artifact.BaselineFile)
	if err != nil {
		return nil, err
	}
	b, err := drift.Decode(text)
	if err != nil {
		return nil, param.Errorf(param.Corrupt, "%s: %w", artifact.BaselineFile, err)
	}
	return b, nil
}

// nameHashed names the weights of a hashed model. Each gets the names of up to three known features that hash to its
// column.
func nameHashed(m *artifact.Model, t *feature.Transform, weights map[int64][]*Weight) error {
	baseline, err := Baseline(m)
	if err != nil {
		return err
	}
	plain, columns := t.Unhashed(baseline.Categories(), func(column uint32) bool { return weights[int64(column)] != nil })
	const mostNames = 3
	names := map[int64][]string{}
	if offset := t.CellRules().Offset; offset != "" {
		names[m.Columns-1] = []string{offset + " (offset)"}
	}
	for i, name := range plain.Layout().Names() {
		if column := int64(columns[i]); len(names[column]) < mostNames {
			names[column] = append(names[column], name)
		}
	}
	for column, same := range weights {
		for _, w := range same {
			w.Feature = cmp.Or(strings.Join(names[column], " or "), w.Feature)
		}
	}
	return nil
}
