package feature

import "parley/internal/param"

// Merge adds the statistics of g, which must have an equal Plan and must not be used afterwards.
func (f *Fit) Merge(g *Fit) error {
	if f.plan != g.plan && f.plan.fingerprint() != g.plan.fingerprint() {
		return param.Errorf(param.Invalid, "the feature statistics belong to different plans: the data and the job must be the same on all nodes")
	}
	f.rows, f.nonzeros, f.largest = f.rows+g.rows, f.nonzeros+g.nonzeros, max(f.largest, g.largest)
	f.weightless += g.weightless
	for code, n := range g.bad {
		f.bad[code] += n
	}
	f.labels.merge(&g.labels)
	f.exact.merge(&g.exact)
	f.farthest.merge(&g.farthest)
	for i := range f.features {
		f.features[i].merge(&g.features[i], f.binding.Features[i].Parts, f.binding.withBins(i))
	}
	for i := range f.auto {
		f.auto[i].merge(&g.auto[i])
	}
	for i := range f.profiles {
		f.profiles[i].merge(&g.profiles[i])
	}
	for i := range f.columns {
		f.columns[i].merge(&g.columns[i])
	}
	f.unique.merge(&g.unique)
	if f.terms != nil {
		return f.terms.Merge(g.terms)
	}
	return nil
}

// merge adds the values of n.
func (m *momentStats) merge(n *momentStats) {
	m.present, m.missing = m.present+n.present, m.missing+n.missing
	m.total.merge(&n.total)
	m.squares.merge(&n.squares)
	m.extremes.merge(&n.extremes)
}

func (c *columnStats) merge(d *columnStats) {
	c.missing, c.numbers = c.missing+d.missing, c.numbers+d.numbers
	c.least, c.most = min(c.least, d.least), max(c.most, d.most)
	c.total.merge(&d.total)
	c.times.merge(&d.times)
}

func (f *featureStats) merge(g *featureStats, parts []categorySource, bins bool) {
	f.moments.merge(&g.moments)
	f.quantiles.merge(&g.quantiles)
	if g.coarse != f.coarse {
		f.coarsen(parts)
		g.coarsen(parts)
	}
	f.dictionary.merge(&g.dictionary)
	if bins && !f.coarse && len(f.dictionary.counts) > maxFine {
		f.coarsen(parts)
	}
}
