package related

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
)

// The codes of the warnings that a random holdout is too kind.
const RelatedRows, DriftingRows = "related_rows", "drifting_rows"

// Column is an input in the rows of a Sample. It has no name, since only its values count as evidence.
type Column struct {
	Cells       []uint32  // a hash of each value, or 0 if it is missing
	Numbers     []float64 // nil unless the values are numbers; NaN is missing
	Categorical bool      // the job treats the values as categories, even if they are numbers
	// Counter says that the column numbers the rows, and is no feature. It is tried as the time if nothing else is found.
	Counter bool

	splits bool    // set by Sample.SplitByTime
	values *Groups // the rows by their cells; nil unless the column is discrete
}

// discrete reports whether the column may be part of a key, which takes a feature with categories or integers.
func (c Column) discrete() bool { return c.values != nil }

// Sample is some labeled rows, in the order of the data.
type Sample struct {
	Columns []Column
	Labels  []float64
	Classes bool    // the labels only name classes
	Rate    float64 // the chance of a row of the data to be among these

	dated   bool // set by SplitByTime
	byLabel *Groups
	targets [][]float64 // what the simple model predicts; nil until it is needed
	terms   []term      // by column; likewise
}

// SplitByTime says that the latest rows are held out, by a column, or by none of the Columns if it is negative. That
// deals with drift. It also keeps the rows of a day together, so the column is no part of any key.
func (s *Sample) SplitByTime(column int) {
	if s.dated = true; column >= 0 {
		s.Columns[column].splits = true
	}
}

// Gap says that a random holdout flatters a model, which does worse on new values of a key. These are either groups
// such as customers, or later periods. Only the user knows which of the two uses is meant, but the data may suggest it.
type Gap struct {
	Columns []int // ascending; there are several if only together they name a group, as a season and a game's number do
	Drift   bool  // the rows are sorted by the column, and change with it
	// Leaks says that the rows are sorted both by the column and by the label. There are no scores then.
	Leaks bool
	// Known and New are the scores of a simple model for known values and for new ones: its RMSE, or its Brier score.
	Known, New float64
	Compete    bool // the labels of a group exclude each other; there are no scores then
	// GivesAway says that a row tells the labels of the others in its group, so a model only has to look them up.
	GivesAway bool
	// Matters says that new values are likely, or that the gap is very large. It then deserves a warning.
	Matters bool
	Expect  Outlook // for groups

	classes bool
	hidden  bool    // the groups show only in what other columns leave unexplained
	share   float64 // of the squared error for new values, the part that is saved for known ones
}

// Gap returns the most important gap of any column or combination of columns, or nil.
func (s *Sample) Gap() *Gap {
	const leastRows = 50
	if len(s.Labels) < leastRows {
		return nil
	}
	s.byLabel = GroupBy(buffer.Map(s.Labels, math.Float64bits))
	var candidates []groupKey
	parallel.Do(len(s.Columns), len(s.Columns)*len(s.Labels), func(i int) {
		if c := &s.Columns[i]; !c.Counter && !c.splits && (c.Categorical || c.isWhole()) {
			c.values = GroupBy(c.Cells)
		}
	})
	for i := range s.Columns {
		if k, ok := s.asGroups(i); ok {
			candidates = append(candidates, k)
		}
	}
	best := s.bestGroupGap(nil, candidates)
	if best != nil && best.GivesAway { // nothing is more important
		return best
	}
	period := slices.IndexFunc(s.Columns, func(c Column) bool { return !c.Counter && c.mayCountTime() })
	if !s.dated && period >= 0 {
		best = better(best, s.sortedGap(period, candidates))
	}
	best = s.bestGroupGap(best, s.compoundKeys())
	counter := slices.IndexFunc(s.Columns, func(c Column) bool { return c.Counter && c.mayCountTime() })
	if !s.dated && best == nil && counter >= 0 {
		return s.sortedGap(counter, nil)
	}
	return best
}

// bestGroupGap measures the most promising keys, and returns the most important of their gaps and best.
func (s *Sample) bestGroupGap(best *Gap, keys []groupKey) *Gap {
	const mostMeasured = 4
	slices.SortStableFunc(keys, func(a, b groupKey) int { return cmp.Compare(b.promise(), a.promise()) })
	for _, k := range keys[:min(mostMeasured, len(keys))] {
		best = better(best, s.groupGap(k))
	}
	return best
}

