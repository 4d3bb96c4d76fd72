package condition

import (
	"bytes"
	"math"

	"parley/internal/rows/table"
)

// literalSet holds the strings or the numbers of an IN list. A cell can equal only one of them, which a lookup finds, so a
// list of thousands of ids costs a row no more than one comparison.
type literalSet struct {
	texts   map[string]*literal
	numbers map[float64]*literal
	rounded map[float64]*literal // the numbers again, by toFloat32
}

// gatherLiterals takes the tests for equality of an IN list, and returns fewer with the same meaning: one for its strings,
// one for its numbers, and the rest as they are.
func gatherLiterals(tests []*exprNode) (gathered []*exprNode) {
	const exactIntegers = 1 << 53 // from here on, different integers round to the same float
	texts := &literalSet{texts: map[string]*literal{}}
	numbers := &literalSet{numbers: map[float64]*literal{}, rounded: map[float64]*literal{}}
	for _, test := range tests {
		l := test.literal
		switch {
		case l.kind == Text:
			if len(texts.texts) == 0 {
				test.others = texts
			}
			texts.texts[string(l.text)] = l
		case (l.kind == Exact || l.kind == Float) && math.Abs(l.near) < exactIntegers:
			if len(numbers.numbers) == 0 {
				test.others = numbers
			}
			numbers.numbers[l.near] = l
			numbers.rounded[toFloat32(l.near)] = l
		default:
			gathered = append(gathered, test)
		}
		if test.others != nil {
			gathered = append(gathered, test)
		}
	}
	return gathered
}

// literalFor returns the literal that a test compares a cell with: the one of its set that the cell may equal, or else
// its own.
func (m *Matcher) literalFor(n *exprNode, column *matchedColumn, c *table.Column, row int) *literal {
	var found *literal
	switch {
	case n.others == nil:
	case n.others.texts != nil:
		found = n.others.texts[string(m.cell(c, row))]
	case c.Kind == table.Number && column.declared == Float32:
		found = n.others.rounded[c.Numbers[row]]
	case c.Kind == table.Number:
		found = n.others.numbers[c.Numbers[row]]
	default:
		if x, ok := column.reading.Number(bytes.TrimSpace(m.cell(c, row))); ok {
			found = n.others.numbers[x]
		}
	}
	if found == nil {
		return n.literal
	}
	return found
}
