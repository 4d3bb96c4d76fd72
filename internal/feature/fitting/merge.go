package fitting

import (
	"parley/internal/linalg/parallel"
	"parley/internal/param"
)

// Merge adds the statistics of g, which must have an equal Plan and must not be used afterwards.
func (f *Fit) Merge(g *Fit) error {
	if f.plan != g.plan && f.plan.fingerprint() != g.plan.fingerprint() {
		return param.Errorf(param.Invalid, "the feature statistics belong to different plans: the data and the job must be the same on all nodes")
	}
	f.mergeTotals(g)
	f.features.merge(&g.features, g.rows)
	parallel.Do(len(f.module.ids), int(g.rows), func(i int) { f.module.ids[i].merge(&g.module.ids[i]) })
	if f.events != nil {
		f.events.merge(g.events)
	}
	if f.terms != nil {
		if err := f.terms.Merge(g.terms); err != nil {
			return err
		}
	}
	if f.held != nil {
		return f.held.Merge(g.held)
	}
	return nil
}

// mergeTotals adds the statistics of the rows, labels and columns of g, but not those of its features. g stays as it
// is.
func (f *Fit) mergeTotals(g *Fit) {
	f.all, f.types = nil, nil
	f.rows += g.rows
	f.nonzeros += g.nonzeros
	f.largestColumn = max(f.largestColumn, g.largestColumn)
	f.weightless += g.weightless
	for code, n := range g.bad {
		f.bad[code] += n
	}
	f.labels.merge(&g.labels)
	f.largestValue.merge(&g.largestValue)
	f.columns.merge(&g.columns)
	for i := range f.module.inputs {
		f.module.inputs[i].merge(&g.module.inputs[i])
	}
}

func (e *eventStats) merge(d *eventStats) {
	e.users.merge(&d.users)
	e.items.merge(&d.items)
}
