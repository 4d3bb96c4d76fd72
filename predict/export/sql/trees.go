package sql

import (
	"slices"

	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/method/gbdt"
	"parley/predict/trees"
)

// maxDuckDBLeaves limits a forest for DuckDB, which needs about 20 kB of memory for each leaf.
const maxDuckDBLeaves = 400_000

// maxCheckedFeatures is the number of features up to which those that no tree splits are parsed too, only to reject bad
// rows. In a wider table that would take most of the time.
const maxCheckedFeatures = 100

// forest writes boosted trees.
type forest struct {
	*trees.Model
	inputs  *trees.Inputs
	dialect *dialect
}

// treeTerms returns the terms of each margin of boosted trees. DuckDB gets a CASE expression for each tree. PostgreSQL
// would compile these to machine code before it reads a row, so it gets constant arrays and a loop that walks them.
func (q *query) treeTerms(m *trees.Model) [][]term {
	f, terms := forest{m, m.Inputs(), q.dialect}, make([][]term, m.Outputs)
	values := f.inputValues(q)
	for k, bias := range m.Bias {
		terms[k] = []term{sqlf("CAST(%s AS FLOAT8)", number(float64(bias)+m.Stored.LabelOffset))}
	}
	if len(f.inputs.All) == 0 || !q.postgres {
		for i, t := range m.Trees {
			terms[i%m.Outputs] = append(terms[i%m.Outputs], f.cases(t, &t[0], values))
		}
		return terms
	}
	row := q.let(join(" || ", values))
	for k := range terms {
		terms[k] = append(terms[k], f.table(k).walk(q.dialect, row))
	}
	return terms
}

// inputValues returns a column for each input. For PostgreSQL it returns arrays of consecutive inputs instead, each
// from a block of its own.
func (f forest) inputValues(q *query) (values []term) {
	fitted, all, inputs := f.Fitted(), f.Transform.Fitted(), f.inputs.All
	for i, x := range fitted {
		used := slices.ContainsFunc(inputs, func(in trees.Input) bool { return int(in.Feature) == i })
		if !used && len(fitted) <= maxCheckedFeatures {
			q.check(x)
		}
	}
	if !q.postgres {
		for _, in := range inputs {
			values = append(values, q.let(q.treeInput(in, fitted[in.Feature], all)))
		}
		return values
	}
	for len(inputs) > 0 {
		inner, features := q.newBlock(), map[int32]bool{}
		var own []term
		for ; len(inputs) > 0 && len(features) < blockFeatures; inputs = inputs[1:] {
			in := inputs[0]
			own, features[in.Feature] = append(own, inner.treeInput(in, fitted[in.Feature], all)), true
		}
		array := sqlf("CAST(ARRAY[%s] AS FLOAT8[])", list(",\n      ", own))
		values = append(values, q.addBlock(inner, []term{array})...)
	}
	return values
}

// check rejects the rows in which a feature's numbers or times are invalid.
func (q *query) check(f feature.Fitted) {
	if f.IsNumeric() || f.IsBinned() {
		q.prepared(f)
	}
	for _, p := range f.Parts {
		if p.Time != "" {
			q.time(p.Column)
		}
	}
}

// treeInput returns the value of an input, which is of the feature f.
func (q *query) treeInput(in trees.Input, f feature.Fitted, all []feature.Fitted) term {
	switch {
	case f.IsNumeric() && f.Indicator:
		x := q.prepared(f)
		return sqlf("CASE WHEN %s IS NULL THEN %s ELSE %s END", x, number(in.Missing), q.value(f, x))
	case f.IsNumeric():
		return q.value(f, q.prepared(f))
	case f.Slope != "":
		return q.slope(f, all)
	}
	_, categories := f.Span()
	position := sqlf("COALESCE(%s, %d)", q.position(f, all), categories+1)
	if in.Ranks != nil {
		return sqlf("%s[%s]", q.array(buffer.Strings(in.Ranks), "INTEGER"), position)
	}
	return sqlf("%s - 1", position)
}

