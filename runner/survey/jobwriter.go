package survey

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"parley/internal/feature/screening"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
)

// jobWriter writes the YAML of a draft, with comments that explain each guess. It decides nothing that another part of
// the draft depends on, and does not change the draft. jobDraft.jobFile calls it. This file has the order of the keys,
// the data source, the label and the model; jobwriterfeatures.go has the features.
type jobWriter struct {
	draft *jobDraft // the decisions to write down
	text  []byte    // the lines so far
}

// line appends a formatted line.
func (w *jobWriter) line(format string, args ...any) {
	w.text = fmt.Appendf(w.text, format+"\n", args...)
}

// write writes the whole job file.
func (w *jobWriter) write() {
	d := w.draft
	s := d.survey
	rows := thousands(s.Rows)
	if s.IsSample() {
		rows = sampleOf + thousands(roundCount(s.Rows))
	}
	w.line("# A starter job, drafted from %s rows of %s.", rows, oneLine(path.Base(s.Path.String())))
	name, again := nameOf(s.Path.String()), ""
	if d.direct {
		name, again = nameOf(Stem(s.Path.String())), " --force"
	}
	w.line("# Train with: parley train job.yaml%s (docs/reference/job.md explains all keys)", again)
	w.line("name: %s", scalar(name))
	w.line("data:")
	w.line("  # A relative path is resolved from the directory of this file.")
	w.line("  train: %s", w.source())
	if share := d.holdout(); share > 0 {
		share = min(share, d.sufficientHoldout())
		w.line("  holdout: %v   # fraction of the rows held out for validation; alternatively: test: {path: ...}", share)
		if d.supervised() && (share > negligibleHoldout || d.given.Data.Holdout > 0) {
			w.line("  refit: true   # after that, the saved model is trained on all rows")
		}
	}
	if d.validates() {
		w.split()
	}
	if w.toleratesCells() {
		w.line("  unreadable: missing   # a feature's cell that is no number or time is a missing value, with a warning")
	}
	if bad := d.allowedBadRows(); bad > 0 {
		w.line("  # Bad and unlabeled rows are skipped; the job fails if there are more than this.")
		w.line("  quality: {max_bad_rows: %d}", bad)
	}
	w.wideVector()
	switch {
	case d.events != nil:
		w.recommender()
	case d.supervised():
		w.inputKeys()
		w.model()
	default:
		w.unsupervised()
	}
	w.line("output: %s", scalar(cmp.Or(d.given.Output, "runs/"+name)))
}

// source returns the value of data.train.
func (w *jobWriter) source() string {
	s := w.draft.survey
	text := job.Location.String
	if w.draft.direct { // this text is trained, and its copy in the output is redacted
		text = job.Location.Full
	}
	keys := []string{"path: " + scalar(text(s.Path)), "format: " + s.Format}
	if s.Catalog != "" {
		keys = []string{"catalog: " + scalar(text(s.Catalog)), "table: " + scalar(text(s.Path))}
	}
	add := func(key, value string) {
		if value != "" {
			keys = append(keys, key+": "+scalar(value))
		}
	}
	if job.HasEncoding(s.Format) {
		add("encoding", s.source.Encoding)
	}
	keys = appendNames(keys, "columns", s.source.Columns)
	add("version", string(s.source.Version))
	add("as_of", s.source.AsOf)
	add("where", s.source.Where)
	if n := s.source.LastPartitions; n > 0 {
		keys = append(keys, fmt.Sprintf("last_partitions: %d", n))
	}
	keys = appendNames(keys, "select", s.source.Select)
	add("labels", text(s.source.Labels))
	add("vocab", text(s.source.Vocab))
	return "{" + strings.Join(keys, ", ") + "}"
}

// toleratesCells reports whether the draft sets data.unreadable. A draft for review has the key only if its rows need it.
func (w *jobWriter) toleratesCells() bool {
	return slices.ContainsFunc(w.draft.inputs, func(c *Column) bool { return w.draft.direct || c.mismatches > 0 })
}

