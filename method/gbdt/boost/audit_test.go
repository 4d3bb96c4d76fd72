package boost

import (
	"cmp"
	"math"
	"slices"
	"testing"

	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/method/gbdt"
)

// audit repeats a job with a naiveGrower. Two correct growers may break a tie differently, and would then go separate
// ways. So the audit follows the booster's trees, and requires at each node that the naive grower finds nothing better.
type audit struct {
	*problem
	t     *testing.T
	setup *setup
	naive naiveGrower

	weights    []float64     // by row, with those of the classes
	weightUnit float64       // the median of data.weight
	trains     []int         // the training rows of a positive weight
	folds      []uint8       // by row
	margins    [][][]float64 // by fit, row and output

	statistics [][]float32 // by fit, in the form of gbdt.Model.MarginsWith

	gain, bestFirstGain float64   // of all trees
	scores, losses      []float64 // by the number of iterations: of the validation rows, and of the training rows
}

func newAudit(t *testing.T, p *problem) *audit {
	a := &audit{problem: p, t: t, setup: setupOf(p.plan.Train)}
	trains, m := p.plan.Members(plan.SetTrain, 0, nil), &p.plan.Job.Model
	var given []float64
	for i, label := range p.all.Labels {
		weight := batch.Weight(p.all.Weights, i)
		if trains(i) && weight > 0 {
			a.trains, given = append(a.trains, i), append(given, weight)
		}
		a.weights = append(a.weights, weight*batch.Weight(p.plan.ClassWeights(), int(label)))
		a.folds = append(a.folds, uint8(p.plan.Part(p.all, i)))
	}
	slices.Sort(given)
	a.weightUnit = given[len(given)/2]
	unit := a.weightUnit // of the Hessians
	if p.plan.Job.Model.VariancePower() > 0 {
		unit *= a.setup.GainUnit
	}
	a.naive = naiveGrower{features: a.decodeFeatures(), l2: givenOr(p.given, "model.l2", p.given.Model.L2, unit),
		minHessian: 1e-3 * unit, smoothing: 10 * unit, minRows: m.MinRows, categoryRows: min(m.MinRows, 10),
		groupRows: min(5*m.MinRows, int(p.plan.TrainRows/50)), maxDepth: cmp.Or(m.Depth, m.Leaves)}
	for range a.setup.Folds {
		a.margins = append(a.margins, a.nullMargins())
	}
	return a
}

func (a *audit) decodeFeatures() (features []naiveFeature) {
	for i, span := range a.transform.Layout().Spans() {
		f := naiveFeature{values: make([]float64, a.all.Rows()), monotone: float64(span.Monotone), order: span.Order}
		if !span.Numeric && f.order == nil {
			f.categories = int(span.End - span.First)
		} else if span.Column == "x" { // the only feature with more values than bins
			f.edges = a.setup.Features[i].Edges
		}
		for row := range f.values {
			for at := a.all.Offsets[row]; at < a.all.Offsets[row+1]; at++ {
				switch column := a.all.Columns[at]; {
				case column < span.First || column >= span.End:
				case slices.Contains(f.order, column-span.First):
					f.values[row] = float64(slices.Index(f.order, column-span.First))
				case f.categories > 0:
					f.values[row] = float64(column - span.First)
				case span.Numeric && column == span.First:
					f.values[row] = float64(a.all.Values[at])
				default:
					f.values[row] = math.NaN()
				}
			}
		}
		if values := slices.DeleteFunc(slices.Sorted(slices.Values(f.values)), math.IsNaN); span.Numeric && f.edges == nil {
			if edges := a.setup.Features[i].Edges; len(edges) >= len(slices.Compact(values)) {
				a.t.Errorf("feature %d has more bins than values: its edges are %g", i, edges)
			}
		}
		features = append(features, f)
	}
	return features
}

