package gam

import (
	"strings"
	"testing"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/numeric/basis"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

// predictions returns what a saved model with one output predicts.
func predictions(b *basis.Basis, keys []float32, rows *batch.CSR) (all []float64) {
	l, places := basis.NewLocator(b), make([]basis.Place, len(b.Axes))
	for i := range rows.Rows() {
		columns, values, _ := rows.Known(i, int(b.Columns))
		l.Locate(places, columns, values)
		columns, values = l.Expand(nil, nil, columns, values, places)
		all = append(all, linalg.GatherDot(columns, values, keys)+float64(keys[len(keys)-1]))
	}
	return all
}

// Before it is trained, the model of a warm start predicts what the earlier one did, although a new category has moved
// the columns, the rows are beyond the knots, and the labels are scaled.
func TestCarriedModelPredictsTheSame(t *testing.T) {
	was := testLayout()
	was.Axes[2].Bounded = true
	keys := linalg.Singles(noise(5, was.each))
	clear(keys[:3]) // the columns of curves have no weights
	e := &feature.AdditiveModel{Basis: was.Basis, Weights: keys[:6], Effects: keys[6 : was.each-1], Bias: keys[was.each-1:]}
	rows, _ := testRows(was, 200)
	want := predictions(was.Basis, keys, rows)
	for i, column := range rows.Columns {
		if column > 3 {
			rows.Columns[i]++
		}
	}
	s := &Sample{Rows: rows, Spans: []feature.Span{{End: 2}, {First: 2, End: 3}, {First: 3, End: 7}}}
	c, err := s.carry(e, strings.Fields("a a? b g=1 g=3 g=4"), strings.Fields("a a? b g=1 g=2 g=3 g=4"))
	if err == nil {
		c.Slopes, c.Groups[0].Penalties = was.Slopes, was.Slopes
		err = c.Check()
	}
	if err != nil {
		t.Fatal(err)
	}
	l, model := newLayout(c.Basis, 1, false), job.Model{Kind: "linear"}
	model.Basis = c.Basis
	units := &scaling.Scaling{Rest: 1, LabelCenter: 3, LabelScale: 2,
		Shape: scaling.ShapeOf(model.Layout(7, 1, nil), nil, false)}
	carriedKeys := finished(l, c.point(l, units))
	units.ToRaw().All(carriedKeys)
	same(t, "predictions", predictions(c.Basis, carriedKeys, rows), want)
}

func TestExtendKnotsKeepsTheEnds(t *testing.T) {
	a := &basis.Axis{Bounded: true}
	for i := range basis.MaxNodes - 1 {
		a.Knots = append(a.Knots, float32(i+1))
	}
	knots := extendKnots(a, []float32{-5, 300})
	if len(knots) != len(a.Knots) || knots[0] != -5 || knots[2] != 1 || knots[len(knots)-3] != 254 {
		t.Errorf("%d knots: %v", len(knots), knots)
	}
}
