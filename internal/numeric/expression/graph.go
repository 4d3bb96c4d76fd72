// Package expression parses and evaluates the arithmetic expressions of custom losses
// (docs/adr/0057-loss-expressions.md).
//
// A Graph holds expressions of two inputs, a margin and a label. It shares equal subexpressions, and simplifies them
// as they are built. Graph.Compile turns some of them into a Program, whose results have the same bits on all
// processors. A Graph is not safe for concurrent use, but a Program is.
package expression

import (
	"math"

	"parley/internal/linalg"
)

// Op is the operation of a Node.
type Op = linalg.Operation

// These operations extend those of package linalg. Compile replaces Sigmoid and Softplus by elementary ones.
const (
	Sigmoid  Op = linalg.OpLog + 1 + iota // 1/(1 + exp(-a))
	Softplus                              // log(1 + exp(a))
	constant
	input
)

// Node is an expression. Within one Graph, equal expressions are the same pointer.
type Node struct {
	operation
	// UsesMargin and UsesLabel say which inputs the value depends on.
	UsesMargin, UsesLabel bool
	id                    int
	// shift is how much the value changes when 1 is added to both inputs, or NaN if that is not always the same.
	shift float64
}

type operation struct {
	Op    Op
	A, B  *Node   // the operands, which are the same for an operation that has only one
	value float64 // of a constant
}

// ShiftInvariant reports whether the expression is known to depend only on the difference of margin and label.
func (n *Node) ShiftInvariant() bool { return n.shift == 0 }

// IsSquaredError reports whether the expression is known to be a positive multiple of (margin - label)².
func (n *Node) IsSquaredError() bool {
	if n.isMultiple() {
		return n.A.value > 0 && n.B.IsSquaredError()
	}
	return n.Op == linalg.OpMul && n.A == n.B && n.A.Op == linalg.OpSub && n.A.A.Op == input && n.A.B.Op == input
}

func (n *Node) is(x float64) bool { return n.Op == constant && n.value == x }

// isMultiple reports whether n is the constant n.A times n.B.
func (n *Node) isMultiple() bool { return n.Op == linalg.OpMul && n.A.Op == constant }

// Graph builds expressions.
type Graph struct {
	Margin, Label *Node
	nodes         map[operation]*Node
}

// Derivative returns the derivative of an expression with respect to g.Margin. Package symbolic sets it when it is
// imported, so that programs that only predict do not link gorgonia.
var Derivative func(g *Graph, of *Node) *Node

// NewGraph returns a graph that has only the inputs.
func NewGraph() *Graph {
	return &Graph{nodes: map[operation]*Node{},
		Margin: &Node{operation: operation{Op: input}, UsesMargin: true, id: -2, shift: 1},
		Label:  &Node{operation: operation{Op: input}, UsesLabel: true, id: -1, shift: 1}}
}

// Number returns a constant.
func (g *Graph) Number(x float64) *Node { return g.intern(operation{Op: constant, value: x}) }

// Times returns a constant multiple of a.
func (g *Graph) Times(x float64, a *Node) *Node { return g.Apply(linalg.OpMul, g.Number(x), a) }

// Call returns an operation of one operand.
func (g *Graph) Call(op Op, a *Node) *Node { return g.Apply(op, a, a) }

// Apply returns an operation of two operands.
func (g *Graph) Apply(op Op, a, b *Node) *Node {
	if a.Op == constant && b.Op == constant && op < Sigmoid {
		return g.Number(op.Of(a.value, b.value))
	}
	commutes := op == linalg.OpAdd || op == linalg.OpMul || op == linalg.OpMax
	if commutes && a.Op != constant && (b.Op == constant || b.id < a.id) { // a constant comes first
		a, b = b, a
	}
	if n := g.stabilized(op, a, b); n != nil {
		return n
	}
	if n := g.simplified(op, a, b); n != nil {
		return n
	}
	return g.intern(operation{Op: op, A: a, B: b})
}

