package fitting

import (
	"fmt"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/job/kind"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

// Decomposition describes a model that factorizes the matrix of its features. A regression can ignore an added column,
// and its bias absorbs a shift. A decomposition changes with either, so its numbers stay as they are: they get no
// missing indicators, outliers are kept, and a boolean is one column of 0 and 1.
type Decomposition struct {
	Nonnegative bool  // the model takes no negative values, so nothing is centered, and a missing number is 0
	Centered    bool  // the model subtracts the mean of each column itself
	Standardize *bool // model.standardize
	NeedsLabel  bool  // see job.Job.TopicsNeedLabel
}

// DecompositionOf returns nil for other kinds of models, and for tables under rules without compat.Decompositions.
func DecompositionOf(j *job.Job) *Decomposition {
	k := j.Model.About()
	if k.Component == "" || !j.Data.Rules.Has(compat.Decompositions) && j.Model.Standardize == nil {
		return nil
	}
	return &Decomposition{Nonnegative: k.Values != kind.AnyValues, Centered: j.Model.Center,
		Standardize: j.Model.Standardize, NeedsLabel: j.Run.TopicsNeedLabel()}
}

func (d *Decomposition) isNonnegative() bool { return d != nil && d.Nonnegative }

// standardizesInferred reports whether numeric columns that the job does not list are standardized. d may be nil.
func (d *Decomposition) standardizesInferred() bool {
	return d == nil || !d.Nonnegative && (d.Standardize == nil || *d.Standardize)
}

// decomposition applies model.standardize to the listed numeric features, and lets them read booleans.
func (c *planCompiler) decomposition() {
	d, r := c.spec.Decomposition, &c.plan.config
	if d == nil {
		return
	}
	all, hasNumbers := d.Standardize != nil && *d.Standardize, len(r.Auto) > 0
	for i := range r.Features {
		if f := &r.Features[i]; f.Kind == feature.NumericKind && !f.Trend {
			f.Binary = true
			f.Standardize = f.Standardize || all
			hasNumbers = true
		}
	}
	if all && !hasNumbers && !c.Failed() {
		c.Fault("model.standardize", "is for the numeric columns of a table, and not for text or sparse rows: remove it")
	}
}

// finishDecomposition fits the numeric features of t anew, without the precautions that a regression needs.
func (t *transformBuilder) finishDecomposition(d *Decomposition) {
	moments := t.fit.features.momentsByColumn()
	for i := range t.States {
		spec, b := &t.Config.Features[i], &t.States[i]
		b.Indicator = false
		if spec.Kind != feature.NumericKind {
			continue
		}
		if t.plan.warm.continues(i) {
			b.Mean = t.plan.warm.fitted[i].Mean // the earlier rows were centered on it, even if they were constant
			continue
		}
		standardize := d.standardizesInferred()
		if i < len(t.fit.features.listed) {
			standardize = t.plan.config.Features[i].Standardize
		}
		if !spec.Trend {
			d.fitNumbers(b, spec, moments[spec.Column], standardize)
		}
		if d.Nonnegative {
			b.Mean, b.Constant = 0, false
		}
	}
}

func (d *Decomposition) fitNumbers(b *feature.State, spec *feature.Feature, m *stats.ExactMoments, standardize bool) {
	*b, spec.Standardize = feature.State{Deviation: 1}, standardize
	if m.Present == 0 {
		return
	}
	mean, deviation := m.MeanDeviation()
	b.Mean = mean
	b.Range = []float64{m.Min(), m.Max()}
	b.Constant = standardize && m.Constant()
	if standardize && !b.Constant && deviation > 0 {
		b.Deviation = deviation
	}
	// A shift does not change a centered model, and lets float32 tell the numbers apart.
	spec.Standardize = standardize || d.Centered && m.NarrowerThan(narrow)
}

// countBooleans makes the moments of an inferred column those of 0 and 1 if all its categories are booleans, and
// reports whether they are.
func (a *inferredColumnStats) countBooleans() bool {
	var m stats.ExactMoments
	for name, rows := range a.values.all {
		switch string(cell.Normalize(name)) {
		case feature.MissingCategory:
			m.Missing += rows
		case "false":
			m.Add(0, rows, true)
		case "true":
			m.Add(1, rows, true)
		default:
			return false
		}
	}
	if m.Present == 0 || a.values.singles.Distinct > 0 {
		return false
	}
	a.moments = m
	return true
}

// mayCountTerm reports whether a column may hold the counts of a term, even one such as "user". d may be nil.
func (d *Decomposition) mayCountTerm(p *coltype.Profile) bool {
	const mostCount = 1000
	if !d.isNonnegative() || p.Numbers == 0 {
		return false
	}
	least, most := p.Bounds()
	return (least == 0 || p.Missing+p.SpelledMissing() > 0) && most <= mostCount
}

// whyNotCounts returns why a model of non-negative values leaves out an inferred numeric column, or "". Since nothing
// is standardized, the large numbers of an id would outweigh all counts.
func (f *Fit) whyNotCounts(name string) string {
	column, auto := f.plan.index.Of(name), f.plan.auto.Of(name)
	if !f.plan.spec.Decomposition.isNonnegative() || auto < 0 || !f.reading(name).IsNumber() {
		return ""
	}
	n, p := f.categoryStatsOf(column, auto), &f.columns.Columns[column]
	if p.Values() >= coltype.MinValues && f.numbersRows(column) || n.IDName && p.Fractions == 0 {
		return "it looks like a row number or an id: to use it, list the columns in data.features"
	}
	return ""
}

// explain notes in the decision about a numeric column what stands in for its missing and infinite cells, and whether
// it has outliers. d may be nil.
func (d *Decomposition) explain(decision *coltype.Decision, m *stats.ExactMoments, p *coltype.Profile) {
	note := func(applies bool, why string) {
		if applies && decision.Why != coltype.WhyPlain {
			why = decision.Why + "; " + why
		}
		if applies {
			decision.Why = why
		}
	}
	if d == nil || m == nil || decision.As == cell.AsIgnored {
		return
	}
	outliers := outliersOf(m, feature.Rules)
	note(p.Infinite != [2]int64{}, "an infinite number counts as the nearest finite one")
	note(m.Missing > 0 && d.Nonnegative, "a missing cell counts as 0")
	note(m.Missing > 0 && !d.Nonnegative, "a missing cell counts as the mean of its column")
	note(len(outliers) > 0, fmt.Sprintf("its outliers %v are kept, and may dominate the model", outliers))
}