// better returns the more important of two gaps, which may be nil. A property of a customer can identify it as well as
// its id does, so the later candidate must be clearly better, and far better if it takes more columns.
func better(first, later *Gap) *Gap {
	const clearly, far = 0.03, 0.2
	if first == nil || later == nil {
		return cmp.Or(first, later)
	}
	margin := clearly
	if len(later.Columns) > len(first.Columns) {
		margin = far
	}
	if later.importance() > first.importance()+margin {
		return later
	}
	return first
}

func (g *Gap) importance() float64 {
	if g.GivesAway {
		return 2 + g.share
	} else if g.Matters {
		return 1 + g.share
	}
	return g.share
}

// Cause describes the gap, as a clause. It takes the names of the Columns.
func (g *Gap) Cause(names []string) string {
	name, values := names[0], "known values of it"
	if last := len(names) - 1; last > 0 {
		name, values = strings.Join(names[:last], ", ")+" and "+names[last], "known combinations"
	}
	relation := "the rows of one " + name + " have similar labels"
	known, unknown := values, "new ones"
	switch {
	case g.Compete:
		return "the rows of one " + name + " have labels that exclude each other"
	case g.Drift:
		relation = "the rows are in the order of " + name + ", and change with it"
		known, unknown = "known periods", "later ones"
	case g.hidden:
		relation = "the rows of one " + name + " share an effect that other columns do not explain"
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

// Override returns the argument of a command that holds out new values. It takes the names of the Columns, as YAML.
func (g *Gap) Override(values []string) string {
	switch {
	case g.Drift:
		return "data.split.time=" + values[0]
	case len(values) > 1:
		return "'data.split.copies=[" + strings.Join(values, ", ") + "]'"
	}
	return "data.split.group=" + values[0]
}

// Warning returns the warning of a job that validates on known values. Its arguments are those of Cause and Override.
func (g *Gap) Warning(names, values []string) param.Warning {
	if g.Leaks {
		return param.Warningf("leakage", "the rows are sorted both by the label and by %s, so that column gives the label "+
			"away: leave it out if it only numbers the rows, or is not known at prediction time", names[0])
	}
	if g.Drift {
		return param.Warningf(DriftingRows, "%s, so the score of a random holdout is too good for later rows: hold those "+
			"out with %s", g.Cause(names), g.Override(values))
	}
	return param.Warningf(RelatedRows, "%s, so the holdout score is too good, unless the model will meet the same ones "+
		"again: for new ones, hold out whole groups with %s", g.Cause(names), g.Override(values))
}

// outputs returns what the simple model predicts: the labels, or an indicator for each class. The classes beyond the
// first fewLabels count as one.
func (s *Sample) outputs() [][]float64 {
	if s.targets != nil {
		return s.targets
	}
	if !s.Classes {
		return [][]float64{s.Labels}
	}
	for range min(len(s.byLabel.sizes), fewLabels) {
		s.targets = append(s.targets, make([]float64, len(s.Labels)))
	}
	for row, class := range s.byLabel.of {
		s.targets[min(class, fewLabels-1)][row] = 1
	}
	if len(s.targets) == 2 { // the usual Brier score of two classes counts only one of them
		s.targets = s.targets[:1]
	}
	return s.targets
}

// termsWithout returns the terms of all features but some.
func (s *Sample) termsWithout(columns ...int) (terms []term) {
	if s.terms == nil {
		s.terms = make([]term, len(s.Columns))
	}
	for i, c := range s.Columns {
		if c.Counter || slices.Contains(columns, i) {
			continue
		}
		if s.terms[i].levels == nil {
			s.terms[i] = newTerm(c, min(2+len(s.Labels)/100, 16))
		}
		terms = append(terms, s.terms[i])
	}
	return terms
}

// compare returns the gap between the squared errors of some rows, or nil if chance may explain it.
func (s *Sample) compare(columns []int, known, unknown []float64, rows []int) *Gap {
	const standardErrors = 3.5
	gains := buffer.Map(rows, func(row int) float64 { return unknown[row] - known[row] })
	if sum := linalg.Sum(gains); !(sum > standardErrors*math.Sqrt(squares(gains))) {
		return nil
	}
	g := &Gap{Columns: columns, Known: meanOf(known, rows), New: meanOf(unknown, rows), classes: s.Classes}
	if g.Known < 1e-9*g.New { // only rounding errors are left
		g.Known = 0
	}
	if g.share = 1 - g.Known/g.New; !s.Classes {
		g.Known, g.New = math.Sqrt(g.Known), math.Sqrt(g.New)
	}
	return g
}

// addSquares adds the squares of the residuals of each output to the sums of the rows.
func addSquares(sums []float64, outputs ...[]float64) {
	for _, residuals := range outputs {
		for row, x := range residuals {
			sums[row] += float64(x * x)
		}
	}
}
