package fitting

import (
	"cmp"
	"slices"

	"parley/internal/feature"
	"parley/internal/feature/profile"
	"parley/internal/job/compat"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/plan"
)

// profileMode says whether a Fit profiles a column, and whether as numbers or as datetimes.
type profileMode uint8

const (
	notProfiled profileMode = iota
	profileNumbers
	profileTimes
)

// profileModes returns the profileMode of each column.
func profileModes(b *feature.Binding) []profileMode {
	out := make([]profileMode, len(b.Names))
	if !b.Rules.Has(compat.TypeInference) {
		return out
	}
	mark := func(p profileMode, columns ...int) {
		for _, i := range columns {
			if i >= 0 {
				out[i] = p
			}
		}
	}
	for i := range b.Features {
		if b.Features[i].Trend {
			mark(profileTimes, b.FeatureAt[i])
		}
		for j, clock := range b.TimeParts[i] {
			if clock != 0 {
				mark(profileTimes, b.PartsAt[i][j])
			}
		}
	}
	mark(profileNumbers, b.ExposureAt, b.OffsetAt)
	if b.WeightMap == nil {
		mark(profileNumbers, b.WeightAt)
	}
	for i, column := range b.FeatureAt {
		if !b.Features[i].Trend {
			mark(profileNumbers, column)
		}
	}
	mark(profileNumbers, b.RangesAt...)
	mark(profileNumbers, b.AutoAt...)
	if b.LabelAt >= 0 && b.Label.Map == nil {
		mark(profileNumbers, b.LabelAt)
	}
	return out
}

// tableMode returns how package profile reads a column.
func (cf *columnFit) tableMode(column int) profile.Mode {
	switch name := cf.plan.names[column]; {
	case cf.modes[column] == notProfiled:
		return profile.Skipped
	case slices.Contains(cf.plan.spec.LikelyTimes, name):
		return profile.LikelyTimes
	case cf.modes[column] == profileTimes || cf.binding.Readings[column].IsTime():
		return profile.Times
	case cf.mayHaveUnit(column):
		return profile.Measures
	case cf.plan.isOpen(name):
		return profile.Inferred
	}
	return profile.Numbers
}

// mayHaveUnit reports whether the job declares a column numeric, so that its numbers may have a unit, as in 74 bhp.
func (cf *columnFit) mayHaveUnit(column int) bool {
	name := cf.plan.names[column]
	switch given := cf.plan.config.Read[name]; {
	case given != cell.Undecided:
		return given == cell.AsNumber || given == cell.PointNumber || given == cell.CommaNumber
	case column == cf.binding.LabelAt:
		return cf.hasNumericLabel()
	}
	return cf.modes[column] == profileNumbers && !cf.plan.auto.Has(name)
}

// reading returns the type and notation of a column: those of the Spec, or else the inferred ones.
func (f *Fit) reading(name string) cell.Reading {
	if r, ok := f.module.reading(f, name); ok {
		return r
	}
	if f.plan.isOpen(name) {
		return f.open().byName[name].Reading
	}
	i, given := f.plan.index.Of(name), cmp.Or(f.plan.config.Read[name], f.settled[name])
	if r := f.columns.declaredNumbers(i, given); r != cell.Undecided {
		return r
	}
	switch {
	case !f.columns.Columns[i].HasClocks() && !f.columns.Columns[i].HasPeriods(), !f.columns.mayBeTimes(i, given):
	case f.columns.Columns[i].HasClocks():
		return cell.TimeOfDay
	default:
		return cell.Period
	}
	if given != cell.Undecided {
		return given
	}
	if f.columns.modes[i] == notProfiled {
		return cell.Undecided
	}
	auto := f.plan.auto.Of(name)
	if auto >= 0 {
		r, _ := f.frozenType(i, auto)
		return r
	}
	// The job has set the type, so only the notation is inferred. Labels may be numbers or strings.
	r := f.columns.Columns[i].DecideWithoutLimits(cell.Undecided, coltype.CategoryStats{})
	// Early training rows may have only dates such as 1/2/11. The other rows then tell the order of day and month, as
	// they do for data.split.time.
	if r == cell.AsIgnored && f.columns.Columns[i].DayFirst > 0 && f.held != nil {
		r = f.held.columns.Columns[i].DateOrder()
	}
	switch {
	case r.HasFormat() && (f.columns.modes[i] == profileTimes) == r.IsTime():
		return r
	case r.IsTime() && f.plan.config.Rules.Has(compat.NumericTimes) && f.plan.config.IsNumeric(name):
		return r
	case r == cell.AsNumber && i == f.binding.LabelAt && f.columns.Columns[i].Numbers > 0 &&
		f.columns.Columns[i].NonNumeric() > 0:
		return r
	case r == cell.AsCategory && i == f.binding.LabelAt && f.labels.namesDigits():
		return r
	}
	return cell.Undecided
}

