package feature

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
	for i := range f.features {
		f.features[i].merge(&g.features[i], f.binding.Features[i].Parts, f.binding.withBins(i))
	}
	parallel.Do(len(f.auto), int(g.rows), func(i int) { f.auto[i].merge(&g.auto[i]) })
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

// mergeTotals adds the statistics of the rows, labels and columns of g, but not those of its features. g stays as it is.
func (f *Fit) mergeTotals(g *Fit) {
	f.all, f.classes = nil, nil
	f.rows += g.rows
	f.nonzeros += g.nonzeros
	f.largestColumn = max(f.largestColumn, g.largestColumn)
	f.weightless += g.weightless
	for code, n := range g.bad {
		f.bad[code] += n
	}
	f.labels.merge(&g.labels)
	f.exact.merge(&g.exact)
	if f.cases != nil {
		f.cases.Merge(g.cases.LabelSample)
	}
	f.largestValue.merge(&g.largestValue)
	for i := range f.profiles {
		f.profiles[i].Merge(&g.profiles[i])
	}
	for i := range f.columns {
		f.columns[i].merge(&g.columns[i])
	}
	for i := range f.module.inputs {
		f.module.inputs[i].merge(&g.module.inputs[i])
	}
	f.unique.merge(&g.unique)
}

func (e *eventStats) merge(d *eventStats) {
	e.users.merge(&d.users)
	e.items.merge(&d.items)
}

func (c *columnStats) merge(d *columnStats) {
	c.missing += d.missing
	c.numbers += d.numbers
	c.unreadable += d.unreadable
	c.markers.merge(d.markers)
	c.least, c.most = min(c.least, d.least), max(c.most, d.most)
	c.total.Merge(&d.total)
	c.times.merge(&d.times)
}

func (f *featureStats) merge(g *featureStats, parts []categorySource, bins bool) {
	f.moments.Merge(&g.moments)
	f.quantiles.Merge(&g.quantiles)
	if g.coarse != f.coarse {
		f.coarsen(parts)
		g.coarsen(parts)
	}
	f.dictionary.merge(&g.dictionary)
	if bins && !f.coarse && len(f.dictionary.byID) > maxFine {
		f.coarsen(parts)
	}
}
