package expression

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/scanner"
	"go/token"
	"regexp"
	"strconv"
	"strings"

	"parley/internal/linalg"
)

// MaxLength limits the characters of an expression, and with them the time to derive and evaluate it.
const MaxLength = 1000

var (
	operators = map[token.Token]Op{token.ADD: linalg.OpAdd, token.SUB: linalg.OpSub, token.MUL: linalg.OpMul, token.QUO: linalg.OpDiv}
	functions = map[string]Op{"exp": linalg.OpExp, "log": linalg.OpLog, "sqrt": linalg.OpSqrt, "max": linalg.OpMax}
	arities   = map[string]int{"pow": 2, "exp": 1, "log": 1, "sqrt": 1, "abs": 1, "min": 2, "max": 2}

	// foreign matches what Go's parser would take for a comment, a pointer or an operator that expressions lack.
	foreign = regexp.MustCompile(`//|/\*|\*\*|[^\w .,()*/+-]`)
)

// Parse adds an expression to the graph. margin and prediction are what these two names stand for. An error names its
// position, counting characters from 1.
func (g *Graph) Parse(text string, margin, prediction *Node) (*Node, error) {
	if len(text) > MaxLength {
		return nil, fmt.Errorf("has %d characters, but the limit is %d; shorten it", len(text), MaxLength)
	}
	if at := foreign.FindStringIndex(text); at != nil {
		return nil, fmt.Errorf("syntax error at position %d: %q is not an operator; use + - * /, pow(x, 2) for a power, and min or max for a condition",
			at[0]+1, text[at[0]:at[1]])
	}
	tree, err := parser.ParseExpr(text)
	if faults, ok := errors.AsType[scanner.ErrorList](err); ok {
		if faults[0].Pos.Offset == len(text) {
			faults[0].Msg = "the expression ends early; add the missing operand or parenthesis"
		}
		return nil, fmt.Errorf("syntax error at position %d: %s", faults[0].Pos.Offset+1, strings.Replace(faults[0].Msg, "'EOF'", "one of + - * /", 1))
	}
	b := builder{Graph: g, names: map[string]*Node{"margin": margin, "prediction": prediction, "label": g.Label}}
	n := b.build(tree)
	return n, b.err
}

// builder converts a syntax tree, and keeps the first error.
type builder struct {
	*Graph
	names map[string]*Node
	err   error
}

func (b *builder) fail(format string, args ...any) *Node {
	if b.err == nil {
		b.err = fmt.Errorf(format, args...)
	}
	return b.Margin
}

func (b *builder) build(tree ast.Expr) *Node {
	switch e := tree.(type) {
	case *ast.ParenExpr:
		return b.build(e.X)
	case *ast.BinaryExpr: // foreign has excluded all other operators
		return b.Apply(operators[e.Op], b.build(e.X), b.build(e.Y))
	case *ast.UnaryExpr:
		return b.Times(operators[e.Op].Of(0, 1), b.build(e.X))
	case *ast.BasicLit:
		x, err := strconv.ParseFloat(e.Value, 64)
		if err != nil {
			return b.fail("%s at position %d is not a finite decimal number", e.Value, e.Pos())
		}
		return b.Number(x)
	case *ast.Ident:
		if b.names[e.Name] == nil {
			return b.fail("unknown name %q at position %d; use prediction, margin or label", e.Name, e.Pos())
		}
		return b.names[e.Name]
	case *ast.CallExpr:
		if name, ok := e.Fun.(*ast.Ident); ok && !e.Ellipsis.IsValid() {
			return b.call(name, e.Args)
		}
	}
	return b.fail("syntax error at position %d: expected a number, a name, or a function such as log(x), with an operator between each two", tree.Pos())
}

func (b *builder) call(name *ast.Ident, args []ast.Expr) *Node {
	switch n := arities[name.Name]; {
	case n == 0:
		return b.fail("unknown function %q at position %d; use pow, exp, log, sqrt, abs, min or max", name.Name, name.Pos())
	case n != len(args):
		return b.fail("%s at position %d takes %s, not %d", name.Name, name.Pos(), []string{1: "1 argument", 2: "2 arguments"}[n], len(args))
	}
	x := b.build(args[0])
	y := x
	if len(args) == 2 {
		y = b.build(args[1])
	}
	switch name.Name {
	case "pow":
		return b.pow(x, y)
	case "abs":
		return b.abs(x)
	case "min":
		return b.Times(-1, b.Apply(linalg.OpMax, b.Times(-1, x), b.Times(-1, y)))
	}
	return b.Apply(functions[name.Name], x, y)
}