// cases returns the value of the subtree at n as a CASE expression. Only the child with fewer training rows is nested,
// so the depth of the expression is at most the logarithm of the rows, however deep the tree is.
func (f forest) cases(t gbdt.Tree, n *gbdt.Node, values []term) term {
	if n.IsLeaf() {
		return sqlf("%.16e", n.Value) // never an integer, whose sums could overflow
	}
	var whens []term
	for !n.IsLeaf() {
		input, threshold := f.inputs.Of(n)
		test := sqlf("%s <= %s", values[input], number(float64(threshold)))
		if f.ListsCategories(n) { // not IN, for the reason in oneOf
			test = sqlf(f.dialect.contains, f.dialect.array(buffer.Strings(n.Categories), "INTEGER"), values[input])
		}
		nested, rest := &t[n.Left], &t[n.Right]
		if nested.Rows > rest.Rows {
			test, nested, rest = sqlf("NOT %s", test), rest, nested
		}
		whens, n = append(whens, sqlf("WHEN %s THEN %s", test, f.cases(t, nested, values))), rest
	}
	return sqlf("CASE %s ELSE %s END", list(" ", whens), f.cases(t, n, values))
}

// treeTable has the trees of one output as arrays, which SQL indexes from 1. Splits are numbered from 1 upwards, and
// leaves from -1 downwards.
type treeTable struct {
	roots []int // by tree
	// These are by split. listEnds has positions in lists, after a leading 0.
	inputs, left, right, listEnds []int
	thresholds                    []float64
	lists                         []uint32  // the categories that go left, of one split after the other
	values                        []float64 // by leaf
}

func (f forest) table(output int) *treeTable {
	table := &treeTable{listEnds: []int{0}}
	for i := output; i < len(f.Trees); i += f.Outputs {
		table.roots = append(table.roots, table.add(f, f.Trees[i], 0))
	}
	return table
}

// add appends the subtree at a position of t, and returns the number of its root.
func (a *treeTable) add(f forest, t gbdt.Tree, at int32) int {
	n := &t[at]
	if n.IsLeaf() {
		a.values = append(a.values, float64(n.Value))
		return -len(a.values)
	}
	left, right := a.add(f, t, n.Left), a.add(f, t, n.Right)
	input, threshold := f.inputs.Of(n)
	if f.ListsCategories(n) {
		a.lists, threshold = append(a.lists, n.Categories...), -1 // which no category is at or below
	}
	a.inputs, a.thresholds = append(a.inputs, input+1), append(a.thresholds, float64(threshold))
	a.left, a.right, a.listEnds = append(a.left, left), append(a.right, right), append(a.listEnds, len(a.lists))
	return len(a.inputs)
}

// walk returns the sum of the leaves that a row reaches, given the array of its inputs.
func (a *treeTable) walk(d *dialect, row term) term {
	integers := func(all []int) term { return d.array(buffer.Strings(all), "INTEGER") }
	x := sqlf("%s[%s[_parley_n]]", row, integers(a.inputs))
	goesLeft := sqlf("%s <= %s[_parley_n]", x, d.array(buffer.Strings(a.thresholds), "FLOAT8"))
	if a.lists != nil {
		listed := sqlf("%s[%s[_parley_n] + 1 : %[2]s[_parley_n + 1]]", d.array(buffer.Strings(a.lists), "FLOAT8"), integers(a.listEnds))
		goesLeft = sqlf("%s\n      OR %s", goesLeft, sqlf(d.contains, listed, x))
	}
	child := sqlf("CASE WHEN %s\n      THEN %s[_parley_n] ELSE %s[_parley_n] END", goesLeft, integers(a.left), integers(a.right))
	values := d.array(buffer.Strings(a.values), "FLOAT8")
	// The inner SELECT hides the number of trees, whose estimated cost would turn on the JIT compiler.
	return sqlf("(WITH RECURSIVE nodes(_parley_n) AS (SELECT unnest((SELECT %s)) UNION ALL SELECT %s FROM nodes WHERE _parley_n > 0)"+
		"\n      SELECT sum(%s[-_parley_n]) FROM nodes WHERE _parley_n < 0)", integers(a.roots), child, values)
}