// nullMargins returns those of each row before the first tree, and requires that no other biases have a lower loss.
func (a *audit) nullMargins() (margins [][]float64) {
	for i := range a.all.Rows() {
		var own []float64
		for _, bias := range a.setup.Bias {
			own = append(own, float64(bias)+math.Log(batch.Weight(a.all.Exposure, i)))
		}
		margins = append(margins, own)
	}
	for output := range a.setup.Bias {
		a.derive(margins, output)
		if gradient, hessian := a.naive.sum(a.trains); math.Abs(gradient) > 0.05*hessian {
			a.t.Errorf("the bias %d is %g away from its optimum", output, gradient/hessian)
		}
	}
	return margins
}

func (a *audit) derive(margins [][]float64, output int) {
	a.naive.gradients, a.naive.hessians = make([]float64, len(margins)), make([]float64, len(margins))
	for i, own := range margins {
		_, gradient, hessian := naiveLoss(a.loss, own, output, float64(a.all.Labels[i]))
		a.naive.gradients[i], a.naive.hessians[i] = a.weights[i]*gradient, a.weights[i]*hessian
	}
}

// sumLoss returns the weighted loss of a fit on some rows, and their weight.
func (a *audit) sumLoss(fit int, rows []int) (sum, weight float64) {
	for _, i := range rows {
		loss, _, _ := naiveLoss(a.loss, a.margins[fit][i], 0, float64(a.all.Labels[i]))
		sum, weight = sum+a.weights[i]*loss, weight+a.weights[i]
	}
	return sum, weight
}

func filter(rows []int, keep func(i int) bool) []int {
	return slices.DeleteFunc(slices.Clone(rows), func(i int) bool { return !keep(i) })
}

// score records the losses of the current margins. The validation score is the mean loss of data.holdout if the job has
// run.stop, and otherwise the summed loss of each fit on its fold.
func (a *audit) score() {
	score := 0.0
	for fit, fold := range a.setup.Folds {
		loss, _ := a.sumLoss(fit, filter(a.trains, func(i int) bool { return int(a.folds[i]) == fold }))
		score += loss / a.weightUnit
	}
	if a.given.Run.Stop != nil {
		var held []int
		for i := range a.all.Rows() {
			if a.plan.Members(plan.SetHoldout, 0, nil)(i) {
				held = append(held, i)
			}
		}
		loss, weight := a.sumLoss(0, held)
		score = loss / weight
	}
	loss, _ := a.sumLoss(0, a.trains)
	a.scores, a.losses = append(a.scores, score), append(a.losses, loss)
}

// run checks all trees of a job, and then the predictions of its model.
func (a *audit) run(result *trained) {
	b := result.booster
	a.addStatistics(result)
	kept := len(result.Forest().Trees) / len(b.Bias)
	for iteration := 0; ; iteration++ {
		a.score()
		if iteration == kept {
			a.checkPredictions(result)
		}
		if iteration == b.iterations() {
			return
		}
		trees := slices.Concat(b.steps[iteration*b.stepsPerIteration():][:b.stepsPerIteration()]...)
		if len(trees) != len(b.Folds)*len(b.Bias) {
			a.t.Fatalf("iteration %d has %d trees", iteration, len(trees))
		}
		for _, grown := range trees {
			a.checkTree(grown, iteration)
		}
		for _, grown := range trees { // the trees of all classes are fitted to the same margins
			saved := a.convert(grown)
			for i, margins := range a.margins[grown.fit] {
				at := int32(0)
				for !saved[at].IsLeaf() {
					at = a.childOf(&saved[at], i)
				}
				margins[grown.output] += float64(saved[at].Value)
			}
		}
	}
}

func (a *audit) checkPredictions(result *trained) {
	got, outputs := result.MarginsWith(a.all, result.tail, a.statistics[0]), result.Outputs()
	for _, i := range a.trains {
		for output, want := range a.margins[0][i] {
			if math.Abs(got[i*outputs+output]-want) > 1e-5 {
				a.t.Fatalf("the model gives row %d the margin %g, want %g", i, got[i*outputs+output], want)
			}
		}
	}
}

