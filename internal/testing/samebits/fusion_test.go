package samebits

import (
	"cmp"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"maps"
	"math"
	"slices"
)

// maxInlinedNodes bounds the syntax trees of a chain of inlined functions. The compiler's budget for a function
// with all that is inlined into it is 80 of its own nodes.
const maxInlinedNodes = 200

// function is a declared function or a literal.
type function struct {
	signature *types.Signature
	body      *ast.BlockStmt
	nodes     int // 0 for a literal, which may be inlined at ten times the size
}

// value is what is known about the result of an expression.
type value struct {
	product  token.Pos // of the multiplication whose unrounded result it may be
	function function  // that it may refer to
}

// fusionFinder follows floating-point products through variables, fields, elements and inlined calls, and
// reports those that reach an addition or subtraction without an explicit conversion. It overestimates what the
// compiler fuses: it takes all branches, and does not tell the elements of a slice, or the instances of a struct, apart.
type fusionFinder struct {
	*program
	declared map[types.Object]function
	values   map[types.Object]value
	calls    []*frame
	report   func(product, sum token.Pos)
}

// frame is a call in progress.
type frame struct {
	function
	results []value
}

func newFusionFinder(p *program, report func(product, sum token.Pos)) *fusionFinder {
	f := &fusionFinder{program: p, declared: map[types.Object]function{}, report: report}
	for _, file := range p.files {
		for _, declaration := range file.Decls {
			if d, ok := declaration.(*ast.FuncDecl); ok && d.Body != nil {
				nodes := len(slices.Collect(ast.Preorder(d.Body)))
				f.declared[p.Defs[d.Name]] = function{p.TypeOf(d.Name).(*types.Signature), d.Body, nodes}
			}
		}
	}
	return f
}

func (f *fusionFinder) check(file *ast.File) {
	for _, declaration := range file.Decls {
		f.values = map[types.Object]value{}
		if d, ok := declaration.(*ast.FuncDecl); ok {
			f.inline(f.declared[f.Defs[d.Name]], nil)
		} else {
			f.visit(declaration)
		}
	}
}

// inline runs a function on its arguments, and returns its results, or nil if it cannot be inlined.
func (f *fusionFinder) inline(callee function, args []value) []value {
	if !f.canInline(callee) {
		return nil
	}
	for i := range callee.signature.Params().Len() {
		f.store(callee.signature.Params().At(i), at(args, i))
	}
	call := &frame{callee, make([]value, callee.signature.Results().Len())}
	f.calls = append(f.calls, call)
	f.visitChildren(callee.body)
	f.calls = f.calls[:len(f.calls)-1]
	return call.results
}

func (f *fusionFinder) canInline(callee function) bool {
	nodes := callee.nodes
	for _, caller := range slices.Backward(f.calls) {
		if caller.body == callee.body || nodes > maxInlinedNodes {
			return false
		}
		nodes += caller.nodes
	}
	return callee.body != nil
}

func at(values []value, i int) value {
	if i < len(values) {
		return values[i]
	}
	return value{}
}

func (f *fusionFinder) store(variable types.Object, v value) {
	if v == (value{}) {
		delete(f.values, variable)
	} else if variable != nil {
		f.values[variable] = v
	}
}

func (f *fusionFinder) visitChildren(parent ast.Node) {
	ast.Inspect(parent, func(n ast.Node) bool {
		if n != parent && n != nil {
			f.visit(n)
		}
		return n == parent
	})
}

func (f *fusionFinder) visit(node ast.Node) {
	switch n := node.(type) {
	case ast.Expr:
		f.evaluate(n)
	case *ast.AssignStmt:
		f.assignment(n)
	case *ast.IncDecStmt:
		f.assign(n.X, f.add(n.TokPos, n.X))
	case *ast.ValueSpec:
		values := f.evaluateAll(n.Values)
		for i, name := range n.Names {
			f.assign(name, at(values, i))
		}
	case *ast.ReturnStmt:
		f.leave(n)
	case *ast.BlockStmt, *ast.CaseClause, *ast.CommClause: // may be skipped
		before := maps.Clone(f.values)
		f.visitChildren(n)
		maps.Copy(f.values, before)
	case *ast.ForStmt, *ast.RangeStmt:
		// After a loop that may run zero times, a variable has several sources, which prevents fusion.
		before := maps.Clone(f.values)
		f.visitChildren(n)
		if loop, ok := n.(*ast.ForStmt); !ok || loop.Cond != nil {
			f.values = before
		}
	default:
		f.visitChildren(n)
	}
}

func (f *fusionFinder) assignment(s *ast.AssignStmt) {
	switch s.Tok {
	case token.ADD_ASSIGN, token.SUB_ASSIGN:
		f.assign(s.Lhs[0], f.add(s.TokPos, s.Lhs[0], s.Rhs[0]))
	case token.MUL_ASSIGN:
		f.assign(s.Lhs[0], f.multiply(s.TokPos, s.Lhs[0], s.Rhs[0]))
	case token.ASSIGN, token.DEFINE:
		values := f.evaluateAll(s.Rhs)
		for i, target := range s.Lhs {
			f.assign(target, at(values, i))
		}
	default:
		f.evaluate(s.Rhs[0])
		f.assign(s.Lhs[0], value{})
	}
}

