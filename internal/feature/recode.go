package feature

import (
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// LabelCodes reports whether the classes of t are named by their numbers.
func (t *Transform) LabelCodes() bool { return t.def.Config.LabelCodes }

// LabelOffset returns what is subtracted from the labels for training, and added to predictions.
func (t *Transform) LabelOffset() float64 { return t.def.Config.LabelOffset }

// hasValidClasses reports whether the classes of a decoded Transform are valid.
func (def *Definition) hasValidClasses() bool {
	r := &def.Config
	if len(def.Classes) > param.MaxLabels || r.LabelOffset != 0 {
		return false
	}
	if r.LabelCodes {
		return slices.IsSortedFunc(def.Classes, CompareClassCodes) && len(table.NewIndex(def.Classes)) == len(def.Classes)
	}
	return r.Label != nil && r.Label.MayBeNamed() && buffer.Ascending(def.Classes)
}

// ForTraining makes labels relative to LabelOffset. A class that the training data lacks then gets the label
// UnseenClass instead of making its row bad.
func (a *Applier) ForTraining() { a.training = true }

// recodes reports whether the Applier changes labels that are numbers.
func (a *Applier) recodes() bool {
	return a.t.def.Config.LabelCodes || a.training && a.t.def.Config.LabelOffset != 0
}

// recode returns the model's label for the number x that is written as cell. It is false for a
// class that makes the row a bad one.
func (a *Applier) recode(x float64, cell []byte) (float32, bool) {
	if !a.t.def.Config.LabelCodes {
		return float32(x-a.t.def.Config.LabelOffset) + 0, true
	}
	a.key = AppendClassCode(a.key[:0], x, cell)
	return a.classOf(a.key)
}

// classOf returns the label of a class. It is false if that makes the row a bad one.
func (a *Applier) classOf(name []byte) (float32, bool) {
	if value, ok := a.classes[string(name)]; ok {
		return value, true
	}
	return UnseenClass, a.training
}

// SparseLabels returns the label of a sparse row before it was rounded, and its text if the row is text.
type SparseLabels func(row int) (x float64, cell []byte)

// RecodeSparse recodes the labels of rows after ApplySparse.
func (a *Applier) RecodeSparse(rows *batch.CSR, bad *table.BadRows, exact SparseLabels) {
	if !a.recodes() {
		return
	}
	for row := range rows.Labels {
		if bad.Has(row) {
			continue
		}
		x, cell := exact(row)
		var ok bool
		if rows.Labels[row], ok = a.recode(x, cell); !ok {
			if cell == nil {
				cell = table.AppendNumber(nil, x)
			}
			bad.Mark(row, BadLabelCode, a.noClass(cell))
		}
	}
}
