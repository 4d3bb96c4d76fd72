package feature

import (
	"cmp"
	"slices"

	"parley/internal/job/compat"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// profileMode says whether a Fit profiles a column, and whether as numbers or as datetimes.
type profileMode uint8

const (
	notProfiled profileMode = iota
	profileNumbers
	profileTimes
)

// profileModes returns the profileMode of each column.
func (b *columnBinding) profileModes() []profileMode {
	out := make([]profileMode, len(b.names))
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
			mark(profileTimes, b.features[i])
		}
		for j, clock := range b.timeParts[i] {
			if clock != 0 {
				mark(profileTimes, b.parts[i][j])
			}
		}
	}
	mark(profileNumbers, b.exposure, b.offset)
	if b.WeightMap == nil {
		mark(profileNumbers, b.weight)
	}
	for i, column := range b.features {
		if !b.Features[i].Trend {
			mark(profileNumbers, column)
		}
	}
	mark(profileNumbers, b.ranges...)
	mark(profileNumbers, b.auto...)
	if b.label >= 0 && b.Label.Map == nil {
		mark(profileNumbers, b.label)
	}
	return out
}

// profile profiles all cells of a batch, before any row is marked bad.
func (f *Fit) profile(in *batchParser) {
	for i, what := range f.profileModes {
		p := &f.profiles[i]
		switch {
		case what == notProfiled:
		case what == profileTimes || f.binding.readings[i].IsTime():
			in.profileTimes(p, i, slices.Contains(f.plan.spec.LikelyTimes, f.plan.names[i]))
		case in.dense(i) != nil:
			p.AddDense(in.dense(i))
		default:
			in.profileNumbers(p, i, f.mayHaveUnit(i))
		}
	}
}

// mayHaveUnit reports whether the job declares a column numeric, so that its numbers may have a unit, as in 74 bhp. A
// column whose type is inferred stays categorical, since the type of a job's inputs must not change between releases.
func (f *Fit) mayHaveUnit(column int) bool {
	name := f.plan.names[column]
	switch given := f.plan.config.Read[name]; {
	case given != cell.Undecided:
		return given == cell.AsNumber || given == cell.PointNumber || given == cell.CommaNumber
	case column == f.binding.label:
		return f.hasNumericLabel()
	}
	return f.profileModes[column] == profileNumbers && !f.plan.auto.Has(name)
}

// profileTimes adds the cells of a datetime column to its profile. If its type is only assumed, cells such as 20240131
// count as the numbers that inference takes them for.
func (in *batchParser) profileTimes(p *coltype.Profile, column int, assumed bool) {
	c := in.column(column)
	for row, state := range in.time(column).states {
		switch {
		case state == present && (!assumed || c.Kind == table.Time || cell.HasDateShape(in.cell(column, row))):
			p.Others++
			p.Times++
		case in.bad[row]:
		case c.IsMissing(row):
			p.Missing++
		case !assumed:
			p.AddTime(in.cell(column, row), 1)
		default:
			p.Add(in.cell(column, row), 1)
		}
	}
}

// reading returns the type and notation of a column: those of the Spec, or else the inferred ones.
func (f *Fit) reading(name string) cell.Reading {
	if r, ok := f.module.reading(f, name); ok {
		return r
	}
	i, given := f.plan.index.Of(name), cmp.Or(f.plan.config.Read[name], f.settled[name])
	if r := f.declaredNumbers(i, given); r != cell.Undecided {
		return r
	}
	switch {
	case !f.profiles[i].HasClocks() && !f.profiles[i].HasPeriods(), !f.mayBeTimes(i, given):
	case f.profiles[i].HasClocks():
		return cell.TimeOfDay
	default:
		return cell.Period
	}
	if given != cell.Undecided {
		return given
	}
	if f.profileModes[i] == notProfiled {
		return cell.Undecided
	}
	auto := f.plan.auto.Of(name)
	if auto >= 0 {
		r, _ := inferType(&f.profiles[i], f.plan.spec.Kinds[name], f.categoryStatsOf(i, auto))
		return r
	}
	// The job has set the type, so only the notation is inferred. Labels may be numbers or strings.
	r := f.profiles[i].DecideWithoutLimits(cell.Undecided, coltype.CategoryStats{})
	// Early training rows may have only dates such as 1/2/11. The other rows then tell the order of day and month, as
	// they do for data.split.time.
	if r == cell.AsIgnored && f.profiles[i].DayFirst > 0 && f.held != nil {
		r = f.held.profiles[i].DateOrder()
	}
	switch {
	case r.HasFormat() && (f.profileModes[i] == profileTimes) == r.IsTime():
		return r
	case r.IsTime() && f.plan.config.Rules.Has(compat.NumericTimes) && f.plan.config.isNumeric(name):
		return r
	case r == cell.AsNumber && i == f.binding.label && f.profiles[i].Numbers > 0 && f.profiles[i].NonNumeric() > 0:
		return r
	case r == cell.AsCategory && i == f.binding.label && namesDigits(f):
		return r
	}
	return cell.Undecided
}

