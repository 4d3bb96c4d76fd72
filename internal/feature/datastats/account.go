package datastats

import (
	"encoding/json"
	"slices"

	"parley/internal/feature"
	"parley/internal/param"
	"parley/internal/parse/coltype"
	"parley/internal/plan"
)

// account gives the final manifest a decision about each column that t does not use, and the
// warnings about categories.
func (f *Collector) account(m *plan.Manifest, t *feature.Transform) (err error) {
	f.made = t
	m.Warnings = slices.Concat(m.Warnings, f.total().Dropped(), t.Reused(), f.total().CategoryWarnings(t))
	if f.spec.Holdout > 0 {
		m.Warnings = append(m.Warnings, f.total().UnseenIn(t, nil)...)
	}
	m.Decisions, err = encode(f.plan.Account(t, append(f.total().Revised(t), f.aside...), m.Names, m.Kinds, m.Rows))
	return err
}

// DecisionsOf decodes the decisions of a manifest.
func DecisionsOf(texts []json.RawMessage) (all []coltype.Decision) {
	for _, text := range texts {
		var d coltype.Decision
		if json.Unmarshal(text, &d) == nil {
			all = append(all, d)
		}
	}
	return all
}

// UnseenIn warns of categories that the test data has and the training data lacks. f is of the
// training data, and Train has succeeded.
func (f *Collector) UnseenIn(test *Collector) []param.Warning {
	if f.made == nil {
		return nil
	}
	return f.total().UnseenIn(f.made, test.total())
}
