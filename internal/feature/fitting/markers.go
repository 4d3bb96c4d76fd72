package fitting

import (
	"bytes"
	"slices"
	"unicode/utf8"

	"parley/internal/feature"
	"parley/internal/job/compat"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

// The first pass of a Fit finds the inferred columns that have markers such as #DIV/0! among their numbers or times.
// The second pass gets them in Spec.Marked, and takes their unreadable cells for missing values. Two markers may mean
// opposite things, as "too low" and "too high" do, so each frequent one also gets a feature that flags its rows.

// markedColumns returns the inferred columns whose type rests on their markers, and those with many markers. Other
// unreadable cells do not count, since the first pass cannot read a notation that it has yet to find.
func (f *Fit) markedColumns() (names []string) {
	for i, name := range f.plan.names {
		marked := slices.Contains(f.plan.spec.Marked, name) ||
			f.columns.Columns[i].AreMarkers(f.columns.stats[i].markers.rows())
		auto := f.plan.auto.Of(name)
		switch {
		case auto < 0 || f.plan.config.Read[name] != cell.Undecided || f.columns.Columns[i].Others == 0:
		case f.plan.isOpen(name):
			marked = f.open().byName[name].Marked
		default:
			_, marked = f.frozenType(i, auto)
		}
		if marked {
			names = append(names, name)
		}
	}
	return names
}

// NextPass returns Spec.Marked and Spec.CaseVariants for a pass that follows f.
func (f *Fit) NextPass() (marked, caseVariants []string) {
	if !f.plan.config.Rules.Has(compat.Markers) {
		return nil, nil
	}
	marked = f.markedColumns()
	if f.held != nil {
		marked = slices.Compact(slices.Sorted(slices.Values(append(marked, f.AllRows().markedColumns()...))))
	}
	return marked, f.AllRows().labels.caseVariants()
}

// markerCounts counts the cells of each marker. It keeps the first ones in alphabetical order, so that their counts are
// exact in whatever order the rows arrive.
type markerCounts map[string]int64

func (m *markerCounts) add(text []byte) {
	const longest = 64 // a feature is named after it
	if text = bytes.Trim(text, " "); len(text) <= longest && utf8.Valid(text) && coltype.IsMarker(text) {
		m.count(string(text), 1)
	}
}

func (m *markerCounts) count(marker string, n int64) {
	const most = 4 * coltype.MostMarkers // with room for misspelled ones
	*m = with(*m, marker, (*m)[marker]+n)
	if len(*m) > most {
		delete(*m, sortedKeys(*m)[most])
	}
}

// rows returns the number of cells with the counted markers.
func (m *markerCounts) rows() (sum int64) {
	for _, n := range *m {
		sum += n
	}
	return sum
}

func (m *markerCounts) merge(other markerCounts) {
	for marker, n := range other {
		m.count(marker, n)
	}
}

func (m *markerCounts) code(c *stats.Codec) {
	if c.Decoding() {
		*m = markerCounts{}
	}
	stats.CodeMap(c, *m, c.Text, c.Positive)
}

// flagMarkers adds a feature for each frequent marker of a numeric feature. A warm start keeps the features that it
// has, and a stream has not seen all its rows.
func (t *transformBuilder) flagMarkers() {
	const leastRows = 10 // fewer say little about the label
	if s := &t.plan.spec; !t.Config.Rules.Has(compat.Markers) || s.Stream || s.Decomposition != nil || s.Earlier != "" {
		return
	}
	for i, spec := range slices.Clone(t.Config.Features) {
		if spec.Kind == feature.CategoryKind || spec.IsFlag() || spec.Trend {
			continue
		}
		column := t.plan.index.Of(spec.Column)
		c := &t.fit.columns.stats[column]
		isRare := func(marker string) bool { return c.markers[marker] < leastRows }
		markers := slices.DeleteFunc(sortedKeys(c.markers), isRare)
		if len(markers) == 0 || t.fit.reading(spec.Column).IsTime() {
			continue
		}
		others := t.fit.missing(column) + c.unreadable
		for _, marker := range markers {
			others -= c.markers[marker]
		}
		switch {
		case len(markers) == 1 && others < leastRows: // the missing indicator stands for it
			continue
		case others == 0 && !t.plan.spec.Trees: // it would be the sum of the flags
			t.States[i].Indicator = false
		}
		for _, marker := range markers {
			t.addMarkerFlag(spec.Column, marker)
		}
	}
}

// addMarkerFlag adds the feature that flags a marker, unless another feature of its column has added it.
func (t *transformBuilder) addMarkerFlag(column, marker string) {
	flagsIt := func(f feature.Feature) bool { return f.Column == column && f.Marker == marker }
	if slices.ContainsFunc(t.Config.Features, flagsIt) {
		return
	}
	b := feature.State{Deviation: 1, Range: []float64{0, 1}}
	if t.plan.spec.Trees {
		addTreeIndicator(&b, t.Config.Rules)
	}
	t.add(feature.Feature{Kind: feature.NumericKind, Column: column, Scale: 1, Marker: marker}, b)
}

// tolerated returns the columns in which a Fit takes an unreadable cell for a missing value. A warm start must accept
// the markers that its model accepts.
func (p *Plan) tolerated() []string {
	switch e := p.Earlier(); {
	case p.spec.Tolerant:
		return p.names
	case e != nil && e.Transform != nil && p.config.Rules.Has(compat.Markers):
		return slices.Concat(p.spec.Marked, e.Transform.Definition().Config.Unreadable)
	}
	return p.spec.Marked
}

// Unreadable returns the unreadable cells of all rows, including held-out ones.
func (f *Fit) Unreadable() feature.UnreadableCells {
	u := feature.UnreadableCells{}
	for i, name := range f.plan.names {
		if n := f.AllRows().columns.stats[i].unreadable; n > 0 {
			u[name] = n
		}
	}
	return u
}
