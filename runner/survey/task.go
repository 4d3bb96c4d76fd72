package survey

import (
	"strings"

	"parley/internal/param"
)

// Integer labels may be quantities or the codes of classes. Rows with neighboring quantities have similar features,
// whereas those with neighboring codes differ as much as any others. Some quantities look unordered too: those that are
// constant within groups of rows, such as the age of a patient, and counts that are mostly 0. So many different values
// must also look like codes, and the labels beside a dominant 0 must be unordered among themselves.

// These are thresholds of labelMeans.disorder. Equally spaced labels on a line have at most 0.25. In real tables,
// counts and ratings rarely exceed 0.65, and codes are rarely below 0.5.
const ordered, ambiguous, doubtful, probable, unordered, veryUnordered = 0.2, 0.35, 0.5, 0.65, 0.75, 0.85

// taskDoubt says how the user is told that the task is a guess.
type taskDoubt int

const (
	noDoubt     taskDoubt = iota
	slightDoubt           // nothing speaks for the other task, which gets a note
	realDoubt             // the rows or the name speak for it, which gets a warning
)

// doubtOf returns the greatest doubt whose condition holds.
func doubtOf(slight, real bool) taskDoubt {
	switch {
	case real:
		return realDoubt
	case slight:
		return slightDoubt
	}
	return noDoubt
}

// guessClasses reports whether a label of more than two integers has classes.
func (d *jobDraft) guessClasses() (classes bool, doubt taskDoubt) {
	c, sparse := d.survey.Label.Values, d.survey.Sparse != nil
	if c.Type != Integer || c.Distinct <= 2 || c.Distinct > maxClasses {
		return false, noDoubt
	}
	n, few := c.Numbers, c.Distinct <= fewClasses
	named := !sparse && c.hasWord(strings.Fields("class label category type species"))
	amount := c.hasWord(countWords) || !named && c.hasWord(amountWords)
	peak := float64(c.Top[0].Rows*c.Distinct) / float64(c.Values) // 1 if all values are equally frequent
	even, numbered := peak <= 1.5, (n.Min == 0 || n.Min == 1) && n.Max < 1.5*float64(c.Distinct)
	switch {
	case amount && !few:
		return false, noDoubt
	case !amount && few && (named || sparse && c.Distinct < 5):
		return true, slightDoubt
	}
	means := d.labelMeans()
	switch disorder, known := means.disorder(means.labels()); {
	case !amount && !sparse && few && even && n.Min == 0 && n.Max == float64(c.Distinct-1):
		return true, doubtOf(true, known && disorder < ordered && c.Distinct >= 5) // fewer are often ordered by chance
	case sparse && few && even:
		return !known || disorder > ordered, slightDoubt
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

// guessFewClasses is guessClasses for a few labels of a known disorder. likely says that neither their name nor their
// values speak against codes.
func (m *labelMeans) guessFewClasses(disorder float64, likely, sparse bool) (classes bool, doubt taskDoubt) {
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
		return true, slightDoubt
	}
	// Three labels get this disorder by a mere bend in their line. But if labels hardly overlap, a classifier predicts
	// them well, whatever they mean.
	clear := len(labels) > 3 && (disorder > probable || restKnown && rest > veryUnordered)
	return sparse || clear || near.areWide(), realDoubt
}

// taskAdvice says what the integer labels are taken for, and how to change that. It is empty if the loss was not open.
func (d *jobDraft) taskAdvice() string {
	switch {
	case d.given.Model.Loss != "" || d.goal.loss == "" || d.goal.loss == "logistic" || d.ratings != nil:
		return ""
	case d.goal.loss == "softmax":
		return "taken for classes. If they are quantities, add --task regression"
	}
	return "taken for quantities. If they are classes, add --task classification"
}

// labelWarnings warns of labels that may as well mean something else.
func (d *jobDraft) labelWarnings() []param.Warning {
	if !d.supervised() || d.survey.Label == nil {
		return nil
	}
	c := d.survey.Label.Values
	switch {
	case d.doubt == realDoubt && d.taskAdvice() != "" && d.given.Model.Init == "":
		return []param.Warning{param.Warningf("uncertain_task", "the integers of the label %s may be codes or "+
			"quantities, and are %s", oneLine(c.Name), d.taskAdvice())}
	case c.typed.Marked && d.givenMap() == nil:
		return []param.Warning{param.Warningf("uncertain_task", "the label %s is taken for a quantity, so %s rows "+
			"with a text such as %s are left out: if these are not missing labels, replace them by numbers",
			oneLine(c.Name), thousands(c.mismatches), quoted(c.NotNumber))}
	case c.mixed && c.NotNumbers > 0 && d.goal.kind == "softmax" && d.task == "" && d.given.Data.Read[c.Name] == "":
		return []param.Warning{param.Warningf("uncertain_task", "most values of the label %s are numbers, but %s "+
			"is not, so each is a class: if it marks a missing label, add 'data.missing=[%[2]s]'",
			oneLine(c.Name), quoted(c.NotNumber))}
	}
	return nil
}
