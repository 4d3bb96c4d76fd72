package gam

import (
	"context"
	"fmt"
	"math"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/mat"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/basis"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

const testShards, testShardRows, testColumns = 4, 150, 13_000

// shardList is a trainer.ShardLoader.
type shardList []*batch.CSR

func (s shardList) Load(_ context.Context, id param.ShardID, _ *batch.RowBuffer) (*batch.CSR, error) {
	return s[id], nil
}

// variant describes a test problem.
type variant struct {
	classes        int
	warm, monotone bool
}

var variants = []variant{{classes: 2}, {classes: 3}, {classes: 3, warm: true}, {classes: 2, monotone: true}}

// shards returns rows with the features of testLayout, two fixed columns, and a category of which most columns are
// unused. The second number is 0 in the first shard, so that a worker needs a slope whose column its rows lack.
func (v variant) shards() (all shardList) {
	random := noise(1, 4*testShards*testShardRows)
	for shard := range testShards {
		rows := &batch.CSR{Offsets: []uint32{0}, FirstRow: int64(shard * testShardRows)}
		for i := range testShardRows {
			x := random[4*(shard*testShardRows+i):]
			add := func(column int, value float64) {
				rows.Columns, rows.Values = append(rows.Columns, uint32(column)), append(rows.Values, float32(value))
			}
			add(i%7/6, 1.2*x[0])
			if shard > 0 {
				add(2, x[1])
			}
			add(3+i%3, 1)
			add(6+i%2, 1)
			add(8+int(x[2]*x[2]*80)*160, 1)
			score := x[0]*x[1] + x[1] + float64(i%3)/3 + x[3]
			rows.Labels = append(rows.Labels, float32(max(0, min(v.classes-1, int(score+0.7)))))
			rows.Offsets = append(rows.Offsets, uint32(len(rows.Columns)))
		}
		all = append(all, rows)
	}
	return all
}

// plan returns the problem's plan, and its starting point. That has weights for some columns that no row has.
func (v variant) plan(t *testing.T, ranges int) (*plan.Plan, []float64) {
	kind, outputs := "logistic", 1
	if v.classes > 2 {
		kind, outputs = "softmax", v.classes
	}
	text := "{data: a.svm, model: {kind: %s, gam: true}, run: {workers: 4, ranges: %d, tolerance: 1e-7}, output: out}"
	j, err := job.Parse("job.yaml", fmt.Appendf(nil, text, kind, ranges), nil)
	check(t, err)
	strengths := func(first float32) []float32 { return []float32{first, 2 * first, first / 2}[:outputs] }
	b := testLayout().Basis
	b.Columns, b.Slopes = testColumns, strengths(0.5)
	b.Groups = []basis.Group{{First: 3, End: 6, Penalties: strengths(1)},
		{First: 6, End: 8, Penalties: strengths(1), Fixed: true}, {First: 8, End: testColumns, Penalties: strengths(3)}}
	levels := buffer.Map(buffer.Sequence[uint32](8), func(i uint32) uint32 { return 160 * i })
	b.Axes = append(b.Axes, basis.Axis{First: 8, End: testColumns, Levels: levels, Shares: make([]float32, 9)})
	b.Terms = append(b.Terms, basis.Term{Axes: []int{3, 4}})
	for i := range b.Terms {
		b.Terms[i].Penalties = strengths(0.1 * float32(1+i))
	}
	if outputs > 1 {
		b.Terms[2].Penalties[1], b.Terms[4].Penalties[1] = 0, 0
	}
	if v.monotone {
		b.Axes[0].Monotone = 1
	}
	if j.Model.Basis = b; v.warm {
		j.Model.Init = "earlier"
	}
	l := New(j).layout
	start := noise(2, l.parameters())
	makeMonotone(l.axis(0), l.effects(start, 0))
	start = linalg.Doubles(linalg.Singles(start))
	for i := range start {
		if at := i % l.each; at == 1 || at >= 8 && at < testColumns && at%100 != 8 {
			start[i] = 0
		}
	}
	if outputs > 1 {
		clear(l.effects(l.output(start, 1), 2))
		clear(l.effects(l.output(start, 1), 4))
	}
	train := &plan.Manifest{Rows: testShards * testShardRows, Columns: testColumns,
		Additive: &plan.AdditiveSearch{Start: l.encodeStart(start)}}
	for k := range v.classes {
		train.Labels = append(train.Labels, plan.Label{Value: float32(k)})
	}
	for id := range param.ShardID(testShards) {
		first := int64(id) * testShardRows
		train.Shards = append(train.Shards, plan.Shard{ID: id, FirstRow: first, Rows: testShardRows})
	}
	p := plan.New(j, train)
	p.Scaling = &scaling.Scaling{Rest: 1, LabelScale: 1, Weight: 1}
	return p, start
}

// naive is the solver as a textbook would write it: whole vectors of float64, on one machine. A wrong preconditioner or
// recursion still converges, only more slowly, so only a comparison of the single steps finds it.
type naive struct {
	Method
	rows   []map[int]float64 // the derivatives of a row's margin by the parameters of an output
	labels []float32
	prior  []float64

	point, gradient []float64
	objective       float64
	curvatures      [][]float64 // as they were last measured, by row and output
	reach           float64
	accepted        int
	steps, changes  [][]float64 // the latest first
}

func newNaive(m Method, shards shardList, start []float64) *naive {
	n, places := &naive{Method: m, prior: make([]float64, len(start)), point: start, reach: 1}, make([]basis.Place, len(m.Axes))
	for _, rows := range shards {
		for i, label := range rows.Labels {
			columns, values, _ := rows.Known(i, testColumns)
			m.Locate(places, columns, values)
			columns, values = m.Expand(nil, nil, columns, values, places)
			row := map[int]float64{m.each - 1: 1}
			for j, column := range columns {
				if column > 2 {
					row[int(column)] = float64(values[j])
				}
			}
			for curve, line := range m.lines {
				for node, x := range line.values {
					row[int(m.axis(curve).First)] += x * row[testColumns+m.First(curve)+node]
				}
			}
			n.rows, n.labels = append(n.rows, row), append(n.labels, label)
		}
	}
	if m.warm {
		n.prior = start
	}
	n.objective, n.gradient, n.curvatures = n.evaluate(start)
	return n
}

// ridge returns the L2 strength of a parameter that is not an effect.
func (n *naive) ridge(k, i int) float64 {
	for _, g := range n.Groups {
		if int(g.First) <= i && i < int(g.End) {
			return float64(g.Penalties[k])
		}
	}
	switch {
	case i == 0 || i == 2:
		return float64(n.Slopes[k])
	case i == n.each-1 && n.warm:
		return biasPenalty
	}
	return 0
}

// termPenalty returns the Hessian of a term's penalty.
func (n *naive) termPenalty(k, term int) *mat.Dense {
	s := n.shapes[term]
	m := mat.NewDense(s.size, s.size, nil)
	for j := range s.size {
		unit := make([]float64, s.size)
		unit[j] = float64(n.Terms[term].Penalties[k])
		s.times(m.RawRowView(j), s.prior, unit)
	}
	return m
}

func (n *naive) evaluate(point []float64) (objective float64, gradient []float64, curvatures [][]float64) {
	gradient, off := make([]float64, len(point)), floats.SubTo(make([]float64, len(point)), point, n.prior)
	for k := range n.outputs {
		g, x := n.output(gradient, k), n.output(off, k)
		for i := range g {
			g[i] = n.ridge(k, i) * x[i]
		}
		for term, s := range n.shapes {
			pull := mat.NewVecDense(s.size, n.effects(g, term))
			pull.MulVec(n.termPenalty(k, term), mat.NewVecDense(s.size, n.effects(x, term)))
		}
	}
	objective = floats.Dot(gradient, off) / 2
	for r, row := range n.rows {
		margins := make([]float64, max(2, n.outputs))
		own, label := margins[len(margins)-n.outputs:], int(n.labels[r]) // a single output is that of the second class
		for k := range own {
			for i, x := range row {
				own[k] += x * n.output(point, k)[i]
			}
		}
		logSum, h := floats.LogSumExp(margins), make([]float64, n.outputs)
		objective += logSum - margins[label]
		for k, margin := range own {
			p := math.Exp(margin - logSum)
			if h[k] = p * (1 - p); label == k+len(margins)-n.outputs {
				p--
			}
			for i, x := range row {
				n.output(gradient, k)[i] += p * x
			}
		}
		curvatures = append(curvatures, h)
	}
	return objective, gradient, curvatures
}

// precondition is solveBlocks for a model whose columns have their weighted means subtracted.
func (n *naive) precondition(x []float64) []float64 {
	means, centered, bias := make([]float64, len(x)), slices.Clone(x), n.each-1
	for k := range n.outputs {
		own := n.output(means, k)
		for r, row := range n.rows {
			for i, x := range row {
				own[i] += n.curvatures[r][k] * x
			}
		}
		floats.Scale(1/own[bias], own)
		own[bias] = 0
		floats.AddScaled(n.output(centered, k), -n.output(x, k)[bias], own)
	}
	result := n.solveBlocks(centered)
	for k := range n.outputs {
		n.output(result, k)[bias] -= floats.Dot(n.output(result, k), n.output(means, k))
	}
	return result
}

// solveBlocks returns x times the inverse of the Hessian's diagonal blocks.
func (n *naive) solveBlocks(x []float64) []float64 {
	result := make([]float64, len(x))
	for k := range n.outputs {
		from, to, diagonal := n.output(x, k), n.output(result, k), make([]float64, n.each)
		for r, row := range n.rows {
			for i, x := range row {
				diagonal[i] += n.curvatures[r][k] * x * x
			}
		}
		for i, h := range diagonal {
			if fixed := i == 6 || i == 7; h+n.ridge(k, i) > 0 && !fixed {
				to[i] = from[i] / (h + n.ridge(k, i))
			}
		}
		for term, s := range n.shapes {
			if clear(n.effects(to, term)); n.Terms[term].Penalties[k] > 0 {
				solution := mat.NewVecDense(s.size, n.effects(to, term))
				solution.SolveVec(n.termHessian(k, term), mat.NewVecDense(s.size, n.effects(from, term)))
			}
		}
	}
	return result
}

// termHessian returns a term's block of the preconditioner, in which the ties of a monotone curve are stiff springs.
func (n *naive) termHessian(k, term int) *mat.Dense {
	s, m, first := n.shapes[term], n.termPenalty(k, term), testColumns+n.First(term)
	for r, row := range n.rows {
		x := mat.NewVecDense(s.size, nil)
		for node := range s.size {
			x.SetVec(node, row[first+node])
		}
		m.RankOne(m, n.curvatures[r][k], x, x)
	}
	stiffness := 1e5 * m.Trace()
	for node, tied := range s.ties(&n.Axes[s.inner], n.effects(n.point, term)) {
		if x := mat.NewVecDense(s.size, nil); tied {
			x.SetVec(node, 1)
			x.SetVec(node+1, -1)
			m.RankOne(m, stiffness, x, x)
		}
	}
	return m
}

// direction is the two-loop recursion.
func (n *naive) direction() []float64 {
	d, alphas := floats.ScaleTo(make([]float64, len(n.gradient)), -1, n.gradient), make([]float64, len(n.steps))
	for i, s := range n.steps {
		alphas[i] = floats.Dot(s, d) / floats.Dot(s, n.changes[i])
		floats.AddScaled(d, -alphas[i], n.changes[i])
	}
	d = n.precondition(d)
	if len(n.steps) > 0 {
		floats.Scale(floats.Dot(n.steps[0], n.changes[0])/floats.Dot(n.precondition(n.changes[0]), n.changes[0]), d)
	}
	for i, s := range slices.Backward(n.steps) {
		floats.AddScaled(d, alphas[i]-floats.Dot(n.changes[i], d)/floats.Dot(s, n.changes[i]), s)
	}
	return d
}

// step moves to the next accepted point, and returns the number of passes that this takes.
func (n *naive) step() (passes int) {
	d, length := n.direction(), n.reach
	if len(n.steps) == 0 {
		length /= 2
	}
	for passes = 1; ; passes++ {
		trial := floats.AddScaledTo(make([]float64, len(d)), n.point, length, d)
		makeMonotone(n.axis(0), n.effects(trial, 0))
		objective, gradient, curvatures := n.evaluate(trial)
		step := floats.SubTo(make([]float64, len(d)), trial, n.point)
		change, slope := objective-n.objective, floats.Dot(n.gradient, step)
		if change < min(0, 1e-4*slope) || passes == 20 {
			kept := min(len(n.steps), history-1)
			n.steps = slices.Insert(n.steps[:kept], 0, step)
			n.changes = slices.Insert(n.changes[:kept], 0, floats.SubTo(n.gradient, gradient, n.gradient))
			n.point, n.gradient, n.objective = trial, gradient, objective
			n.reach = min(1, max(0.1, 4*n.reach))
			if n.accepted++; n.accepted%measureEvery == 0 {
				n.curvatures = curvatures
			}
			return passes
		}
		factor := min(0.5, max(0.1, -slope/(2*(change-slope))))
		length, n.reach = length*factor, n.reach*factor
	}
}

// byOutput returns the keys of a model in the order of a layout.
func byOutput(keys []float32, outputs int) []float64 {
	all := make([]float64, len(keys))
	linalg.Transpose(all, linalg.Doubles(keys), outputs)
	return all
}

func TestStepsEqualNaiveSolver(t *testing.T) {
	for _, v := range variants {
		t.Run(fmt.Sprintf("%+v", v), func(t *testing.T) {
			p, start := v.plan(t, 3)
			c, n, epochs := newCluster(t, p, v.shards()), newNaive(New(p.Job), v.shards(), start), 1
			for step := range measureEvery + 2 {
				epochs += n.step()
				c.run(t, 2, param.Round(epochs*rounds))
				if d := floats.Distance(byOutput(c.model(), n.outputs), n.point, math.Inf(1)); !(d < 1e-3) {
					t.Fatalf("after step %d, a parameter differs by %g", step, d)
				}
			}
			if !c.run(t, 2, p.Rounds) {
				t.Fatal("the solver does not converge")
			}
			n.point = byOutput(c.model(), n.outputs)
			_, gradient, _ := n.evaluate(n.point)
			if gain := floats.Dot(gradient, n.precondition(gradient)); !(gain < 1e-2) {
				t.Errorf("no end at the optimum: a Newton step would gain about %g", gain)
			}
		})
	}
}

// TestSameBitsOnAnyCluster also restores the ranges from their snapshots, and replaces the trainers, after every round.
func TestSameBitsOnAnyCluster(t *testing.T) {
	const last = (measureEvery + 4) * rounds
	for _, v := range variants {
		var want []float32
		for _, ranges := range []int{1, 2, 3, 6, 32} {
			p, _ := v.plan(t, ranges)
			if blocks := len(plan.AdditiveBlocks(p.Job.Model.Basis, p.Width)); len(p.Ranges) != min(ranges, blocks) {
				t.Fatalf("%d blocks are in %d ranges, not %d", blocks, len(p.Ranges), ranges)
			}
			c := newCluster(t, p, v.shards())
			c.storesNothing = ranges == 2
			for round := param.Round(1); round < last && ranges%3 == 0; round++ {
				c.restart(t)
				c.run(t, 1+int(round%4), round)
			}
			c.run(t, min(ranges, 4), last)
			if want == nil {
				want = c.model()
			} else if !slices.Equal(c.model(), want) {
				t.Errorf("%+v: %d ranges give another model than one", v, ranges)
			}
		}
	}
}
