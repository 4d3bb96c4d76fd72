package gam

import (
	"context"
	"math"
	"runtime"
	"slices"
	"testing"

	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
)

// testFit returns a fit with curves and a pair, and its rows. They fill two spans and a part of a third, and have
// unequal weights. A fifth of them are held out. With more than one output, the labels are classes.
func testFit(outputs int, multinomial bool) (*fit, *batch.CSR) {
	const n = 2*spanRows + batchRows + 3
	l := testLayout()
	l.outputs = outputs
	rows, d := testRows(l, n)
	loss := objective.Of("logistic").New(objective.Settings{PositiveLabel: 1})
	p := &problem{design: d, layout: l, loss: loss, measure: loss,
		null: make([]float64, outputs), multinomial: multinomial, likelihood: true, vanishingCurvature: true}
	if outputs > 1 {
		p.classLabels = []float32{0, 1, 2}
	}
	for i, x := range noise(6, n) {
		score := x + math.Sin(float64(i))*float64(i%3)/2
		d.labels[i] = float32(max(0, min(int(score+1), max(1, outputs-1))))
		d.weights[i] = 0.5 + float64(i%4)/3
		p.folds = append(p.folds, uint8(1+i%5))
	}
	p.setGroups()
	p.setLineColumns()
	f := p.newFit(1)
	f.addCurves()
	for _, o := range f.outputs {
		s := l.shapes[3]
		o.terms = append(o.terms, &term{part: part{class: pairParts, w: make([]float64, s.size), penalty: 1, freedom: 1}, shape: s, pair: new(pair)})
	}
	return f, rows
}

// TestLossOfSpans compares the sums over spans and batches with a loop over single rows.
func TestLossOfSpans(t *testing.T) {
	for _, outputs := range []int{1, 3} {
		f, _ := testFit(outputs, false)
		f.sweep(true)
		k := outputs - 1
		var loss, moved, objective float64
		var gradients, hessians []float64
		for i, weight := range f.weights {
			margin := f.outputs[k].margins[i]
			l, g, h := f.loss.Derivatives(margin, f.label(i, k))
			loss += l * weight
			gradients, hessians = append(gradients, g*weight), append(hessians, max(h, math.Abs(g)/maxNewtonStep)*weight)
			l, _ = f.loss.Gradient(margin+f.change[i]/2, f.label(i, k))
			moved += l * weight
			if weight != 0 {
				objective += f.rowLoss(f.loss, i)
			}
		}
		for _, o := range f.outputs {
			objective += f.penalty(o, false)
		}
		same(t, "the losses", []float64{f.derive(k), f.lossAt(k, 0.5), f.objective(), f.sweptObjective()}, []float64{loss, moved, objective, objective})
		same(t, "the gradients", f.gradients, gradients)
		same(t, "the second derivatives", f.fresh, hessians)
	}
}

// TestMultinomialLoss compares the sum over spans with a loop over single rows.
func TestMultinomialLoss(t *testing.T) {
	f, _ := testFit(3, true)
	f.sweep(true)
	want := 0.0
	for i, weight := range f.weights {
		if weight != 0 {
			want += f.rowLoss(nil, i)
		}
	}
	same(t, "the loss", []float64{f.totalLoss(nil, f.weights)}, []float64{want})
}

// TestFitOfSpans: the margins of a fit are those that prediction computes from its parameters, and the gradient of the
// objective, summed row by row, vanishes for the pair.
func TestFitOfSpans(t *testing.T) {
	f, rows := testFit(1, false)
	f.converge(context.Background(), 60, false, 0)
	o, x := f.outputs[0], matrix(f.layout, rows)
	w := make([]float64, f.each)
	copy(w, o.columns)
	for curve, line := range f.lines {
		copy(f.effects(w, curve), o.terms[curve].w)
		linalg.AddScaled(f.effects(w, curve), line.values, o.lines.w[1+curve])
	}
	pair := o.terms[2]
	copy(f.effects(w, 3), pair.w)
	margins := slices.Repeat(o.lines.w[:1], f.rows())
	for c, column := range x {
		linalg.AddScaled(margins, column, w[c])
	}
	same(t, "the margins", o.margins, margins)

	f.derive(0)
	pull := make([]float64, pair.size)
	pair.times(pull, pair.prior, pair.w)
	for j, column := range x[6+f.First(3):] {
		if g := linalg.Dot(column, f.gradients) + f.strength(&pair.part)*pull[j]; math.Abs(g) > 0.05 {
			t.Errorf("node %d of the pair has the gradient %g", j, g)
		}
	}
}

