package survey

import (
	"slices"
	"strings"

	"parley/internal/feature/profile"
	"parley/internal/feature/screening"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/runner/selection"
)

// There are too many combinations of columns to train a model with each, so they are screened first.

const (
	// screenedRows and crossedColumns bound the time of the screening.
	screenedRows, crossedColumns = 30_000, 10
	// mostCombinations bounds the dictionary that a cross may need on all rows.
	mostCombinations = 1 << 20
)

// propose sets the titles and the codes that are worth a trial and, with crosses, the crosses too.
func (d *jobDraft) propose(space *selection.Space, all *trialSample, crosses bool) {
	t := &trialSample{survey: d.survey, rows: linalg.Shuffle(slices.Clone(all.rows))[:min(len(all.rows), screenedRows)]}
	s := d.newScreening(t.column(d.survey.Label.Column))
	isQuantity := func(c *Column) bool { return c.isNumeric() && !c.mayBeCodes() && d.given.Data.Read[c.Name] == "" }
	crosses = crosses && len(slices.DeleteFunc(slices.Clone(d.inputs), isQuantity)) > 1
	onlyCodes := !crosses && d.titles() == nil // whether a column holds codes does not depend on the others
	screened := slices.DeleteFunc(slices.Clone(d.inputs), func(c *Column) bool {
		return !d.isFeature(c) || onlyCodes && !c.mayBeCodes()
	})
	singles := parallel.Map(screened, cellWork*len(screened)*len(t.rows), func(c *Column) *screening.Grouping {
		values := t.column(c.Name)
		if d.given.Data.Read[c.Name] == "category" {
			values.Numbers = nil
		}
		return s.Single(c.Name, values.Texts, values.Numbers, c.Distinct, c.mayBeCodes())
	})
	for i, c := range screened {
		if singles[i].Columns != nil && c.isNumeric() && d.given.Data.Read[c.Name] == "" {
			space.Codes = append(space.Codes, c.Name)
			space.MayBeOrdered = space.MayBeOrdered || c.mayCountTime() || c.isCount(false)
		}
	}
	singles = s.ChooseBest(singles)
	for _, title := range d.titles() {
		if g := s.Words(t.column(title).Texts); s.IsPromising(g) {
			s.Choose(g)
			space.Titles = append(space.Titles, title)
		}
	}
	if crosses && d.canListFeatures() {
		singles = slices.DeleteFunc(singles, func(g *screening.Grouping) bool { return g.Columns == nil })
		growth := all.scale * float64(len(all.rows)) / float64(len(t.rows))
		for _, g := range s.Crosses(singles[:min(len(singles), crossedColumns)], int(mostCombinations/growth)) {
			space.Crosses = append(space.Crosses, g.Columns)
			space.CrossGain += g.Gain
		}
	}
}

func (d *jobDraft) newScreening(label profile.Cells) *screening.Screening {
	var classes []string
	switch top := d.survey.Label.Values.Top; {
	case d.goal.kind == "softmax":
		classes = buffer.Map(top[:min(len(top), testedClasses)], func(v ValueCount) string { return v.Text })
	case label.Numbers == nil:
		classes = []string{top[0].Text}
	}
	return screening.New(label.Texts, label.Numbers, classes)
}

func (c *Column) mayBeCodes() bool {
	return c.Type == Integer && c.unit == "" && c.Distinct >= screening.LeastCodes
}

// mayCountTime reports whether a column of integers is named like a period, or holds years.
func (c *Column) mayCountTime() bool {
	periods := strings.Fields("t time date year yr quarter month week day period step")
	return c.hasWord(periods) || c.Numbers.Min > 1800 && c.Numbers.Max < 2100
}
