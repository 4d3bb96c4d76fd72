package coltype

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"unicode"

	"parley/internal/job/compat"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
)

// A marker is a text such as unknown or #DIV/0! that stands where a measurement is missing. Markers are told from the
// values of a categorical column by their shape and their number, and not by a list: a column has few different ones,
// beside many different numbers or times.

// MostMarkers is how many different markers a column may have. Excel alone has seven kinds of errors.
const MostMarkers = 8

// MissingCategory is the name under which the missing cells of a column are counted among its categories.
const MissingCategory = "(missing)"

// IsMarker reports whether a cell may be a marker: it is neither a number, a time or a missing value in any notation,
// nor a code such as V57 or 4+. With digits, it therefore needs a word before them, as #DIV/0! and Err:502 have.
func IsMarker(text []byte) bool {
	const leastLetters = 3
	if string(text) == MissingCategory {
		return false
	}
	digit := bytes.IndexFunc(text, unicode.IsDigit)
	if digit < 0 {
		return !cell.SpellsMissing(text) && cell.Infinity(text) == 0
	}
	letters := 0
	for _, r := range string(text[:digit]) {
		if unicode.IsLetter(r) {
			letters++
		}
	}
	if letters < leastLetters || text[digit-1] == ' ' { // a currency or a month may stand before a space
		return false
	}
	_, _, isAmount := cell.ParseAmount(text, false, false)
	return !isAmount
}

// AddMarker counts a distinct value that occurs in a number of rows, if it may be a marker.
func (n *CategoryStats) AddMarker(text []byte, rows int64) {
	if n.Markers <= MostMarkers && IsMarker(text) { // most categorical columns are spared the test
		n.addMarkers(1, rows)
	}
}

// addMarkers gives the same counts in any order, also if they are too many.
func (n *CategoryStats) addMarkers(markers, rows int64) {
	n.Markers = min(n.Markers+markers, MostMarkers+1)
	n.MarkerRows += rows
	if n.Markers > MostMarkers {
		n.MarkerRows = 0
	}
}

// WithMarkers revises the reading that was decided for a column. A categorical one gets the reading of BesideMarkers,
// and marked says that its markers are then missing values. Integers that may be codes stay categorical, unless they are
// known to be quantities.
func (p *Profile) WithMarkers(decided, kind cell.Reading, names CategoryStats, quantities bool) (r cell.Reading, marked bool) {
	if decided != cell.AsCategory {
		return decided, false
	}
	r, mayBeCodes := p.BesideMarkers(kind, names)
	if r == cell.Undecided || mayBeCodes && !quantities {
		return decided, false
	}
	return r, true
}

// BesideMarkers returns the reading of a column that Decide finds categorical, if its other cells than a few markers
// are many different numbers or times. Otherwise it returns cell.Undecided. mayBeCodes says that the numbers are
// integers which recur as codes do, so that only the label can tell.
func (p *Profile) BesideMarkers(kind cell.Reading, names CategoryStats) (r cell.Reading, mayBeCodes bool) {
	if !p.has(compat.Markers) || names.Markers == 0 || names.Markers > MostMarkers || kind == cell.OfLevels {
		return cell.Undecided, false
	}
	// The rows of the markers may be weighted by counts, so they are limited to the cells that have no other meaning.
	rest := *p
	rest.Others -= min(names.MarkerRows, p.Strays()-max(p.Point, p.Comma)-p.Times-max(p.DayFirst, p.MonthFirst))
	formatted := names.Distinct-names.Markers >= MinValues && rest.Others > rest.Numbers
	names.Recurring -= min(names.Recurring, names.Markers)
	// The markers explain why a typed file has strings, so these are read as in csv.
	switch r = rest.Decide(cell.Undecided, names); {
	case r.IsTime() && formatted, r.IsFormattedNumber() && formatted:
		return r, false
	case !r.IsNumber() || !p.hasManyNumbers() || names.IDName || names.CodeName,
		r == cell.AsNumber && !nearly(p.Numbers, rest.finite().Values()): // the notation of the others is inconsistent
		return cell.Undecided, false
	}
	return r, r == cell.AsNumber && p.Fractions == 0 && recurLikeCodes(p.Tails[0]) && recurLikeCodes(p.Tails[1])
}

// hasManyNumbers reports whether the plain numbers are so many different ones that the two tails do not overlap.
func (p *Profile) hasManyNumbers() bool {
	const last = stats.TailSize - 1
	return len(p.Tails[0]) > last && p.Tails[0][last].Value < -p.Tails[1][last].Value
}

// recurLikeCodes reports whether the integers at one end of a column are frequent enough to be learned one by one. The
// extreme values of a measurement are rare. If they are evenly spaced, as ages are, they must be more frequent.
func recurLikeCodes(tail []stats.ValueCount) bool {
	const leastRows, leastEvenRows = 3, 20
	rows, even := make([]int64, len(tail)), true
	for i, v := range tail {
		rows[i] = v.Rows
		even = even && (i < 2 || v.Value-tail[i-1].Value == tail[1].Value-tail[0].Value)
	}
	slices.Sort(rows)
	median := rows[len(rows)/2]
	return median >= leastEvenRows || median >= leastRows && !even
}

// AreMarkers reports whether the unreadable cells of a column are too many to be strays.
func (p *Profile) AreMarkers(unreadable int64) bool {
	return unreadable > 0 && !nearly(p.Values()-unreadable, p.Values())
}

// WhyMarked is the reason of the decision about a column in which so many cells count as missing values. markers has
// the number of cells of each marker that is known.
func WhyMarked(column string, cells int64, markers map[string]int64) string {
	example := ""
	if len(markers) > 0 {
		byCells := func(a, b string) int { return cmp.Compare(markers[a], markers[b]) }
		example = fmt.Sprintf(", most often %.64q", slices.MaxFunc(slices.Sorted(maps.Keys(markers)), byCells))
	}
	return fmt.Sprintf("%d of its cells are markers among measurements%s, and count as missing: if it is categorical, "+
		"set data.read={%s: %s}", cells, example, column, cell.AsCategory)
}

// MayHideMeasurements reports whether a good part of a categorical column is many different numbers with fractions.
func (p *Profile) MayHideMeasurements() bool {
	return p.hasManyNumbers() && 2*p.Fractions > p.Numbers && p.Numbers*strayShare > p.Values()
}
