package feature

import (
	"cmp"
	"math"
	"regexp"
	"slices"
	"strconv"

	"parley/internal/linalg"
	"parley/internal/parse/cell"
)

// Span describes the columns of one feature, from First up to End, for additive models.
type Span struct {
	Name, Column string
	First, End   uint32
	// Inputs are the columns of the data that the feature is made of. A cross has several.
	Inputs []string
	// Numeric says that column First has a number. A second column marks those that are missing.
	Numeric bool
	// Complete says that no training row has a mark in that second column.
	Complete bool
	// Product says that the only column has a product of numbers.
	Product bool
	// OneHot says that each category or bin of a single input has a column.
	OneHot bool
	// Order lists the columns of ordered categories, such as hours or bins, relative to First.
	Order []uint32
	// Spline and Trend are those of the job. Monotone is 1 if the effect must rise with the column, and -1 if it must
	// fall.
	Spline, Monotone int
	Trend            bool
	// Time says that the numbers are days since 1970.
	Time   bool
	Months []uint32 // of a time, the column of each month, if these are a feature

	spec   *Feature
	fitted *State
}

// Spans describes the features that have columns, in order. It is nil for hashed or sparse input, and for a
// user's model. l may be nil.
func (l *Layout) Spans() (spans []Span) {
	if l == nil || l.def.Sparse || l.def.Config.HashBits > 0 || l.def.Config.HasModule() {
		return nil
	}
	for i := range l.def.States {
		b, f := &l.def.States[i], &l.def.Config.Features[i]
		s := Span{Name: f.Name(), Column: f.Column, First: b.base, End: b.base + uint32(b.width(f)),
			Numeric: f.Kind == NumericKind, Order: b.order(f),
			OneHot: f.Kind == BinnedKind || len(f.Parts) == 1 && f.Slope == "", Product: f.IsProduct(), Spline: f.Spline, Trend: f.Trend,
			Time: f.Trend || l.def.Config.Read[f.Column].IsTime(), spec: f, fitted: b}
		// Times of day recur daily, so later rows are no extrapolation, and the feature is not treated as a timeline.
		if l.def.Config.Read[f.Column] == cell.TimeOfDay {
			s.Trend, s.Time = false, false
		}
		s.Inputs = f.Numbers()
		if f.Kind != CategoryKind {
			s.Inputs = []string{f.Column}
		}
		for _, part := range f.Parts {
			s.Inputs = append(s.Inputs, cmp.Or(part.Column, part.Name)) // bins are named after their column
		}
		s.Complete = s.Numeric && b.Complete
		s.Constrain(f.Monotone)
		for j := 0; s.Time && j < len(l.def.States); j++ {
			if g := &l.def.Config.Features[j]; g.IsClock() && g.Slope == "" && g.Parts[0].Column == f.Column && g.Parts[0].Time == "month" {
				s.Months = l.def.States[j].byTimePart[1:13]
			}
		}
		if s.End > s.First {
			spans = append(spans, s)
		}
	}
	return spans
}

// Constrain sets Monotone for an effect that is "increasing" or "decreasing" in the unit of the data.
func (s *Span) Constrain(direction string) {
	s.Monotone = map[string]int{"increasing": 1, "decreasing": -1}[direction]
	if s.spec.Scale < 0 {
		s.Monotone = -s.Monotone
	}
}

// order returns Span.Order.
func (b *State) order(f *Feature) (columns []uint32) {
	if f.Kind == BinnedKind {
		for bin := range b.bins() {
			columns = append(columns, uint32(bin))
		}
	}
	if len(f.Parts) != 1 || f.Parts[0].Time == "" {
		return columns
	}
	numbers := make([]int, b.Values.len())
	for i, name := range b.Values.Strings() {
		if n, err := strconv.Atoi(name); err == nil {
			columns = append(columns, uint32(i))
			numbers[i] = n
		}
	}
	slices.SortFunc(columns, func(a, b uint32) int { return cmp.Compare(numbers[a], numbers[b]) })
	return columns
}

// Raw converts the value of a numeric feature back to the unit of the data.
func (s *Span) Raw(value float32) float64 {
	x := float64(value)
	if s.spec == nil {
		return x
	}
	if s.spec.Standardize {
		x = float64(x*s.fitted.Deviation) + s.fitted.Mean
	}
	for _, step := range slices.Backward(s.spec.Logs) {
		x = linalg.Exp(x)
		if step != "log" {
			x--
		}
	}
	return x / s.spec.Scale
}

// Standardization returns what a numeric feature subtracts from its numbers, and what it then divides them by.
func (s *Span) Standardization() (mean, deviation float64) {
	if !s.spec.Standardize || s.fitted.Deviation == 0 {
		return 0, 1
	}
	return s.fitted.Mean, s.fitted.Deviation
}

// Value is the inverse of Raw.
func (s *Span) Value(raw float64) float32 {
	x := s.spec.Logarithms(float64(raw * s.spec.Scale))
	return float32(s.fitted.value(s.spec, x))
}

// Imputed returns the value of a numeric feature that is missing.
func (s *Span) Imputed() float32 { return float32(s.fitted.mean(s.spec)) }

var timeNames = regexp.MustCompile(`(?i)^(t|time|timestamp|date|day|week|month|quarter|year|yr|period)_?(no|num|number|idx|index)?$`)

// IsTimeline reports whether a numeric feature has a known range and is time: a datetime, the column of a split by
// time, one that is named like time, or years.
func (s *Span) IsTimeline(splitColumn string) bool {
	if s.fitted == nil || s.fitted.Range == nil || s.spec.Scale < 0 || len(s.spec.Logs) > 0 {
		return false
	}
	return s.Time || s.Column == splitColumn || timeNames.MatchString(s.Name) ||
		s.fitted.Range[0] > 1800 && s.fitted.Range[1] < 2100
}

// Range returns the least and the greatest value of a timeline in the training data.
func (s *Span) Range() (least, most float32) { return s.fitted.bounds(s.spec, 0) }

// Month returns the month of a datetime feature's value, from 0. It adds 0.01 days, so that a midnight that float32 has
// rounded down does not fall on the day before.
func (s *Span) Month(value float32) int {
	return cell.UnixDay(int64(math.Floor(max(-1e6, min(s.Raw(value)+0.01, 1e6))))).Part(cell.Month) - 1
}

// MonthWeight returns the weight of a value's month, given the weights of all columns, or 0 if the month has none.
func (s *Span) MonthWeight(weights []float64, value float32) float64 {
	if s.Months == nil {
		return 0
	}
	if month := s.Month(value); s.Months[month] != noColumn {
		return weights[s.Months[month]]
	}
	return 0
}

// NewCategories returns the columns of s, relative to First, whose categories a warm start has added. before is the
// same feature in the earlier model. other reports whether that model put such categories in (other), which is the last
// column of both spans.
func (s *Span) NewCategories(before *Span) (added []uint32, other bool) {
	now, known := s.fitted.index().names, before.fitted.index().names
	if now == nil {
		return nil, false
	}
	for id := range now.Len() {
		if known.Find(now.Key(id)) < 0 {
			added = append(added, uint32(id))
		}
	}
	return added, before.fitted.Other
}
