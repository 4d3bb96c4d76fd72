package fitting

import (
	"maps"
	"math"
	"slices"
	"strings"

	"parley/internal/feature"
	"parley/internal/feature/profile"
	"parley/internal/numeric/stats"
	"parley/internal/param"
	"parley/internal/plan"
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
	matched     map[string]bool // the labels that match a key of data.label.map other than *, or nearly do
	others      []string        // the first labels that * matches, in alphabetical order
}

// addOther adds a label to the others.
func (e *exactLabelStats) addOther(label string) {
	const most = 8 // with room for the spellings of one class
	if at, found := slices.BinarySearch(e.others, label); !found && at < most {
		e.others = slices.Insert(e.others[:min(len(e.others), most-1)], at, strings.Clone(label))
	}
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
			if key == "*" {
				l.exact.addOther(string(text))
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
	for _, label := range d.others {
		e.addOther(label)
	}
}

func (e *exactLabelStats) code(c *stats.Codec) {
	e.codes.code(c)
	e.fractions = c.Flag(e.fractions)
	hasRange := c.Flag(e.least <= e.most)
	if hasRange {
		e.least, e.most = c.Float(e.least+0), c.Float(e.most+0) // -0 is 0
	}
	stats.CodeMap(c, e.matched, c.Text, func(bool) bool { return true })
	stats.CodeList(c, &e.others, func(label *string) { *label = c.Text(*label) })
}

// Codes returns the distinct labels in numeric order, as classes named by their numbers. more reports too many.
func (l *LabelFit) Codes() (labels []plan.Label, more bool) {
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
	slices.SortFunc(labels, func(a, b plan.Label) int { return feature.CompareClassCodes(a.Name, b.Name) })
	for i := range labels {
		labels[i].Value = float32(i)
	}
	return labels, false
}

// MapUse returns how the labels match data.label.map.
func (l *LabelFit) MapUse() feature.MapUse {
	rule := l.plan.config.Label
	if rule == nil || l.plan.spec.Target == NoTarget {
		return feature.MapUse{}
	}
	return feature.UseOfMap(rule.Map, append(sortedKeys(l.exact.matched), l.exact.others...), func(label string) string {
		key, _ := feature.MapKey(rule.Map, l.binding.LabelKeys, []byte(label))
		return key
	})
}

// CheckMap returns the error of MapUse.Check about the training data at a path.
func (s *Spec) CheckMap(path string, use feature.MapUse) error {
	if s.Rules.IsFrozen() {
		return nil
	}
	return use.Check(path, s.IsSample || s.Stream || s.Earlier != "")
}