// mayBeTimes reports whether the job says that a column has times, or lists it as numeric, which times may be too.
func (cf *columnFit) mayBeTimes(column int, given cell.Reading) bool {
	if given != cell.Undecided {
		return given == cell.AsTime
	}
	return cf.modes[column] == profileTimes || cf.plan.config.IsNumeric(cf.plan.names[column])
}

// declaredNumbers returns the reading of a column that the job declares numeric if it has durations, a unit or limits,
// and otherwise cell.Undecided.
func (cf *columnFit) declaredNumbers(column int, given cell.Reading) cell.Reading {
	p := &cf.Columns[column]
	switch {
	case !cf.mayHaveUnit(column):
		return cell.Undecided
	case column == cf.binding.LabelAt && !cf.hasNumericLabel():
		return p.Measure(given) // the classes 5 and >5 must stay apart
	case p.Durations > 0 && !given.HasFormat() &&
		p.HasDurations(given == cell.AsNumber || coltype.IsDurationName(cf.plan.names[column])):
		return cell.Duration
	}
	return cmp.Or(p.Measure(given), p.Limits(given))
}

// hasNumericLabel reports whether the job says that its labels are quantities.
func (cf *columnFit) hasNumericLabel() bool {
	return cf.plan.spec.Target == ForNumbers || cf.plan.spec.Target == ForCounts || cf.binding.Label.Above != nil
}

// categoryStatsOf describes the values of an inferred column as categories, and says what its name suggests.
func (f *Fit) categoryStatsOf(column, auto int) coltype.CategoryStats {
	if f.plan.config.Rules.IsFrozen() {
		return f.frozenCategoryStats(column, auto)
	}
	c := coltype.Column{Profile: &f.columns.Columns[column], Name: f.plan.names[column]}
	c.IsTerm = f.plan.spec.Decomposition.mayCountTerm(c.Profile)
	return c.WithName(f.columns.textsOf(column, &f.features.auto[auto]))
}

// Readings returns the type and notation of each column for which the job or the rows so far determine them.
func (f *Fit) Readings() map[string]cell.Reading {
	if f.plan.sparse || !f.plan.config.Rules.Has(compat.TypeInference) {
		return nil
	}
	f.features.eachAuto(func(i int) { f.features.auto[i].categoryStats() }) // fills their caches in parallel
	out := map[string]cell.Reading{}
	for _, name := range f.plan.names {
		if r := f.reading(name); r != cell.Undecided {
			out[name] = r
		}
	}
	return out
}

