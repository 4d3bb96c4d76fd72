package onnx

import (
	"slices"

	"parley/internal/linalg/buffer"
	"parley/method/gbdt"
	"parley/predict/trees"
)

// treeTerms returns the terms of the margins of boosted trees.
func (g *modelGraph) treeTerms() ([]string, error) {
	m, err := trees.Read(g.model)
	if err != nil {
		return nil, err
	}
	e := ensemble{model: m, inputs: m.Inputs()}
	for i, t := range m.Trees {
		e.addTree(i, t)
		if err := checkSize(minNodeBytes * int64(len(e.ids))); err != nil {
			return nil, err
		}
	}
	columns := buffer.Map(e.inputs.All, func(in trees.Input) any { return g.treeInput(in, m.Features[in.Feature]) })
	if columns == nil { // The model is constant, but the operator needs a tree, and an input for the number of rows.
		columns = append(columns, g.column(*g.slotOf(0), 0))
		e.addTree(len(m.Trees), gbdt.Tree{{}})
	}
	// With an input of doubles, ONNX Runtime adds the leaves as doubles, and rounds only their sum to float32.
	sums := g.opWith("TreeEnsembleRegressor", e.attributes(), g.opWith("Concat", intAttribute("axis", 1), columns...))
	terms := []string{g.cast(sums, doubleType)}
	if g.rules.Offset != "" {
		terms = append(terms, g.slotOf(int(g.model.Columns)-1).value)
	}
	return terms, nil
}

// treeInput returns the rows' values of an input, which is of the feature f.
func (g *modelGraph) treeInput(in trees.Input, f gbdt.Feature) string {
	first := int(f.First)
	switch s := *g.slotOf(first); {
	case in.Ranks != nil:
		ranks := buffer.Map(in.Ranks, func(rank int) float32 { return float32(rank) })
		return g.cast(g.op("Gather", vector(ranks), s.position), doubleType)
	case !f.Numeric:
		return g.cast(s.position, doubleType)
	case f.End-f.First == 2:
		return g.op("Where", g.op("Greater", g.slotOf(first+1).value, 0.0), in.Missing, s.value)
	default:
		return g.required(g.column(s, first))
	}
}

// minNodeBytes is the least that a node of an ensemble takes in the file.
const minNodeBytes = 20

// ensemble collects the attributes of a TreeEnsembleRegressor.
type ensemble struct {
	model  *trees.Model
	inputs *trees.Inputs

	// These have an element for each node.
	trees, ids, features, ifTrue, ifFalse []int64
	modes                                 []string
	thresholds                            []float32
	// These have an element for each leaf.
	leafTrees, leafIDs, outputs []int64
	values                      []float32
}

// branch sends a row to a child of a split if its input is at most the threshold.
type branch struct {
	threshold float32
	child     int32
}

// branches returns the tests that make up a split. A row takes the first that it passes, or else goes right. The
// operator has no sets, so a list becomes a test for each end of each run of consecutive categories.
func (e *ensemble) branches(n *gbdt.Node) (all []branch) {
	if !e.model.ListsCategories(n) {
		_, threshold := e.inputs.Of(n)
		return []branch{{threshold, n.Left}}
	}
	all = []branch{{-1, n.Left}}
	for _, category := range n.Categories {
		if c, last := float32(category), &all[len(all)-1]; last.threshold == c-1 {
			last.threshold = c
		} else {
			all = append(all, branch{c - 1, n.Right}, branch{c, n.Left})
		}
	}
	return all
}

func (e *ensemble) addTree(number int, t gbdt.Tree) {
	branches, first := make([][]branch, len(t)), make([]int64, len(t)+1) // first has the id at which each node begins
	for i := range t {
		if !t[i].IsLeaf() {
			branches[i] = e.branches(&t[i])
		}
		first[i+1] = first[i] + int64(max(1, len(branches[i])))
	}
	add := func(id int64, mode string, input int, threshold float32, ifTrue, ifFalse int64) {
		e.trees, e.ids, e.modes = append(e.trees, int64(number)), append(e.ids, id), append(e.modes, mode)
		e.features, e.thresholds = append(e.features, int64(input)), append(e.thresholds, threshold)
		e.ifTrue, e.ifFalse = append(e.ifTrue, ifTrue), append(e.ifFalse, ifFalse)
	}
	for i, n := range t {
		if n.IsLeaf() {
			add(first[i], "LEAF", 0, 0, 0, 0)
			e.leafTrees, e.leafIDs = append(e.leafTrees, int64(number)), append(e.leafIDs, first[i])
			e.outputs, e.values = append(e.outputs, int64(number%e.model.Outputs)), append(e.values, n.Value)
			continue
		}
		input, _ := e.inputs.Of(&n)
		for k, b := range branches[i] {
			id := first[i] + int64(k)
			next := id + 1
			if next == first[i+1] {
				next = first[n.Right]
			}
			add(id, "BRANCH_LEQ", input, b.threshold, first[b.child], next)
		}
	}
}

func (e *ensemble) attributes() message {
	return slices.Concat(
		intAttribute("n_targets", int64(e.model.Outputs)), floatsAttribute("base_values", e.model.Bias),
		intsAttribute("nodes_treeids", e.trees), intsAttribute("nodes_nodeids", e.ids), stringsAttribute("nodes_modes", e.modes),
		intsAttribute("nodes_featureids", e.features), floatsAttribute("nodes_values", e.thresholds),
		intsAttribute("nodes_truenodeids", e.ifTrue), intsAttribute("nodes_falsenodeids", e.ifFalse),
		intsAttribute("target_treeids", e.leafTrees), intsAttribute("target_nodeids", e.leafIDs),
		intsAttribute("target_ids", e.outputs), floatsAttribute("target_weights", e.values))
}
