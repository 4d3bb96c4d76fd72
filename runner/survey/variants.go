package survey

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/runner/selection"
)

// Validation cannot tell models apart on fewer than leastTrialRows rows, or leastClassRows for the average class.
const leastTrialRows, leastClassRows = 50, 10

// HasVariants reports whether there is anything for validation to choose. That takes a table with features besides
// text, or text that may have word pairs. A warm start has the features and the kind of its model.
func (x *Draft) HasVariants() bool {
	d := x.draft
	return d.supervised() && d.survey.Sparse == nil && d.ratings == nil && d.given.Model.Init == "" &&
		(d.hasFeature() || x.LeavesModelOpen() && d.phrases(namesOf(d.texts)) != nil)
}

// LeavesModelOpen reports whether the user's settings leave the model to validation, and not only the types of the
// columns. A quantile, a ranking or a custom loss does not, since candidates are compared as predictions of the mean.
func (x *Draft) LeavesModelOpen() bool {
	m := &x.draft.given.Model
	return m.Kind == "" && !m.GAM && m.Quantile == 0 && m.Loss != "quantile" && m.Loss.Formula() == nil
}

// HasOpenColumns reports whether some column may hold codes or words. It is a quick test that spares most named models
// the screening.
func (x *Draft) HasOpenColumns() bool {
	d := x.draft
	mayBeCodes := func(c *Column) bool { return c.mayBeCodes() && d.isFeature(c) && d.given.Data.Read[c.Name] == "" }
	return d.given.Data.Features == nil && (slices.ContainsFunc(d.inputs, mayBeCodes) || !d.trees && d.titles() != nil)
}

// HasOpenLoss reports whether a named additive model has the Poisson loss only because its label looks like a count.
func (x *Draft) HasOpenLoss() bool {
	d := x.draft
	return d.given.Model.Kind == "" && d.curves && d.goal.kind == "poisson" && d.losses(false)[0] != ""
}

// Variants returns the variants that are worth a trial, and the sample to try them on, as csv. j is the job of the
// draft: the rows that it holds out are left out. The sample is nil if it would have too few rows. It can be called once
// for a Survey.
func (x *Draft) Variants(j *job.Job) (space selection.Space, sample []byte) {
	return x.variants(j, true)
}

// ColumnVariants is Variants for a model that the user has named. It has no crosses, and no sample if
// there is nothing to try.
func (x *Draft) ColumnVariants(j *job.Job) (space selection.Space, sample []byte) {
	return x.variants(j, false)
}

func (x *Draft) variants(j *job.Job, all bool) (space selection.Space, sample []byte) {
	d, given, byTime := x.draft, x.draft.given, j.Data.Split.ByTime()
	space = selection.Space{Losses: d.losses(byTime), Columns: len(d.inputs) + len(d.texts), ByTime: byTime,
		Outputs: int(d.outputs()), IDGain: d.idGain(), OnlyText: !d.hasFeature(),
		ByCopies: d.copies.heldOut() || j.Data.Split != nil && j.Data.Split.Copies != nil}
	defer func() { d.survey.trials = nil }() // training needs the memory
	t := d.survey.trialSample(j, space.Outputs)
	if space.Rows = len(t.rows); space.Rows < max(leastTrialRows, leastClassRows*space.Outputs) {
		return space, nil
	}
	space.Scale, space.Doublings = t.scale, bits.Len(uint(t.scale))-1
	if d.choosesWords() {
		space.Documents = namesOf(d.texts)
	}
	if given.Data.Features == nil && !space.OnlyText {
		d.propose(&space, t, all)
		for _, c := range d.inputs {
			if c.years() > space.Years && d.isFeature(c) {
				space.Years = c.years()
			}
		}
	}
	space.Phrases = d.phrases(slices.Concat(space.Documents, space.Titles))
	if !all && space.Codes == nil && space.Titles == nil && !space.HasOpenSize() && d.goal.kind != "poisson" {
		return space, nil
	}
	return space, t.csv()
}

// With returns the draft of a variant, without its Settings.
func (x *Draft) With(v job.Variant) *Draft {
	d := *x.draft
	if d.wordPairs = v.WordPairs; !d.hasFeature() { // a table of texts has no other variants
		return d.finish()
	}
	d.variant, d.trees, d.curves = &v, v.Family == job.TreeFamily, v.Family == job.AdditiveFamily
	if v.Loss != "" {
		d.goal.kind, d.goal.why = strings.Replace(v.Loss, "mse", "linear", 1), "regression; validation has chosen the loss"
	}
	if d.choosesWords() {
		all := slices.Concat(d.inputs, d.texts)
		d.inputs, d.texts = nil, nil
		for _, c := range all {
			words := slices.Contains(v.Words, c.Name)
			if words {
				d.texts = append(d.texts, c)
			}
			if !words || !v.WordsOnly && d.isFeature(c) {
				d.inputs = append(d.inputs, c)
			}
		}
	}
	return d.finish()
}

