package fitting

import (
	"fmt"
	"slices"

	"parley/internal/feature"
	"parley/internal/feature/profile"
	"parley/internal/job/compat"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// If the first pass of a Fit finds labels that differ only in case, the second one samples their rows. Package coltype
// then decides by their features whether they are one class.

// caseSample is the sample of the rows of Spec.CaseVariants.
type caseSample struct {
	coltype.LabelSample
	columns []int // those of a batch that features are made of
}

// newCaseSample returns nil if there are no variants.
func newCaseSample(variants []string, b *feature.Binding) *caseSample {
	if len(variants) == 0 || b.LabelAt < 0 {
		return nil
	}
	s := &caseSample{LabelSample: coltype.NewLabelSample(variants)}
	inputs := setOf((&feature.Config{Features: b.Features, Auto: b.Auto, Text: b.Text}).Needs())
	for column, name := range b.Names {
		if inputs[name] && b.Readings[column] != cell.AsIgnored {
			s.columns = append(s.columns, column)
		}
	}
	return s
}

func (s *caseSample) add(in *profile.Counter, position int64, row int) {
	s.Add(string(in.Cell(in.Binding.LabelAt, row)), position, len(s.columns), func(i int) string {
		return string(in.Cell(s.columns[i], row))
	})
}

// caseVariants returns the labels whose case is in question. Two spellings that data.label.map both lists
// are not.
func (l *LabelFit) caseVariants() []string {
	rule := l.plan.config.Label
	if rule == nil || rule.Case != "" || !l.plan.config.Rules.Has(compat.LabelCase) || l.plan.spec.Target == NoTarget {
		return nil
	}
	rows, listed := l.nameRows(), map[string]int{}
	for key := range rule.Map {
		listed[coltype.Fold(key)]++
	}
	for label := range l.exact.matched {
		if listed[coltype.Fold(label)] == 1 {
			rows[label] = 1
		}
	}
	return coltype.CaseVariants(rows)
}

// namesDigits reports whether the numbers among the labels of a classifier are class names too, as in 4, f and r.
// Beside as many numbers, a name may as well mark a missing label, which stays an error.
func (l *LabelFit) namesDigits() bool {
	labels, target := &l.rounded, l.plan.spec.Target
	return l.plan.config.Rules.Has(compat.DigitClasses) && (target == ForClasses || target == ForAny) &&
		0 < len(labels.numbers) && len(labels.numbers) < len(labels.names)
}

// nameRows returns the rows of each label that is a name.
func (l *LabelFit) nameRows() map[string]int64 {
	rows := map[string]int64{}
	for label, c := range l.rounded.names {
		rows[label] = c.rows
	}
	return rows
}

// labelClasses says which labels are spellings of one class.
type labelClasses struct {
	column string
	of     map[string]string // the class of each label; nil if each is a class of its own
	doubts []coltype.CaseDoubt
	binary bool // the job takes only two classes, and merging has left as many
}

// labelClasses returns the classes of all rows, including held-out ones.
func (f *Fit) labelClasses() *labelClasses { return f.AllRows().labels.classes() }

// classes groups the labels into classes. A warm start keeps the earlier classes if each label is a spelling of
// one, unless the new rows tell two of them apart.
func (l *LabelFit) classes() *labelClasses {
	if l.merged != nil {
		return l.merged
	}
	c := &labelClasses{column: l.plan.LabelColumn()}
	l.merged = c
	if l.plan.config.Label == nil || !l.plan.config.Rules.Has(compat.LabelSpellings) {
		return c
	}
	q := l.caseQuestion()
	answer := q.Answer()
	c.doubts, c.binary = answer.Doubts, l.plan.spec.Binary && l.plan.config.Label.Map == nil
	if l.plan.config.Label.Map != nil {
		return c
	}
	earlier, known := coltype.NewSpellings(q.Earlier), map[string]string{}
	for label := range q.Rows {
		earlier.KeepsCase = answer.Apart[coltype.Fold(label)]
		if class, ok := earlier.Find(label); ok {
			known[label] = class
		}
	}
	switch {
	case len(known) == len(q.Rows) && len(known) > 0:
		c.of = known
	case len(answer.Apart) == 0 || l.plan.config.Rules.Has(compat.LabelCase): // earlier rules merge all labels or none
		c.of = coltype.MergeClasses(q.Rows, answer.Apart)
	}
	return c
}

// caseQuestion returns what is known about the case of the labels.
func (l *LabelFit) caseQuestion() *coltype.CaseQuestion {
	rule := l.plan.config.Label
	q := &coltype.CaseQuestion{Rows: l.nameRows(), Given: rule.Case, Binary: l.plan.spec.Binary, Mapped: rule.Map != nil}
	if e := l.plan.Earlier(); e != nil {
		q.Earlier = e.LabelNames
	}
	if l.cases == nil {
		return q
	}
	q.Sample = l.cases.LabelSample
	if q.Mapped {
		q.Rows = q.Sample.Rows()
	}
	for _, column := range l.cases.columns {
		q.Readings = append(q.Readings, l.binding.Readings[column])
	}
	return q
}

// merge returns statistics of labels with one entry for all spellings of a class.
func (c *labelClasses) merge(l *labelStats) *labelStats {
	if c.of == nil {
		return l
	}
	merged := *l
	merged.names = map[string]*labelCount{}
	for label, count := range l.names {
		if have := merged.names[c.of[label]]; have != nil {
			have.merge(count)
		} else {
			merged.names[c.of[label]] = new(*count)
		}
	}
	return &merged
}

// decisions returns a decision that says which spellings of labels were merged, if any were.
func (c *labelClasses) decisions(rows int64) []coltype.Decision {
	var merged []string
	for _, label := range sortedKeys(c.of) {
		if label != c.of[label] {
			merged = append(merged, fmt.Sprintf("%s is %s", table.Quote(label), table.Quote(c.of[label])))
		}
	}
	if merged == nil {
		return nil
	}
	return []coltype.Decision{{Column: c.column, As: cell.AsCategory, Rows: rows,
		Why: "labels that differ only in case or spaces are one class, unless data.label.case is keep: " +
			feature.ListOf(merged)}}
}

// warnings warns of the labels for which the other reading of their case is plausible too.
func (c *labelClasses) warnings() (all []param.Warning) {
	var apart, merged []string
	for _, d := range c.doubts {
		pair := table.Quote(d.Labels[0]) + " and " + table.Quote(d.Labels[1])
		if d.Apart {
			apart = append(apart, pair)
		} else {
			merged = append(merged, pair)
		}
	}
	if apart != nil {
		all = append(all, param.Warningf("similar_categories", "labels of column %s differ only in case, and are "+
			"separate classes, although their rows do not clearly differ: %s: if they mean the same, set "+
			"data.label.case=merge; keep confirms that they differ", c.column, feature.ListOf(apart)))
	}
	if merged == nil {
		return all
	}
	why, remedy := "both spellings are frequent", "data.label.case=keep"
	if slices.ContainsFunc(c.doubts, func(d coltype.CaseDoubt) bool { return !d.Apart && d.Differ }) {
		why = "their rows differ in some features"
	}
	if c.binary {
		remedy += " and a model for several classes, such as softmax"
	}
	return append(all, param.Warningf("merged_classes", "labels of column %s differ only in case, and are taken "+
		"for one class, although %s: %s: if they are different classes, set %s; merge confirms that they mean the same",
		c.column, why, feature.ListOf(merged), remedy))
}
