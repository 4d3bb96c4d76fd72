package fitting

import (
	"maps"
	"math"
	"slices"

	"parley/internal/feature"
	"parley/internal/feature/profile"
	"parley/internal/numeric/stats"
	"parley/internal/param"
)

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

const (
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

// addExact counts n labels of the value x, which is written as cell.
func (l *LabelFit) addExact(x float64, cell []byte, n int64, weighs bool, first BatchOrigin, row int) {
	e := &l.exact
	if weighs {
		e.least, e.most = min(e.least, x), max(e.most, x)
	}
	e.fractions = e.fractions || x != math.Trunc(x)
	if t := l.plan.spec.Target; feature.IsClassCode(x) && (t == ForClasses || t == ForAny) {
		l.codeName = feature.AppendClassCode(l.codeName[:0], x, cell)
		e.codes.name(l.codeName, n, first, row)
	}
}

// countExact counts the label of a good row of a table, which is a number.
func (l *LabelFit) countExact(in *profile.Counter, first BatchOrigin, row int) {
	b := l.binding
	if l.plan.spec.Target == NoTarget || b.Label.Above != nil {
		return
	}
	if b.Label.Map != nil {
		if text := in.Cell(b.LabelAt, row); !l.exact.matched[string(text)] {
			key, _ := feature.MapKey(b.Label.Map, b.LabelKeys, text)
			if key != "*" || feature.ResemblesKey(b.Label.Map, l.exact.matched, text) {
				l.exact.matched[string(text)] = true
			}
		}
	}
	x, cell := b.ExactLabel(&in.Parser, row)
	l.addExact(x, cell, in.Counts.Of(row), b.WeightAt < 0 || in.Weights().Values[row] != 0, first, row)
}

func (e *exactLabelStats) merge(d *exactLabelStats) {
	e.codes.merge(&d.codes)
	e.least = min(e.least, d.least)
	e.most = max(e.most, d.most)
	e.fractions = e.fractions || d.fractions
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
func (l *LabelFit) Codes() (labels []Label, more bool) {
	rounded, more := l.rounded.list()
	labels, many := l.exact.codes.list()
	for _, label := range rounded {
		if label.Name == "" && !feature.IsClassCode(float64(label.Value)) {
			label.Name = string(feature.AppendClassCode(nil, float64(label.Value), nil))
		}
		if label.Name != "" {
			labels = append(labels, label)
		}
	}
	if more || many || param.TooManyLabels(len(labels), !l.exact.fractions) {
		return nil, true
	}
	slices.SortFunc(labels, func(a, b Label) int { return feature.CompareClassCodes(a.Name, b.Name) })
	for i := range labels {
		labels[i].Value = float32(i)
	}
	return labels, false
}

// UnmatchedKeys returns the keys of data.label.map that no row has, without *.
func (l *LabelFit) UnmatchedKeys() []string {
	rule := l.plan.config.Label
	if rule == nil || l.plan.spec.Target == NoTarget {
		return nil
	}
	matched := map[string]bool{"*": true}
	for text := range l.exact.matched {
		key, _ := feature.MapKey(rule.Map, l.binding.LabelKeys, []byte(text))
		matched[key] = true
	}
	return slices.DeleteFunc(sortedKeys(rule.Map), func(key string) bool { return matched[key] })
}

// CheckKeys returns the error of feature.CheckMapKeys about the dataset at a path.
func (l *LabelFit) CheckKeys(path string) error {
	unmatched := l.UnmatchedKeys()
	if len(unmatched) == 0 || l.plan.spec.Rules.IsFrozen() {
		return nil
	}
	keys := l.plan.config.Label.Map
	others := slices.DeleteFunc(sortedKeys(l.exact.matched), func(text string) bool {
		key, _ := feature.MapKey(keys, l.binding.LabelKeys, []byte(text))
		return key != "*"
	})
	return feature.CheckMapKeys(path, keys, unmatched, others)
}
