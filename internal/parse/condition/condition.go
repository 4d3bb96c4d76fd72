// Package condition parses and evaluates SQL-like row filters, such as
//
//	day >= '2024-01-01' and (city in ('Oslo', 'Bergen') or price is null)
//
// Parse turns such a text into a Condition. Holds reports whether a row matches. May reports
// whether any row of a file can match, given its column statistics. Both follow SQL's three-valued
// logic: a comparison with a missing value is unknown, and a row matches only if the condition is
// true.
//
// A Condition is for tables, whose columns have types, and datashard/connector/lake uses it. Untyped is the same
// language for files, and datashard uses it. Goroutines may share both.
package condition

import (
	"bytes"

	"parley/internal/rows/table"
)

// Condition is a parsed row filter.
type Condition struct {
	// Columns are the columns that it names, by their positions among those that Parse was given.
	Columns []int
	root    *exprNode
}

// Range holds the statistics of a column in some rows. The zero value means unknown.
type Range struct {
	// Least and Most are one-cell columns with a lower and an upper bound of the values, or nil if unknown.
	Least, Most *table.Column
	// Cut says that Most may be truncated to a prefix of the largest string, so that it is not a strict upper bound.
	Cut bool
	// Full says that no value is missing, and Void that all are.
	Full, Void bool
}

// exprNode is a node of a condition's syntax tree.
type exprNode struct {
	kind        operator
	left, right *exprNode
	column      int        // position in Condition.Columns
	signs       outcomeSet // for compare: the orderings of value and literal that make it true
	literal     *literal
	others      *literalSet // for compare: further literals that the value may equal instead, or nil
}

// operator is the type of an exprNode.
type operator uint8

const (
	and operator = iota
	or
	not // of left
	isNull
	compare
)

// outcomeSet is a set of possible results of a comparison. With one element, the result is certain.
type outcomeSet uint8

// The truth values of SQL's three-valued logic.
const (
	isTrue outcomeSet = 1 << iota
	isFalse
	isUnknown
)

// The results of comparing a value with a literal.
const (
	less outcomeSet = 1 << iota
	equal
	greater
)

// Holds reports whether a row matches the condition. cells are the columns that c.Columns names.
func (c *Condition) Holds(cells []table.Column, row int) bool {
	return c.root.outcome(func(n *exprNode) outcomeSet {
		column := &cells[n.column]
		switch missing := column.IsMissing(row); {
		case n.kind == isNull:
			return truth(missing)
		case missing:
			return isUnknown
		}
		return truth(n.signs&n.literal.sign(column, row) != 0)
	}) == isTrue
}

// May reports whether any row can match the condition, given the statistics of its columns.
func (c *Condition) May(known []Range) bool {
	return c.root.outcome(func(n *exprNode) outcomeSet { return n.within(&known[n.column]) })&isTrue != 0
}

func truth(b bool) outcomeSet {
	if b {
		return isTrue
	}
	return isFalse
}

// outcome returns the set of truth values that the expression can have, given a function that returns that set for each
// comparison and null test.
func (n *exprNode) outcome(leaf func(*exprNode) outcomeSet) outcomeSet {
	switch n.kind {
	case and:
		return both(n.left.outcome(leaf), n.right.outcome(leaf))
	case or: // not (not a and not b)
		return negated(both(negated(n.left.outcome(leaf)), negated(n.right.outcome(leaf))))
	case not:
		return negated(n.left.outcome(leaf))
	}
	return leaf(n)
}

func both(a, b outcomeSet) (r outcomeSet) {
	r = a&b&isTrue | (a|b)&isFalse
	if a&isUnknown != 0 && b&(isTrue|isUnknown) != 0 || b&isUnknown != 0 && a&isTrue != 0 {
		r |= isUnknown
	}
	return r
}

func negated(a outcomeSet) outcomeSet {
	return a&isTrue<<1 | a&isFalse>>1 | a&isUnknown
}

// within returns the truth values that a comparison or null test can have for rows with the statistics r. It need not
// include isUnknown, which can never make a condition true.
func (n *exprNode) within(r *Range) (may outcomeSet) {
	if n.kind == isNull {
		switch {
		case r.Void:
			return isTrue
		case r.Full:
			return isFalse
		}
		return isTrue | isFalse
	}
	if r.Void {
		return isUnknown
	}
	signs := less | equal | greater
	if r.Least != nil {
		switch n.literal.sign(r.Least, 0) {
		case greater:
			signs &= greater
		case equal:
			signs &= equal | greater
		}
	}
	if r.Most != nil && !(r.Cut && n.literal.kind == Text && bytes.HasPrefix(n.literal.text, r.Most.Cell(0))) {
		switch n.literal.sign(r.Most, 0) {
		case less:
			signs &= less
		case equal:
			signs &= less | equal
		}
	}
	if signs&n.signs != 0 {
		may |= isTrue
	}
	if signs&^n.signs != 0 {
		may |= isFalse
	}
	return may
}
