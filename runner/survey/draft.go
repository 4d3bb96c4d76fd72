package survey

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"parley/internal/feature/screening"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// Draft returns a starter job file that trains on the data as it is, with comments that say what
// was guessed and what to change. Relative paths stay relative. The error is Invalid if the data
// has no labels or no features, or if all rows are bad.
func (s *Survey) Draft() ([]byte, error) {
	d, err := s.newDraft()
	if err != nil {
		return nil, err
	}
	if d.supervised() {
		d.choose()
	}
	return d.jobFile(), nil
}

// CanDraft reports whether Draft succeeds, and takes less time.
func (s *Survey) CanDraft() bool {
	_, err := s.newDraft()
	return err == nil
}

func (s *Survey) newDraft() (*jobDraft, error) {
	d := &jobDraft{survey: s, given: new(job.Job), curves: true, mayFactorize: true}
	return d, d.prepare()
}

// prepare assigns the roles of the columns, and checks that a job can train on them.
func (d *jobDraft) prepare() error {
	s, name := d.survey, d.survey.Path.String()
	option := "--"
	if d.direct {
		option = "data.train."
	}
	if err := d.findEvents(); err != nil {
		return err
	}
	switch {
	case s.BadRows == s.Rows:
		return param.Errorf(param.Invalid, "%s: all %d rows are bad (%s), so no job can train on them: is %sformat right?", name, s.Rows, s.firstReason(), option)
	case d.events != nil:
		return d.checkBadRows()
	case !d.supervised(), d.ratings != nil:
	case s.Label == nil && s.Sparse != nil:
		return param.Errorf(param.Invalid, "%s: the rows have no labels, so no job can train on them: give the label file with %slabels", name, option)
	case d.direct && s.Sparse == nil && !s.hasGivenLabel():
		return param.Errorf(param.Invalid, "%s is data, so Parley needs to know what to predict: add %s", name, s.labelAdvice())
	case s.Label == nil:
		return param.Errorf(param.Invalid, "%s: no column can be the label (numeric or categorical, with at least two distinct values), so no job can train on the data: add one", name)
	}
	d.assign()
	if !d.supervised() && s.Sparse == nil {
		d.chooseMatrix()
	}
	if !d.supervised() && s.Sparse == nil && len(d.texts) == 0 && d.matrix == nil {
		return param.Errorf(param.Invalid, "%s has no column of text to find topics in, and none of numbers: name one with data.text=COLUMN, or list categorical ones in data.features", name)
	}
	if d.supervised() && s.Sparse == nil && len(d.texts) == 0 && !d.hasFeature() {
		return param.Errorf(param.Invalid, "%s: no column other than the label %s can be a feature, so no job can train on the data: add some",
			name, quoted(s.Label.Column))
	}
	return d.checkBadRows()
}

func (s *Survey) labelAdvice() string {
	advice, e := "--label COLUMN", s.eventRoles(new(job.Data))
	if e.recurs() && (s.Label == nil || !s.Label.Values.isYesOrNo() && !slices.Contains(outcomeNames, plainName(s.Label.Column))) {
		return fmt.Sprintf("--model als to recommend items (%s) to users (%s), or else %s", e.item.Name, e.user.Name, advice)
	}
	if s.Label != nil {
		advice += ", probably --label " + scalar(s.Label.Column)
	}
	if slices.ContainsFunc(s.Columns, func(c Column) bool { return c.Type == Text }) {
		advice += ", or find topics with --model lda"
	}
	if e.user != nil && e.item != nil {
		advice += ", or recommend items with --model als"
	}
	return advice
}

func (s *Survey) firstReason() string {
	if len(s.Places) == 0 {
		return "reason unknown"
	}
	p := s.Places[0]
	return fmt.Sprintf("the first: %s:%d: %s", p.File, p.Line, p.Reason)
}

// jobDraft holds the decisions about a job that is being drafted: the roles of the columns, the validation split and
// the model. prepare and choose make them, and a jobWriter and a noteWriter put them into words.
type jobDraft struct {
	survey *Survey      // the profile of the data, which several drafts may share
	given  *job.Job     // the settings that the user has chosen already
	direct bool         // the job is trained at once, without the user's review
	curves bool         // the model of a table is additive
	trees  bool         // the model is gbdt
	hashed bool         // the draft sets data.hash; jobFile decides that
	goal   learningTask // the model kind and the label's options; zero for a job without labels

	task      Task            // what the user says that the labels are
	doubt     screening.Doubt // about the guessed task
	wordPairs bool            // the variant has pairs of words
	variant   *job.Variant    // nil unless validation chooses among several drafts

	events       *eventLog  // nil unless the model is als
	ratings      *eventLog  // nil unless the model is fm for ratings
	gap          splitGap   // the groups or the drift that a random holdout would hide
	copies       *rowCopies // nil unless the rows are split by them
	mayFactorize bool       // the user's settings allow the kind fm

	matrix *tableMatrix // nil unless a job without labels decomposes other columns than text

	exposure   *Column   // the column that is guessed to be data.exposure, or nil
	weight     *Column   // the column that is guessed to be data.weight, or nil
	counted    bool      // the weights are counts
	texts      []*Column // the columns of data.text, the longest first
	inputs     []*Column // all columns without another role
	compressed []*Column // inputs whose logarithm or bin is the feature

	unused map[string]string // the ids, row numbers and partition keys that are not features, with the reasons
}

