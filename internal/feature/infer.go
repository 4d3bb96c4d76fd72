package feature

import "parley/internal/compat"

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
	mark := func(l profileMode, columns ...int) {
		for _, i := range columns {
			if i >= 0 {
				out[i] = l
			}
		}
	}
	for i := range b.Features {
		if b.Features[i].Trend {
			mark(profileTimes, b.features[i])
		}
		for j, clock := range b.clocks[i] {
			if clock != 0 {
				mark(profileTimes, b.parts[i][j])
			}
		}
	}
	mark(profileNumbers, b.weight, b.exposure, b.offset)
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
		l := &f.profiles[i]
		switch {
		case what == notProfiled:
		case what == profileTimes || f.binding.readings[i].IsTime():
			in.profileTimes(l, i)
		default:
			in.profileNumbers(l, i)
		}
	}
}

// profileTimes adds the cells of a datetime column to its profile.
func (in *batchParser) profileTimes(l *ColumnProfile, column int) {
	c := in.column(column)
	for row, state := range in.time(column).states {
		switch {
		case state == present:
			l.Others, l.Times = l.Others+1, l.Times+1
		case in.bad[row]:
		case c.IsMissing(row):
			l.Missing++
		default:
			l.Add(in.cell(column, row), 1)
		}
	}
}

// reading returns the type and notation of a column: those of the Spec, or else the inferred ones.
func (f *Fit) reading(name string) Reading {
	if r := f.plan.recipe.Read[name]; r != Undecided {
		return r
	}
	i := f.plan.index.Of(name)
	if f.profileModes[i] == notProfiled {
		return Undecided
	}
	auto := f.plan.auto.Of(name)
	f.profiles[i].Commas = f.plan.spec.Commas
	if auto >= 0 {
		return f.profiles[i].Decide(f.plan.spec.Kinds[name], f.namesOf(i, auto))
	}
	// The job has set the type, so only the notation is inferred. Labels may be numbers or strings.
	r := f.profiles[i].Decide(Undecided, CategoryStats{})
	switch {
	case r.hasFormat() && (f.profileModes[i] == profileTimes) == r.IsTime():
		return r
	case r.IsTime() && f.plan.recipe.Rules.Has(compat.NumericTimes) && f.plan.recipe.isNumeric(name):
		return r
	case r == AsNumber && i == f.binding.label && f.profiles[i].Numbers > 0 && f.profiles[i].nonNumeric() > 0:
		return r
	}
	return Undecided
}

// namesOf describes the values of an inferred column as categories.
func (f *Fit) namesOf(column, auto int) CategoryStats {
	n := f.auto[auto].asNames()
	if f.plan.spec.Counted { // these are sums over the single rows, which the profile does not count
		n.Bytes, n.Words = 0, 0
	}
	n.Counts = f.profiles[column].Parts+f.profiles[column].Others == 0 && f.columns[column].counts()
	n.Key = f.plan.recipe.Rules.Has(compat.IDNames) && IsIDName(f.plan.names[column], f.plan.recipe.Rules)
	n.Code = f.plan.recipe.Rules.Has(compat.CodeNames) && IsCodeName(f.plan.names[column])
	return n
}

// nonNumeric returns the number of non-empty cells that are not plain numbers.
func (l *ColumnProfile) nonNumeric() int64 { return l.Others + l.Lost() }

// Readings returns the type and notation of each column for which the job or the rows so far determine them.
func (f *Fit) Readings() map[string]Reading {
	if f.plan.sparse || !f.plan.recipe.Rules.Has(compat.TypeInference) {
		return nil
	}
	out := map[string]Reading{}
	for _, name := range f.plan.names {
		if r := f.reading(name); r != Undecided {
			out[name] = r
		}
	}
	return out
}

// Fits reports whether the statistics are valid under the given readings. If not, they include rows that are bad under
// these, or lack counts, and the rows need a second pass with the readings in Spec.Read.
func (f *Fit) Fits(readings map[string]Reading) bool {
	for i, name := range f.plan.names {
		r := readings[name]
		if r == f.binding.readings[i] || f.profileModes[i] == notProfiled {
			continue
		}
		auto := f.plan.auto.Has(name)
		if auto && r == AsCategory && f.profiles[i].Numbers > 0 && f.binding.HashBits == 0 {
			return false // its numbers were not counted as categories
		}
		if l := &f.profiles[i]; r.hasFormat() || r == AsTime || r == AsNumber && (auto && l.Others > 0 || i == f.binding.label && l.nonNumeric() > 0) {
			return false
		}
	}
	return true
}

// Decisions explains how the columns were read, in the data's order. It leaves out the obvious ones.
func (f *Fit) Decisions() (all []Decision) {
	for i, name := range f.plan.names {
		if f.profileModes[i] == notProfiled {
			continue
		}
		r, names := f.reading(name), CategoryStats{}
		if auto := f.plan.auto.Of(name); auto >= 0 {
			names = f.namesOf(i, auto)
		} else if r == Undecided && f.profileModes[i] == profileNumbers && i != f.binding.label {
			r = AsNumber
		}
		if r == Undecided {
			continue
		}
		if d := f.profiles[i].Decision(name, f.plan.spec.Kinds[name], r, names); d != nil {
			d.Doubt = r == AsNumber && f.profiles[i].Others > 0 && f.plan.auto.Has(name)
			if times := &f.columns[i].times; r.IsTime() && f.plan.auto.Has(name) {
				d.NoteRange(times.seconds.Min, times.seconds.Max)
			} else if r == AsTime {
				d.Why = "its values are datetimes, converted to days since 1970"
			}
			all = append(all, *d)
		}
	}
	return all
}
