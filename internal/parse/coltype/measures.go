package coltype

import (
	"bytes"
	"maps"
	"regexp"
	"slices"

	"parley/internal/job/compat"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
)

// mostUnits bounds the units that a profile counts. It keeps the first ones in alphabetical order, so that their counts
// are exact in whatever order the rows arrive.
const mostUnits = 16

// unitCounts counts the measures of one unit, such as 74 bhp.
type unitCounts struct {
	point, comma int64 // those whose number is valid with this decimal separator
	// These count the numbers that are valid with both, and have different values: 1.234, and 1,234.
	ambiguousPoint, ambiguousComma int64
}

// AddMeasure counts n cells with the same text by their unit, and reports whether they are measures. It changes no other
// count.
func (p *Profile) AddMeasure(text []byte, n int64) bool {
	text, isLimit := cell.CutLimitSign(text)
	number, unit := cell.SplitMeasure(text)
	if number == nil || !p.has(compat.Measures) || isLimit && !p.has(compat.Limits) {
		return false
	}
	x, s, point := cell.ParseAmount(number, false, false)
	y, t, comma := cell.ParseAmount(number, true, false)
	var c unitCounts
	if point = point && s == cell.NoUnit; point {
		c.point = n
	}
	if comma = comma && t == cell.NoUnit; comma {
		c.comma = n
	}
	if point && comma && x != y && bytes.IndexByte(number, '.') >= 0 {
		c.ambiguousPoint = n
	} else if point && comma && x != y {
		c.ambiguousComma = n
	}
	if point || comma {
		p.addUnit(string(unit), c)
	}
	if isLimit && (point || comma) {
		p.measureLimits += n
	}
	return point || comma
}

func (p *Profile) addUnit(unit string, c unitCounts) {
	if p.measures == nil {
		p.measures = map[string]unitCounts{}
	}
	was := p.measures[unit]
	p.measures[unit] = unitCounts{was.point + c.point, was.comma + c.comma,
		was.ambiguousPoint + c.ambiguousPoint, was.ambiguousComma + c.ambiguousComma}
	if len(p.measures) > mostUnits {
		last := unit
		for other := range p.measures {
			last = max(last, other)
		}
		delete(p.measures, last)
	}
}

func (p *Profile) codeMeasures(c *stats.Codec) {
	if c.Decoding() {
		p.measures = map[string]unitCounts{}
	}
	stats.CodeMap(c, p.measures, c.Text, func(u unitCounts) unitCounts {
		c.Counts(&u.point, &u.comma, &u.ambiguousPoint, &u.ambiguousComma)
		return u
	})
}

// Measure returns the reading of a numeric column with a unit, or cell.Undecided if it has none. It has one if nearly
// all values are bare numbers or have that unit, and more than a few strays have it. given is the reading that the job
// sets, which may fix the decimal separator.
func (p *Profile) Measure(given cell.Reading) cell.Reading {
	values, bare := p.Values(), p.bareNumbers()
	if len(p.measures) == 0 || nearly(bare, values) {
		return cell.Undecided
	}
	for _, unit := range slices.Sorted(maps.Keys(p.measures)) {
		c, notation := p.measures[unit], given
		if given == cell.Undecided || given == cell.AsNumber {
			notation = p.notationOf(c)
		}
		if notation == cell.PointNumber && nearly(bare+c.point, values) || notation == cell.CommaNumber && nearly(bare+c.comma, values) {
			if p.measureLimits > 0 {
				return notation.WithUnit(unit).WithLimits()
			}
			return notation.WithUnit(unit)
		}
	}
	return cell.Undecided
}

// notationOf returns the decimal separator of the measures of a unit. It returns cell.Undecided if neither the column
// nor its file shows whether 1.248 km or 1,248 km is more than a thousand.
func (p *Profile) notationOf(c unitCounts) cell.Reading {
	switch lead := c.comma + p.Comma - c.point - p.Point - p.Unambiguous; {
	case lead > 0, lead == 0 && p.Locale == DecimalComma:
		return cell.CommaNumber
	case lead < 0, p.Locale == DecimalPoint, c.ambiguousPoint == 0 && (c.ambiguousComma == 0 || p.Commas):
		return cell.PointNumber
	}
	return cell.Undecided
}

// notUnit matches what follows a number more often in a code, an ordinal, a time or an address than in a measure: a
// single letter other than the most common units, as in 221B and 1990s, and a capitalized word, as in 5 Broadway.
var notUnit = regexp.MustCompile(`^([A-Za-fh-kn-z]|(?i:st|nd|rd|th|[ap]\.?m\.?)|\p{Lu}\p{Ll}{3,}\.?)$`)

// LikelyMeasure is Measure for a column that the job does not declare numeric, and that Decide finds categorical. It
// asks for more: a single unit, which is not typical of codes, and many distinct values. A few values, such as 36 months
// and 60 months, predict at least as well as categories. All other cells must be numbers or markers, so that no row is
// lost.
func (p *Profile) LikelyMeasure(names CategoryStats) cell.Reading {
	few := 0 < names.Distinct && names.Distinct < MinValues // it is unknown where categories are hashed
	if len(p.measures) != 1 || few || names.IDName || names.CodeName || p.Padded > 0 || p.Numbers > p.Others {
		return cell.Undecided
	}
	r := p.Measure(cell.Undecided)
	if _, unit := r.CutUnit(); unit == "" || notUnit.MatchString(unit) || p.strayMeasures(unit) > names.MarkerRows {
		return cell.Undecided
	}
	return r
}

// strayMeasures returns the number of values that are neither bare numbers nor measures in a unit.
func (p *Profile) strayMeasures(unit string) int64 {
	c := p.measures[unit]
	return p.Values() - p.bareNumbers() - max(c.point, c.comma)
}

// bareNumbers returns the number of plain and formatted numbers without a unit.
func (p *Profile) bareNumbers() int64 {
	return p.Numbers + min(max(p.Point, p.Comma), p.Units[cell.NoUnit])
}