// Settle completes the statistics for the given column types, after which no rows may be added. It returns false if the
// statistics are not valid for these types, because they include rows that would now be bad or lack needed category
// counts. The rows then need a second pass with the readings in Spec.Read.
func (f *Fit) Settle(readings map[string]cell.Reading) bool {
	if f.held != nil && !f.held.Settle(readings) || !f.module.settles(readings) {
		return false
	}
	mixed := map[int]bool{} // the inferred columns that are categorical and have numbers
	for i, name := range f.plan.names {
		r := readings[name]
		if r == f.binding.Readings[i] || f.columns.modes[i] == notProfiled {
			continue
		}
		auto := f.plan.auto.Has(name)
		if auto && r == cell.AsCategory && f.columns.Columns[i].Numbers > 0 && f.binding.HashBits == 0 {
			a := &f.features.auto[f.plan.auto.Of(name)]
			if a.numbers == nil || a.numbers.full {
				return false
			}
			mixed[f.plan.auto.Of(name)] = true
		}
		if r == cell.AsCategory && i == f.binding.LabelAt {
			return false
		}
		if p := &f.columns.Columns[i]; r.HasFormat() || r == cell.AsTime ||
			r == cell.AsNumber && (auto && p.Others > 0 || i == f.binding.LabelAt && p.NonNumeric() > 0) {
			return false
		}
	}
	if len(mixed) > 0 {
		// Keep the types: inferring them again, with the numbers among the categories, could change them.
		f.settled = readings
	}
	f.features.eachAuto(func(i int) {
		if mixed[i] {
			f.features.auto[i].adoptNumbers()
		}
	})
	return true
}

// Decisions explains how the columns were read, in the data's order. It leaves out the obvious ones.
func (f *Fit) Decisions() (all []coltype.Decision) {
	for i, name := range f.plan.names {
		if _, isInput := f.module.reading(f, name); isInput || f.columns.modes[i] == notProfiled {
			continue
		}
		r, names := f.reading(name), coltype.CategoryStats{}
		if auto := f.plan.auto.Of(name); auto >= 0 {
			names = f.categoryStatsOf(i, auto)
		} else if r == cell.Undecided && f.columns.modes[i] == profileNumbers && i != f.binding.LabelAt {
			r = cell.AsNumber
		}
		if r == cell.Undecided || r == cell.AsCategory && i == f.binding.LabelAt {
			continue
		}
		cells := f.columns.Columns[i]
		if f.plan.spec.Given[name] == cell.AsNumber { // it has no codes
			cells.Tails = stats.Tails{}
		}
		// Leave out the notes on outliers and on text. These models keep outliers, and Revised reports text columns.
		if f.plan.spec.Trees || f.events != nil {
			cells.Magnitudes, names.Words = stats.MagnitudeHistogram{}, 0
		} else if f.plan.spec.Decomposition != nil {
			cells.Magnitudes = stats.MagnitudeHistogram{}
		}
		if d := cells.Decision(name, f.plan.spec.Kinds[name], r, names); d != nil {
			d.Doubt = r == cell.AsNumber && f.columns.Columns[i].Strays() > 0 && f.plan.auto.Has(name)
			if times, auto := &f.columns.stats[i].times, f.plan.auto.Has(name); r.IsTime() && auto && !f.plan.spec.Trees {
				d.NoteRange(times.seconds.Min, times.seconds.Max)
			} else if r == cell.AsTime && !auto {
				d.Why = "its values are datetimes, converted to days since 1970"
			}
			if n := f.columns.stats[i].unreadable; cells.AreMarkers(n) ||
				n > 0 && slices.Contains(f.plan.spec.Marked, name) {
				d.Why, d.Doubt = coltype.WhyMarked(name, n, f.columns.stats[i].markers), false
			}
			if why := f.plan.whyFound(name, f.Findings()); why != "" {
				d.Why = why
			}
			all = append(all, *d)
		} else if why := f.plan.whyFound(name, f.Findings()); why != "" {
			all = append(all, coltype.Decision{Column: name, As: r, Rows: f.rows, Why: why})
		}
	}
	return slices.Concat(all, documentDecisions(f.Findings().Texts, f.rows), f.labelClasses().decisions(f.rows))
}

// whyFound returns what the Findings say about a column, or "".
func (p *Plan) whyFound(name string, found *plan.Findings) string {
	if codes := p.config.MissingCodes[name]; codes != nil {
		return whyCodes(name, codes)
	}
	if slices.Contains(p.config.Unused, name) {
		return "the model of model.init leaves it out"
	}
	return found.Reasons[name]
}
