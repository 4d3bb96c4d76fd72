package feature

import (
	"parley/internal/job/compat"
	"parley/internal/numeric/stats"
	"parley/internal/rows/batch"
)

// With compat.SkipsZeroWeights, only the label of a row of weight 0 is read, since the row keeps its position. Its
// other cells affect no statistics and are not validated, and its model row is empty.

// findWeightless lists the good rows of weight 0 in in.weightless.
func (in *batchParser) findWeightless() {
	if in.binding.weight < 0 || !in.binding.Rules.Has(compat.SkipsZeroWeights) {
		return
	}
	n := in.weights()
	for row, state := range n.states {
		if state == present && n.values[row] == 0 && !in.bad[row] {
			in.weightless = append(in.weightless, row)
		}
	}
}

// addWeightless counts the labels of the rows of weight 0, and hides the rows from all that follows.
func (f *Fit) addWeightless(in *batchParser, first BatchOrigin) {
	in.findWeightless()
	for _, row := range in.weightless {
		if f.binding.label >= 0 {
			f.addLabel(in, row)
			f.countLabel(in, first, row)
		}
		if !in.bad[row] {
			f.weightless++
		}
		if !in.bad[row] && f.binding.WeightMap == nil {
			f.columns[f.binding.weight].add([]stats.ValueCount{{Rows: 1}})
		}
		in.bad[row] = true
	}
}

// hideWeightless hides the rows of weight 0, whose labels have been read, as if they were bad.
func (a *Applier) hideWeightless(in *batchParser) {
	if !a.keepsWeightless {
		in.findWeightless()
	}
	a.hidden = a.hidden[:0]
	for _, row := range in.weightless {
		in.bad[row] = true
		a.hidden = append(a.hidden, a.labels[row])
	}
}

// restoreWeightless restores the label and the weight of the rows that hideWeightless has hidden.
func (a *Applier) restoreWeightless(dst *batch.CSR, in *batchParser) {
	for i, row := range in.weightless {
		back := in.b.Rows - row
		dst.Labels[len(dst.Labels)-back], dst.Weights[len(dst.Weights)-back] = a.hidden[i], 0
	}
}
