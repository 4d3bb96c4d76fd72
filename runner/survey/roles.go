package survey

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/internal/feature/datastats"
	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/parse/coltype"
)

// The names of columns with a role, as plainName has them.
var (
	exposureNames = strings.Fields("exposure exposures expo exposureyears earnedexposure personyears persontime pyears policyyears timeatrisk yearsatrisk")
	// The bare name weight is not listed, since it is more often a physical weight than a sample weight.
	weightNames = strings.Fields("sampleweight sampleweights samplingweight rowweight caseweight instanceweight exampleweight obsweight surveyweight")
)

// hasWord reports whether the name of the column has one of some words.
func (c *Column) hasWord(words []string) bool {
	return coltype.HasWord(c.Name, words)
}

func (c *Column) isNumeric() bool { return c.Type == Integer || c.Type == Number }

func (c *Column) namedExposure() bool {
	return c.isNumeric() && slices.Contains(exposureNames, plainName(c.Name))
}

func (c *Column) namedWeight() bool {
	return c.isNumeric() && slices.Contains(weightNames, plainName(c.Name))
}

// isFactor reports whether all rows have a number that is valid as a weight.
func (c *Column) isFactor() bool {
	return c.Missing == 0 && c.mismatches+c.infinities() == 0 && c.Numbers.Min >= 0 && c.Numbers.Max > 0 && !c.huge() && checkColumnName(c.Name) == ""
}

// isCount reports whether a label is a count: a non-negative integer that is named like one, has an exposure, or is
// skewed and dispersed like one.
func (c *Column) isCount(exposed bool) bool {
	n := c.Numbers
	switch {
	case c.Type != Integer || n.Min < 0:
		return false
	case coltype.IsCountName(c.Name):
		return c.Distinct > 2 || exposed
	case c.Distinct <= 2 || coltype.IsAmountName(c.Name):
		return false
	}
	skewed := n.Max-n.Mean > 1.5*(n.Mean-n.Min)
	return exposed || c.Values >= fewRows && skewed && n.Std*n.Std >= 0.7*n.Mean && (n.Min <= 1 || n.Mean < 50)
}

// assign gives each column one role: label, exposure, weight, text, or input of a feature.
func (d *jobDraft) assign() {
	s, fields := d.survey, d.givenFields()
	guessesText := fields == nil && s.continued == nil
	for i := range s.Columns {
		switch c := &s.Columns[i]; {
		case d.isTaken(c.Name):
		case d.supervised() && (c == s.Label.Values || d.assignFactor(c)):
		case slices.Contains(fields, c.Name),
			guessesText && !d.trees && c.Type == Text && d.given.Data.Read[c.Name] == "" && checkColumnName(c.Name) == "":
			d.texts = append(d.texts, c)
		default:
			d.inputs = append(d.inputs, c)
		}
	}
	d.findUnused()
	informs := func(c *Column) bool { return c.Type != ID && d.isFeature(c) }
	needsText := len(d.texts) == 0 && s.continued == nil && (!d.supervised() || !slices.ContainsFunc(d.inputs, informs))
	if needsText { // short documents look like ids
		if i := slices.IndexFunc(d.inputs, func(c *Column) bool {
			return c.Type == ID && c.Texts != nil && (c.Texts.Words >= 2 || c.isList()) && checkColumnName(c.Name) == ""
		}); i >= 0 {
			d.texts = []*Column{d.inputs[i]}
			d.inputs = slices.Delete(d.inputs, i, i+1)
		}
	}
	slices.SortStableFunc(d.texts, func(a, b *Column) int { return cmp.Compare(b.Characters, a.Characters) })
}

