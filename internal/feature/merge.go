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
	f.rows += g.rows
	f.nonzeros += g.nonzeros
	f.largestColumn = max(f.largestColumn, g.largestColumn)
	f.weightless += g.weightless
	for code, n := range g.bad {
		f.bad[code] += n
	}
	f.labels.merge(&g.labels)
	f.exact.merge(&g.exact)
	f.largestValue.merge(&g.largestValue)
	for i := range f.features {
		f.features[i].merge(&g.features[i], f.binding.Features[i].Parts, f.binding.withBins(i))
	}
	parallel.Do(len(f.auto), int(g.rows), func(i int) { f.auto[i].merge(&g.auto[i]) })
	for i := range f.profiles {
		f.profiles[i].Merge(&g.profiles[i])
	}
	for i := range f.columns {
		f.columns[i].merge(&g.columns[i])
	}
	f.unique.merge(&g.unique)
	if f.events != nil {
		f.events.users.merge(&g.events.users)
		f.events.items.merge(&g.events.items)
	}
	if f.terms != nil {
		return f.terms.Merge(g.terms)
	}
	return nil
}

func (c *columnStats) merge(d *columnStats) {
	c.missing += d.missing
	c.numbers += d.numbers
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
	if bins && !f.coarse && len(f.dictionary.counts) > maxFine {
		f.coarsen(parts)
	}
}

// Union returns a new Fit of the rows of f and g, which stay as they are.
func (f *Fit) Union(g *Fit) (*Fit, error) {
	all := f.plan.NewFit()
	all.settled = f.settled
	for _, part := range []*Fit{f, g} {
		encoded, err := part.MarshalBinary()
		if err != nil {
			return nil, err
		}
		if part, err = f.plan.DecodeFit(encoded); err != nil {
			return nil, err
		}
		if err := all.Merge(part); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// UseLabelsOf makes Finish take the classes and the ids of events from a Fit of more rows, so that held-out rows have them too.
func (f *Fit) UseLabelsOf(all *Fit) { f.labels, f.exact, f.events = all.labels, all.exact, all.events }