// split writes data.split, if the rows are dated, grouped or copied.
func (w *jobWriter) split() {
	d := w.draft
	for _, note := range d.splitNotes() {
		w.line("  # %s", note)
	}
	if d.gap.heldOut && len(d.gap.columns) == 1 {
		w.line("  split: {group: %s}", scalar(d.gap.columns[0].Name))
	} else if d.gap.heldOut {
		w.line("  split: {%s}", appendNames(nil, "copies", namesOf(d.gap.columns))[0])
	} else if d.copies.heldOut() {
		w.line("  split: {%s}", appendNames(nil, "copies", d.copies.names)[0])
	} else if time := d.splitTime(); time != nil {
		w.line("  # The latest rows are held out, as for a forecast. Remove split to hold out random rows instead.")
		w.line("  split: {time: %s}", scalar(time.Name))
	}
}

// wideVector names the vector and the label of Spark's sparse rows, if the data has those.
func (w *jobWriter) wideVector() {
	wide := w.draft.survey.wide
	if wide.Vector != "" {
		w.line("  features: [{numeric: %s}]   # too long to be combined with other columns", scalar(wide.Vector))
	}
	if l := w.draft.survey.source.Spec.Label; wide.Vector != "" && l != nil && l.Column != "" {
		w.line("  label: {column: %s}", scalar(l.Column))
	}
}

// inputKeys writes the keys that make labels and features of the rows.
func (w *jobWriter) inputKeys() {
	d := w.draft
	s := d.survey
	if s.Sparse == nil {
		w.missing()
		w.label()
		w.factors()
		if d.hashed {
			w.line("  hash: {bits: %d}   # some column has too many distinct values for a dictionary", hashBits)
		}
		w.features()
	} else {
		if d.goal.option != "" {
			w.line("  label: {%s}", d.goal.option)
		}
		switch most := s.Sparse.Most; {
		case s.Format == "uci-bow":
			w.line("  text: {weight: tfidf}")
		case s.Format == "idx" && most > 1:
			w.line("  scale: %s   # scales the values, up to %s, to the range 0 to 1", plainNumber(1/most), plainNumber(most))
		}
	}
}

// missing writes data.missing.
func (w *jobWriter) missing() {
	var texts []string
	for i := range w.draft.survey.Columns {
		for _, text := range w.draft.survey.Columns[i].MissingTexts {
			text = quoted(text)
			if !slices.Contains(texts, text) {
				texts = append(texts, text)
			}
		}
	}
	if len(texts) > 0 {
		w.line("  missing: [%s]   # found in numeric columns, so they are treated as missing values", strings.Join(texts, ", "))
	}
}

// label writes data.label, and as comments the other ways to use the column.
func (w *jobWriter) label() {
	d := w.draft
	l := d.survey.Label
	if l.Why != givenLabel {
		w.line("  # The label is a guess: %s.", l.Why)
		w.line("  # To predict another column, draft again with --label COLUMN.")
	}
	option := ""
	if d.goal.option != "" {
		option = ", " + d.goal.option
	}
	// Training only warns if a key of a map matches another class.
	if _, hasRest := d.givenMap()["*"]; l.Values.keepsCase && (hasRest || d.goal.option == oneOf(l.Values)) {
		option += ", case: keep"
	}
	w.line("  label: {column: %s%s}   # %s", scalar(l.Column), option, d.goal.about)
	if d.goal.kind == "softmax" && !l.Values.isNumeric() {
		w.line("  # label: {column: %s, %s}   # with %s logistic: one class versus the rest", scalar(l.Column), oneOf(l.Values), w.lossKey())
	}
	numeric := l.Values.isNumeric() && l.Values.Distinct > 2 && d.exposure == nil
	if numeric {
		w.line("  # label: {column: %s, above: %s}   # with %s logistic: is it above this threshold?", scalar(l.Column), plainNumber(d.goal.above), w.lossKey())
	}
	if c := l.Values; numeric && c.Type == Integer && c.Distinct <= screening.FewClasses {
		w.line("  # label: {column: %s, map: {%s: 1, \"*\": 0}}   # with %s logistic: this value versus the rest",
			scalar(l.Column), quoted(c.Top[0].Text), w.lossKey())
	}
}

// lossKey is the key that says whether the model predicts classes or numbers.
func (w *jobWriter) lossKey() string {
	if w.draft.trees || w.draft.ratings != nil {
		return "model.loss"
	}
	return "model.kind"
}

