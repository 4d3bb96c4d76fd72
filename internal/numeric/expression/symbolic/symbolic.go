// Package symbolic differentiates expressions with gorgonia. Importing it sets expression.Derivative. Gorgonia only
// derives graphs here, and never computes a value. The package is safe for concurrent use.
package symbolic

import (
	"strconv"
	"strings"
	"sync"

	"gorgonia.org/gorgonia"

	"parley/internal/linalg"
	"parley/internal/numeric/expression"
	"parley/internal/process/panics"
)

// Building must be held while any gorgonia graph is built, since all graphs share global state.
var Building sync.Mutex

func init() {
	gorgonia.UseNonStable() // its rewrites would introduce operations that package expression lacks
	expression.Derivative = derivative
}

var (
	binary = map[expression.Op]func(a, b *gorgonia.Node) (*gorgonia.Node, error){
		linalg.OpAdd: gorgonia.Add, linalg.OpSub: gorgonia.Sub, linalg.OpMul: gorgonia.HadamardProd, linalg.OpDiv: gorgonia.HadamardDiv}
	unary = map[expression.Op]func(*gorgonia.Node) (*gorgonia.Node, error){
		linalg.OpSqrt: gorgonia.Sqrt, linalg.OpExp: gorgonia.Exp, linalg.OpLog: gorgonia.Log,
		expression.Sigmoid: gorgonia.Sigmoid, expression.Softplus: gorgonia.Softplus}
	// derived has the operations that gorgonia's rules for those above create, besides neg.
	derived = map[string]expression.Op{"+": linalg.OpAdd, "-": linalg.OpSub, "⊙": linalg.OpMul, "÷": linalg.OpDiv, "sigmoid": expression.Sigmoid}
)

// translation maps between the nodes of an expression and those of a gorgonia graph.
type translation struct {
	own     *expression.Graph
	foreign *gorgonia.ExprGraph
	to      map[*expression.Node]*gorgonia.Node
	from    map[*gorgonia.Node]*expression.Node
}

// derivative builds a new gorgonia graph in each call. Within one graph, the gradient of a gradient would silently be
// the first derivative again.
func derivative(g *expression.Graph, of *expression.Node) *expression.Node {
	Building.Lock()
	defer Building.Unlock()
	t := translation{g, gorgonia.NewGraph(), map[*expression.Node]*gorgonia.Node{}, map[*gorgonia.Node]*expression.Node{}}
	cost := t.export(of)
	if t.to[g.Margin] == nil {
		return g.Number(0)
	}
	return t.restore(panics.Must(gorgonia.Grad(cost, t.to[g.Margin]))[0])
}

// export returns the gorgonia node of n. Whatever has the derivative 0 becomes an input of its own.
func (t *translation) export(n *expression.Node) (x *gorgonia.Node) {
	switch {
	case t.to[n] != nil:
		return t.to[n]
	case n == t.own.Margin || !n.UsesMargin || n.Op == linalg.OpStep:
		x = gorgonia.NewScalar(t.foreign, gorgonia.Float64, gorgonia.WithName("x"+strconv.Itoa(len(t.to))))
	case n.Op == linalg.OpMax:
		x = gorgonia.Must(gorgonia.Add(t.ifLarger(n.A, n.B), t.ifLarger(n.B, n.A)))
	case unary[n.Op] != nil:
		x = gorgonia.Must(unary[n.Op](t.export(n.A)))
	default:
		x = gorgonia.Must(binary[n.Op](t.export(n.A), t.export(n.B)))
	}
	t.to[n], t.from[x] = x, n
	return x
}

// ifLarger returns a where it is larger than b, half of it at a tie, and otherwise 0. Gorgonia's own maximum gives a tie
// to its first operand, which would double the gradient of a Huber loss where its two pieces meet.
func (t *translation) ifLarger(a, b *expression.Node) *gorgonia.Node {
	return gorgonia.Must(gorgonia.HadamardProd(t.export(t.own.Apply(linalg.OpStep, a, b)), t.export(a)))
}

// restore returns the expression of a gorgonia node.
func (t *translation) restore(x *gorgonia.Node) (n *expression.Node) {
	if t.from[x] != nil {
		return t.from[x]
	}
	name, _, _ := strings.Cut(x.Op().String(), " ")
	if name == "const" {
		return t.own.Number(x.Value().Data().(float64))
	}
	var operands []*expression.Node
	for children := t.foreign.From(x.ID()); children.Next(); {
		operands = append(operands, t.restore(children.Node().(*gorgonia.Node)))
	}
	switch op, known := derived[name]; {
	case known:
		n = t.own.Apply(op, operands[0], operands[len(operands)-1])
	case name == "neg":
		n = t.own.Times(-1, operands[0])
	default:
		panic("symbolic: gorgonia has derived the unknown operation " + name)
	}
	t.from[x] = n
	return n
}
