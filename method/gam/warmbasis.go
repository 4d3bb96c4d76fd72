package gam

import (
	"math"
	"slices"

	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/basis"
	"parley/internal/param"
	"parley/internal/plan/scaling"
)

// carried is the additive model of a warm start, carried over to the columns of the new job. It has the same terms and
// predicts the same, although categories, missing values and knots may have been added.
type carried struct {
	*basis.Basis
	earlier *feature.AdditiveModel
	sources []int32 // for each column, the earlier one that it continues, or -1
	terms   []int   // for each term, the earlier one
	// nodes has, for each axis and node, its place on the earlier axis.
	nodes [][]basis.Place
}

// carry returns the earlier model in the columns of the sample, which are matched by their names. Terms of features
// that the job has dropped are left out.
func (s *Sample) carry(e *feature.AdditiveModel, earlierNames, names []string) (*carried, error) {
	columns := uint32(len(names))
	c := &carried{Basis: &basis.Basis{Columns: columns}, earlier: e}
	c.sources = artifact.SourcesOf(bytesOf(names), bytesOf(earlierNames))
	targets := make(map[uint32]uint32, len(earlierNames)) // the inverse of sources, without the new categories
	for column, source := range c.sources {
		if source >= 0 && names[column] == earlierNames[source] {
			targets[uint32(source)] = uint32(column)
		}
	}
	index, axes := indexColumns(s.Rows, int(columns)), map[int]int{}
	for i, was := range e.Basis.Axes {
		first, kept := targets[was.First]
		at := slices.IndexFunc(s.Spans, func(x feature.Span) bool { return x.First <= first && first < x.End })
		if !kept || at < 0 {
			continue
		}
		a := was
		a.First, a.End, a.Levels, axes[i] = s.Spans[at].First, s.Spans[at].End, nil, len(c.Axes)
		for _, level := range was.Levels {
			column, kept := targets[was.First+level]
			if !kept {
				return nil, param.Errorf(param.Invalid, "model.init: the job has no column %s, which its model needs: "+
					"give the job the same data.features", earlierNames[was.First+level])
			}
			a.Levels = append(a.Levels, column-a.First)
		}
		if _, values := index.column(a.First); was.Numeric() && !was.Forecast {
			a.Knots, a.Bounded = extendKnots(&was, values), false
		}
		c.addAxis(a, &was, &s.Spans[at])
	}
	c.addTerms(axes)
	end := uint32(0)
	for _, span := range s.Spans {
		if end = span.End; !c.HasCurve(span.First) {
			c.Groups = append(c.Groups, basis.Group{First: span.First, End: span.End})
		}
	}
	if end < columns {
		c.Groups = append(c.Groups, basis.Group{First: end, End: columns})
	}
	return c, nil
}

func bytesOf(names []string) [][]byte {
	return buffer.Map(names, func(name string) []byte { return []byte(name) })
}

// extendKnots returns the knots of an axis, and more at the least and the greatest new value if these are beyond them.
// Training knows no bounded axes. So one gets knots just outside its range, at which its earlier effect is 0.
func extendKnots(a *basis.Axis, values []float32) []float32 {
	knots := slices.Clone(a.Knots)
	first, last := knots[0], knots[len(knots)-1]
	if a.Bounded {
		knots = append(knots, math.Nextafter32(first, -math.MaxFloat32), math.Nextafter32(last, math.MaxFloat32))
	}
	if len(values) > 0 {
		knots = append(knots, min(first, slices.Min(values)), max(last, slices.Max(values)))
	}
	slices.Sort(knots)
	// If there is no room, the knot between the closest neighbors goes, which changes the curve least. Those at the
	// earlier ends stay.
	for knots = slices.Compact(knots); len(knots) >= basis.MaxNodes; {
		const ends = 3
		closest := ends
		for j := ends; j < len(knots)-ends; j++ {
			if knots[j+1]-knots[j-1] < knots[closest+1]-knots[closest-1] {
				closest = j
			}
		}
		knots = slices.Delete(knots, closest, closest+1)
	}
	return knots
}

