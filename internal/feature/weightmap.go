package feature

import (
	"fmt"
	"strings"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// MapKey returns the key of data.label.map or data.weight.map that a cell matches: itself, another spelling of it, or
// *. keys may be nil. A single letter in another case is left to *, since it may be a class of its own, unless it is
// the usual letter for yes, no, true or false.
func MapKey(m map[string]float64, keys *coltype.Spellings, cell []byte) (string, bool) {
	text := string(cell)
	if _, exact := m[text]; exact {
		return text, true
	}
	key, found := keys.Find(text)
	_, hasRest := m["*"]
	letter := len(text) == 1 && len(key) == 1 && !strings.ContainsAny(text, "yYnNtTfF")
	if found && !(letter && hasRest) {
		return key, true
	}
	return "*", hasRest
}

// Weights returns the sample weights of the batch, which must have a weight column. A cell that data.weight.map does
// not list gets the state CellWrong.
func (in *Parser) Weights() *NumericCells {
	b, n := in.Binding, &in.mapped
	if b.WeightMap == nil {
		return in.Numbers(b.WeightAt)
	}
	if n.fresh {
		return n
	}
	n.fresh = true
	n.Values = buffer.Resize(n.Values, in.Batch.Rows)
	n.States = buffer.Resize(n.States, in.Batch.Rows)
	in.skipAbsent(n.States, in.Column(b.WeightAt))
	for row, state := range n.States {
		if state == CellAbsent {
			continue
		}
		key, ok := MapKey(b.WeightMap, b.weightKeys, in.Cell(b.WeightAt, row))
		n.Values[row], n.States[row] = b.WeightMap[key], CellWrong
		if ok {
			n.States[row] = CellPresent
		}
	}
	return n
}

// checkMappedWeights marks the rows as bad for which data.weight.map has no weight.
func (in *Parser) checkMappedWeights() {
	b := in.Binding
	if b.WeightAt < 0 {
		return
	}
	for row, state := range in.Weights().States {
		switch {
		case in.Bad[row]:
		case state == CellAbsent:
			in.mark(row, "weight", fmt.Sprintf("weight %s is missing", b.Weight))
		case state == CellWrong:
			in.mark(row, "weight", fmt.Sprintf("%s %s is not in data.weight.map, which has %s: add it with its weight (0 leaves its rows out), or * for all others",
				b.Weight, table.Quote(in.Cell(b.WeightAt, row)), ListOf(sortedKeys(b.WeightMap))))
		}
	}
}
