package feature

import (
	"fmt"
	"strings"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// mapKey returns the key of data.label.map or data.weight.map that a cell matches: itself, another spelling of it, or *.
// keys may be nil. A single letter in another case is left to *, since it may be a class of its own, unless it is the
// usual letter for yes, no, true or false.
func mapKey(m map[string]float64, keys *coltype.Spellings, cell []byte) (string, bool) {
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

// weights returns the sample weights of the batch, which must have a weight column. A cell that data.weight.map does
// not list gets the state wrong.
func (in *batchParser) weights() *numericCells {
	b, n := in.binding, &in.mapped
	if b.WeightMap == nil {
		return in.number(b.weight)
	}
	if n.fresh {
		return n
	}
	n.fresh, n.values, n.states = true, buffer.Resize(n.values, in.b.Rows), buffer.Resize(n.states, in.b.Rows)
	in.skipAbsent(n.states, in.column(b.weight))
	for row, state := range n.states {
		if state == absent {
			continue
		}
		key, ok := mapKey(b.WeightMap, b.weightKeys, in.cell(b.weight, row))
		n.values[row], n.states[row] = b.WeightMap[key], wrong
		if ok {
			n.states[row] = present
		}
	}
	return n
}

// checkMappedWeights marks the rows as bad for which data.weight.map has no weight.
func (in *batchParser) checkMappedWeights() {
	b := in.binding
	if b.weight < 0 {
		return
	}
	for row, state := range in.weights().states {
		switch {
		case in.bad[row]:
		case state == absent:
			in.mark(row, "weight", fmt.Sprintf("weight %s is missing", b.Weight))
		case state == wrong:
			in.mark(row, "weight", fmt.Sprintf("%s %s is not in data.weight.map, which has %s: add it with its weight (0 leaves its rows out), or * for all others",
				b.Weight, table.Quote(in.cell(b.weight, row)), listOf(sortedKeys(b.WeightMap))))
		}
	}
}
