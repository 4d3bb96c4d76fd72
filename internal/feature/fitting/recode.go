package fitting

import (
	"math"
	"slices"

	"parley/internal/feature"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// labelCoding says how a Transform recodes labels. The zero value leaves them unchanged.
type labelCoding struct {
	codes  bool
	offset float64
}

// neededCoding returns the coding that the labels need.
func (l *LabelFit) neededCoding() labelCoding {
	e, target := &l.exact, l.plan.spec.Target
	if target == NoTarget || l.rounded.firstName.text != "" {
		return labelCoding{}
	}
	if target == ForAny {
		if labels, more := l.Codes(); !more && !e.fractions && len(labels) <= fewCodes {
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
func (l *LabelFit) coding() labelCoding {
	switch e := l.plan.warm.WarmStartModel; {
	case e != nil:
		return labelCoding{e.LabelCodes && l.rounded.firstName.text == "", e.LabelOffset}
	case l.plan.spec.Target == ForCounts:
		return labelCoding{}
	}
	return l.neededCoding()
}

// Coding returns what LabelCodes and LabelOffset of the Transform will be.
func (l *LabelFit) Coding() (codes bool, offset float64) {
	c := l.coding()
	return c.codes, c.offset
}

// finishCoding sets how t recodes labels.
func (t *transformBuilder) finishCoding() error {
	c := t.fit.labels.coding()
	t.Config.LabelCodes, t.Config.LabelOffset = c.codes, c.offset
	if !c.codes {
		return nil
	}
	labels, more := t.fit.labels.Codes()
	if more {
		return param.Errorf(param.Invalid, "a classifier supports at most %d distinct labels, or %d if they are not all integers, and the data has more: use a regression model, such as model.kind linear",
			param.MaxLabels, param.FewLabels)
	}
	for _, l := range labels {
		t.Classes = append(t.Classes, l.Name)
	}
	t.Classes = t.plan.warm.Classes(t.Classes)
	return nil
}

// precisionWarnings warns of labels that need a coding and cannot have it.
func (l *LabelFit) precisionWarnings() []param.Warning {
	needed, used := l.neededCoding(), l.coding()
	remedy := "train without model.init, since that model takes labels as they are"
	if l.plan.spec.Target == ForCounts {
		remedy = "use model.kind linear with a loss of prediction - label, which learns them relative to an offset"
	}
	codes, _ := l.Codes()
	rounded, _ := l.rounded.list()
	e := &l.exact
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
	return slices.Concat(f.plan.warm.warnings(), f.labels.precisionWarnings(), f.labelClasses().warnings())
}

// AddSparseLabels counts the labels of the rows that AddSparse has counted, as they are written.
func (f *Fit) AddSparseLabels(rows *batch.CSR, bad *table.BadRows, first BatchOrigin, exact feature.SparseLabels) {
	if f.plan.spec.Target == NoTarget {
		return
	}
	for row, label := range rows.Labels {
		if (f.plan.spec.Target != ForClasses || feature.IsClassCode(float64(label))) && !bad.Has(row) {
			x, cell := exact(row)
			f.fitAt(first.position(row)).labels.addExact(x, cell, 1, batch.Weight(rows.Weights, row) != 0, first, row)
		}
	}
}