// jobFile returns the text of the job. It first decides on hashing, which depends on the features of the variant.
func (d *jobDraft) jobFile() []byte {
	d.hashed = d.supervised() && d.survey.Sparse == nil && d.hashes()
	if d.hashed {
		d.curves = false // additive models need dictionaries
	}
	w := jobWriter{draft: d}
	w.write()
	return w.text
}

// validates reports whether the job has a holdout, or test data in its place. With either, the draft decides how the
// training rows are split to choose the model.
func (d *jobDraft) validates() bool {
	return d.holdout() > 0 || d.given.Data.Test != nil && d.supervised() && d.survey.Sparse == nil
}

// holdout returns the share of the rows that is held out.
func (d *jobDraft) holdout() float64 {
	switch rows := d.survey.Rows; {
	case d.given.Data.Test != nil || !d.supervised() && d.events == nil:
		return 0
	case d.calibratesIntervals():
		return 0.2
	case rows >= 200:
		return 0.1
	case d.direct && rows >= fewRows:
		return 0.2
	}
	return d.given.Data.Holdout
}

// calibratesIntervals reports whether the job is a regression for which a tenth of the rows would be too few to give its
// prediction intervals the right coverage. The holdout of a forecast stays short, since its errors grow with the horizon.
func (d *jobDraft) calibratesIntervals() bool {
	const enoughRows = 50_000
	if !d.direct || !d.supervised() || d.survey.Rows >= enoughRows || d.splitTime() != nil || d.given.Data.Split.ByTime() {
		return false
	}
	label := d.survey.Label.Values
	return label.isNumeric() && label.Distinct > screening.FewClasses && !d.mapsLabel()
}

// badRows bounds the rows that training rejects: malformed and unlabeled ones, and those with a value of the wrong type
// that cannot be missing.
func (d *jobDraft) badRows() int64 {
	n := d.survey.BadRows
	if d.events != nil {
		return n + d.events.badRows()
	}
	if d.supervised() && d.survey.Sparse == nil { // sparse rows without a label are malformed
		n += d.survey.Label.Values.Missing + d.survey.Label.Values.infinities()
	}
	strict := d.given.Data.Unreadable == "refuse"
	for i := range d.survey.Columns {
		if c := &d.survey.Columns[i]; c.mismatches > 0 && c.Type != ID && (strict || !slices.Contains(d.inputs, c)) {
			n += c.mismatches
		}
	}
	return n
}

// learningTask is the model kind and the label options that are guessed for a dataset.
type learningTask struct {
	kind    string
	loss    string // kind, or the result of namedLoss if the user has named the kind
	why     string
	option  string  // a further key of data.label: its map
	about   string  // a description of the label
	above   float64 // for regression: a threshold that would make the label binary
	inOrder bool    // the map only repeats the alphabetical order of two classes
}

// guessTask guesses the model kind from the label.
func (s *Survey) guessTask() learningTask {
	c := s.Label.Values
	switch {
	case s.Format == "idx" && c.Type == Integer && 2 < c.Distinct && c.Distinct <= param.FewLabels && !c.About:
		return learningTask{kind: "softmax", why: "each label is a class", about: fmt.Sprintf("%s to %s", plainNumber(c.Numbers.Min), plainNumber(c.Numbers.Max))}
	case c.Distinct == 2 && !c.About && c.isNumeric():
		return learningTask{kind: "logistic", why: "binary classification; the larger value is the positive class", about: balance(c)}
	case c.isNumeric():
		n := c.Numbers
		g := learningTask{kind: "linear", why: "regression: the label is numeric", above: n.Quartiles[2]}
		if g.above >= n.Max {
			g.above = n.Quartiles[1]
		}
		if g.above >= n.Max {
			g.above = n.Min
		}
		g.about = fmt.Sprintf("%s to %s, interquartile range %s to %s", plainNumber(n.Min), plainNumber(n.Max),
			plainNumber(n.Quartiles[0]), plainNumber(n.Quartiles[2]))
		if n.Quartiles[0] == n.Quartiles[2] {
			g.about = fmt.Sprintf("%s to %s, most of them %s", plainNumber(n.Min), plainNumber(n.Max), plainNumber(n.Quartiles[1]))
		}
		return g
	case c.Distinct == 2:
		positive := s.positiveClass(c)
		other := c.Top[0]
		if other == positive {
			other = c.Top[1]
		}
		return learningTask{kind: "logistic", why: "binary classification: the label has two values", about: balance(c),
			option:  fmt.Sprintf("map: {%s: 1, %s: 0}", quoted(positive.Text), quoted(other.Text)),
			inOrder: !c.mixed && positive.Text > other.Text}
	}
	if !c.About && c.Distinct <= param.FewLabels {
		return learningTask{kind: "softmax", why: "multiclass classification: each value is a class", about: balance(c)}
	}
	return learningTask{kind: "logistic", why: "one class versus the rest", about: balance(c), option: oneOf(c)}
}

