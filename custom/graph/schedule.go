package graph

import (
	"errors"
	"fmt"
	"reflect"
	"slices"

	"gorgonia.org/gorgonia"
	"gorgonia.org/tensor"

	"parley/custom"
)

// schedule computes some nodes of a graph, each into memory of its own.
//
// Gorgonia's tape machine is not used. It overwrites values that a reshaped node still shares, which gives wrong gradients
// without an error, and it runs in a goroutine of its own, whose panics cannot be caught.
type schedule struct {
	leaves []*leaf
	steps  []step
}

type step struct {
	node     *gorgonia.Node
	operands gorgonia.Nodes
}

// values are those of the nodes for one batch.
type values map[*gorgonia.Node]gorgonia.Value

// unusable has the remedy for each of gorgonia's operations that would give wrong or unrepeatable results, by its type.
var unusable = map[string]string{
	"softmaxOp":   "gorgonia's SoftMax gives NaN for rows of unlike size: use graph.Softmax or graph.LogSoftmax",
	"dropoutOp":   "gorgonia's Dropout cannot be seeded: use the method Dropout of the graph.Graph",
	"randomOp":    "gorgonia's random nodes cannot be seeded: use the method Feed of the graph.Graph, with the batch's Rand",
	"BatchNormOp": "gorgonia's BatchNorm keeps statistics that Parley cannot save: keep them in buffers, with Graph.Update",
}

func newSchedule(g *Graph, results gorgonia.Nodes) (*schedule, error) {
	s := &schedule{leaves: g.leaves}
	for _, node := range ancestors(g.Expr, results) {
		if node.Op() == nil {
			if g.named[node.Name()] != node {
				return nil, fmt.Errorf("the graph has the variable %q, which Parley does not know: declare it in Describe and get it "+
					"with Graph.Tensor, or use Graph.Feed or gorgonia.NewConstant", node.Name())
			}
			continue
		}
		if remedy := unusable[reflect.Indirect(reflect.ValueOf(node.Op())).Type().Name()]; remedy != "" {
			return nil, errors.New(remedy)
		}
		s.steps = append(s.steps, step{node: node, operands: operandsOf(g.Expr, node)})
	}
	return s, nil
}

// ancestors returns some nodes and all from which they are computed, each after its operands.
func ancestors(expr *gorgonia.ExprGraph, nodes gorgonia.Nodes) (sorted gorgonia.Nodes) {
	seen := map[*gorgonia.Node]bool{}
	var visit func(nodes gorgonia.Nodes)
	visit = func(nodes gorgonia.Nodes) {
		for _, node := range nodes {
			if !seen[node] {
				seen[node] = true
				visit(operandsOf(expr, node))
				sorted = append(sorted, node)
			}
		}
	}
	visit(nodes)
	return sorted
}

func operandsOf(expr *gorgonia.ExprGraph, node *gorgonia.Node) (operands gorgonia.Nodes) {
	if node.Op() == nil || node.Op().Arity() == 0 {
		return nil
	}
	for children := expr.From(node.ID()); children.Next(); {
		operands = append(operands, children.Node().(*gorgonia.Node))
	}
	return operands
}

func (s *schedule) run(b *custom.Batch) (values, error) {
	v := make(values, len(s.leaves)+len(s.steps))
	for _, l := range s.leaves {
		floats := make([]float32, size(l.node))
		l.fill(b, floats)
		v[l.node] = valueOf(l.node, floats)
	}
	for _, step := range s.steps {
		if err := v.compute(step); err != nil {
			return nil, fmt.Errorf("gorgonia cannot compute %.200s, of the shape %v: %w", step.node.Name(), step.node.Shape(), err)
		}
	}
	return v, nil
}

func (v values) compute(s step) error {
	operands := make([]gorgonia.Value, len(s.operands))
	for i, operand := range s.operands {
		operands[i] = v[operand]
		// Some operations transpose or reshape an operand in place, which must not affect its other uses.
		if dense, ok := v[operand].(*tensor.Dense); ok {
			operands[i] = dense.ShallowClone()
		}
	}
	result, err := s.node.Op().Do(operands...)
	if err != nil {
		return err
	}
	v[s.node] = result
	if result.Dtype() != tensor.Float32 {
		return nil
	}
	// Operations return views, and drop dimensions of length 1, which those that follow do not expect.
	floats := v.floats(s.node)
	if len(floats) != size(s.node) {
		return fmt.Errorf("its result has the shape %v", result.Shape())
	}
	v[s.node] = valueOf(s.node, floats)
	return nil
}

// floats returns the values of a node in row-major order.
func (v values) floats(node *gorgonia.Node) []float32 {
	value := v[node]
	if dense, ok := value.(*tensor.Dense); ok && dense.IsMaterializable() && !dense.IsScalar() {
		value = dense.Materialize()
	}
	switch data := value.Data().(type) {
	case []float32:
		return data
	case float32:
		return []float32{data}
	}
	panic(fmt.Sprintf("the node %.200s has the type %v, and must have float32", node.Name(), value.Dtype()))
}

func valueOf(node *gorgonia.Node, floats []float32) gorgonia.Value {
	if node.IsScalar() || len(node.Shape()) == 0 {
		return gorgonia.NewF32(floats[0])
	}
	return tensor.New(tensor.WithShape(slices.Clone(node.Shape())...), tensor.WithBacking(floats))
}

// size returns the number of a node's values.
func size(node *gorgonia.Node) int {
	n := 1
	for _, length := range node.Shape() {
		n *= length
	}
	return n
}