// stabilized returns a form of an operation that keeps its precision at large margins, or nil. For example, a
// probability rounds to 1 from the margin 37 on, where log(1 - prediction) would be infinite.
func (g *Graph) stabilized(op Op, a, b *Node) *Node {
	switch {
	case op == linalg.OpSub && a.is(1) && b.Op == Sigmoid:
		return g.Call(Sigmoid, g.Times(-1, b.A))
	case op == linalg.OpLog && a.Op == Sigmoid:
		return g.Times(-1, g.Call(Softplus, g.Times(-1, a.A)))
	case op == linalg.OpLog && a.Op == linalg.OpExp:
		return a.A
	case op == linalg.OpLog && a.isOnePlusExp():
		return g.Call(Softplus, a.B.A)
	case op == linalg.OpDiv && a.is(1) && b.isOnePlusExp():
		return g.Call(Sigmoid, g.Times(-1, b.B.A))
	}
	return nil
}

func (n *Node) isOnePlusExp() bool {
	return n.Op == linalg.OpAdd && n.A.is(1) && n.B.Op == linalg.OpExp
}

// simplified returns a cheaper form of an operation, or nil. Derivatives have many constant factors, which it moves
// outwards so that they combine.
func (g *Graph) simplified(op Op, a, b *Node) *Node {
	add, sub, mul := op == linalg.OpAdd, op == linalg.OpSub, op == linalg.OpMul
	switch {
	case add && a.is(0), mul && a.is(1):
		return b
	case sub && b.is(0), mul && a.is(0):
		return a
	case sub && a == b:
		return g.Number(0)
	case add && a == b:
		return g.Times(2, a)
	case (add || sub) && a.isMultiple() && b.isMultiple() && a.A == b.A:
		return g.Times(a.A.value, g.Apply(op, a.B, b.B))
	case mul && a.Op == constant && b.isMultiple():
		return g.Times(a.value*b.A.value, b.B)
	case mul && a.isMultiple():
		return g.Times(a.A.value, g.Apply(op, a.B, b))
	case mul && b.isMultiple():
		return g.Times(b.A.value, g.Apply(op, a, b.B))
	case op == linalg.OpDiv && b.is(2):
		return g.Times(0.5, a)
	}
	return nil
}

func (g *Graph) intern(o operation) *Node {
	n := g.nodes[o]
	if n == nil {
		n = &Node{operation: o, id: len(g.nodes)}
		if o.A != nil {
			n.UsesMargin, n.UsesLabel = o.A.UsesMargin || o.B.UsesMargin, o.A.UsesLabel || o.B.UsesLabel
			n.shift = shiftOf(n)
		}
		g.nodes[o] = n
	}
	return n
}

func shiftOf(n *Node) float64 {
	switch a, b := n.A.shift, n.B.shift; {
	case n.Op == linalg.OpAdd, n.Op == linalg.OpSub:
		return n.Op.Of(a, b)
	case n.isMultiple():
		return n.A.value * b
	case a == b && (a == 0 || n.Op == linalg.OpMax):
		return a
	}
	return math.NaN()
}

func (g *Graph) abs(a *Node) *Node { return g.Apply(linalg.OpMax, a, g.Times(-1, a)) }

// pow multiplies if the exponent is a constant integer, which is exact at 0 and allows a negative base.
func (g *Graph) pow(a, b *Node) *Node {
	switch k := b.value; {
	case b.Op != constant || k != math.Trunc(k) || math.Abs(k) > 1024:
		return g.Call(linalg.OpExp, g.Apply(linalg.OpMul, b, g.Call(linalg.OpLog, a)))
	case k == 0:
		return g.Number(1)
	case k < 0:
		return g.Apply(linalg.OpDiv, g.Number(1), g.pow(a, g.Number(-k)))
	case int(k)%2 == 1:
		return g.Apply(linalg.OpMul, a, g.pow(a, g.Number(k-1)))
	default:
		root := g.pow(a, g.Number(k/2))
		return g.Apply(linalg.OpMul, root, root)
	}
}