func (a *audit) childOf(n *gbdt.Node, row int) int32 {
	f := &a.naive.features[n.Feature]
	x := f.values[row]
	left := x <= float64(n.Threshold) || math.IsNaN(x) && n.MissingLeft
	if f.order != nil {
		left = !math.IsNaN(x) && slices.Contains(n.Categories, f.order[int(x)])
	} else if f.categories > 0 {
		left = slices.Contains(n.Categories, uint32(x))
	}
	if left {
		return n.Left
	}
	return n.Right
}

// sampleOf returns the rows and the features that a tree may use. Only the random draws come from the product, and
// TestSamples checks those.
func (a *audit) sampleOf(grown *tree, iteration int) (rows, features []int) {
	g := newGrower(a.setup, iteration, &tree{fit: grown.fit, output: grown.output})
	for f := range a.naive.features {
		if g.sample.hash(f) <= g.sample.cutoff {
			features = append(features, f)
		}
	}
	rows = a.trains
	if a.setup.RowFraction < 1 {
		var shards []shardRows
		for at, i := range a.trains {
			if id := a.plan.Train.Shards[i/testShardRows].ID; at == 0 || shards[len(shards)-1].id != id {
				shards = append(shards, shardRows{id: id, lo: at})
			}
			shards[len(shards)-1].hi = at + 1
		}
		rows = nil
		for _, at := range bagOf(g, shards) {
			rows = append(rows, a.trains[at])
		}
	}
	return filter(rows, func(i int) bool { return int(a.folds[i]) != a.setup.Folds[grown.fit] }), features
}

// bagOf returns the random sample that a tree draws from the rows of some shards, none of which validates.
func bagOf(g *grower, shards []shardRows) []uint16 {
	n, everyRow := shards[len(shards)-1].hi, *g.setup
	everyRow.Folds = make([]int, len(everyRow.Folds))
	k, t := &block{rows: n, codes: make([]codes, 1), shards: shards, folds: slices.Repeat([]uint8{1}, n)}, &blockTree{order: make([]uint16, n)}
	k.reset(t, 0)
	inParallel(1, 0, func(_ int, s *scratch) { k.drawBag(t, &grower{tree: g.tree, seed: g.seed, setup: &everyRow}, s) })
	return t.rows(0, inBag)
}

// auditedTree is the tree that is being checked.
type auditedTree struct {
	*audit
	nodes   gbdt.Tree
	margins [][]float64
	rate    float64
	slack   float64 // of a gain, for derivatives that were rounded to float32
}

func (a *audit) checkTree(grown *tree, iteration int) {
	j := a.plan.Job
	x := &auditedTree{audit: a, nodes: a.convert(grown), margins: a.margins[grown.fit], rate: j.Optimizer.Rate}
	if x.nodes.Leaves() > j.Model.Leaves {
		a.t.Fatalf("a tree has %d leaves", x.nodes.Leaves())
	}
	a.derive(x.margins, grown.output)
	root := &naiveNode{lo: math.Inf(-1), hi: math.Inf(1)}
	if a.loss != "mse" && a.loss != "quantile" { // the steps of logarithms are bounded
		root.lo, root.hi = -1.5/math.Sqrt(x.rate), 1.5/math.Sqrt(x.rate)
	}
	root.rows, a.naive.allowed = a.sampleOf(grown, iteration)
	x.slack = 1e-5 * a.naive.best(root).gain
	if grown.fit == 0 {
		a.bestFirstGain += a.naive.bestFirst(root, j.Model.Leaves)
	}
	gain := x.checkNode(0, root, 0)
	if grown.fit == 0 {
		a.gain += gain
	}
	if a.t.Failed() {
		a.t.Fatalf("in iteration %d, fit %d, output %d", iteration, grown.fit, grown.output)
	}
}

