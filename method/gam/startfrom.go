package gam

import (
	"context"
	"fmt"
	"slices"

	"parley/internal/artifact"
	"parley/internal/artifact/warmstart"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/numeric/basis"
	"parley/internal/plan"
	"parley/internal/plan/choice"
)

// With model.start_from, a job chooses its knots and categories from its own sample, as always. It takes only what
// validation has chosen for the earlier model: the pairs, and the penalty of each part. One fit to the sample then
// replaces the many of a search.

// Offer implements warmstart.Offerer.
func (Hooks) Offer(earlier *warmstart.EarlierJob, j *job.Job) warmstart.Offer {
	o := warmstart.Offer{Parameters: job.InSearch, InModel: true}
	if !earlier.Model.Basis.HasPenalties() {
		o = warmstart.LinearOffer(earlier, j)
		o.Searched.Linear = true
	}
	o.Same("model.interactions", earlier.Model.Interactions, j.Model.Interactions)
	o.Same("model.l2", earlier.Model.RawPenalty, j.Model.RawPenalty)
	o.SameIfGiven("model.l2", earlier.Model.L2, j.Model.L2)
	return o
}

// previous is the additive model at model.start_from.
type previous struct {
	*feature.AdditiveModel
	artifact.ColumnMap
	// firsts maps the first column of each feature to that of the earlier model. It is nil for sparse rows.
	firsts     map[uint32]uint32
	labelShift float64 // what must be added to its bias for the job's labels
}

// repeatSearch is Search for a job that takes the result of an earlier one.
func repeatSearch(ctx context.Context, s *Sample, drawn *choice.Sample,
	searched *job.Searched) (*plan.AdditiveSearch, error) {
	if s.exceededLimit() != "" {
		return Search(ctx, s)
	}
	p := s.problem()
	if p == nil {
		return Search(ctx, s)
	}
	source := choice.Reuse("", nil, searched).Why
	if searched.Linear {
		return &plan.AdditiveSearch{Basis: p.newFit(0).linearBasis(), Summary: "the model is linear, " + source}, nil
	}
	e, err := openPrevious(drawn)
	if err != nil {
		return nil, fmt.Errorf("model.start_from: %w", err)
	}
	f := p.newFit(0)
	c := &search{ctx: ctx, plan: s.Plan, fits: []*fit{f}, scratches: []*scratch{f.scratch}, nullLoss: f.meanLoss()}
	c.refit(e)
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	found := c.result()
	found.Summary = fmt.Sprintf("%d curves and %d pairs, with penalties %s", len(f.lines), len(f.pairs()), source)
	// The fit to the sample is the better start if that has all rows. A forecast builds on the weights of that fit.
	if s.Plan.Reuse().MayStartAtEarlier() && int64(s.Rows.Rows()) < s.Plan.TrainRows && len(p.times) == 0 {
		e.startAt(found, f, s.Plan.Job)
	}
	return found, nil
}

// linearBasis returns a basis without terms. It keeps the categorical axes, whose shares describe the data.
func (f *fit) linearBasis() *basis.Basis {
	b, _ := f.basisWith(nil)
	return &basis.Basis{Columns: b.Columns, Axes: b.Axes}
}

