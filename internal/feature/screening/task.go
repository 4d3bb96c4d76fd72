package screening

import (
	"strings"

	"parley/internal/parse/coltype"
)

// Integer labels may be quantities or the codes of classes. Rows with neighboring quantities have similar features,
// whereas those with neighboring codes differ as much as any others. Some quantities look unordered too: those that are
// constant within groups of rows, such as the age of a patient, and counts that are mostly 0. So many different values
// must also look like codes, and the labels beside a dominant 0 must be unordered among themselves.

// These are thresholds of LabelMeans.disorder. Equally spaced labels on a line have at most 0.25. In real tables,
// counts and ratings rarely exceed 0.65, and codes are rarely below 0.5.
const ordered, ambiguous, doubtful, probable, unordered, veryUnordered = 0.2, 0.35, 0.5, 0.65, 0.75, 0.85

// Doubt says how the user is told that the task is a guess.
type Doubt int

// The degrees of doubt.
const (
	NoDoubt     Doubt = iota
	SlightDoubt       // nothing speaks for the other task, which gets a note
	RealDoubt         // the rows or the name speak for it, which gets a warning
)

// doubtOf returns the greatest doubt whose condition holds.
func doubtOf(slight, real bool) Doubt {
	switch {
	case real:
		return RealDoubt
	case slight:
		return SlightDoubt
	}
	return NoDoubt
}

// FewClasses is the number of distinct integers up to which they may be class codes without further evidence.
const FewClasses = 20

// IntegerLabel describes a label whose values are all integers.
type IntegerLabel struct {
	Name        string
	IsSparse    bool // it begins sparse rows, and has no name of the user's
	Least, Most float64
	// Rows counts the rows with a label, and TopRows those with the most frequent one.
	Distinct, Rows, TopRows int64
}

// HasClasses reports whether a label of more than two integers has classes. Drafts and job files both ask it. It calls
// meansOf only if the name and the values leave that open.
func (l *IntegerLabel) HasClasses(meansOf func() *LabelMeans) (classes bool, doubt Doubt) {
	if l.Distinct <= 2 || l.Distinct > MostLabels {
		return false, NoDoubt
	}
	sparse, few := l.IsSparse, l.Distinct <= FewClasses
	named := !sparse && coltype.HasWord(l.Name, strings.Fields("class label category type species"))
	amount := coltype.IsCountName(l.Name) || !named && coltype.IsAmountName(l.Name)
	peak := float64(l.TopRows*l.Distinct) / float64(l.Rows) // 1 if all values are equally frequent
	even, numbered := peak <= 1.5, (l.Least == 0 || l.Least == 1) && l.Most < 1.5*float64(l.Distinct)
	switch {
	case amount && !few:
		return false, NoDoubt
	case !amount && few && (named || sparse && l.Distinct < 5):
		return true, SlightDoubt
	}
	means := meansOf()
	switch disorder, known := means.disorder(means.labels()); {
	case !amount && !sparse && few && even && l.Least == 0 && l.Most == float64(l.Distinct-1):
		return true, doubtOf(true, known && disorder < ordered && l.Distinct >= 5) // fewer are often ordered by chance
	case sparse && few && even:
		return !known || disorder > ordered, SlightDoubt
	case !known:
		return false, doubtOf(few || named || numbered && peak < 3, false)
	case named || sparse && numbered && !few:
		return disorder > doubtful, doubtOf(disorder > ordered, ambiguous < disorder && disorder <= doubtful)
	case !few:
		classes = disorder > unordered && numbered
		return classes, doubtOf(disorder > doubtful, disorder > doubtful && numbered && !classes)
	default:
		return means.guessFewClasses(disorder, !amount && (numbered || sparse), sparse)
	}
}

// guessFewClasses is HasClasses for a few labels of a known disorder. likely says that neither their name nor their
// values speak against codes.
func (m *LabelMeans) guessFewClasses(disorder float64, likely, sparse bool) (classes bool, doubt Doubt) {
	const strongSignal = 10 // with less, noise alone can make a quantity look unordered
	labels := m.labels()
	// A frequent least label can hide the disorder of the others, and can also cause it.
	rest, restKnown := m.disorder(labels[1:])
	near, far := m.distances(labels)
	switch {
	case disorder <= doubtful:
		bent := len(labels) == 3 && m.bend(labels) || restKnown && rest > doubtful
		return false, doubtOf(true, likely && (disorder > ambiguous && bent || disorder > ordered && m.skips()))
	case m.hasDominantZero() && (restKnown && rest <= ambiguous || !m.differ(labels[1:])):
		// The rows with a count differ from those without in a way of their own, which is no sign of codes.
		return false, doubtOf(true, !m.decline())
	case !likely:
		classes = disorder > unordered && len(labels) > 3 && far.signal() > strongSignal
		return classes, doubtOf(true, disorder > unordered)
	case disorder > unordered:
		return true, SlightDoubt
	}
	// Three labels get this disorder by a mere bend in their line. But if labels hardly overlap, a classifier predicts
	// them well, whatever they mean.
	clear := len(labels) > 3 && (disorder > probable || restKnown && rest > veryUnordered)
	return sparse || clear || near.areWide(), RealDoubt
}
