package gam

import (
	"math"
	"slices"
	"testing"

	"parley/internal/linalg"
	"parley/internal/numeric/basis"
	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
	"parley/trainer"
)

// testLayout has a number with missing values, a plain number and three categories, with their curves and two pairs.
func testLayout() *layout {
	even := func(n int) []float32 { return slices.Repeat([]float32{1 / float32(n)}, n) }
	one := []float32{1}
	return newLayout(&basis.Basis{Columns: 6, Slopes: one, Unit: 1,
		Axes: []basis.Axis{
			{First: 0, End: 2, Knots: []float32{-1, -0.5, 0, 0.4, 1}, Shares: even(6)},
			{First: 0, End: 2, Knots: []float32{-1, 0, 1}, Shares: even(4)},
			{First: 2, End: 3, Knots: []float32{-0.8, 0.1, 0.3, 0.9}, Shares: even(4)},
			{First: 3, End: 6, Levels: []uint32{2, 0}, Shares: even(3)}},
		Terms:  []basis.Term{{Axes: []int{0}, Penalties: one}, {Axes: []int{2}, Penalties: one}, {Axes: []int{2, 1}, Penalties: one}, {Axes: []int{3, 2}, Penalties: one}},
		Groups: []basis.Group{{First: 3, End: 6, Penalties: one}}}, 1, false)
}

// noise returns n numbers from -1 to 1.
func noise(seed uint64, n int) (x []float64) {
	for i := range uint64(n) {
		x = append(x, float64(linalg.Mix(seed<<32+i)>>11)/(1<<52)-1)
	}
	return x
}

func testRows(l *layout, n int) (*batch.CSR, *design) {
	rows, d := &batch.CSR{Offsets: []uint32{0}}, new(design)
	for i, x := range noise(1, n) {
		rows.Columns = append(rows.Columns, uint32(i%7/6), 2, uint32(3+i%3))
		rows.Values = append(rows.Values, float32(1.2*x), float32(math.Sin(float64(i))), 1)
		rows.Labels, rows.Offsets = append(rows.Labels, 0), append(rows.Offsets, uint32(len(rows.Columns)))
	}
	d.add(l.Locator, l.curved, rows, func(int) bool { return true })
	return rows, d
}

// matrix returns the expanded rows as prediction makes them, by column.
func matrix(l *layout, rows *batch.CSR) [][]float64 {
	x, places := make([][]float64, l.each-1), make([]basis.Place, len(l.Axes))
	for c := range x {
		x[c] = make([]float64, rows.Rows())
	}
	for i := range rows.Rows() {
		columns, values, _ := rows.Known(i, 6)
		l.Locate(places, columns, values)
		columns, values = l.Expand(nil, nil, columns, values, places)
		for j, c := range columns {
			x[c][i] = float64(values[j])
		}
	}
	return x
}

func same(t *testing.T, what string, got, want []float64) {
	t.Helper()
	if !slices.EqualFunc(got, want, func(a, b float64) bool { return math.Abs(a-b) < 1e-5*(1+math.Abs(b)) }) {
		t.Errorf("%s: %v, want %v", what, got[:min(len(got), 50)], want[:min(len(want), 50)])
	}
}

// TestAlgebra compares the sums over cells and the band solver with dense matrices.
func TestAlgebra(t *testing.T) {
	// Add the other kinds of pairs: a categorical inner axis, and two categorical axes without and with an order.
	b := testLayout().Basis
	ordered := b.Axes[3]
	ordered.Levels, ordered.Ordered = []uint32{1, 2}, 2
	b.Axes = append(b.Axes, ordered)
	for _, axes := range [][]int{{2, 3}, {3, 3}, {3, 4}, {4, 3}} {
		b.Terms = append(b.Terms, basis.Term{Axes: axes})
	}
	l := newLayout(b, 1, false)
	rows, d := testRows(l, 200)
	all, g, h := matrix(l, rows), noise(2, 200), noise(3, 200)
	linalg.AddScaled(h, slices.Repeat([]float64{1}, 200), 1)
	for term, s := range l.shapes {
		x, sums, moments := all[6+l.First(term):][:s.size], make([]float64, s.size*s.cellSize()), make([]float64, s.size*s.momentsSize())
		w, margins, want := noise(4, s.size), make([]float64, 200), make([]float64, 200)
		for j, column := range x {
			linalg.AddScaled(want, column, w[j])
		}
		s.addTo(margins, d, 0, s.toCells(nil, w))
		same(t, "margins", margins, want)
		s.sumGradients(sums, d, 0, g)
		s.sumHessians(moments, d, h)
		gradient, hessian, dense := make([]float64, s.size), s.toHessian(moments), gramOf(x, h)
		s.toGradient(gradient, sums)
		var f factor
		f.factorize(s, hessian, s.prior, 2, nil)
		trace := 0.0
		for j := range s.size {
			unit, column, prior := make([]float64, s.size), make([]float64, s.size), make([]float64, s.size)
			unit[j] = 1
			s.times(column, hessian, unit)
			s.times(prior, s.prior, unit)
			same(t, "gradient", gradient[j:j+1], []float64{linalg.Dot(x[j], g)})
			same(t, "Hessian", column, dense[j*s.size:][:s.size])
			linalg.AddScaled(column, prior, 2)
			f.solve(column)
			same(t, "solution", column, unit)
			f.solve(prior)
			trace += prior[j]
		}
		s.times(gradient, s.prior, w)
		same(t, "roughness", []float64{s.roughness(s.prior, w)}, []float64{linalg.Dot(gradient, w)})
		same(t, "trace", []float64{f.trace(s.prior)}, []float64{trace})
	}
}