// addAxis adds the axis a, which continues was, and finds its nodes there. They keep their shares of the earlier rows.
func (c *carried) addAxis(a basis.Axis, was *basis.Axis, span *feature.Span) {
	places := buffer.Map(a.Knots, was.PlaceOf)
	for node := range a.Levels {
		places = append(places, basis.Place(node<<24))
	}
	// The last node is that of missing values, or of the categories without one of their own.
	switch width := int(a.End - a.First); {
	case a.Numeric() && width == 1, width == len(a.Levels):
	case was.Nodes() > len(was.Knots)+len(was.Levels):
		places = append(places, basis.Place((was.Nodes()-1)<<24))
	case a.Numeric():
		places = append(places, was.PlaceOf(span.Imputed()))
	default:
		places = append(places, basis.Nowhere)
	}
	a.Shares = make([]float32, len(places))
	for node, p := range places {
		if p != basis.Nowhere && slices.Index(places, p) == node {
			a.Shares[node] = was.Shares[p.Node()]
		}
	}
	c.Axes, c.nodes = append(c.Axes, a), append(c.nodes, places)
}

// addTerms adds the earlier terms whose axes are all kept. axes maps the earlier axes to them.
func (c *carried) addTerms(axes map[int]int) {
	for i, was := range c.earlier.Basis.Terms {
		t := basis.Term{Penalties: make([]float32, len(was.Penalties))}
		for _, a := range was.Axes {
			if axis, kept := axes[a]; kept {
				t.Axes = append(t.Axes, axis)
			}
		}
		if len(t.Axes) == len(was.Axes) {
			c.Terms, c.terms = append(c.Terms, t), append(c.terms, i)
		}
	}
}

// point returns the earlier model as parameters of training.
func (c *carried) point(l *layout, s *scaling.Scaling) []float64 {
	keys := make([]float32, l.parameters())
	was, effects := basis.NewLocator(c.earlier.Basis), keys[l.columns*l.outputs:]
	for i, t := range c.Terms {
		own := effects[:c.Size(&t)*l.outputs]
		effects = effects[len(own):]
		nodes := buffer.Map(t.Axes, func(axis int) []basis.Place { return c.nodes[axis] })
		resampleTerm(own, was, c.earlier.Effects, c.terms[i], was.Terms[c.terms[i]].Axes, nodes)
	}
	return l.fromSaved(keys, c.earlier, artifact.ColumnMap{Sources: c.sources}, s)
}

// fromSaved returns a saved model as parameters of training. It is the inverse of layout.finish and Scaling.ToRaw. keys
// has the effects already, and is overwritten.
func (l *layout) fromSaved(keys []float32, e *feature.AdditiveModel, columns artifact.ColumnMap,
	s *scaling.Scaling) []float64 {
	n := l.outputs
	var centers []scaling.Center
	for column, source := range columns.Sources {
		for k := 0; k < n && source >= 0; k++ {
			keys[column*n+k] = e.Weights[k*int(e.Basis.Columns)+int(source)]
		}
		if center, ok := e.Centers[uint32(source)]; ok {
			centers = append(centers, scaling.Center{Column: uint32(column), Value: center})
		}
	}
	for _, u := range columns.Units {
		linalg.Scale(keys[int(u.Column)*n:][:n], float32(u.Factor))
	}
	copy(keys[len(keys)-n:], e.Bias)
	s.FromRaw(artifact.ConvertCenters(centers, columns.Units)).All(keys)
	all := make([]float64, len(keys))
	linalg.Transpose(all, linalg.Doubles(keys), n)
	for k := range n {
		w := l.output(all, k)
		for curve, line := range l.lines { // only a trend has a weight
			slope := &w[l.axis(curve).First]
			w[len(w)-1] += float64(*slope * line.center)
			*slope *= line.scale
		}
	}
	return linalg.Doubles(linalg.Singles(all)) // as the workers get it
}

// resampleTerm adds the values of a term of an earlier model to dst, for each node of a new term and each output. For
// each axis of the new term, axes has the earlier one, and nodes has the places of its nodes there.
func resampleTerm(dst []float32, was *basis.Locator, effects []float32, term int, axes []int, nodes [][]basis.Place) {
	places, inner := make([]basis.Place, len(was.Axes)), nodes[len(nodes)-1]
	size := len(inner)
	if len(nodes) == 2 {
		size *= len(nodes[0])
	}
	n := len(dst) / size
	for node := range size {
		places[axes[0]] = nodes[0][node/len(inner)]
		places[axes[len(axes)-1]] = inner[node%len(inner)]
		columns, shares := was.AppendTerm(nil, nil, term, places)
		for j, column := range columns {
			for k := range n {
				dst[node*n+k] += float32(shares[j] * effects[int(column-was.Columns)*n+k])
			}
		}
	}
}
