package fitting

import (
	"parley/internal/feature"
	"parley/internal/feature/profile"
	"parley/internal/linalg/buffer"
	"parley/internal/plan"
)

// LabelFit is the part of a Fit that counts the labels. It decides which of them are one class (labelspellings.go), and
// how they are recoded where float32 is too coarse for them (exactlabels.go and recode.go).
type LabelFit struct {
	plan    *Plan
	binding *feature.Binding // that of the Fit

	rounded labelStats      // the class names, and the numeric labels as float32
	exact   exactLabelStats // the numeric labels before they are rounded
	cases   *caseSample     // nil without Spec.CaseVariants
	merged  *labelClasses   // caches classes; nil after the counts have changed

	values   []float32 // by row of the current batch: the label, if it is a number
	numeric  []bool    // by row of the current batch: the label is a number, and not a class name
	codeName []byte    // scratch for AppendClassCode
}

func newLabelFit(p *Plan, b *feature.Binding) LabelFit {
	return LabelFit{
		plan:    p,
		binding: b,
		rounded: newLabelStats(),
		exact:   newExactLabelStats(),
		cases:   newCaseSample(p.spec.CaseVariants, b),
	}
}

// read reads the labels of a batch and marks rows that have none.
func (l *LabelFit) read(in *profile.Counter) {
	b := l.binding
	if b.LabelAt < 0 {
		return
	}
	for row, bad := range in.Bad {
		if !bad {
			l.readRow(in, row)
		}
	}
}

func (l *LabelFit) readRow(in *profile.Counter, row int) {
	l.values, l.numeric = buffer.Resize(l.values, in.Batch.Rows), buffer.Resize(l.numeric, in.Batch.Rows)
	l.values[row], l.numeric[row] = l.binding.LabelValue(&in.Parser, row)
}

// count counts the labels of the rows that are good after all checks.
func (l *LabelFit) count(in *profile.Counter, first BatchOrigin) {
	for row := range in.Bad {
		l.countRow(in, first, row)
	}
}

func (l *LabelFit) countRow(in *profile.Counter, first BatchOrigin, row int) {
	if l.cases != nil && !in.Bad[row] {
		l.cases.add(in, first.position(row), row)
	}
	switch {
	case in.Bad[row]:
	case l.numeric[row]:
		l.rounded.number(l.values[row], in.Counts.Of(row), first, row)
		l.countExact(in, first, row)
	default:
		l.rounded.name(in.Cell(l.binding.LabelAt, row), in.Counts.Of(row), first, row)
	}
}

// SpelledLabels returns Summary.Labels with an entry for each spelling of a class.
func (l *LabelFit) SpelledLabels() []plan.Label {
	labels, _ := l.rounded.list()
	return labels
}

// merge adds the counts of m, which stays as it is.
func (l *LabelFit) merge(m *LabelFit) {
	l.merged = nil
	l.rounded.merge(&m.rounded)
	l.exact.merge(&m.exact)
	if l.cases != nil {
		l.cases.Merge(m.cases.LabelSample)
	}
}
