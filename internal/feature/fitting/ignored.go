package fitting

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

// Reasons for which columns are ignored.
const (
	whyIgnored    = "data.features says so"
	whyUnlisted   = "not in data.features, so ignored"
	whyBesideText = "the job has data.text and lists no features, so other columns are ignored: list them in data.features, where a list of only {ignore: COLUMN} uses all others"
	whyUnnamed    = "a column without a name is ignored: name it in the header to use it"
	whyUnselected = "not selected, so ignored"
	whyGroup      = "it is the column of data.split.group, so held-out rows have none of its training values: list it in data.features to use it"
	whyNotOfEvent = "an event has only a user, an item and a weight (data.weight)"
	whyNoArgument = "no function of the model has an argument of this name"
	whyNoFeature  = "its values vary too little to make a feature"
	whyConstant   = "constant in the training data, apart from rounding, so its values are ignored"
)

// expectedReasons are those of the decisions that are coltype.Decision.Expected.
var expectedReasons = []string{coltype.WhyPlain, whyIgnored, whyUnlisted, whyUnselected, whyGroup, whyNotOfEvent,
	whyNoArgument, whyConstant, coltype.WhyConstant}

const whyProduct = "the cross multiplies by its continuous columns, whose values are too rare to be categories: give them bins to cross their ranges"

// Account completes the decisions, so that each column is either used by t or ignored with a reason. columns lists the
// readable columns, and kinds all columns of a typed file.
func (p *Plan) Account(t *feature.Transform, decisions []coltype.Decision, columns []string,
	kinds map[string]string, rows int64) []coltype.Decision {
	if p.sparse {
		return decisions
	}
	r := t.Definition().Config
	r.Ranges = nil
	settled, at := setOf(append(r.Needs(), p.spec.Group)), map[string]int{}
	if r.HasEvents() && p.spec.Split != nil {
		settled[p.spec.Split.Column()] = true
	}
	delete(settled, "")
	for i, d := range decisions {
		at[d.Column] = i
		settled[d.Column] = settled[d.Column] || d.As == cell.AsIgnored
	}
	readable, ignored, auto := setOf(columns), setOf(p.ignored), setOf(p.config.Auto)
	for _, name := range slices.Concat(columns, sortedKeys(kinds)) {
		if settled[name] {
			continue
		}
		settled[name] = true
		d := coltype.Decision{Column: name, As: cell.AsIgnored, Rows: rows, Why: p.whyUnused(name, ignored[name], auto[name])}
		if aside := cell.Reading(kinds[name]).WhyUnsupported(); aside != "" && !readable[name] && !ignored[name] {
			d.Why = aside
		}
		if i, ok := at[name]; ok {
			decisions[i].As, decisions[i].Why = d.As, d.Why
		} else {
			decisions = append(decisions, d)
		}
	}
	decisions = FoldDecisions(decisions, t.WholeVector)
	for i, d := range decisions {
		decisions[i].Expected = slices.Contains(expectedReasons, d.Why)
	}
	return decisions
}

func (p *Plan) whyUnused(name string, ignored, auto bool) string {
	switch {
	case ignored:
		return whyIgnored
	case auto:
		return whyNoFeature
	case name == "":
		return whyUnnamed
	case name == p.groupColumn() && p.spec.Module == nil:
		return whyGroup
	}
	return p.whyRest
}

// Revised returns the Decisions, updated with what Finish has found in making t: constant columns, outliers, and
// columns with too many categories.
func (f *Fit) Revised(t *feature.Transform) []coltype.Decision {
	def := t.Definition()
	if def.Config.HasModule() {
		return f.moduleDecisions(def)
	}
	byColumn := map[string]coltype.Decision{}
	for _, d := range f.Decisions() {
		byColumn[d.Column] = d
	}
	numbers, uses := f.features.momentsByColumn(), map[string]int{}
	for _, name := range def.Config.Needs() {
		uses[name]++
	}
	notes := map[string]*feature.State{}
	for i, spec := range def.Config.Features {
		if spec.Kind == feature.NumericKind && !spec.IsFlag() {
			notes[spec.Column] = &def.States[i]
		}
	}
	var all []coltype.Decision
	tooMany := setOf(f.tooMany())
	for i, name := range f.plan.names {
		d, ok := byColumn[name]
		if !ok {
			d = coltype.Decision{Column: name, As: cell.AsNumber, Rows: f.rows, Why: coltype.WhyPlain}
		}
		if b := notes[name]; b != nil {
			reviseDecision(b, &d, numbers[name], &f.columns.Columns[i], uses[name] == 1)
			f.plan.spec.Decomposition.explain(&d, numbers[name], &f.columns.Columns[i])
		}
		if why := cmp.Or(f.whyNotForTrees(name), f.whyNotCounts(name)); why != "" || tooMany[name] {
			d.As, d.Why = cell.AsIgnored, cmp.Or(why, whyTooMany(name))
		}
		if d.Why != coltype.WhyPlain || d.Missing > 0 {
			all = append(all, d)
		}
	}
	for i, listed := range f.plan.config.Features {
		if spec := &def.Config.Features[i]; spec.Slope != listed.Slope {
			all = append(all, coltype.Decision{Column: spec.Name(), As: cell.AsNumber, Rows: f.rows, Why: whyProduct})
		}
	}
	return all
}

