package survey

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/internal/feature/fitting"
	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/runner/selection"
)

func (d *jobDraft) textField() string {
	names := buffer.Map(d.texts, func(c *Column) string { return scalar(c.Name) })
	if len(names) == 1 {
		return names[0]
	}
	return "[" + strings.Join(names, ", ") + "]"
}

// feature returns the entry of data.features for a column, or "" to exclude it, and a comment.
func (d *jobDraft) feature(c *Column) (made, note string) {
	if why := checkColumnName(c.Name); why != "" {
		return "", why
	}
	switch read := d.given.Data.Read[c.Name]; {
	case read == "ignore":
		return "", "data.read ignores it"
	case d.survey.continued != nil && read == "" && !slices.Contains(d.survey.continued, c.Name):
		return "", "the model of model.init does not use it"
	case c.typed.IsKey && d.unused[c.Name] != "":
		return "", d.unused[c.Name]
	case d.isWhole(c):
		return d.vector(c)
	case d.survey.continued != nil: // the new rows do not decide, although they may be too few to vary
	case read == "category", d.variant != nil && slices.Contains(d.variant.Codes, c.Name):
	case d.ratings != nil && (c == d.ratings.user || c == d.ratings.item): // categories, whatever they look like
	case c.isUnreadable(), c.Type == Unread:
		return "", c.decision.Why
	case c.Type == Empty:
		return "", "it is missing in every row"
	case c.Distinct == 1 && c.Missing == 0 && !d.survey.IsSample(): // with missing values it would be an indicator
		return "", fmt.Sprintf("it is constant, %s", quoted(short(c.Top[0].Text, 24)))
	case d.variant != nil && c.Type == Text && !c.hasTags && !coltype.HardlyRecur(c.Distinct, c.Values):
		// Recurring texts are categories.
	case d.trees && c.Type == Text:
		return "", "trees cannot split text"
	case d.variant != nil && c.Type == Text && !d.choosesWords():
		return "", "it is text, but not in data.text.field"
	case d.variant != nil && c.Type == Text:
		return "", "its words have not helped in validation"
	case d.unused[c.Name] != "":
		return "", d.unused[c.Name]
	case c.Type == Time:
		return d.time(c)
	case c.reading.IsNumber():
		return d.number(c)
	case c.isUselessID():
		return "", "it is an id whose rows do not have similar labels, so it would only make the model larger"
	case c.needsHashing() && !d.mayHash():
		return "", "it has too many distinct values for a dictionary, and needs a linear model or fm with data.hash"
	}
	note = fmt.Sprintf("%s distinct values", distinct(c))
	if c.NotNumbers > 0 {
		note += "; " + c.describeNonNumeric() + ", so it is treated as categorical"
	}
	if d.hashed {
		return fmt.Sprintf("{category: %s}", scalar(c.Name)), note
	}
	return fmt.Sprintf("{category: %s, min_count: %d}", scalar(c.Name), d.minCount(c)), note
}

// minCount returns how many rows a category needs for a weight of its own. Merging the categories that occur only once
// keeps a model small at little cost. But if most categories are that rare, many new rows would have one of them, so
// all are kept. So are those of trees on a small table. With several classes, only as many are kept as make 2^hashBits
// weights.
func (d *jobDraft) minCount(c *Column) int64 {
	if k := d.outputs(); !d.trees && k > 1 && c.Distinct*k > 1<<hashBits {
		return 1 + c.Values*k>>hashBits
	}
	if d.trees && d.survey.Rows <= fitting.MostRowsWithSingles {
		return 1
	}
	if !d.trees && d.ratings == nil && !c.About && c.Values >= 5*fewRows && 2*c.Distinct > c.Values {
		return 1
	}
	return fitting.AutoMinCount
}

// isUnreadable reports whether type inference ignores a column although it has several values. That excludes
// an id that is merely large, since a draft lists it.
func (c *Column) isUnreadable() bool {
	return !c.isLargeID && c.decision != nil && c.decision.As == cell.AsIgnored && c.Type != Empty && c.Distinct > 1
}

// isID reports whether a column only identifies rows. That excludes one with many missing values, since whether it is
// missing may predict the label.
func (c *Column) isID() bool { return c.Type == ID && c.Missing <= max(1, c.Values/1000) }