// mayBeTimes reports whether the job says that a column has times, or lists it as numeric, which times may be too.
func (f *Fit) mayBeTimes(column int, given cell.Reading) bool {
	if given != cell.Undecided {
		return given == cell.AsTime
	}
	return f.profileModes[column] == profileTimes || f.plan.config.isNumeric(f.plan.names[column])
}

// declaredNumbers returns the reading of a column that the job declares numeric if it has durations, a unit or limits,
// and otherwise cell.Undecided.
func (f *Fit) declaredNumbers(column int, given cell.Reading) cell.Reading {
	p := &f.profiles[column]
	switch {
	case !f.mayHaveUnit(column):
		return cell.Undecided
	case column == f.binding.label && !f.hasNumericLabel():
		return p.Measure(given) // the classes 5 and >5 must stay apart
	case p.Durations > 0 && !given.HasFormat() &&
		p.HasDurations(given == cell.AsNumber || coltype.IsDurationName(f.plan.names[column])):
		return cell.Duration
	}
	return cmp.Or(p.Measure(given), p.Limits(given))
}

// hasNumericLabel reports whether the job says that its labels are quantities.
func (f *Fit) hasNumericLabel() bool {
	return f.plan.spec.Target == ForNumbers || f.plan.spec.Target == ForCounts || f.binding.Label.Above != nil
}

// categoryStatsOf describes the values of an inferred column as categories.
func (f *Fit) categoryStatsOf(column, auto int) coltype.CategoryStats {
	n := f.auto[auto].categoryStats()
	// Bytes and Words are weighted by the row counts and the profile is not, so the two cannot be compared.
	if f.plan.spec.Counted {
		n.Bytes, n.Words = 0, 0
	}
	n.RowNumbers = f.profiles[column].Fractions+f.profiles[column].Others == 0 && f.numbersRows(column)
	n.IDName = f.plan.config.Rules.Has(compat.IDNames) && coltype.IsIDName(f.plan.names[column], f.plan.config.Rules)
	n.CodeName = f.plan.config.Rules.Has(compat.CodeNames) && coltype.IsCodeName(f.plan.names[column])
	if f.plan.spec.Decomposition.mayCountTerm(&f.auto[auto].moments) {
		n.IDName, n.CodeName = false, false
	}
	n.RatioName = f.profiles[column].Clocks > 0 && coltype.IsRatioName(f.plan.names[column])
	n.DurationName = f.profiles[column].Durations > 0 && coltype.IsDurationName(f.plan.names[column])
	return n
}

// Readings returns the type and notation of each column for which the job or the rows so far determine them.
func (f *Fit) Readings() map[string]cell.Reading {
	if f.plan.sparse || !f.plan.config.Rules.Has(compat.TypeInference) {
		return nil
	}
	f.eachAuto(func(i int) { f.auto[i].categoryStats() }) // fills their caches in parallel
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
		if r == f.binding.readings[i] || f.profileModes[i] == notProfiled {
			continue
		}
		auto := f.plan.auto.Has(name)
		if auto && r == cell.AsCategory && f.profiles[i].Numbers > 0 && f.binding.HashBits == 0 {
			a := &f.auto[f.plan.auto.Of(name)]
			if a.numbers == nil || a.numbers.full {
				return false
			}
			mixed[f.plan.auto.Of(name)] = true
		}
		if r == cell.AsCategory && i == f.binding.label {
			return false
		}
		if p := &f.profiles[i]; r.HasFormat() || r == cell.AsTime || r == cell.AsNumber && (auto && p.Others > 0 || i == f.binding.label && p.NonNumeric() > 0) {
			return false
		}
	}
	if len(mixed) > 0 {
		// Keep the types: inferring them again, with the numbers among the categories, could change them.
		f.settled = readings
	}
	f.eachAuto(func(i int) {
		if mixed[i] {
			f.auto[i].adoptNumbers()
		}
	})
	return true
}

