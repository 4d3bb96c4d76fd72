package feature

import (
	"bytes"
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"parley/internal/numeric/stats"
	"parley/internal/param"
)

// Model rows have float32 labels, which cannot tell 43211503 from 43211504. A Transform therefore recodes labels that
// would lose too much: class codes become named classes (LabelCodes), and numbers are taken relative to an offset
// (LabelOffset).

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
	// leastCode is the magnitude from which float32 cannot represent all integers.
	leastCode = 1 << 24
	// farLabels is the ratio of the labels' magnitude to their range at which float32 gets too coarse: it then has only
	// about a thousand distinct values within that range.
	farLabels = 1e4
	// With ForAny, up to fewCodes distinct integers are classes.
	fewCodes = 32
)

// exactLabelStats holds statistics of the labels before they are rounded to float32.
type exactLabelStats struct {
	codes       labelStats      // labels of at least leastCode, counted as strings
	least, most float64         // of the rows that have a weight
	fractions   bool            // some label is not an integer
	matched     map[string]bool // the labels that match a key of data.label.map other than *
}

func newExactLabelStats() exactLabelStats {
	return exactLabelStats{codes: newLabelStats(), least: math.Inf(1), most: math.Inf(-1), matched: map[string]bool{}}
}

// addExact counts a label of the value x, which is written as cell.
func (f *Fit) addExact(x float64, cell []byte, weighs bool, first BatchOrigin, row int) {
	e := &f.exact
	if weighs {
		e.least, e.most = min(e.least, x), max(e.most, x)
	}
	e.fractions = e.fractions || x != math.Trunc(x)
	if t := f.plan.spec.Target; isCode(x) && (t == ForClasses || t == ForAny) {
		f.codeName = appendCode(f.codeName[:0], x, cell)
		e.codes.name(f.codeName, f.in.counts.of(row), first, row)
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

// exactLabel returns the numeric label of a good row before rounding, and its text if appendCode may need that.
func (b *columnBinding) exactLabel(in *batchParser, row int) (x float64, cell []byte) {
	if b.Label.Map == nil {
		x = in.number(b.label).values[row]
		if isCode(x) {
			cell = in.cell(b.label, row)
		}
		return x, cell
	}
	key, _ := mapKey(b.Label.Map, b.labelKeys, in.cell(b.label, row))
	return b.Label.Map[key], nil
}

// countExact counts the label of a good row of a table, which is a number.
func (f *Fit) countExact(in *batchParser, first BatchOrigin, row int) {
	b := &f.binding
	if f.plan.spec.Target == NoTarget || b.Label.Above != nil {
		return
	}
	if b.Label.Map != nil {
		if text := in.cell(b.label, row); !f.exact.matched[string(text)] {
			if key, _ := mapKey(b.Label.Map, b.labelKeys, text); key != "*" {
				f.exact.matched[string(text)] = true
			}
		}
	}
	x, cell := b.exactLabel(in, row)
	f.addExact(x, cell, b.weight < 0 || in.weights().values[row] != 0, first, row)
}

func (e *exactLabelStats) merge(d *exactLabelStats) {
	e.codes.merge(&d.codes)
	e.least, e.most, e.fractions = min(e.least, d.least), max(e.most, d.most), e.fractions || d.fractions
	maps.Copy(e.matched, d.matched)
}

func (e *exactLabelStats) code(c *stats.Codec) {
	e.codes.code(c)
	e.fractions = c.Flag(e.fractions)
	hasRange := c.Flag(e.least <= e.most)
	if hasRange {
		e.least, e.most = c.Float(e.least+0), c.Float(e.most+0) // -0 is 0
	}
	stats.CodeMap(c, e.matched, c.Text, func(bool) bool { return true })
}

// Codes returns the distinct labels in numeric order, as classes named by their numbers. more reports too many.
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
	l := f.plan.config.Label
	if l == nil || f.plan.spec.Target == NoTarget {
		return nil
	}
	matched := map[string]bool{"*": true}
	for text := range f.exact.matched {
		key, _ := mapKey(l.Map, f.binding.labelKeys, []byte(text))
		matched[key] = true
	}
	return slices.DeleteFunc(sortedKeys(l.Map), func(key string) bool { return matched[key] })
}