// openPrevious reads the model at model.start_from, and matches its columns with those of a sample.
func openPrevious(s *choice.Sample) (*previous, error) {
	dir, end, err := s.StartDir()
	if err != nil {
		return nil, err
	}
	defer end()
	m, err := warmstart.OpenPinned(dir, s.Job.Model.StartFrom, s.Job.StartingPoint.SHA256())
	if err != nil {
		return nil, err
	}
	was, err := warmstart.ColumnsOf(m)
	if err != nil {
		return nil, err
	}
	e := &previous{labelShift: m.LabelOffset - s.Train.LabelOffset - float64(plan.Correction(s.Job))}
	if e.AdditiveModel, err = m.AdditiveParameters(); err != nil {
		return nil, err
	}
	e.ColumnMap = warmstart.MatchColumns(was, warmstart.ColumnsOfData(s.Train, s.Transform))
	if e.Sources == nil { // feature ids
		e.Sources = make([]int32, s.Train.Columns)
		for column := range e.Sources {
			e.Sources[column] = m.ColumnOfID(int64(column), s.Train.ZeroBased)
		}
	}
	earlier := was.Transform.Layout().Spans()
	for _, span := range s.Transform.Layout().Spans() {
		if i := slices.IndexFunc(earlier, func(x feature.Span) bool { return x.Name == span.Name }); i >= 0 {
			if e.firsts == nil {
				e.firsts = map[uint32]uint32{}
			}
			e.firsts[span.First] = earlier[i].First
		}
	}
	return e, nil
}

// firstOf returns the first column that a feature has in the earlier model, given its present one, or -1.
func (e *previous) firstOf(first uint32) int64 {
	if e.firsts == nil {
		return int64(e.Sources[first])
	}
	if was, ok := e.firsts[first]; ok {
		return int64(was)
	}
	return -1
}

// termOf returns the index of the earlier curve or pair of the same features as some axes of b, or -1.
func (e *previous) termOf(b *basis.Basis, axes ...int) int {
	return slices.IndexFunc(e.Basis.Terms, func(t basis.Term) bool {
		if len(t.Axes) != len(axes) || e.Basis.Axes[t.Axes[0]].Forecast {
			return false
		}
		return !slices.ContainsFunc(axes, func(axis int) bool { return e.axisOf(&t, &b.Axes[axis]) < 0 })
	})
}

// axisOf returns that axis of an earlier term which has the same feature as a, or -1.
func (e *previous) axisOf(t *basis.Term, a *basis.Axis) int {
	for _, axis := range t.Axes {
		if was := &e.Basis.Axes[axis]; int64(was.First) == e.firstOf(a.First) && was.Numeric() == a.Numeric() {
			return axis
		}
	}
	return -1
}

// groupPenalty returns the earlier penalty of a group for output k, or 0. The last group may have the columns that are
// in no feature, such as the terms of text.
func (e *previous) groupPenalty(g *basis.Group, k int) float64 {
	groups := e.Basis.Groups
	i := slices.IndexFunc(groups, func(was basis.Group) bool { return int64(was.First) == e.firstOf(g.First) })
	if i < 0 && int(g.End) == len(e.Sources) {
		i = len(groups) - 1
	}
	if i < 0 {
		return 0
	}
	return float64(groups[i].Penalties[k])
}

// refit fits the earlier terms with the earlier penalties. A part that is new keeps the penalty 0, and so gets one
// from its marginal likelihood in its first sweep.
func (s *search) refit(e *previous) {
	f := s.fits[0]
	for k, o := range f.outputs {
		o.lines.penalty = float64(e.Basis.Slopes[k])
		for g := range o.groups {
			o.groups[g].penalty = e.groupPenalty(&f.Groups[g], k)
		}
	}
	s.sweeps(s.fits, 3, false)
	s.sharpen(false)
	f.addCurves()
	for k, o := range f.outputs {
		for _, t := range o.terms {
			if was := e.termOf(f.Basis, t.inner); was >= 0 {
				t.penalty = float64(e.Basis.Terms[was].Penalties[k])
			}
		}
	}
	s.sweeps(s.fits, 4, false)
	s.sharpen(false)
	if s.plan.Job.Model.GAM {
		f.addEarlierPairs(e)
	}
	s.sweeps(s.fits, 6, false)
	s.sharpen(false)
}

