package feature

import (
	"math"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/decimal"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// labelCoding says how a Transform recodes labels. The zero value leaves them unchanged.
type labelCoding struct {
	codes  bool
	offset float64
}

// neededCoding returns the coding that the labels need.
func (f *Fit) neededCoding() labelCoding {
	e, target := &f.exact, f.plan.spec.Target
	if target == NoTarget || f.labels.firstName.text != "" {
		return labelCoding{}
	}
	if target == ForAny {
		if labels, more := f.Codes(); !more && !e.fractions && len(labels) <= fewCodes {
			target = ForClasses
		}
	}
	if target == ForClasses {
		return labelCoding{codes: e.codes.firstName.text != ""}
	}
	if middle := e.least/2 + e.most/2; e.least < e.most && math.Abs(middle) > farLabels*(e.most-e.least) {
		return labelCoding{offset: middle}
	}
	return labelCoding{}
}

// coding returns the coding that is used. A warm start keeps that of the earlier model, and counts have no offset.
func (f *Fit) coding() labelCoding {
	switch e := f.plan.warm.WarmStartModel; {
	case e != nil:
		return labelCoding{e.LabelCodes && f.labels.firstName.text == "", e.LabelOffset}
	case f.plan.spec.Target == ForCounts:
		return labelCoding{}
	}
	return f.neededCoding()
}

// Coding returns what LabelCodes and LabelOffset of the Transform will be.
func (f *Fit) Coding() (codes bool, offset float64) {
	c := f.coding()
	return c.codes, c.offset
}

// finishCoding sets how t recodes labels.
func (f *Fit) finishCoding(t *Transform) error {
	c := f.coding()
	t.config.LabelCodes, t.config.LabelOffset = c.codes, c.offset
	if !c.codes {
		return nil
	}
	labels, more := f.Codes()
	if more {
		return param.Errorf(param.Invalid, "a classifier supports at most %d distinct labels, or %d if they are not all integers, and the data has more: use a regression model, such as model.kind linear",
			param.MaxLabels, param.FewLabels)
	}
	for _, l := range labels {
		t.classes = append(t.classes, l.Name)
	}
	t.classes = f.plan.warm.Classes(t.classes)
	return nil
}

// precisionWarnings warns of labels that need a coding and cannot have it.
func (f *Fit) precisionWarnings() []param.Warning {
	needed, used := f.neededCoding(), f.coding()
	remedy := "train without model.init, since that model takes labels as they are"
	if f.plan.spec.Target == ForCounts {
		remedy = "use model.kind linear with a loss of prediction - label, which learns them relative to an offset"
	}
	codes, _ := f.Codes()
	rounded, _ := f.labels.list()
	e := &f.exact
	if needed.codes && !used.codes && len(codes) > len(rounded) {
		return []param.Warning{param.Warningf("label_precision", "%d class codes become %d classes, since 32-bit floats cannot tell them apart: %s",
			len(codes), len(rounded), remedy)}
	}
	if needed.offset != 0 && used.offset == 0 {
		return []param.Warning{param.Warningf("label_precision", "the labels from %s to %s lose much of their precision in 32-bit floats: %s",
			cell.AppendNumber(nil, e.least), cell.AppendNumber(nil, e.most), remedy)}
	}
	return nil
}

// Warnings warns of lost label precision, of similar classes, and of what a warm start does not keep.
func (f *Fit) Warnings() []param.Warning {
	return slices.Concat(f.plan.warm.warnings(), f.precisionWarnings(), f.labelClasses().warnings())
}

// LabelCodes reports whether the classes of t are named by their numbers.
func (t *Transform) LabelCodes() bool { return t.config.LabelCodes }

// LabelOffset returns what is subtracted from the labels for training, and added to predictions.
func (t *Transform) LabelOffset() float64 { return t.config.LabelOffset }

// hasValidClasses reports whether the classes of a decoded Transform are valid.
func (t *Transform) hasValidClasses() bool {
	r := &t.config
	if len(t.classes) > param.MaxLabels || r.LabelOffset != 0 {
		return false
	}
	if r.LabelCodes {
		return slices.IsSortedFunc(t.classes, compareCodes) && len(table.NewIndex(t.classes)) == len(t.classes)
	}
	return r.Label != nil && r.Label.named() && buffer.Ascending(t.classes)
}

// ForTraining makes labels relative to LabelOffset. A class that the training data lacks then gets the label
// UnseenClass instead of making its row bad.
func (a *Applier) ForTraining() { a.training = true }

// recodes reports whether the Applier changes labels that are numbers.
func (a *Applier) recodes() bool {
	return a.t.config.LabelCodes || a.training && a.t.config.LabelOffset != 0
}

// recode returns the model's label for the number x that is written as cell. It is false for a
// class that makes the row a bad one.
func (a *Applier) recode(x float64, cell []byte) (float32, bool) {
	if !a.t.config.LabelCodes {
		return float32(x-a.t.config.LabelOffset) + 0, true
	}
	a.key = appendCode(a.key[:0], x, cell)
	return a.classOf(a.key)
}

// classOf returns the label of a class. It is false if that makes the row a bad one.
func (a *Applier) classOf(name []byte) (float32, bool) {
	if value, ok := a.classes[string(name)]; ok {
		return value, true
	}
	return UnseenClass, a.training
}

// SparseLabels returns the text of a sparse row's label.
type SparseLabels func(row int) []byte

// exact returns the label of a row before it was rounded.
func (texts SparseLabels) exact(rows *batch.CSR, row int) (float64, []byte) {
	cell := texts(row)
	if x, ok := decimal.Float64(cell); ok {
		return x, cell
	}
	return float64(rows.Labels[row]), nil
}

// AddSparseLabels counts the labels of the rows that AddSparse has counted, as they are written.
func (f *Fit) AddSparseLabels(rows *batch.CSR, bad *table.BadRows, first BatchOrigin, texts SparseLabels) {
	if f.plan.spec.Target == NoTarget {
		return
	}
	for row, label := range rows.Labels {
		if (f.plan.spec.Target != ForClasses || isCode(float64(label))) && !bad.Has(row) {
			x, cell := texts.exact(rows, row)
			f.fitAt(first.position(row)).addExact(x, cell, batch.Weight(rows.Weights, row) != 0, first, row)
		}
	}
}

// RecodeSparse recodes the labels of rows after ApplySparse.
func (a *Applier) RecodeSparse(rows *batch.CSR, bad *table.BadRows, texts SparseLabels) {
	if !a.recodes() {
		return
	}
	for row := range rows.Labels {
		if bad.Has(row) {
			continue
		}
		var ok bool
		if rows.Labels[row], ok = a.recode(texts.exact(rows, row)); !ok {
			bad.Mark(row, badLabel, a.noClass(texts(row)))
		}
	}
}