// checkNode returns the gain of all splits below a node. value is the Newton step that the node would take as a leaf.
func (x *auditedTree) checkNode(at int32, n *naiveNode, value float64) (gain float64) {
	saved, best := &x.nodes[at], x.naive.best(n)
	if int(saved.Rows) != len(n.rows) && len(x.nodes) > 1 {
		x.t.Errorf("node %d has %d rows, want %d", at, saved.Rows, len(n.rows))
	}
	if saved.IsLeaf() {
		x.checkLeaf(saved, n, value)
		if best.gain > x.slack && x.nodes.Leaves() < x.plan.Job.Model.Leaves {
			x.t.Errorf("leaf %d of %d at depth %d could gain %g", at, x.nodes.Leaves(), n.depth, best.gain)
		}
		return 0
	}
	s := x.naive.evaluate(n, int(saved.Feature), filter(n.rows, func(i int) bool { return x.childOf(saved, i) == saved.Left }),
		filter(n.rows, func(i int) bool { return x.childOf(saved, i) == saved.Right }))
	savedGain := float64(saved.Gain) * x.setup.GainUnit * x.weightUnit
	if s.gain == 0 || math.Abs(s.gain-best.gain) > x.slack || math.Abs(s.gain-savedGain) > 10*x.slack {
		x.t.Errorf("node %d at depth %d gains %g by feature %d and claims %g, but the best split gains %g by feature %d",
			at, n.depth, s.gain, s.feature, savedGain, best.gain, best.feature)
		return 0
	}
	x.checkThreshold(saved, s)
	children := x.naive.children(n, s)
	return s.gain + x.checkNode(saved.Left, children[0], s.values[0]) + x.checkNode(saved.Right, children[1], s.values[1])
}

func (x *auditedTree) checkLeaf(saved *gbdt.Node, n *naiveNode, value float64) {
	got := float64(saved.Value) / x.rate
	if x.loss != "quantile" {
		if math.Abs(got-value) > 1e-5*(1+math.Abs(value)) {
			x.t.Errorf("a leaf has the value %g before the learning rate, want %g", got, value)
		}
		return
	}
	// The value is the quantile of the residuals, up to the width of a bin, which is at most a quarter of its size.
	var below, atMost, total float64
	for _, i := range n.rows {
		residual := float64(x.all.Labels[i]) - x.margins[i][0]
		if residual < got-math.Abs(got)/4-1e-6 {
			below += x.weights[i]
		}
		if residual <= got+math.Abs(got)/4+1e-6 {
			atMost += x.weights[i]
		}
		total += x.weights[i]
	}
	if below/total > 0.8001 || atMost/total < 0.7999 {
		x.t.Errorf("the leaf value %g is between the quantiles %g and %g of its residuals, want 0.8", got, below/total, atMost/total)
	}
}

// checkThreshold checks what a split does with numbers that its node has not seen. Missing ones go to the larger side, and
// the values of other nodes that lie between the two sides are divided evenly.
func (x *auditedTree) checkThreshold(saved *gbdt.Node, s naiveSplit) {
	f, span := &x.naive.features[s.feature], x.setup.Features[s.feature]
	last, first := math.Inf(-1), math.Inf(1)
	for _, i := range s.sides[0] {
		last = max(last, f.values[i])
	}
	for _, i := range s.sides[1] {
		first = min(first, f.values[i])
	}
	if !span.Numeric || math.IsNaN(last+first) {
		return
	}
	if span.End > span.First+1 && saved.MissingLeft != (len(s.sides[0]) > len(s.sides[1])) {
		x.t.Errorf("missing values go to the smaller of %d and %d rows", len(s.sides[0]), len(s.sides[1]))
	}
	excess := 0
	for _, edge := range span.Edges {
		if last <= float64(edge) && float64(edge) < first {
			excess += cmp.Compare(edge, saved.Threshold)
		}
	}
	if excess < 0 || excess > 1 {
		x.t.Errorf("the threshold %g is not in the middle of the bins from %g to %g", saved.Threshold, last, first)
	}
}
