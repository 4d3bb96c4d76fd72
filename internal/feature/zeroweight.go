package feature

import (
	"parley/internal/rows/batch"
)

// Only the label of a row of weight 0 is read, since the row keeps its position. Its
// other cells affect no statistics and are not validated, and its model row is empty.

// FindWeightless lists the good rows of weight 0 in in.Weightless.
func (in *Parser) FindWeightless() {
	if in.Binding.WeightAt < 0 || in.Binding.Options.ReadsWeightless {
		return
	}
	n := in.Weights()
	for row, state := range n.States {
		if state == CellPresent && n.Values[row] == 0 && !in.Bad[row] {
			in.Weightless = append(in.Weightless, row)
		}
	}
}

// hideWeightless hides the rows of weight 0, whose labels have been read, as if they were bad.
func (a *Applier) hideWeightless(in *Parser) {
	if !a.keepsWeightless {
		in.FindWeightless()
	}
	a.hidden = a.hidden[:0]
	for _, row := range in.Weightless {
		in.Bad[row] = true
		a.hidden = append(a.hidden, a.labels[row])
	}
}

// restoreWeightless restores the label and the weight of the rows that hideWeightless has hidden.
func (a *Applier) restoreWeightless(dst *batch.CSR, in *Parser) {
	for i, row := range in.Weightless {
		back := in.Batch.Rows - row
		dst.Labels[len(dst.Labels)-back], dst.Weights[len(dst.Weights)-back] = a.hidden[i], 0
	}
}
