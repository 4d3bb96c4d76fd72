package boost

import (
	"cmp"
	"math"
	"slices"
)

// naiveFeature is a column of plain values. A category is its number, and NaN is a missing number.
type naiveFeature struct {
	values     []float64
	categories int // 0 for a numeric feature
	monotone   float64
	order      []uint32  // of ordered categories, whose values are positions in this list
	edges      []float32 // if not nil, the only thresholds that may be used
}

// naiveGrower finds the splits of one tree by sorting rows and summing floats. It has no bins, histograms or rounds.
type naiveGrower struct {
	features            []naiveFeature
	allowed             []int     // the features that the tree may use
	gradients, hessians []float64 // by row, weighted

	l2, minHessian, smoothing        float64
	minRows, categoryRows, groupRows int
	maxDepth                         int
}

// naiveNode has the rows of a node, and the bounds of the values below it.
type naiveNode struct {
	rows   []int
	lo, hi float64
	depth  int
}

// naiveSplit is a division of a node's rows.
type naiveSplit struct {
	feature int
	sides   [2][]int
	values  [2]float64
	gain    float64 // twice the decrease of the loss, to second order
}

func (g *naiveGrower) sum(rows []int) (gradient, hessian float64) {
	for _, i := range rows {
		gradient, hessian = gradient+g.gradients[i], hessian+g.hessians[i]
	}
	return gradient, hessian
}

// minimize returns the value v within a node's bounds that minimizes 2·gradient·v + hessian·v², and the negated minimum.
func (n *naiveNode) minimize(gradient, hessian float64) (value, gain float64) {
	value = max(n.lo, min(-gradient/hessian, n.hi))
	return value, -2*gradient*value - hessian*value*value
}

// evaluate returns the split that puts some rows of a node on the left. Its gain is 0 if the split is not allowed.
func (g *naiveGrower) evaluate(n *naiveNode, feature int, left, right []int) naiveSplit {
	f, s := &g.features[feature], naiveSplit{feature: feature, sides: [2][]int{left, right}}
	l2, minRows := g.l2, g.minRows
	if f.categories > 4 {
		l2, minRows = l2+g.smoothing, max(minRows, g.groupRows)
	}
	var gradients, hessians, gains [2]float64
	for side, rows := range s.sides {
		gradients[side], hessians[side] = g.sum(rows)
		if len(rows) < minRows || hessians[side] < g.minHessian {
			return s
		}
		s.values[side], gains[side] = n.minimize(gradients[side], hessians[side]+l2)
	}
	if f.monotone*(s.values[1]-s.values[0]) >= 0 {
		_, unsplit := n.minimize(gradients[0]+gradients[1], hessians[0]+hessians[1]+g.l2)
		s.gain = gains[0] + gains[1] - unsplit
	}
	return s
}

// best tries all splits of a node.
func (g *naiveGrower) best(n *naiveNode) (best naiveSplit) {
	if n.depth >= g.maxDepth {
		return best
	}
	for _, feature := range g.allowed {
		try := func(left, right []int) {
			if s := g.evaluate(n, feature, left, right); s.gain > best.gain {
				best = s
			}
		}
		if f := &g.features[feature]; f.categories > 0 {
			g.eachSet(f, n.rows, try)
		} else {
			f.eachThreshold(n.rows, try)
		}
	}
	return best
}

// eachThreshold divides the rows between any two values, with the missing ones on either side.
func (f *naiveFeature) eachThreshold(rows []int, try func(left, right []int)) {
	rows = slices.Clone(rows)
	slices.SortFunc(rows, func(a, b int) int { return cmp.Compare(f.values[a], f.values[b]) }) // NaN comes first
	missing := 0
	for missing < len(rows) && math.IsNaN(f.values[rows[missing]]) {
		missing++
	}
	missingLast := slices.Concat(rows[missing:], rows[:missing])
	for i := missing + 1; i < len(rows); i++ {
		if f.separates(f.values[rows[i-1]], f.values[rows[i]]) {
			try(rows[:i], rows[i:])
			try(missingLast[:i-missing], missingLast[i-missing:])
		}
	}
	try(rows[missing:], rows[:missing])
}

func (f *naiveFeature) separates(a, b float64) bool {
	if f.edges == nil {
		return a < b
	}
	i, _ := slices.BinarySearch(f.edges, float32(a))
	return i < len(f.edges) && float64(f.edges[i]) < b
}