// positiveClass chooses among two names. A prediction must keep its meaning from run to run, so the choice of an earlier
// model comes first. The rarer class is usually the one of interest, but near balance chance decides which that is.
func (s *Survey) positiveClass(c *Column) ValueCount {
	const balanced = 2.0 / 3 // the rows of the rarer class per row of the other
	both := c.Top[:2]
	if at := slices.IndexFunc(both, func(v ValueCount) bool { return v.Text == s.positive }); at >= 0 {
		return both[at]
	}
	for _, v := range slices.Backward(both) {
		if v.isPositive() {
			return v
		}
	}
	if float64(both[1].Rows) >= balanced*float64(both[0].Rows) && both[0].Text > both[1].Text {
		return both[0]
	}
	return both[1]
}

// positives are the usual names of the positive class, beginning with "yes" in several languages.
var positives = []string{"yes", "ja", "oui", "si", "sí", "sì", "sim", "tak", "да", "是",
	"true", "y", "t", "positive", "pos", "malignant", "spam", "good"}

func (v ValueCount) isPositive() bool { return slices.Contains(positives, strings.ToLower(v.Text)) }

// oneOf returns the label map for the most frequent class versus the rest.
func oneOf(c *Column) string { return fmt.Sprintf("map: {%s: 1, \"*\": 0}", quoted(c.Top[0].Text)) }

// balance summarizes the most frequent values of a column.
func balance(c *Column) string {
	parts := buffer.Map(c.Top[:min(3, len(c.Top))], func(v ValueCount) string {
		return fmt.Sprintf("%s %s", quoted(short(v.Text, 24)), percent(v.Rows, c.Values))
	})
	if c.Distinct > 3 {
		parts = append(parts, "and "+plural(c.Distinct-3, "other"))
	}
	return strings.Join(parts, ", ")
}

// Stem returns the name of a dataset without its extensions. A glob such as days/*.csv is named after its directory.
func Stem(p string) string {
	p = strings.TrimSuffix(job.Location(p).String(), "?***")
	p, _ = filepath.Abs(p) // for . and ..
	for ; p != filepath.Dir(p); p = filepath.Dir(p) {
		stem := filepath.Base(p)
		if info, err := os.Stat(p); err != nil {
			stem = wildcards.ReplaceAllString(extensions.ReplaceAllString(stem, ""), "")
		} else if !info.IsDir() {
			stem = extensions.ReplaceAllString(stem, "")
		}
		if strings.Trim(stem, ".") != "" {
			return stem
		}
	}
	return "job"
}

// nameOf derives a job name from a path.
func nameOf(p string) string {
	if u, _, ok := strings.Cut(p, "?"); ok && strings.Contains(p, "://") {
		p = u
	}
	base := path.Base(strings.TrimRight(p, "/"))
	for _, suffix := range []string{".gz", ".zst", ".bz2"} {
		base = strings.TrimSuffix(base, suffix)
	}
	if job.FormatOf(base) != "" || path.Ext(base) == ".txt" || path.Ext(base) == ".dat" {
		base = strings.TrimSuffix(base, path.Ext(base))
	}
	base = strings.Trim(notName.ReplaceAllString(base, "-"), "-._")
	return cmp.Or(base[:min(len(base), 64)], "job")
}

var (
	extensions = regexp.MustCompile(`(?i)(\.[a-z]+)?(\.(gz|zst|bz2))?$`)
	wildcards  = regexp.MustCompile(`[-_.=]*[*?[].*`)
	notName    = regexp.MustCompile(`[^A-Za-z0-9._-]+`)
	plain      = regexp.MustCompile(`^[A-Za-z_/.][A-Za-z0-9_./-]*$`)
	special    = regexp.MustCompile(`^(?i:true|false|yes|no|on|off|y|n|null|~|\.nan|\.inf)$|^[.-]+$`)
)

// scalar writes text as YAML, quoted where it could be taken for something else.
func scalar(s string) string {
	if plain.MatchString(s) && !special.MatchString(s) {
		return s
	}
	return quoted(s)
}

// quoted formats a double-quoted YAML string.
func quoted(s string) string { return strconv.Quote(s) }

// oneLine writes text for a comment.
func oneLine(s string) string {
	q := strconv.Quote(s)
	return q[1 : len(q)-1]
}