// addEarlierPairs adds the pairs of the earlier model whose features can still be in one.
func (f *fit) addEarlierPairs(e *previous) {
	pairs := f.allPairs()
	var proposals []proposal
	for i, p := range pairs {
		was := e.termOf(f.Basis, p.a.axis, p.b.axis)
		if was < 0 {
			continue
		}
		p.shape = newShape(f.Basis, []int{p.a.axis, p.b.axis})
		for k, penalty := range e.Basis.Terms[was].Penalties {
			if penalty > 0 {
				proposals = append(proposals, proposal{pair: i, output: k})
			}
		}
	}
	f.propose(pairs, proposals, len(pairs))
	for k, o := range f.outputs {
		for _, t := range o.terms {
			if t.pair != nil {
				t.penalty = float64(e.Basis.Terms[e.termOf(f.Basis, t.pair.a.axis, t.pair.b.axis)].Penalties[k])
				t.freedom = leastFreedom // it is not estimated again, and prune must keep the pair
			}
		}
	}
}

// startAt replaces the starting point of found, which is the fit f to the sample, by the earlier parameters.
func (e *previous) startAt(found *plan.AdditiveSearch, f *fit, j *job.Job) {
	// The starting point travels in one message of at most 64 MiB, in base64.
	const mostBytes = 40 << 20
	l := newLayout(found.Basis, len(f.outputs), j.Model.RawPenalty)
	keys := make([]float32, l.parameters())
	e.resample(keys[l.columns*l.outputs:], found.Basis, l.outputs)
	all := l.fromSaved(keys, e.AdditiveModel, e.ColumnMap, f.scaling)
	for k, o := range f.outputs {
		w := l.output(all, k)
		w[len(w)-1] += e.labelShift/f.scaling.LabelScale - f.null[k]
		// A saved curve includes its line. Training would be slow to take that out again, since only the penalties tell
		// the two apart.
		for curve, line := range l.lines {
			if a := l.axis(curve); !a.Trend && a.Monotone == 0 {
				slope := o.lines.w[1+curve]
				w[a.First] += slope
				linalg.AddScaled(l.effects(w, curve), line.values, -slope)
			}
		}
	}
	if start := l.encodeStart(all); len(start) <= mostBytes {
		found.Start, found.FromEarlier = start, true
	}
}

// resample sets the effects of the terms of b, with n outputs each, to the values of the earlier terms at their nodes.
func (e *previous) resample(effects []float32, b *basis.Basis, n int) {
	was := basis.NewLocator(e.Basis)
	for _, t := range b.Terms {
		own := effects[:b.Size(&t)*n]
		effects = effects[len(own):]
		term := e.termOf(b, t.Axes...)
		if term < 0 {
			continue
		}
		var axes []int
		var nodes [][]basis.Place
		for _, a := range t.Axes {
			axis := e.axisOf(&was.Terms[term], &b.Axes[a])
			axes = append(axes, axis)
			nodes = append(nodes, e.placesOf(&b.Axes[a], &was.Axes[axis]))
		}
		resampleTerm(own, was, e.Effects, term, axes, nodes)
	}
}

// placesOf returns the place of each node of an axis on the earlier axis of the same feature.
func (e *previous) placesOf(a, was *basis.Axis) (places []basis.Place) {
	unit := artifact.ColumnUnit{Factor: 1}
	if i := slices.IndexFunc(e.Units, func(u artifact.ColumnUnit) bool { return u.Column == a.First }); i >= 0 {
		unit = e.Units[i]
	}
	for _, knot := range a.Knots {
		places = append(places, was.PlaceOf(float32(float64(unit.Factor*float64(knot))+unit.Shift)))
	}
	// The last node is that of missing values, or of the categories without one of their own.
	rest := basis.Nowhere
	if was.Nodes() > len(was.Knots)+len(was.Levels) {
		rest = basis.Place((was.Nodes() - 1) << 24)
	}
	for _, level := range a.Levels {
		place := rest
		if node := slices.Index(was.Levels, uint32(e.Sources[a.First+level])-was.First); node >= 0 {
			place = basis.Place(node << 24)
		}
		places = append(places, place)
	}
	if len(places) < a.Nodes() {
		places = append(places, rest)
	}
	return places
}
