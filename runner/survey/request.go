package survey

import (
	"bytes"
	"cmp"
	"os"
	"slices"

	"parley/internal/job"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/storage/datafile"
)

// TableModel is the model that a draft gives a table if neither the user nor validation chooses one.
type TableModel int

// The models, in the order of preference. Each supports some job settings that the earlier ones do not.
const (
	AnyModel TableModel = iota // fm for ratings, and otherwise AdditiveModel
	AdditiveModel
	PlainModel
	TreeModel
)

// Task says what the labels are. If it is empty, the draft guesses.
type Task string

// The tasks.
const (
	Classification Task = "classification"
	Regression     Task = "regression"
)

// Draft is a job that is trained at once, without the user's review.
type Draft struct {
	Text  []byte
	Notes []string // the guesses that the user must be told about
	// Overrides belong to Text, and follow those of the user, which may replace all of data.read.
	Overrides []string
	draft     *jobDraft
}

// DraftFor is like Survey.Draft. The draft is made to fit the settings in given, which the caller then applies to the text.
func (s *Survey) DraftFor(given *job.Job, task Task, model TableModel) (*Draft, error) {
	if ranks(given) {
		given, task = asRanking(*given), Regression
	}
	open := given.Model.Kind == ""
	d := &jobDraft{survey: s, given: given, task: task, direct: true, curves: open && model <= AdditiveModel}
	// For fm, model.l2 would mean something else than the user expects.
	d.mayFactorize = open && model == AnyModel && given.Model.L2 == 0 && task != Classification
	d.trees = given.Model.About().OrderOnly || open && model == TreeModel
	if open && model == AnyModel && given.Model.Loss.Formula() != nil { // additive models take no custom loss
		d.trees, d.curves, d.mayFactorize = true, false, false
	}
	if err := d.prepare(); err != nil {
		return nil, err
	}
	if d.supervised() {
		if l := s.Label; task == Regression && l.Values.Numbers == nil && !d.mapsLabel() && !d.ranksClicks() {
			if ranks(given) {
				return nil, param.Errorf(param.Invalid, "a ranking needs numeric grades, but the label %s has %s: give each a grade with data.label.map",
					quoted(l.Column), balance(l.Values))
			}
			return nil, param.Errorf(param.Invalid, "--task regression needs numbers, but the label %s has %s: omit --task, or name another label",
				quoted(l.Column), balance(l.Values))
		}
		d.choose()
		d.followGiven()
	}
	return d.finish(), nil
}

// ranks reports whether the user's settings ask for a ranking.
func ranks(given *job.Job) bool {
	return given.Data.Group != "" || objective.Of(string(given.Model.Loss)).Ranks
}

// queryFile returns the file beside libsvm data in which LightGBM keeps the sizes of the groups, or "".
func (s *Survey) queryFile() string {
	if _, err := os.Stat(s.Path.Full() + ".query"); err != nil || s.Format != "libsvm" {
		return ""
	}
	if bytes.Contains(datafile.Head(s.Path.Full()), []byte("qid:")) {
		return ""
	}
	return s.Path.Full() + ".query"
}

// ranksClicks reports whether the grades of a ranking are two names, such as true and false, of which one is known to
// be the relevant one.
func (d *jobDraft) ranksClicks() bool {
	c := d.survey.Label.Values
	return ranks(d.given) && c.Numbers == nil && c.Distinct == 2 && c.Top[0].isPositive() != c.Top[1].isPositive()
}

// asRanking adds the settings that a ranking implies, so that a draft guesses no others.
func asRanking(given job.Job) *job.Job {
	given.Model.Kind, given.Model.Loss = cmp.Or(given.Model.Kind, "gbdt"), "lambdarank"
	given.Data.Split = cmp.Or(given.Data.Split, &job.Split{Group: given.Data.Group})
	return &given
}

// finish returns the Draft with the job file and the notes for the decisions so far.
func (d *jobDraft) finish() *Draft {
	x := &Draft{Text: d.jobFile(), draft: d}
	notes := noteWriter{draft: d}
	notes.write()
	x.Notes = notes.notes
	if d.variant != nil && !d.canListFeatures() {
		for _, name := range d.variant.Codes {
			x.Overrides = append(x.Overrides, job.ReadOverride(name, "category"))
		}
	}
	return x
}

func (d *jobDraft) supervised() bool {
	return d.events == nil && (d.given.Model.Kind == "" || d.given.Model.About().Supervised())
}

func (d *jobDraft) mapsLabel() bool {
	l := d.given.Data.Label
	return l != nil && (l.Above != nil || l.Map != nil)
}

// givenMap returns the user's data.label.map, or nil.
func (d *jobDraft) givenMap() map[string]float64 {
	if l := d.given.Data.Label; l != nil {
		return l.Map
	}
	return nil
}

