package related

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// The codes of the warnings that a random holdout is too kind.
const RelatedRows, DriftingRows = "related_rows", "drifting_rows"

// Column is an input in the rows of a Sample. It has no name, since only its values count as evidence.
type Column struct {
	Cells       []uint32  // a hash of each value, or 0 if it is missing
	Numbers     []float64 // nil unless the values are numbers; NaN is missing
	Categorical bool      // the job treats the values as categories, even if they are numbers
}

// Sample is some labeled rows, in the order of the data.
type Sample struct {
	Columns []Column
	Labels  []float64
	Classes bool    // the labels only name classes
	Rate    float64 // the chance of a row of the data to be among these

	targets [][]float64 // the labels, or an indicator for each class
	terms   []term      // by column; nil until a model is needed
}

// Gap says that a random holdout flatters a model, which does worse on new values of a column. These are either groups
// such as customers, or later periods. A gap never says which of the two uses is meant.
type Gap struct {
	Column int
	Drift  bool // the rows are sorted by the column, and change with it
	// Known and New are the scores of a simple model for known values and for new ones: its RMSE, or its Brier score.
	Known, New float64
	Compete    bool // the labels of a group exclude each other; there are no scores then
	// GivesAway says that a row tells the labels of the others in its group, so only new groups are worth predicting.
	GivesAway bool
	// Matters says that new values are likely, or that the gap is very large. It then deserves a warning.
	Matters bool

	classes bool
	share   float64 // of the squared error for new values, the part that is saved for known ones
}

// Gap returns the most important gap of any column, or nil.
func (s *Sample) Gap() (best *Gap) {
	const mostMeasured, leastRows = 4, 50
	if len(s.Labels) < leastRows {
		return nil
	}
	var candidates []groupColumn
	var gaps []*Gap
	for i := range s.Columns {
		if c, ok := s.asGroups(i); ok {
			candidates = append(candidates, c)
		}
	}
	slices.SortStableFunc(candidates, func(a, b groupColumn) int { return cmp.Compare(b.promise(), a.promise()) })
	for _, c := range candidates[:min(mostMeasured, len(candidates))] {
		gaps = append(gaps, s.groupGap(c))
	}
	// Tables are often sorted by an id. Its groups differ without a trend, or were numbered class by class. Rows
	// that are sorted by their class do not drift either.
	period := slices.IndexFunc(s.Columns, Column.mayCountTime)
	isID := func(c groupColumn) bool {
		return c.index == period && c.count >= manyGroups && (!c.ordered || s.hasEqualLabels(c))
	}
	byClass := s.Classes && len(slices.Compact(slices.Clone(s.Labels))) <= max(2, len(s.outputs()))
	if period >= 0 && !byClass && !slices.ContainsFunc(candidates, isID) {
		gaps = append(gaps, s.withoutOutliers().driftGap(period))
	}
	for _, g := range gaps {
		// A property of a customer can identify it as well as its id does, so a later candidate must be clearly better.
		if g != nil && (best == nil || g.importance() > best.importance()+0.03) {
			best = g
		}
	}
	return best
}

func (g *Gap) importance() float64 {
	if g.GivesAway {
		return 2 + g.share
	} else if g.Matters {
		return 1 + g.share
	}
	return g.share
}

// Cause describes the gap of the column with a name, as a clause.
func (g *Gap) Cause(name string) string {
	relation, known, unknown := "the rows of one "+name+" have similar labels", "known values of it", "new ones"
	switch {
	case g.Compete:
		return "the rows of one " + name + " have labels that exclude each other"
	case g.Drift:
		relation, known, unknown = "the rows are in the order of "+name+", and change with it", "known periods", "later ones"
	case g.GivesAway:
		relation = "the rows of one " + name + " have nearly the same label"
	}
	metric := "an RMSE"
	if g.classes {
		metric = "a Brier score"
	}
	return fmt.Sprintf("%s (a simple model has %s of %.3g for %s, and %.3g for %s)",
		relation, metric, g.Known, known, g.New, unknown)
}

// Warning returns the warning of a job with a random holdout. value is the name as an override must spell it.
func (g *Gap) Warning(name, value string) param.Warning {
	if g.Drift {
		return param.Warningf(DriftingRows, "%s, so the score of a random holdout is too good for later rows: hold those "+
			"out with data.split.time=%s", g.Cause(name), value)
	}
	return param.Warningf(RelatedRows, "%s, so the score of a random holdout is too good, unless the model will meet the "+
		"same ones again: hold out whole groups with data.split.group=%s", g.Cause(name), value)
}

// outputs returns what the simple model predicts. The classes beyond the first fewLabels count as one.
func (s *Sample) outputs() [][]float64 {
	if !s.Classes {
		return [][]float64{s.Labels}
	}
	if s.targets == nil {
		classes := GroupBy(buffer.Map(s.Labels, math.Float64bits))
		for class := range min(len(classes.sizes), fewLabels) {
			s.targets = append(s.targets, make([]float64, len(s.Labels)))
			for row, of := range classes.of {
				if min(int(of), fewLabels-1) == class {
					s.targets[class][row] = 1
				}
			}
		}
		if len(s.targets) == 2 { // the usual Brier score of two classes counts only one of them
			s.targets = s.targets[:1]
		}
	}
	return s.targets
}

// termsWithout returns the terms of all columns but one.
func (s *Sample) termsWithout(column int) []term {
	if s.terms == nil {
		bins := min(2+len(s.Labels)/100, 16)
		s.terms = buffer.Map(s.Columns, func(c Column) term { return newTerm(c, bins) })
	}
	return slices.Delete(slices.Clone(s.terms), column, column+1)
}

// compare returns the gap between the squared errors of some rows, or nil if chance may explain it.
func (s *Sample) compare(column int, known, unknown []float64, rows []int) *Gap {
	const standardErrors = 3.5
	gains := buffer.Map(rows, func(row int) float64 { return unknown[row] - known[row] })
	if sum := linalg.Sum(gains); !(sum > standardErrors*math.Sqrt(oneGroup(len(gains)).squares(gains))) {
		return nil
	}
	g := &Gap{Column: column, Known: meanOf(known, rows), New: meanOf(unknown, rows), classes: s.Classes}
	if g.Known < 1e-9*g.New { // only rounding errors are left
		g.Known = 0
	}
	if g.share = 1 - g.Known/g.New; !s.Classes {
		g.Known, g.New = math.Sqrt(g.Known), math.Sqrt(g.New)
	}
	return g
}

func addSquares(sums, residuals []float64) {
	for row, x := range residuals {
		sums[row] += float64(x * x)
	}
}