// factors writes data.exposure and data.weight.
func (w *jobWriter) factors() {
	d := w.draft
	if c := d.exposure; c != nil {
		w.line("  exposure: {column: %s}   # guessed from its name; the expected count is proportional to it, so it is not a feature", scalar(c.Name))
	}
	if c := d.weight; d.counted {
		w.line("  weight: {column: %s, counts: true}   # the rows look like the result of GROUP BY, and each stands for so many", scalar(c.Name))
	} else if c != nil {
		w.line("  weight: {column: %s}   # guessed from its name; it is the sample weight, so it is not a feature", scalar(c.Name))
	}
}

// model writes the model section of a job with labels.
func (w *jobWriter) model() {
	d := w.draft
	g := &d.goal
	if d.survey.Sparse != nil {
		w.line("# The labels: %s.", g.about)
	}
	if d.ratings != nil {
		w.ratingModel()
		return
	}
	if d.trees {
		w.treeModel()
		return
	}
	if d.variant != nil && d.variant.Family == job.ConstantFamily {
		w.line("# No model has clearly beaten a constant in validation, so l2 leaves only the intercept. Remove it to fit weights.")
	}
	if d.given.Model.Kind != "" && g.loss != "" {
		w.line("model: {kind: %s, loss: %s}   # %s", g.kind, g.loss, g.why)
		return
	}
	if d.survey.Sparse != nil || len(d.texts) > 0 && !d.hasFeature() || !d.curves {
		w.line("model: {kind: %s}   # %s; the optimizer is chosen from the data", g.kind, g.why)
		return
	}
	w.line("# gam adds curves and interactions where they predict better. Remove it for a plain linear model.")
	w.line("model: {kind: %s, gam: true}   # %s", g.kind, g.why)
}

// treeModel writes the model section of boosted trees.
func (w *jobWriter) treeModel() {
	d := w.draft
	loss := d.goal.kind
	switch m := &d.given.Model; {
	case m.Quantile > 0:
		loss = "quantile"
	case m.Power > 0:
		loss = "tweedie"
	case loss == "linear":
		loss = "mse"
	}
	setsTrees := func(setting string) bool { return strings.HasPrefix(setting, "model.trees=") }
	if d.variant != nil && slices.ContainsFunc(d.variant.Settings, setsTrees) {
		w.line("# Gradient-boosted trees. Validation has chosen their number: if you change the job or the data, set it to auto.")
	} else {
		w.line("# Gradient-boosted trees. Validation chooses their number.")
	}
	w.line("model: {kind: gbdt, loss: %s}   # %s", loss, d.goal.why)
}

// ratingModel writes the model of a table of ratings.
func (w *jobWriter) ratingModel() {
	w.line("# This predicts ratings. For each user's top items instead: parley train DATA --model als")
	w.line("model: {kind: fm}   # a factorization machine learns which users like which items")
}

// recommender writes the columns and the model of a log of events.
func (w *jobWriter) recommender() {
	e := w.draft.events
	w.line("  # Each row is taken for an event: a user has had an item. To predict a column instead, draft again with --label COLUMN.")
	w.line("  user: %s   # %s distinct values", scalar(e.user.Name), distinct(e.user))
	w.line("  item: %s   # %s distinct values", scalar(e.item.Name), distinct(e.item))
	if e.strength != nil {
		w.line("  weight: {column: %s}   # the strength of an event; without it, each counts 1", scalar(e.strength.Name))
	}
	w.line("model: {kind: als}   # for parley recommend; rank, l2 and alpha are chosen from the data")
}

// unsupervised writes the columns and the model of a job without labels.
func (w *jobWriter) unsupervised() {
	d := w.draft
	if len(d.texts) > 0 && d.survey.Format != "text" { // its lines are the documents
		w.line("  text: {field: %s}   # stop words, and very rare and very common terms, are left out", d.textField())
	}
	if d.choosesMatrix() {
		w.matrixFeatures()
	}
	options, why := "", "more topics are more specific"
	if d.given.Model.Center {
		options, why = ", center: true", "the topics are the principal components"
	}
	if d.given.Model.Center && d.choosesMatrix() {
		options += fmt.Sprintf(", standardize: %t", d.standardizes())
	}
	w.line("model: {kind: %s, topics: %d%s}   # %s", d.given.Model.Kind, d.topics(), options, why)
}

// appendNames appends a key with a list of names, if there are some.
func appendNames(keys []string, key string, names []string) []string {
	if len(names) == 0 {
		return keys
	}
	written := buffer.Map(names, scalar)
	return append(keys, key+": ["+strings.Join(written, ", ")+"]")
}