// givenFields returns the text columns, or nil if they are to be guessed.
func (d *jobDraft) givenFields() []string {
	if t := d.given.Data.Text; t != nil && t.Field != nil {
		return t.Field
	}
	if d.direct && (d.survey.Format == job.Documents || d.survey.Format == "text") {
		return []string{"text"}
	}
	return nil
}

// Continue makes the drafts those of a warm start from a model that reads the given columns.
func (s *Survey) Continue(columns []string) { s.continued = columns }

// KeepPositive makes a class the positive one, if the label has it and one other name. class may be empty.
func (s *Survey) KeepPositive(class string) { s.positive = class }

// isTaken reports whether the given settings keep a column from being a feature.
func (d *jobDraft) isTaken(name string) bool {
	data := &d.given.Data
	return data.Weight != nil && data.Weight.Column == name ||
		data.Exposure != nil && data.Exposure.Column == name ||
		data.Offset != nil && data.Offset.Column == name ||
		data.Group != "" && data.Group == name ||
		data.Split != nil && data.Split.Group == name
}

// followGiven adapts the guessed task to the given label options and model kind.
func (d *jobDraft) followGiven() {
	g, c, k := &d.goal, d.survey.Label.Values, d.given.Model.About()
	classes := d.task == Classification || d.given.Data.Read[c.Name] == "category" ||
		d.given.Model.ClassWeight != "" && c.Type == Integer
	// An exposure, an offset and Gibbs sampling need a model with one output.
	if !classes && d.task == "" && d.exposure == nil && d.given.Data.Offset == nil && !d.given.Optimizer.Samples() {
		classes, d.doubt = d.guessClasses()
	}
	switch {
	case ranks(d.given):
		g.kind, g.why = string(d.given.Model.Loss), "ranking: the labels are grades within each group"
		if !d.ranksClicks() || d.mapsLabel() {
			g.option = ""
		}
	case d.task == Regression && d.given.Data.Exposure == nil:
		if g.kind != "poisson" {
			g.kind, g.why, g.option = "linear", "regression: the label is numeric", ""
		}
	case d.mapsLabel():
		g.kind, g.why, g.option = "logistic", "binary classification", ""
	case d.given.Data.Exposure != nil:
		g.kind, g.why = "poisson", "the label has an exposure"
	case c.Distinct > 2 && (!c.isNumeric() || classes):
		g.kind, g.why, g.option = "softmax", "multiclass classification: each value is a class", ""
	case g.needsNoMap(d.given):
		g.option = "" // so that the classes keep their names
	}
	if d.given.Model.Init != "" { // the classes are those of the model, whichever of them the new rows have
		g.option = ""
	}
	g.loss = g.kind
	if k.Name != "" && !d.trees {
		g.loss = d.namedLoss()
		g.kind, g.why = k.Name, "for "+k.For
	} else if d.given.Model.Loss.Formula() != nil && !d.trees { // another linear kind would change the default link
		g.kind, g.why = "linear", "for a custom loss"
	}
}

// needsNoMap reports whether the given model finds the two classes of the label's map by itself, in the same order.
func (g *learningTask) needsNoMap(given *job.Job) bool {
	k := given.Model.About()
	return g.inOrder && (k.Name == "" || k.HasLoss(func(l objective.Loss) bool { return l.Labels.AreClasses() }))
}

// namedLoss returns the loss for a kind other than trees that has several, or "" to leave it to the job. A job sees only
// how frequent the labels are, so the draft decides where that leaves a doubt.
func (d *jobDraft) namedLoss() string {
	m, c, stop := &d.given.Model, d.survey.Label.Values, d.given.Run.Stop
	implied := m.Loss != "" || m.Quantile > 0 || m.Power > 0 || m.Init != "" || d.exposure != nil || d.given.Data.Exposure != nil
	open := c.Type == Integer && c.Distinct > 2 && !d.mapsLabel() && (stop == nil || stop.Metric == "")
	switch {
	case len(m.About().Losses) < 2 || implied || d.task == "" && !open:
		return ""
	case d.goal.kind == "logistic" || d.goal.kind == "softmax":
		return d.goal.kind
	case slices.Contains(m.About().Losses, "mse"):
		return "mse"
	}
	return "squared"
}

// hasFewBadRows reports whether the malformed rows can be strays. More of them have a common cause, such as an unquoted
// 1,234, so that the other rows are no fair sample.
func (s *Survey) hasFewBadRows() bool { return s.BadRows <= max(1, min(s.Rows/20, 10+s.Rows/5000)) }

// checkBadRows rejects data with more than a few malformed rows.
func (d *jobDraft) checkBadRows() error {
	s := d.survey
	if !d.direct || d.given.Data.Quality != nil || s.hasFewBadRows() {
		return nil
	}
	return param.Errorf(param.Invalid, "%d of %d rows are bad (%s): correct them, or skip them with data.quality.max_bad_rows=%d",
		s.BadRows, s.Rows, s.firstReason(), d.allowedBadRows())
}
