package survey

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/tune/selection"
)

// Validation cannot tell models apart on fewer than leastTrialRows rows, or leastClassRows for the average class.
const leastTrialRows, leastClassRows = 50, 10

// HasVariants reports whether there is anything for validation to choose. That takes a table with features besides text,
// and a user who has not named the model.
func (x *Draft) HasVariants() bool {
	d := x.draft
	return LeavesModelOpen(d.given) && d.supervised() && d.survey.Sparse == nil && d.ratings == nil && d.hasFeature()
}

// LeavesModelOpen reports whether the user's settings leave the model to validation. A quantile or a custom loss does
// not, since the candidates are compared as predictions of the mean.
func LeavesModelOpen(given *job.Job) bool {
	m := &given.Model
	return m.Kind == "" && !m.GAM && m.Quantile == 0 && m.Loss != "quantile" && m.Loss.Formula() == nil
}

// Variants returns the variants that are worth a trial, and the sample to try them on, as csv. j is the job of the
// draft: the rows that it holds out are left out. The sample is nil if it would have too few rows. It can be called once
// for a Survey.
func (x *Draft) Variants(j *job.Job) (space selection.Space, sample []byte) {
	d, given, byTime := x.draft, x.draft.given, j.Data.Split.ByTime()
	space = selection.Space{Losses: d.losses(byTime), Columns: len(d.inputs) + len(d.texts), Outputs: 1, ByTime: byTime,
		Tuned: given.Model.Trees != 0 || given.Optimizer.Rate != 0 || given.Run.Stop != nil || given.Model.ClassWeight != ""}
	if d.goal.kind == "softmax" {
		space.Outputs = int(d.survey.Label.Values.Distinct)
	}
	defer func() { d.survey.trials = nil }() // training needs the memory
	t := d.survey.trialSample(j, space.Outputs)
	if space.Rows = len(t.rows); space.Rows < max(leastTrialRows, leastClassRows*space.Outputs) {
		return space, nil
	}
	space.Doublings = bits.Len(uint(t.scale)) - 1
	if d.choosesWords() {
		space.Documents = namesOf(d.texts)
	}
	if given.Data.Features == nil {
		d.propose(&space, t)
	}
	return space, t.csv()
}

// With returns the draft of a variant, without its Settings.
func (x *Draft) With(v job.Variant) *Draft {
	d := *x.draft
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

// choosesWords reports whether the user has left it open which columns are text.
func (d *jobDraft) choosesWords() bool {
	return d.given.Data.Text == nil && d.given.Data.Features == nil && d.givenFields() == nil
}

// canListFeatures reports whether the draft knows the feature of every column in data.read. The profile says nothing
// about a column in another notation, so training then has to infer the features.
func (d *jobDraft) canListFeatures() bool {
	readings := slices.Collect(maps.Values(d.given.Data.Read))
	return !slices.ContainsFunc(readings, func(r string) bool { return r != "ignore" && r != "category" })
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
		return []string{"poisson", "mse", "gamma"}
	case skewed && n.Std > n.Mean/2, d.goal.kind == "poisson":
		return []string{"poisson", "mse"}
	case skewed, c.isCount(false):
		return []string{"mse", "poisson"}
	}
	return []string{""}
}

// titles returns the few columns of short texts or lists that have the most distinct values. Words help where values are too
// rare to be learned one by one.
func (d *jobDraft) titles() []string {
	const mostTitles, leastValues, leastWords, manyRows = 5, 50, 1.2, 100
	found := slices.DeleteFunc(slices.Clone(d.inputs), func(c *Column) bool {
		usable := d.choosesWords() && c.Texts != nil && !c.isUnreadable() && checkColumnName(c.Name) == "" && d.given.Data.Read[c.Name] == ""
		return !usable || c.Distinct < leastValues || c.Values > manyRows*c.Distinct || c.Texts.Words < leastWords && !c.isList()
	})
	slices.SortStableFunc(found, func(a, b *Column) int { return cmp.Compare(b.Distinct, a.Distinct) })
	return namesOf(found[:min(mostTitles, len(found))])
}

func namesOf(columns []*Column) (names []string) {
	for _, c := range columns {
		names = append(names, c.Name)
	}
	return names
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

// VariantOf returns the variant with which a warm start continues the model of an earlier job, or nil if that is the
// plain draft. An additive model cannot be continued, but it may have turned out to be linear.
func VariantOf(earlier *job.Job) *job.Variant {
	if !earlier.Model.About().OrderOnly {
		if earlier.Selection.Chosen() == nil {
			return nil
		}
		v := earlier.Selection.Chosen().Variant
		v.Family, v.Settings = job.LinearFamily, nil
		return &v
	}
	// Trees are described by their job, since those of a saved job file or of another warm start have no selection.
	v := &job.Variant{Family: job.TreeFamily}
	if slices.Contains([]job.Loss{"mse", "poisson", "gamma"}, earlier.Model.Loss) {
		v.Loss = string(earlier.Model.Loss)
	}
	for _, f := range earlier.Data.Features {
		if f.Cross != nil {
			v.Crosses = append(v.Crosses, f.Cross)
		} else if f.Category != "" {
			v.Codes = append(v.Codes, f.Columns()...)
		}
	}
	return v
}