// eachSet separates one of a few categories from the others. Of many, it separates those with the lowest or the highest
// smoothed mean gradients: up to half of the frequent ones, and at most 32.
func (g *naiveGrower) eachSet(f *naiveFeature, rows []int, try func(left, right []int)) {
	groups := make([][]int, f.categories)
	for _, i := range rows {
		groups[int(f.values[i])] = append(groups[int(f.values[i])], i)
	}
	separate := func(some [][]int) {
		left := slices.Concat(some...)
		chosen := make([]bool, len(f.values))
		for _, i := range left {
			chosen[i] = true
		}
		try(left, slices.DeleteFunc(slices.Clone(rows), func(i int) bool { return chosen[i] }))
	}
	if f.categories <= 4 {
		for i := range groups {
			separate(groups[i : i+1])
		}
		return
	}
	mean := func(rows []int) float64 {
		gradient, hessian := g.sum(rows)
		return gradient / (hessian + g.smoothing)
	}
	groups = slices.DeleteFunc(groups, func(rows []int) bool { return len(rows) < g.categoryRows })
	slices.SortFunc(groups, func(a, b []int) int { return cmp.Compare(mean(a), mean(b)) })
	for n := 1; n <= min(32, (len(groups)+1)/2); n++ {
		separate(groups[:n])
		separate(groups[len(groups)-n:])
	}
}

// children returns the nodes of a split. Those of a monotone feature stay on their sides of the mean of the two values.
func (g *naiveGrower) children(n *naiveNode, s naiveSplit) [2]*naiveNode {
	left, right := &naiveNode{s.sides[0], n.lo, n.hi, n.depth + 1}, &naiveNode{s.sides[1], n.lo, n.hi, n.depth + 1}
	switch middle, monotone := (s.values[0]+s.values[1])/2, g.features[s.feature].monotone; {
	case monotone > 0:
		left.hi, right.lo = middle, middle
	case monotone < 0:
		left.lo, right.hi = middle, middle
	}
	return [2]*naiveNode{left, right}
}

// bestFirst grows a tree by always splitting the leaf that gains most, and returns the gain of all its splits.
func (g *naiveGrower) bestFirst(root *naiveNode, leaves int) (gain float64) {
	type open struct {
		*naiveNode
		naiveSplit
	}
	all := []open{{root, g.best(root)}}
	for len(all) < leaves {
		slices.SortFunc(all, func(a, b open) int { return cmp.Compare(b.gain, a.gain) })
		next := all[0]
		if next.gain == 0 {
			break
		}
		all, gain = all[1:], gain+next.gain
		for _, child := range g.children(next.naiveNode, next.naiveSplit) {
			all = append(all, open{child, g.best(child)})
		}
	}
	return gain
}

// naiveLoss returns the loss of a row, and the derivatives by one of its margins. The Hessians of softmax and poisson
// are damped as LightGBM's are. The loss of poisson is half the deviance, and that of the quantile 0.8 has the Hessian 1.
func naiveLoss(name string, margins []float64, output int, y float64) (loss, gradient, hessian float64) {
	switch m := margins[output]; name {
	case "logistic":
		p := 1 / (1 + math.Exp(-m))
		return math.Log1p(math.Exp(m)) - y*m, p - y, p * (1 - p)
	case "softmax":
		total, classes := 0.0, float64(len(margins))
		for _, m := range margins {
			total += math.Exp(m)
		}
		p := math.Exp(m) / total
		if gradient = p; int(y) == output {
			gradient--
		}
		return math.Log(total) - margins[int(y)], gradient, p * (1 - p) * classes / (classes - 1)
	case "poisson":
		return y*(math.Log(max(y, 1))-m) - y + math.Exp(m), math.Exp(m) - y, 2 * math.Exp(m)
	case "gamma":
		return y*math.Exp(-m) + m, 1 - y*math.Exp(-m), y * math.Exp(-m)
	case "tweedie": // of the power 1.5
		a, b := math.Exp(m/2), y*math.Exp(-m/2)
		return 2 * (a + b), a - b, (a + b) / 2
	case "quantile":
		gradient = map[int]float64{-1: -0.8, 1: 0.2}[cmp.Compare(m, y)]
		return gradient * (m - y), gradient, 1
	default:
		return (m - y) * (m - y) / 2, m - y, 1
	}
}