// finished returns the keys of the saved model for the parameters of training.
func finished(l *layout, all []float64) []float32 {
	keys := make([]float32, len(all))
	linalg.Transpose(keys, linalg.Singles(all), l.each)
	trainer.FinishAll(l, keys, (l.each-l.columns)*l.outputs)
	return keys
}

// TestFinishInRuns: the outputs are purified like those of the search, however the columns are divided into runs.
func TestFinishInRuns(t *testing.T) {
	const outputs = 2
	l := newLayout(testLayout().Basis, outputs, false)
	l.Axes[2].Trend = true
	all, keys, want := noise(4, l.parameters()), make([]float32, l.parameters()), make([]float64, l.parameters())
	linalg.Transpose(keys, linalg.Singles(all), l.each)
	runs := slices.Collect(slices.Chunk(keys[:l.columns*outputs], 2*outputs))
	convert, err := l.Finish(keys[l.columns*outputs:], func(visit func([]float32)) error {
		for _, run := range runs {
			visit(run)
		}
		return nil
	})
	check(t, err)
	for i, run := range runs {
		convert(uint32(2*i), run)
	}
	for k := range outputs {
		l.finishOutput(l.output(all, k))
	}
	linalg.Transpose(want, all, l.each)
	same(t, "the keys", linalg.Doubles(keys), want)
}

// TestFinish: the saved model has the margins of training, and a pair has no main effects.
func TestFinish(t *testing.T) {
	l := testLayout()
	rows, d := testRows(l, 200)
	w := noise(4, l.each)
	w[1] = 0
	want := slices.Repeat(w[l.each-1:], 200)
	for i := range want {
		want[i] += w[3+i%3]
	}
	for term, s := range l.shapes {
		effects := slices.Clone(l.effects(w, term))
		if term < len(l.lines) {
			linalg.AddScaled(effects, l.lines[term].values, w[l.axis(term).First])
		}
		s.addTo(want, d, 0, s.toCells(nil, effects))
	}
	keys := linalg.Doubles(finished(l, w))
	got := slices.Repeat(keys[l.each-1:], 200)
	for c, x := range matrix(l, rows) {
		linalg.AddScaled(got, x, keys[c])
	}
	same(t, "margins", got, want)
	same(t, "means of a pair's rows", takeMeans(l.effects(keys, 2), 4, 1, l.Axes[1].Shares), make([]float64, 4))
}

func TestMakeMonotone(t *testing.T) {
	w := []float64{3, 1, 2, 0, 9}
	makeMonotone(&basis.Axis{Knots: []float32{1, 2, 3, 4}, Shares: []float32{0.1, 0.3, 0.1, 0.3, 0.2}, Monotone: -1}, w)
	same(t, "the curve, and its value for missing numbers", w, []float64{3, 1.25, 1.25, 0, 9})
}

// TestHugeMargin: a step that overshoots must not look like a gain.
func TestHugeMargin(t *testing.T) {
	p := &problem{design: &design{labels: []float32{0}, weights: []float64{1}}, classLabels: []float32{0, 1}, multinomial: true}
	f := &fit{problem: p, weights: p.weights, outputs: []*output{{margins: []float64{0}}, {margins: []float64{0}}}, exps: [][]float64{{1}, {1}}, scratch: p.newScratch()}
	f.derive(0)
	f.change[0] = 1000
	same(t, "the change of the loss", []float64{f.lossAt(0, 1)}, []float64{-math.Ln2})
	f.outputs[0].margins[0] = 1000
	f.exponentiate(0)
	same(t, "the loss", []float64{f.rowLoss(nil, 0)}, []float64{0})
}

// TestRowFarOnTheWrongSide: its Newton step stays bounded, although it changes the total curvature too little for new Hessians.
func TestRowFarOnTheWrongSide(t *testing.T) {
	const rows = 100
	loss := objective.Of("logistic").New(objective.Settings{PositiveLabel: 1})
	p := &problem{design: &design{labels: make([]float32, rows), weights: slices.Repeat([]float64{1}, rows)}, loss: loss, likelihood: true, vanishingCurvature: true}
	o := &output{margins: make([]float64, rows)}
	f := &fit{problem: p, weights: p.weights, outputs: []*output{o}, scratch: p.newScratch()}
	for _, margin := range []float64{-20, 20} {
		o.margins[0] = margin
		f.derive(0)
		f.refresh(o)
	}
	same(t, "the step", []float64{f.gradients[0] / o.hessians[0]}, []float64{maxNewtonStep})
}