// TestGroupByRow: a one-hot group gets the same weights by row as by column.
func TestGroupByRow(t *testing.T) {
	byRow, _ := testFit(1, false)
	byColumn, _ := testFit(1, false)
	if byColumn.oneHots[0] = nil; byRow.oneHots[0] == nil {
		t.Fatal("the categories are not recognized as one-hot")
	}
	for range 2 {
		byRow.sweep(true)
		byColumn.sweep(true)
	}
	a, b := byRow.outputs[0].groups[0], byColumn.outputs[0].groups[0]
	same(t, "the weights", a.w, b.w)
	same(t, "the penalty", []float64{a.penalty, a.freedom}, []float64{b.penalty, b.freedom})

	// The group has as many nonzeros as rows, but two of them are in one row.
	index := byRow.byColumn
	index.rows[0] = index.rows[len(index.rows)-1]
	if index.oneHot(&byRow.Groups[0], byRow.rows()) != nil {
		t.Error("columns that share a row are taken as one-hot")
	}
}

// TestSameFitOnAnyCores compares the bits of all margins and parameters.
func TestSameFitOnAnyCores(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for _, outputs := range []int{1, 3} {
		var results [][]float64
		for _, cores := range []int{1, 7} {
			runtime.GOMAXPROCS(cores)
			f, _ := testFit(outputs, outputs > 1)
			f.converge(context.Background(), 3, true, 0)
			results = append(results, append(slices.Concat(f.vectors()...), f.objective()))
		}
		if !slices.Equal(results[0], results[1]) {
			t.Errorf("%d outputs: the fits on 1 and 7 cores differ", outputs)
		}
	}
}

// TestSameSearchOnAnyCores: working ahead changes no bit, whether its result is used or discarded.
func TestSameSearchOnAnyCores(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for _, replaces := range []bool{false, true} {
		var results [][]float64
		for _, cores := range []int{1, 8} {
			runtime.GOMAXPROCS(cores)
			f, _ := testFit(1, false)
			s := &search{ctx: t.Context(), fits: []*fit{f}}
			s.speculate(func() {
				trials := clones(s.fits)
				s.sweeps(trials, 1, true)
				if replaces {
					s.fits = trials
				}
			}, func(s *search) { s.sweeps(s.fits, 2, true) })
			results = append(results, slices.Concat(s.fits[0].vectors()...))
		}
		if !slices.Equal(results[0], results[1]) {
			t.Errorf("replaces %t: the fits on 1 and 8 cores differ", replaces)
		}
	}
}

// TestOverflowInValidationRow: it does not reach the training loss.
func TestOverflowInValidationRow(t *testing.T) {
	f, _ := testFit(1, false)
	f.loss = objective.Of("poisson").New(objective.Settings{})
	before := f.derive(0)
	f.outputs[0].margins[f.held[1]] = 1e6
	if after := f.derive(0); after != before || f.gradients[f.held[1]] != 0 {
		t.Errorf("the loss has changed from %g to %g", before, after)
	}
}

// TestBracket compares with bisection, for smooth, stepped and flat gradients, whose roots may be out of range.
func TestBracket(t *testing.T) {
	for i, gradient := range []func(float64) float64{math.Expm1, math.Tanh, math.Floor, func(float64) float64 { return 0 }} {
		for _, root := range noise(3, 50) {
			want, got := 0.0, 0.0
			for step := 1.5; step > 1e-4; step /= 2 {
				want += math.Copysign(step, 0-gradient(want-4*root))
			}
			for b := (bracket{lo: -maxOffset, hi: maxOffset}); b.open(); {
				got = b.narrow(got, gradient(got-4*root))
			}
			if got != want {
				t.Errorf("gradient %d: %g, want %g", i, got, want)
			}
		}
	}
}