// reviseDecision notes in d that a numeric feature is constant or has outliers. This overrides the profile, which
// measures outliers from 0. alone says that the column has no other use.
func reviseDecision(b *feature.State, d *coltype.Decision, m *stats.ExactMoments, p *coltype.Profile, alone bool) {
	if n := p.Magnitudes.Far(); n > 0 && n <= stats.MaxOutliers && d.Why == p.WhyOutliers(d.Column) {
		d.Why = coltype.WhyPlain
	}
	switch {
	case b.Constant && alone && !b.Indicator:
		d.As, d.Why = cell.AsIgnored, whyConstant
	case b.Constant:
		d.Why = whyConstant
	case b.Far > 0 && d.Why == coltype.WhyPlain:
		d.Why = cmp.Or(coltype.WhyImputed(outliersOf(m, feature.Rules)), coltype.WhyPlain)
	}
}

// tooMany returns the inferred columns that have more categories than a Fit counts.
func (f *Fit) tooMany() (columns []string) {
	for i, name := range f.plan.config.Auto {
		if f.features.auto[i].values.full && f.reading(name) == cell.AsCategory {
			columns = append(columns, name)
		}
	}
	return columns
}

// Constant returns the decision about a column of numbers from least to most if it is constant,
// else nil. It is for a profile, which has no Fit.
func Constant(column string, least, most float64, rows int64) *coltype.Decision {
	if !stats.IsConstant(least, most) {
		return nil
	}
	return &coltype.Decision{Column: column, As: cell.AsIgnored, Rows: rows, Why: whyConstant}
}

// TooManyIDs returns the decision about a column of ids with more values than a Fit counts, else nil. bytes is their mean
// length.
func TooManyIDs(column string, distinct int64, bytes float64, rows int64) *coltype.Decision {
	if !coltype.IsIDName(column) || distinct <= maxAutoCategories && bytes*float64(distinct) <= maxAutoBytes {
		return nil
	}
	return &coltype.Decision{Column: column, As: cell.AsIgnored, Rows: rows, Why: whyTooMany(column)}
}

// FitsDictionary reports whether a categorical feature that a job lists may have about so many distinct values, of the
// given mean length. It leaves room for the error of an estimate.
func FitsDictionary(distinct int64, bytes float64) bool {
	return distinct <= maxCategories*3/4 && float64(distinct)*bytes <= maxAutoBytes
}

func whyTooMany(column string) string {
	return fmt.Sprintf("it has too many distinct values for one-hot encoding: use it with data.hash or {category: %s} in data.features, or leave it out with {ignore: %s}", column, column)
}

// Dropped warns of each column that is ignored because it has too many categories.
func (f *Fit) Dropped() []param.Warning {
	return buffer.Map(f.tooMany(), func(name string) param.Warning {
		return param.Warning{Code: "too_many_categories", Message: "column " + name + " is ignored, since " + cmp.Or(f.whyNotForTrees(name), whyTooMany(name))}
	})
}

// Grouped arranges decisions for display. Columns that are ignored for the same reason become one decision.
func Grouped(decisions []coltype.Decision) (used, ignored []coltype.Decision) {
	names := map[string][]string{}
	for _, d := range decisions {
		if d.As != cell.AsIgnored {
			used = append(used, d)
			continue
		}
		if names[d.Why] == nil {
			ignored = append(ignored, d)
		}
		names[d.Why] = append(names[d.Why], cmp.Or(d.Column, `""`))
	}
	for i, d := range ignored {
		if len(names[d.Why]) > 1 {
			ignored[i] = coltype.Decision{As: cell.AsIgnored, Why: d.Why}
		}
		ignored[i].Column = feature.ListOf(names[d.Why])
	}
	return used, ignored
}

// Folded is Grouped for a job's events. More than three used columns with the same type and reason become one
// decision too, which counts the cells of all.
func Folded(decisions []coltype.Decision) (used, ignored []coltype.Decision) {
	each, ignored := Grouped(decisions)
	for i := range ignored {
		if ignored[i].Why == whyBesideText {
			ignored[i].Why = "not used beside the text, unless listed in data.features"
		}
	}
	general := func(d coltype.Decision) string {
		return strings.NewReplacer("{"+d.Column+":", "{COLUMN:", ": "+d.Column+"}", ": COLUMN}", ": "+d.Column+",", ": COLUMN,").Replace(d.Why)
	}
	alike := map[string][]coltype.Decision{}
	for _, d := range each {
		key := string(d.As) + general(d)
		alike[key] = append(alike[key], d)
	}
	for _, d := range each {
		group := alike[string(d.As)+general(d)]
		if len(group) <= 3 {
			used = append(used, d)
		} else if d.Column == group[0].Column {
			used = append(used, summed(group, general(d)))
		}
	}
	return used, ignored
}

func summed(group []coltype.Decision, why string) coltype.Decision {
	names := fmt.Sprintf("%s, %s and %d more", group[0].Column, group[1].Column, len(group)-2)
	sum := coltype.Decision{Column: names, As: group[0].As, Why: why}
	for _, d := range group {
		sum.Missing += d.Missing
		sum.Rows += d.Rows
		sum.Spelled = append(sum.Spelled, d.Spelled...)
	}
	slices.Sort(sum.Spelled)
	sum.Spelled = slices.Compact(sum.Spelled)
	return sum
}
