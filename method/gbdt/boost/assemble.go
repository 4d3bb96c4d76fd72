package boost

import (
	"math"
	"slices"

	"parley/method/gbdt"
)

// Assemble replays the log that the ranges return as their results. It returns the model's parameters (the encoded
// trees, followed by the biases) and the figures that Report and Warnings need.
func (Hooks) Assemble(result resultReader, ranges int) (tail []float32, measured []float64, err error) {
	h, tallied, err := readTraining(result, ranges)
	if err != nil {
		return nil, nil, err
	}
	b, err := replay(h.log, tallied)
	if err != nil {
		return nil, nil, err
	}
	forest, bias, err := b.initial(h.prior)
	if err != nil {
		return nil, nil, err
	}
	var numbers []int32
	repeats := false
	if b.Statistics != nil {
		t, err := newStatistics(b.setup, &b.tallied, forest)
		if err != nil || len(b.tallied.edges) != len(b.Features)-b.firstStatistic() {
			return nil, nil, errMalformed
		}
		if numbers, err = t.save(forest); err != nil {
			return nil, nil, err
		}
		repeats = t.repeatsRows()
		for i, edges := range b.tallied.edges {
			b.Features[b.firstStatistic()+i].Edges = edges
		}
	}
	for _, t := range b.kept() {
		forest.Trees = append(forest.Trees, b.convert(t, numbers))
	}
	confined := forest.Trees[len(forest.Trees)-b.confinedIterations()*forest.Outputs:]
	for i, t := range confined {
		confined[i] = b.Timeline.confine(t)
	}
	return append(forest.Words(), bias...), b.measure(forest, repeats), nil
}

// convert turns a tree whose splits compare bins into a gbdt.Tree, whose splits compare raw feature values. numbers
// has the gbdt.Node.Statistic of each of the job's statistics.
func (s *setup) convert(t *tree, numbers []int32) gbdt.Tree {
	nodes := make(gbdt.Tree, len(t.values))
	for i := range nodes {
		nodes[i] = gbdt.Node{Value: t.values[i], Rows: t.counts[i]}
	}
	for i, x := range t.splits {
		n, f := &nodes[x.node], &s.Features[x.feature]
		*n = gbdt.Node{Left: int32(2*i + 1), Right: int32(2*i + 2), Feature: x.feature, Gain: float32(min(x.gain/s.GainUnit, math.MaxFloat32)), Rows: n.Rows}
		switch statistic := x.feature - int32(s.firstStatistic()); {
		case statistic >= 0:
			n.Feature = int32(s.Statistics.Features[int(statistic)/s.width()])
			n.Statistic, n.Threshold = numbers[statistic], f.Edges[x.below-1]
		case f.Numeric && int(x.below) > len(f.Edges):
			n.Threshold = math.MaxFloat32
		case f.Complete: // no training row was missing, so missing numbers go to the larger child
			n.Threshold, n.MissingLeft = f.Edges[x.below-1], t.counts[n.Left] > t.counts[n.Right]
		case f.Numeric:
			n.Threshold, n.MissingLeft = f.Edges[x.below-1], x.defaultLeft
		case x.defaultLeft: // A saved split sends all unlisted categories right, so the children are swapped.
			n.Left, n.Right, n.Categories = n.Right, n.Left, slices.Clone(f.Categories[x.below:])
		default:
			n.Categories = slices.Clone(f.Categories[:x.below])
		}
		for _, bin := range x.bins {
			n.Categories = append(n.Categories, f.Categories[bin])
		}
		slices.Sort(n.Categories)
	}
	return nodes
}
