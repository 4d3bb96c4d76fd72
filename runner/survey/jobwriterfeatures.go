package survey

import (
	"cmp"
	"slices"
	"strings"

	"parley/internal/feature"
	"parley/internal/feature/datastats"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// This file has the part of jobWriter that writes data.features, data.read and data.text. jobDraft.feature decides what
// becomes of each column.

// features writes data.features and data.text. Excluded columns appear as comments, with the reason.
func (w *jobWriter) features() {
	d := w.draft
	w.documents()
	if !d.canListFeatures() {
		w.inferredFeatures()
		return
	}
	w.readings(true)
	if d.hasFeature() {
		w.line("  features:")
	} else if len(d.inputs) > 0 {
		w.line("  # no other column is a feature:")
	}
	for _, c := range d.inputs {
		if d.isWhole(c) && c.Name != table.Element(c.vector, 0) {
			continue
		}
		made, note := d.feature(c)
		if made == "" {
			w.line("    # %s is excluded: %s", scalar(cmp.Or(c.vector, c.Name)), note)
			continue
		}
		if slices.Contains(d.survey.Label.Leaks, c.Name) {
			w.line("    # Suspected leakage: %s alone predicts the label almost perfectly. Remove it if it is not known at prediction time.", scalar(c.Name))
		}
		w.line("    - %s   # %s%s", made, note, w.otherRole(c))
	}
	if d.variant != nil {
		for _, columns := range d.variant.Crosses {
			w.line("    - {%s, min_count: %d}   # validation has favored these combinations", appendNames(nil, "cross", columns)[0], d.minCount(new(Column)))
		}
	}
}

// inferredFeatures writes a data.features that only lists the ignored columns. The others keep their inferred types,
// which data.read can only override for columns that are not listed.
func (w *jobWriter) inferredFeatures() {
	d := w.draft
	w.readings(false)
	if d.survey.continued != nil {
		w.line("  # The columns keep the notations and the features that they have in the model of model.init.")
	}
	w.line("  features:   # all other columns are features")
	w.line("    - {ignore: %s}   # the label", scalar(d.survey.Label.Column))
	for _, c := range d.inputs {
		if made, why := d.feature(c); made == "" && d.given.Data.Read[c.Name] == "" && checkColumnName(c.Name) == "" {
			w.line("    - {ignore: %s}   # %s", scalar(c.Name), why)
		}
	}
}

// otherRole is a note on a feature that may be meant as the exposure or the weight.
func (w *jobWriter) otherRole(c *Column) string {
	switch name := plainName(c.Name); {
	case c.namedExposure() && w.draft.goal.kind == "poisson":
		return "; if it is the exposure, move it to data.exposure, which needs a positive number in every row"
	case c.namedWeight(), c.isNumeric() && (name == "weight" || name == "weights"):
		return "; if it is the sample weight, move it to data.weight"
	}
	return ""
}

// readings writes data.read for the columns that training might read otherwise than the profile has. listed says that
// data.features gives the type of each column.
func (w *jobWriter) readings(listed bool) {
	d := w.draft
	var entries []string
	for i := range d.survey.Columns {
		c := &d.survey.Columns[i]
		isLabel := c == d.survey.Label.Values
		if d.given.Data.Read[c.Name] != "" || checkColumnName(c.Name) != "" || !isLabel && !d.isFeature(c) {
			continue
		}
		// Training infers a notation from the training rows, but the only limit or the only hour may be held out.
		r := cell.Undecided
		if _, limits := c.reading.CutLimits(); limits && c.unit == "" || c.reading == cell.Duration {
			r = c.reading
		} else if c.typed.Marked && (isLabel && d.givenMap() == nil || !listed || c.reading.HasFormat()) {
			r = c.reading // the markers may hide it
		} else if isLabel && c.mixed && !d.mapsLabel() && d.goal.option == "" {
			r = cell.AsCategory
		}
		if r != cell.Undecided && d.survey.continued == nil {
			entries = append(entries, scalar(c.Name)+": "+scalar(string(r)))
		}
	}
	if entries != nil {
		w.line("  read: {%s}   # how these cells are read", strings.Join(entries, ", "))
	}
}

// documents writes data.text.
func (w *jobWriter) documents() {
	d := w.draft
	// Titles have so few words that a small table can afford all of them. They are not normalized, because the known
	// words of a new title would then grow with each word that the model does not know.
	const smallTable, longText = 50_000, 8
	isLong := func(c *Column) bool { return c.Texts == nil || c.Texts.Words > longText }
	pairs := ""
	if d.wordPairs {
		pairs = ", ngrams: [1, 2]"
	}
	switch {
	case len(d.texts) == 0:
	case w.hasOnlyLists():
		w.line("  text: {field: %s, analyzer: tags, min_df: %d, weight: binary}   # each item of a list is a feature",
			d.textField(), w.minDF())
	case d.variant != nil && d.choosesWords() && d.survey.Rows < smallTable && !slices.ContainsFunc(d.texts, isLong):
		w.line("  text: {field: %s, min_df: 1, weight: binary%s}   # words become features", d.textField(), pairs)
	default:
		w.line("  text: {field: %s, min_df: %d, weight: tfidf%s}   # words become features", d.textField(), w.minDF(), pairs)
	}
}

// hasOnlyLists reports whether all text columns have lists, and the user has left it open how they are split.
func (w *jobWriter) hasOnlyLists() bool {
	return w.draft.given.Data.Text == nil && !slices.ContainsFunc(w.draft.texts, func(c *Column) bool { return !c.isList() })
}

// minDF is how many documents must have a term.
func (w *jobWriter) minDF() int { return int(job.InferredText(nil, w.draft.survey.Rows).MinDF) }

// matrixFeatures writes data.features. A wide table gets a pattern, since the size of a job file is limited.
func (w *jobWriter) matrixFeatures() {
	d := w.draft
	const mostListed = 1000
	item := func(key string, names []string) {
		for _, entry := range appendNames(nil, key, names) {
			w.line("    - {%s}", entry)
		}
	}
	w.line("  features:")
	numbers := wholeNames(d.matrix.numbers)
	if len(numbers) > mostListed {
		label := datastats.UsualLabel(fitting.Spec{Rules: feature.Rules}, numbers)
		numbers = []string{"*"}
		if label != "" { // no pattern matches it
			numbers = append(numbers, label)
		}
		item("ignore", wholeNames(d.matrix.others))
	}
	item("numeric", numbers)
	item("category", namesOf(d.matrix.categories))
}