// Decisions explains how the columns were read, in the data's order. It leaves out the obvious ones.
func (f *Fit) Decisions() (all []coltype.Decision) {
	for i, name := range f.plan.names {
		if _, isInput := f.module.reading(f, name); isInput || f.profileModes[i] == notProfiled {
			continue
		}
		r, names := f.reading(name), coltype.CategoryStats{}
		if auto := f.plan.auto.Of(name); auto >= 0 {
			names = f.categoryStatsOf(i, auto)
		} else if r == cell.Undecided && f.profileModes[i] == profileNumbers && i != f.binding.label {
			r = cell.AsNumber
		}
		if r == cell.Undecided || r == cell.AsCategory && i == f.binding.label {
			continue
		}
		profile := f.profiles[i]
		// Leave out the notes on outliers and on text. These models keep outliers, and Revised reports text columns.
		if f.plan.spec.Trees || f.events != nil {
			profile.Magnitudes, names.Words = stats.MagnitudeHistogram{}, 0
		} else if f.plan.spec.Decomposition != nil {
			profile.Magnitudes = stats.MagnitudeHistogram{}
		}
		if d := profile.Decision(name, f.plan.spec.Kinds[name], r, names); d != nil {
			d.Doubt = r == cell.AsNumber && f.profiles[i].Strays() > 0 && f.plan.auto.Has(name)
			if times, auto := &f.columns[i].times, f.plan.auto.Has(name); r.IsTime() && auto && !f.plan.spec.Trees {
				d.NoteRange(times.seconds.Min, times.seconds.Max)
			} else if r == cell.AsTime && !auto {
				d.Why = "its values are datetimes, converted to days since 1970"
			}
			if n := f.columns[i].unreadable; profile.AreMarkers(n) || n > 0 && slices.Contains(f.plan.spec.Marked, name) {
				d.Why, d.Doubt = coltype.WhyMarked(name, n, f.columns[i].markers), false
			}
			all = append(all, *d)
		}
	}
	return append(all, f.labelClasses().decisions(f.rows)...)
}

// profileNumbers adds the cells of a column to its profile. In bad rows it only counts numbers that are parsed already.
// units asks to count all numbers with a unit, even those such as 12cm that a quick test takes for names.
func (in *batchParser) profileNumbers(p *coltype.Profile, column int, units bool) {
	cells, rows := in.frequenciesOf(column)
	n := cells.number(column)
	p.AddNumbers(in.countAll(column).values, n.typed)
	good := in.count(column)
	p.Missing += good.absent
	p.Others += good.wrong
	cells.texts.Reset()
	for _, row := range n.unusual {
		if times := rows.of(int(row)); times > 0 {
			cells.profileUnusual(p, column, int(row), times)
		}
	}
	for id, times := range cells.texts.Counts {
		p.AddOther(cells.texts.Keys.Key(id), times)
	}
	for row := 0; units && good.wrong > 0 && row < len(n.states); row++ {
		if n.states[row] == wrong && !cells.bad[row] && rows.of(row) > 0 && !p.MayBeFormatted(cells.cell(column, row)) {
			p.AddMeasure(cells.cell(column, row), rows.of(row))
		}
	}
}

// profileUnusual corrects the counts of profileNumbers for a cell in numericCells.unusual. It collects texts that may be
// formatted in in.texts, so that each distinct one is examined once.
func (in *batchParser) profileUnusual(p *coltype.Profile, column, row int, times int64) {
	switch n := &in.numbers[column]; {
	case n.states[row] == present:
		if x := n.values[row]; !cell.TooLarge(x) {
			p.AddNotation(in.cell(column, row), x, times)
		}
	case in.bad[row]:
	case n.states[row] == absent:
		if i := cell.MissingSpelling(in.cell(column, row)); i >= 0 { // otherwise it is a unit without a number
			p.Missing -= times
			p.Spelled[i] += times
		}
	case in.column(column).Kind == table.Time:
		p.Times += times
	default:
		if text := in.cell(column, row); p.MayBeFormatted(text) {
			p.Others -= times
			in.texts.Add(text, times)
		}
	}
}
