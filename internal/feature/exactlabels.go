package feature

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"parley/internal/param"
)

// The rows of a model have labels of 32 bits, which cannot tell 43211503 from 43211504. A
// Transform therefore recodes labels that would lose too much: class codes become named classes
// (recipe.LabelCodes), and numbers are taken relative to an offset (recipe.LabelOffset).

// LabelUse says whether a model treats its labels as classes, numbers or counts.
type LabelUse string

// The targets of models. With NoTarget labels are only rounded to float32.
const (
	NoTarget   LabelUse = ""
	ForClasses LabelUse = "classes"
	ForNumbers LabelUse = "numbers"
	ForCounts  LabelUse = "counts"
	ForAny     LabelUse = "any" // classes or numbers, as the labels suggest
)

// UnseenClass is the label of a test row whose class has a name that the training data lacks.
const UnseenClass = -1

const (
	// leastCode is from where on float32 does not have all integers.
	leastCode = 1 << 24
	// Labels that are farLabels times as far from 0 as from each other have about a thousand
	// values of float32 between them, or fewer.
	farLabels = 1e4
	// Up to fewCodes integers are classes for a model that takes either.
	fewCodes = 32
)

// exactLabelStats holds statistics of the labels before they are rounded to float32.
type exactLabelStats struct {
	codes       labelStats      // those from leastCode on, as names
	least, most float64         // of the rows that have a weight
	fractions   bool            // some label is no whole number
	matched     map[string]bool // keys of data.label.map that some row has
}

func newExactFit() exactLabelStats {
	return exactLabelStats{codes: newLabelFit(), least: math.Inf(1), most: math.Inf(-1), matched: map[string]bool{}}
}

// addExact counts a label of the value x, which is written as cell.
func (f *Fit) addExact(x float64, cell []byte, weighs bool, first BatchOrigin, row int) {
	e := &f.exact
	if weighs {
		e.least, e.most = min(e.least, x), max(e.most, x)
	}
	e.fractions = e.fractions || x != math.Trunc(x)
	if t := f.plan.target; isCode(x) && (t == ForClasses || t == ForAny) {
		f.code = appendCode(f.code[:0], x, cell)
		e.codes.name(f.code, f.in.counts.of(row), first, row)
	}
}

func isCode(x float64) bool { return math.Abs(float64(float32(x))) >= leastCode }

// appendCode appends the name of the class with the label x. Beyond 2^53 only the digits of the
// cell tell integers apart.
func appendCode(dst []byte, x float64, cell []byte) []byte {
	if !isCode(x) {
		return strconv.AppendFloat(dst, float64(float32(x)+0), 'f', -1, 32)
	}
	if digits := bytes.TrimLeft(cell, "+-0"); math.Abs(x) >= 1<<53 && len(digits) > 0 && len(bytes.TrimLeft(digits, "0123456789")) == 0 {
		if x < 0 {
			dst = append(dst, '-')
		}
		return append(dst, digits...)
	}
	return strconv.AppendFloat(dst, x, 'f', -1, 64)
}

// compareCodes orders the names that appendCode gives by their numbers.
func compareCodes(a, b string) int {
	x, _ := strconv.ParseFloat(a, 64)
	y, _ := strconv.ParseFloat(b, 64)
	order := cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b))
	if x < 0 {
		order = -order
	}
	return cmp.Or(cmp.Compare(x, y), order)
}

// exactLabel returns the label of a good row that is a number, and its cell if that is where the
// number is written.
func (b *columnBinding) exactLabel(in *batchParser, row int) (x float64, cell []byte) {
	if b.Label.Map == nil {
		if x = in.number(b.label).values[row]; isCode(x) {
			cell = in.cell(b.label, row)
		}
		return x, cell
	}
	x, ok := b.Label.Map[string(in.cell(b.label, row))]
	if !ok {
		x = b.Label.Map["*"]
	}
	return x, nil
}

// countExact counts the label of a good row of a table, which is a number.
func (f *Fit) countExact(in *batchParser, first BatchOrigin, row int) {
	b := &f.binding
	if f.plan.target == NoTarget || b.Label.Above != nil {
		return
	}
	if b.Label.Map != nil {
		cell := in.cell(b.label, row)
		if _, ok := b.Label.Map[string(cell)]; ok && !f.exact.matched[string(cell)] {
			f.exact.matched[string(cell)] = true
		}
	}
	x, cell := b.exactLabel(in, row)
	f.addExact(x, cell, b.weight < 0 || in.number(b.weight).values[row] != 0, first, row)
}

func (e *exactLabelStats) merge(d *exactLabelStats) {
	e.codes.merge(&d.codes)
	e.least, e.most, e.fractions = min(e.least, d.least), max(e.most, d.most), e.fractions || d.fractions
	for key := range d.matched {
		e.matched[key] = true
	}
}

func (e *exactLabelStats) encode(w *statsEncoder) {
	e.codes.encode(w)
	w.flag(e.fractions)
	if w.flag(e.least <= e.most); e.least <= e.most {
		w.float(e.least + 0)
		w.float(e.most + 0)
	}
	w.count(int64(len(e.matched)))
	for _, key := range sortedKeys(e.matched) {
		w.text(key)
	}
}

func (e *exactLabelStats) decode(r *statsDecoder) {
	e.codes.decode(r)
	e.fractions = r.flag()
	if r.flag() {
		e.least, e.most = r.float(), r.float()
	}
	for range r.length(1) {
		e.matched[r.text()] = true
	}
}

// Codes returns the distinct labels as classes that are named by their numbers, in the order of
// these, and whether there are too many.
func (f *Fit) Codes() (labels []Label, more bool) {
	rounded, more := f.labels.list()
	labels, many := f.exact.codes.list()
	for _, l := range rounded {
		if l.Name == "" && !isCode(float64(l.Value)) {
			l.Name = string(appendCode(nil, float64(l.Value), nil))
		}
		if l.Name != "" {
			labels = append(labels, l)
		}
	}
	if more || many || param.TooManyLabels(len(labels), !f.exact.fractions) {
		return nil, true
	}
	slices.SortFunc(labels, func(a, b Label) int { return compareCodes(a.Name, b.Name) })
	for i := range labels {
		labels[i].Value = float32(i)
	}
	return labels, false
}

// UnmatchedKeys returns the keys of data.label.map that no row has, without *.
func (f *Fit) UnmatchedKeys() []string {
	l := f.plan.recipe.Label
	if l == nil || f.plan.target == NoTarget {
		return nil
	}
	return slices.DeleteFunc(sortedKeys(l.Map), func(key string) bool { return key == "*" || f.exact.matched[key] })
}