// number drafts a numeric feature, with a logarithm or bins where that predicts better.
func (d *jobDraft) number(c *Column) (feature, note string) {
	n := c.Numbers
	if c.huge() {
		return "", "it has numbers outside the range of 32-bit floats"
	}
	note = fmt.Sprintf("%s to %s", plainNumber(n.Min), plainNumber(n.Max))
	if c.Missing > 0 {
		note += fmt.Sprintf("; missing in %s of the rows", percent(c.Missing, c.Missing+c.Values))
	}
	if c.Missing > 0 && !d.trees {
		note += ": mean imputation, with a missing indicator"
	}
	if n := c.infinities(); n > 0 {
		note += fmt.Sprintf("; infinite in %s of the rows", percent(n, c.Missing+c.Values))
	}
	if c.mismatches > 0 {
		note += "; " + c.describeNonNumeric() + ", so they count as missing"
	}
	if why := c.typed.WhyCode(); why != "" {
		note += "; " + why
	}
	if d.trees {
		return fmt.Sprintf("{numeric: %s}", scalar(c.Name)), note
	}
	if far := c.typed.Magnitudes.Far(); far > 0 && slices.Contains(d.compressed, c) {
		return fmt.Sprintf("{numeric: %s, bins: 10}", scalar(c.Name)),
			note + fmt.Sprintf("; %s far from the rest, and bins predict the label better", plural(far, "number"))
	}
	if slices.Contains(d.compressed, c) {
		return fmt.Sprintf("{numeric: %s, transform: [log1p, standardize]}", scalar(c.Name)), note + "; its logarithm predicts the label better"
	}
	return fmt.Sprintf("{numeric: %s, transform: [standardize]}", scalar(c.Name)), note
}

func (c *Column) huge() bool {
	return c.Numbers != nil && max(-c.Numbers.Min, c.Numbers.Max) > math.MaxFloat32
}

// longTail reports whether a non-negative column is heavily right-skewed.
func (c *Column) longTail() bool {
	n := c.Numbers
	return n.Min >= 0 && c.infinite[0] == 0 && n.Max >= 10 && c.Distinct > 10 && n.Max >= 8*n.Quartiles[2]
}

// time drafts the features of a datetime column.
func (d *jobDraft) time(c *Column) (made, note string) {
	span := c.Numbers.Max - c.Numbers.Min
	parts := coltype.TimeFeatures(c.reading, int64(c.Numbers.Min), int64(c.Numbers.Max), c.Times.Clock)
	if d.trees {
		parts = coltype.TreeTimeFeatures(parts, int64(c.Numbers.Min), int64(c.Numbers.Max), true)
	}
	holidays := d.variant != nil && d.variant.Days && c.years() >= selection.HolidayYears
	if holidays || c.reading != cell.Period && d.dayMatters(c) {
		parts = append(parts, "day")
	}
	if c.dateless {
		parts = coltype.ClockFeatures(int64(c.Numbers.Min), int64(c.Numbers.Max))
	}
	note = fmt.Sprintf("%s to %s", c.Times.First, c.Times.Last)
	if len(parts) == 0 {
		return "", note + ": too short a period for a weekday feature"
	}
	if slices.Contains(parts, "day") {
		note += "; the label differs between the days of the month"
	}
	if span < 330*cell.SecondsPerDay && !c.dateless {
		note += "; no month feature: it spans less than a year"
	}
	return fmt.Sprintf("{time: %s, parts: [%s]}", scalar(c.Name), strings.Join(parts, ", ")), note
}

// years returns the span of a column of dates, and 0 for any other.
func (c *Column) years() float64 {
	if c.Type != Time || c.reading == cell.Period {
		return 0
	}
	return (c.Numbers.Max - c.Numbers.Min) / (364 * cell.SecondsPerDay) // that is the span of a whole year of dates
}

// dayMatters reports whether the sampled labels depend on the day of the month of a datetime column.
func (d *jobDraft) dayMatters(c *Column) bool {
	if !d.supervised() || c.sample.Numbers == nil {
		return false
	}
	label, daily := &d.survey.Label.Values.sample, coltype.DailyLabels{}
	for _, row := range d.trainingRows() {
		y := coltype.ClassNumber([]byte(label.Texts[row]))
		if label.Numbers != nil {
			y = label.Numbers[row]
		}
		if seconds := c.sample.Numbers[row]; !math.IsNaN(seconds) {
			daily.Add(int64(seconds), y, 1)
		}
	}
	return daily.DayMatters()
}