// assignFactor makes a column the exposure or the weight if it looks like one, and reports whether it did.
func (d *jobDraft) assignFactor(c *Column) bool {
	label, k := d.survey.Label.Values, d.given.Model.About()
	takesExposure := k.Name == "" || k.HasLoss(func(l objective.Loss) bool { return l.Labels == objective.Counts })
	needsExposure := takesExposure && !ranks(d.given) && d.exposure == nil && d.given.Data.Exposure == nil && !d.mapsLabel() && d.task != Classification
	needsWeight := d.weight == nil && d.given.Data.Weight == nil
	switch {
	case d.given.Data.Read[c.Name] != "", d.survey.continued != nil:
		return false
	case needsExposure && c.namedExposure() && c.isFactor() && c.Numbers.Min > 0 && label.isCount(true):
		if label.mayRiseWith(c) {
			d.exposure = c
		} else {
			c.typed.Doubt = fmt.Sprintf("column %s is a feature, since the label does not rise with it as with an "+
				"exposure. If it is one, add data.exposure=%s", oneLine(c.Name), scalar(c.Name))
		}
	case needsWeight && !ranks(d.given) && d.survey.countsRows(c, label):
		d.weight, d.counted = c, true
	case needsWeight && c.namedWeight() && c.isFactor():
		d.weight = c
	}
	return c == d.exposure || c == d.weight
}

// mayRiseWith reports whether a count may grow with a positive column, as with its exposure. It compares the rows above
// and below the median. Claims often grow by only half as much as their exposure, so it asks for a fifth, and gives the
// benefit of the doubt.
func (c *Column) mayRiseWith(exposure *Column) bool {
	const leastShare, standardErrors = 0.2, 3
	var rows, exposures, counts, squares [2]float64
	for _, row := range c.sample.Present() {
		x, y := exposure.sample.Numbers[row], c.sample.Numbers[row]
		half := 0
		if x > exposure.Numbers.Quartiles[1] {
			half = 1
		}
		rows[half]++
		exposures[half] += x
		counts[half] += y
		squares[half] += float64(y * y)
	}
	if min(counts[0], counts[1]) == 0 {
		return true
	}
	growth := func(sums [2]float64) float64 { return linalg.Log(sums[1] / rows[1] / (sums[0] / rows[0])) }
	variance := squares[0]/counts[0]/counts[0] + squares[1]/counts[1]/counts[1] - 1/rows[0] - 1/rows[1]
	return growth(counts)+float64(standardErrors*math.Sqrt(max(0, variance))) > leastShare*growth(exposures)
}

// features returns the inputs that are features.
func (d *jobDraft) features() []*Column {
	return slices.DeleteFunc(slices.Clone(d.inputs), func(c *Column) bool { return !d.isFeature(c) })
}

func (d *jobDraft) hasFeature() bool { return slices.ContainsFunc(d.inputs, d.isFeature) }

func (d *jobDraft) isFeature(c *Column) bool {
	made, _ := d.feature(c)
	return made != ""
}

// choose decides what follows from the label: the kind of model, and which numbers are compressed.
func (d *jobDraft) choose() {
	s := d.survey
	d.findGap()
	d.findCopies()
	d.goal = s.guessTask()
	plain := d.goal
	if s.Label.Values.isCount(d.exposure != nil) {
		d.goal.kind, d.goal.why = "poisson", "the label is a count"
	}
	if s.Sparse != nil {
		return
	}
	check := d.newModelCheck()
	d.compressed = check.chooseCompressed()
	if d.goal.kind == "poisson" && d.exposure == nil && check.linearFitsBetter(d.compressed) {
		d.goal = plain
		d.goal.why = "the label may be a count, but this fits a sample of the rows better than poisson"
		d.compressed = d.newModelCheck().chooseCompressed()
	}
}

// frequencyWords are in the names that people give to COUNT(*).
var frequencyWords = strings.Fields(`n nb num number count counts cnt freq frequency rows records obs observations total size
	w weight weights cases events users customers people impressions sessions visits`)

// countsRows reports whether a column counts the rows of a GROUP BY over a label and all other columns.
func (s *Survey) countsRows(c, label *Column) bool {
	if !c.isNumeric() || !c.isFactor() || !c.hasWord(frequencyWords) || len(s.Columns) < 3 {
		return false
	}
	g := datastats.NewGrouping()
	for row, weight := range c.sample.Texts {
		cells := datastats.GroupedRow{Label: []byte(label.sample.Texts[row]), Weight: []byte(weight)}
		for i := range s.Columns {
			if other := &s.Columns[i]; other != c && other != label && !other.isID() && other.Name != "" {
				cells.Features = append(append(cells.Features, other.sample.Texts[row]...), 0)
			}
		}
		g.Add(cells)
	}
	return g.Aggregated() && g.Unique()
}