// RatingIDs returns the columns of the users and the items if the rows are ratings, and otherwise nil. They are
// categories without a trial.
func (x *Draft) RatingIDs() []string {
	if r := x.draft.ratings; r != nil {
		return []string{r.user.Name, r.item.Name}
	}
	return nil
}

// WithColumns returns the draft of the same model with the result of selection.ChooseColumns.
func (x *Draft) WithColumns(found job.Variant) *Draft {
	v := job.Variant{Family: x.Family(), Codes: found.Codes}
	if !x.draft.trees {
		v.Words = slices.Concat(namesOf(x.draft.texts), found.Words)
	}
	if x.HasOpenLoss() {
		v.Loss = found.Loss
	}
	return x.With(v)
}

// choosesWords reports whether the user has left it open which columns are text.
func (d *jobDraft) choosesWords() bool {
	return d.given.Data.Text == nil && d.given.Data.Features == nil && d.givenFields() == nil
}

// canListFeatures reports whether the draft knows the feature of every column in data.read. The profile says nothing
// about a column in another notation, so training then has to infer the features. In a warm start, that gives it those
// of the earlier model. It also infers them if they are too many for a job file.
func (d *jobDraft) canListFeatures() bool {
	const lineBytes, fileBytes = 180, 1 << 20
	size := 0
	for _, c := range d.inputs {
		if !d.isWhole(c) {
			size += len(c.Name) + lineBytes
		}
	}
	readings := slices.Collect(maps.Values(d.given.Data.Read))
	isNotation := func(r string) bool { return r != "ignore" && r != "category" }
	return d.survey.continued == nil && !slices.ContainsFunc(readings, isNotation) && size < fileBytes
}

// losses returns selection.Space.Losses. A skewed label that is never negative starts with the Poisson loss, which like
// the squared loss predicts the mean, but never a negative one.
func (d *jobDraft) losses(byTime bool) []string {
	c, given := d.survey.Label.Values, d.given
	// An offset or an exposure is only meaningful under the link that the user expects.
	linked := given.Model.Loss != "" || given.Model.Power > 0 || given.Data.Offset != nil || given.Data.Exposure != nil || d.exposure != nil
	if d.goal.kind != "linear" && d.goal.kind != "poisson" || linked || !c.isNumeric() || c.Numbers.Min < 0 {
		return []string{""}
	}
	n := c.Numbers
	switch skewed := n.Mean-n.Quartiles[1] > n.Std/20 && n.Std > n.Mean/5; {
	case skewed && byTime && d.goal.kind == "linear": // the skew may be that of a trend, which Poisson would continue exponentially
		return []string{"mse", "poisson"}
	case skewed && n.Std > n.Mean && n.Min > 0 && given.Data.Test == nil: // gamma would reject a test row with the label 0
		return []string{"poisson", "gamma", "mse"}
	case skewed && n.Std > n.Mean/2, d.goal.kind == "poisson":
		return []string{"poisson", "mse"}
	case skewed:
		return []string{"mse", "poisson"}
	}
	return []string{""}
}

// titles returns the few columns of short texts or lists that have the most distinct values. Words help where values
// are too rare to be learned one by one.
func (d *jobDraft) titles() []string {
	const mostTitles, leastValues, leastWords, manyRows = 5, 50, 1.2, 100
	found := slices.DeleteFunc(slices.Clone(d.inputs), func(c *Column) bool {
		usable := d.choosesWords() && c.Texts != nil && !c.isUnreadable() && checkColumnName(c.Name) == "" && d.given.Data.Read[c.Name] == ""
		return !usable || c.Distinct < leastValues || c.Values > manyRows*c.Distinct ||
			c.Texts.Words < leastWords && !c.isList()
	})
	slices.SortStableFunc(found, func(a, b *Column) int { return cmp.Compare(b.Distinct, a.Distinct) })
	return namesOf(found[:min(mostTitles, len(found))])
}

// phrases returns those of some text columns whose pairs of words are worth a trial. On few rows hardly any pair recurs.
// On much text, or with many classes, their weights would multiply the time and the memory of the job.
func (d *jobDraft) phrases(texts []string) (found []string) {
	const leastRows, leastWords, mostWeights = 1000, 2, 20e6
	words := 0.0
	for _, name := range texts {
		if c := d.survey.column(name); c.Texts != nil {
			if words += float64(c.Texts.Words * float64(c.Values)); c.Texts.Words >= leastWords && !c.isList() {
				found = append(found, name)
			}
		}
	}
	if !d.choosesWords() || d.survey.Rows < leastRows || words*float64(d.outputs()) > mostWeights {
		return nil
	}
	return found
}

func namesOf(columns []*Column) []string {
	return buffer.Map(columns, func(c *Column) string { return c.Name })
}

// Family returns the type of the draft's model, for a draft that has variants.
func (x *Draft) Family() job.Family {
	switch {
	case x.draft.trees:
		return job.TreeFamily
	case x.draft.curves:
		return job.AdditiveFamily
	}
	return job.LinearFamily
}
