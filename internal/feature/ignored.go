package feature

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"parley/internal/compat"
	"parley/internal/param"
)

// Reasons for which columns are ignored.
const (
	whyIgnored    = "data.features says so"
	whyUnlisted   = "not in data.features, so ignored"
	whyBesideText = "the job has data.text and lists no features, so other columns are ignored: list them in data.features, where a list of only {ignore: COLUMN} uses all others"
	whyUnnamed    = "a column without a name is ignored: name it in the header to use it"
	whyUnselected = "not selected, so ignored"
	whyGroup      = "it is the column of data.split.group, so held-out rows have none of its training values: list it in data.features to use it"
	whyNoFeature  = "its values vary too little to make a feature"
	whyConstant   = "constant in the training data, apart from rounding, so its values are ignored"
)

const whyProduct = "the cross multiplies by its continuous columns, whose values are too rare to be categories: give them bins to cross their ranges"

// MarshalJSON adds "ignored": true to the decision about a column that is not used.
func (d Decision) MarshalJSON() ([]byte, error) {
	type fields Decision
	return json.Marshal(struct {
		fields
		Ignored bool `json:"ignored,omitempty"`
	}{fields(d), d.As == AsIgnored})
}

// Account completes the decisions, so that each column is either used by t or ignored with a reason. columns lists the
// readable columns, and kinds all columns of a typed file.
func (p *Plan) Account(t *Transform, decisions []Decision, columns []string, kinds map[string]string, rows int64) []Decision {
	if p.sparse {
		return decisions
	}
	r := t.recipe
	r.Ranges = nil
	settled, at := setOf(r.needs()), map[string]int{}
	delete(settled, "")
	for i, d := range decisions {
		at[d.Column], settled[d.Column] = i, settled[d.Column] || d.As == AsIgnored
	}
	readable, ignored, auto := setOf(columns), setOf(p.ignored), setOf(p.recipe.Auto)
	for _, name := range slices.Concat(columns, sortedKeys(kinds)) {
		if settled[name] {
			continue
		}
		settled[name] = true
		d := Decision{Column: name, As: AsIgnored, Rows: rows, Why: p.whyUnused(name, ignored[name], auto[name])}
		if aside := Reading(kinds[name]).whyUnsupported(); aside != "" && !readable[name] && !ignored[name] {
			d.Why = aside
		}
		if i, ok := at[name]; ok {
			decisions[i].As, decisions[i].Why = d.As, d.Why
		} else {
			decisions = append(decisions, d)
		}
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
	case name == p.groupColumn():
		return whyGroup
	}
	return p.whyRest
}

func setOf(names []string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[name] = true
	}
	return set
}

// Revised returns the Decisions, updated with what Finish has found in making t: constant columns, outliers, and
// columns with too many categories.
func (f *Fit) Revised(t *Transform) []Decision {
	byColumn := map[string]Decision{}
	for _, d := range f.Decisions() {
		byColumn[d.Column] = d
	}
	numbers, uses := f.momentsByColumn(), map[string]int{}
	for _, name := range t.recipe.needs() {
		uses[name]++
	}
	notes := map[string]*fittedFeature{}
	for i, spec := range t.recipe.Features {
		if spec.Kind == numeric && t.recipe.Rules.Has(compat.ConstantColumns) {
			notes[spec.Column] = &t.blocks[i]
		}
	}
	var all []Decision
	tooMany := setOf(f.tooMany())
	for i, name := range f.plan.names {
		d, ok := byColumn[name]
		if !ok {
			d = Decision{Column: name, As: AsNumber, Rows: f.rows, Why: plainWhy}
		}
		if b := notes[name]; b != nil {
			b.revise(&d, numbers[name], &f.profiles[i], uses[name] == 1)
		}
		if tooMany[name] {
			d.As, d.Why = AsIgnored, whyTooMany(name)
		}
		if d.Why != plainWhy || d.Missing > 0 {
			all = append(all, d)
		}
	}
	for i, listed := range f.plan.recipe.Features {
		if spec := &t.recipe.Features[i]; spec.Slope != listed.Slope {
			all = append(all, Decision{Column: spec.name(), As: AsNumber, Rows: f.rows, Why: whyProduct})
		}
	}
	return all
}

// momentsByColumn returns the moments of the columns that may be numeric features.
func (f *Fit) momentsByColumn() map[string]*momentStats {
	all := map[string]*momentStats{}
	for i, spec := range f.plan.recipe.Features {
		if spec.Kind == numeric {
			all[spec.Column] = &f.features[i].moments
		}
	}
	for i, name := range f.plan.recipe.Auto {
		all[name] = &f.auto[i].moments
	}
	return all
}

// revise notes in d that a numeric feature is constant or has outliers. This overrides the profile, which measures
// outliers from 0. alone says that the column has no other use.
func (b *fittedFeature) revise(d *Decision, m *momentStats, p *ColumnProfile, alone bool) {
	if n := p.Sizes.Far(); n > 0 && n <= maxOutliers && d.Why == p.WhyOutliers(d.Column) {
		d.Why = plainWhy
	}
	switch {
	case b.Constant && alone && !b.Indicator:
		d.As, d.Why = AsIgnored, whyConstant
	case b.Constant:
		d.Why = whyConstant
	case b.Far > 0 && d.Why == plainWhy:
		d.Why = cmp.Or(whyImputed(outliersOf(m, Rules)), plainWhy)
	}
}

// tooMany returns the inferred columns that have more categories than a Fit counts.
func (f *Fit) tooMany() (columns []string) {
	for i, name := range f.plan.recipe.Auto {
		if f.auto[i].values.full && f.plan.recipe.Rules.Has(compat.TypeInference) && f.reading(name) == AsCategory {
			columns = append(columns, name)
		}
	}
	return columns
}

// Constant returns the decision about a column of numbers from least to most if it is constant,
// else nil. It is for a profile, which has no Fit.
func Constant(column string, least, most float64, rows int64) *Decision {
	if !isConstant(least, most) {
		return nil
	}
	return &Decision{Column: column, As: AsIgnored, Rows: rows, Why: whyConstant}
}

// TooManyIDs returns the decision about a column of ids with more values than a Fit counts, else nil.
func TooManyIDs(column string, n CategoryStats, rows int64) *Decision {
	if !n.Key || n.Distinct <= maxAutoNames && float64(n.Bytes)*float64(n.Distinct) <= maxAutoBytes*float64(rows) {
		return nil
	}
	return &Decision{Column: column, As: AsIgnored, Rows: rows, Why: whyTooMany(column)}
}

func whyTooMany(column string) string {
	return fmt.Sprintf("it has too many distinct values for one-hot encoding: use it with data.hash or {category: %s} in data.features, or leave it out with {ignore: %s}", column, column)
}

// Dropped warns of each column that is ignored because it has too many categories.
func (f *Fit) Dropped() (all []param.Warning) {
	for _, name := range f.tooMany() {
		all = append(all, param.Warning{Code: "too_many_categories", Message: "column " + name + " is ignored, since " + whyTooMany(name)})
	}
	return all
}

// Grouped arranges decisions for display. Columns that are ignored for the same reason become one decision.
func Grouped(decisions []Decision) (used, ignored []Decision) {
	names := map[string][]string{}
	for _, d := range decisions {
		if d.As != AsIgnored {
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
			ignored[i] = Decision{As: AsIgnored, Why: d.Why}
		}
		ignored[i].Column = listOf(names[d.Why])
	}
	return used, ignored
}