func (f *fusionFinder) assign(target ast.Expr, v value) {
	old := f.evaluate(target)
	if _, isVariable := target.(*ast.Ident); !isVariable {
		v = cmp.Or(v, old) // another element or instance may keep the old value
	}
	f.store(f.variable(target), v)
}

func (f *fusionFinder) leave(s *ast.ReturnStmt) {
	call := f.calls[len(f.calls)-1]
	values := f.evaluateAll(s.Results)
	for i := range call.results {
		if s.Results == nil {
			values = append(values, f.values[call.signature.Results().At(i)])
		}
		call.results[i] = cmp.Or(call.results[i], at(values, i))
	}
}

// variable returns the variable, field or function that an expression names, or has an element of.
func (f *fusionFinder) variable(e ast.Expr) types.Object {
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		switch object := f.ObjectOf(e).(type) {
		case *types.Var:
			return object.Origin()
		case *types.Func:
			return object.Origin()
		}
	case *ast.SelectorExpr:
		return f.variable(e.Sel)
	case *ast.IndexExpr:
		return f.variable(e.X)
	case *ast.StarExpr:
		return f.variable(e.X)
	}
	return nil
}

func (f *fusionFinder) evaluateAll(list []ast.Expr) (values []value) {
	for _, e := range list {
		if call, ok := e.(*ast.CallExpr); ok && len(list) == 1 {
			return f.call(call)
		}
		values = append(values, f.evaluate(e))
	}
	return values
}

func (f *fusionFinder) evaluate(expression ast.Expr) value {
	switch e := expression.(type) {
	case *ast.ParenExpr:
		return f.evaluate(e.X)
	case *ast.UnaryExpr:
		return f.evaluate(e.X)
	case *ast.BinaryExpr:
		switch e.Op {
		case token.ADD, token.SUB:
			return f.add(e.OpPos, e.X, e.Y)
		case token.MUL:
			return f.multiply(e.OpPos, e.X, e.Y)
		}
	case *ast.CallExpr:
		return at(f.call(e), 0)
	case *ast.CompositeLit:
		return f.composite(e)
	case *ast.FuncLit:
		literal := function{f.TypeOf(e).(*types.Signature), e.Body, 0}
		before := maps.Clone(f.values)
		f.inline(literal, nil)
		f.values = before
		return value{function: literal}
	}
	f.visitChildren(expression)
	variable := f.variable(expression)
	return cmp.Or(f.values[variable], value{function: f.declared[variable]})
}

// call returns nil for a conversion, which rounds.
func (f *fusionFinder) call(e *ast.CallExpr) []value {
	return f.inline(f.evaluate(e.Fun).function, f.evaluateAll(e.Args))
}

// composite stores the fields of a struct. Of an array or slice it returns the elements.
func (f *fusionFinder) composite(e *ast.CompositeLit) (elements value) {
	fields, isStruct := f.TypeOf(e).Underlying().(*types.Struct)
	for i, element := range e.Elts {
		pair, isKeyed := element.(*ast.KeyValueExpr)
		switch {
		case isStruct && isKeyed:
			f.assignField(f.variable(pair.Key), pair.Value)
		case isStruct:
			f.assignField(fields.Field(i).Origin(), element)
		case isKeyed:
			elements = cmp.Or(elements, f.evaluate(pair.Value))
		default:
			elements = cmp.Or(elements, f.evaluate(element))
		}
	}
	return elements
}

func (f *fusionFinder) assignField(field types.Object, e ast.Expr) {
	f.store(field, cmp.Or(f.evaluate(e), f.values[field]))
}

func (f *fusionFinder) add(sum token.Pos, operands ...ast.Expr) value {
	for _, v := range f.evaluateAll(operands) {
		if v.product.IsValid() {
			f.report(v.product, sum)
		}
	}
	return value{}
}

// multiply ignores exact products, which are the same whether they are fused or not.
func (f *fusionFinder) multiply(product token.Pos, x, y ast.Expr) value {
	f.evaluate(x)
	f.evaluate(y)
	isConstant := f.Types[x].Value != nil && f.Types[y].Value != nil
	isExact := f.isPowerOfTwo(x) || f.isPowerOfTwo(y) || f.isWidened(x) && f.isWidened(y)
	if isConstant || isExact || !mayBeFloat(f.TypeOf(x)) {
		return value{}
	}
	return value{product: product}
}

func mayBeFloat(t types.Type) bool {
	if constraint, ok := t.Underlying().(*types.Interface); ok {
		return types.Satisfies(types.Typ[types.Float32], constraint) || types.Satisfies(types.Typ[types.Float64], constraint)
	}
	return t.Underlying().(*types.Basic).Info()&types.IsFloat != 0
}

// isPowerOfTwo is false for ±1, by which the compiler does not multiply.
func (f *fusionFinder) isPowerOfTwo(e ast.Expr) bool {
	if f.Types[e].Value == nil {
		return false
	}
	x, _ := constant.Float64Val(f.Types[e].Value)
	fraction, exponent := math.Frexp(math.Abs(x))
	return fraction == 0.5 && exponent != 1
}

// isWidened reports whether e converts a float32 to float64.
func (f *fusionFinder) isWidened(e ast.Expr) bool {
	call, ok := ast.Unparen(e).(*ast.CallExpr)
	return ok && f.Types[call.Fun].IsType() &&
		f.TypeOf(call) == types.Typ[types.Float64] && f.TypeOf(call.Args[0]) == types.Typ[types.Float32]
}
