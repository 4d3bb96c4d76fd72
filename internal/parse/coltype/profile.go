// Package coltype infers the type and notation of a column from its cells and its name.
//
// A [Profile] counts what the cells look like. A [Column] adds the name and the distinct values, and its method Infer
// returns the [Type]. A [Decision] explains that to the user. Package profile fills the Profiles of a table, for jobs
// and drafts alike. A Profile is not safe for concurrent use.
package coltype

import (
	"bytes"
	"math"
	"slices"

	"parley/internal/job/compat"
	"parley/internal/linalg"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
	"parley/internal/text"
)

// Profile counts what the cells of a column look like, for type inference. Profiles of different
// rows merge in any order.
type Profile struct {
	Missing int64                             // empty cells, which the caller counts
	Spelled [len(cell.MissingSpellings)]int64 // cells such as NA, by spelling

	Numbers       int64 // plain decimal numbers, which the next fields describe
	Padded        int64 // integers with a leading zero, as codes have
	Fractions     int64 // numbers that are not integers
	ThreeDecimals int64 // those with three decimals, whose point may be a thousands separator
	Grouped       int64 // numbers such as 1.042 and 5.000, whose only mark may as well separate thousands
	Unambiguous   int64 // all other numbers with a mark or an exponent
	LongIntegers  int64 // integers of 64 bits that are written in all their digits, and that a float64 may round
	Magnitudes    stats.MagnitudeHistogram
	Tails         stats.Tails
	integers      integerCounts // empty without Integers

	Others               int64                    // all remaining cells, which the next fields describe
	Large                int64                    // numbers beyond the range of float32
	Point, Comma         int64                    // formatted numbers that are valid with this decimal separator
	Ambiguous            int64                    // those whose value depends on that choice, such as 1,234
	Dotted               int64                    // ambiguous ones with a point, such as 1.234
	Units                [len(cell.Symbols)]int64 // formatted numbers by unit
	Times                int64                    // datetimes in an unambiguous notation
	DayFirst, MonthFirst int64                    // dates such as 3/4/2024 that are valid in this order
	Infinite             [2]int64                 // -inf and inf
	// Clocks counts times without a date, such as 18:34. The next fields count those with seconds, and from 24:00 on.
	Clocks, WithSeconds, Long int64
	Periods                   int64 // months, quarters and weeks, such as 2021-03
	Durations                 int64 // cells such as 59:10 and 1:23.4, of which most are Clocks too
	limits                    limitCounts
	measureLimits             int64                 // cells such as <5 mg, which count among the measures
	measures                  map[string]unitCounts // cells such as 74 bhp, by unit

	// Commas says that the file is comma-separated. Such files rarely have decimal commas, so 1,234 means 1234.
	Commas bool
	// Integers asks whether the integers are row numbers, ids or dates. See ExaminesIntegers.
	Integers bool
	Locale   Locale           // of the file
	Rules    compat.DataRules // 0 stands for the current ones
}

// has reports whether the rules of p have a behavior.
func (p *Profile) has(b compat.DataBehavior) bool { return p.Rules == 0 || p.Rules.Has(b) }

// Values returns the number of cells that are neither empty nor a spelling of a missing value.
func (p *Profile) Values() int64 { return p.Numbers + p.Others }

// SpelledMissing returns the number of cells such as NA, which are missing unless the column is categorical.
func (p *Profile) SpelledMissing() int64 {
	return linalg.Sum(p.Spelled[:])
}

// Add counts n cells with the same text.
func (p *Profile) Add(text []byte, n int64) {
	x, ok := decimal.Float64(text)
	if ok {
		p.AddNumber(text, x, n)
		return
	}
	if i := cell.MissingSpelling(text); i >= 0 {
		p.Spelled[i] += n
		return
	}
	p.AddOther(text, n)
}

// AddColumn counts the cells of a plain column of a batch, except missing ones and those of bad rows.
func (p *Profile) AddColumn(b *table.Batch, column int) {
	var text []byte
	for row := range b.Rows {
		if c := &b.Columns[column]; !c.IsMissing(row) && !b.Bad.Has(row) {
			text = c.AppendText(text[:0], row)
			p.Add(text, 1)
		}
	}
}

// AddNumber is Add for a text that has been parsed as the plain number x. Without a text, the notation is not counted.
func (p *Profile) AddNumber(text []byte, x float64, n int64) {
	if cell.TooLarge(x) {
		p.Others += n
		p.Large += n
		return
	}
	p.Numbers += n
	p.Magnitudes.Add(x, n)
	p.Tails.Add(x, n)
	p.addInteger(x, n)
	if text != nil {
		p.AddNotation(text, x, n)
	}
}

// AddNumbers counts numbers whose text is not at hand. typed says that the file stores numbers rather than text, as
// Parquet does. Their decimals are then counted as table.AppendNumber would write them.
func (p *Profile) AddNumbers(values []stats.ValueCount, typed bool) {
	for _, v := range values {
		if p.Tails.Between(v.Value) {
			p.Numbers += v.Rows
			p.Magnitudes.Add(v.Value, v.Rows)
			p.addInteger(v.Value, v.Rows)
		} else {
			p.AddNumber(nil, v.Value, v.Rows)
		}
		if typed && v.Value != math.Trunc(v.Value) {
			p.addFraction(v.Value, v.Rows)
		}
	}
}

// AddDense is AddNumbers for a dense column.
func (p *Profile) AddDense(d *stats.Dense, typed bool) {
	p.Numbers += int64(len(d.Values))
	p.Magnitudes.AddDense(d)
	p.Tails.AddDense(d)
	var long int64 // the numbers with more than three decimals
	for rest := d.Values; len(rest) > 0; {
		n := linalg.LeadingWithMoreDecimals(rest, 1e3)
		long += int64(n)
		// One short number suggests more, for which the search would not pay.
		end := min(n+32, len(rest))
		for _, x := range rest[n:end] {
			if x == math.Trunc(x) {
				p.addInteger(x, 1)
			} else if typed {
				p.addFraction(x, 1)
			}
		}
		rest = rest[end:]
	}
	if typed {
		p.Fractions += long
		p.Unambiguous += long
	}
}

// addInteger counts n cells with the number x, if that is an integer and those are examined.
func (p *Profile) addInteger(x float64, n int64) {
	if p.Integers && x == math.Trunc(x) {
		p.integers.add(x, n)
	}
}

// AddNotation counts how n cells write the number x.
func (p *Profile) AddNotation(text []byte, x float64, n int64) {
	fraction := x != math.Trunc(x)
	if fraction {
		p.Fractions += n
		if hasThreeDecimals(text) {
			p.ThreeDecimals += n
		}
	} else if cell.IsPadded(text) {
		p.Padded += n
	}
	if isLong(x) && !bytes.ContainsAny(text, ".eE") {
		p.LongIntegers += n
		if p.Integers {
			p.integers.addDigits(text, x, n)
		}
	}
	switch {
	case mayBeGrouped(text):
		p.Grouped += n
	case fraction || math.Abs(x) < 1e15 && bytes.ContainsAny(text, ".,eE"):
		p.Unambiguous += n
	}
}

func hasThreeDecimals(text []byte) bool { return len(text) >= 5 && text[len(text)-4] == '.' }

// addFraction is AddNotation for a non-integer x that has no text, and is counted as table.AppendNumber would write it.
// From one million on, that text has an exponent.
func (p *Profile) addFraction(x float64, n int64) {
	p.Fractions += n
	thousandths, size := math.RoundToEven(x*1e3), math.Abs(x)
	three := size < 1e6 && thousandths/1e3 == x && int64(thousandths)%10 != 0
	if three {
		p.ThreeDecimals += n
	}
	if three && 1 < size && size < 1000 {
		p.Grouped += n
	} else {
		p.Unambiguous += n
	}
}

// AddOther is Add for a text that is neither a plain number nor a spelling of a missing value.
func (p *Profile) AddOther(text []byte, n int64) {
	p.Others += n
	if p.addLimit(text, n) {
		return
	}
	if !p.MayBeFormatted(text) || isAddress(text) { // 192.168.100.200 has no thousands separators
		p.AddMeasure(text, n)
		return
	}
	if sign := cell.Infinity(text); sign != 0 && p.has(compat.Infinities) {
		p.Infinite[max(0, sign)] += n
		return
	}
	x, s, point := cell.ParseAmount(text, false, !p.has(compat.MoreNotations))
	y, t, comma := cell.ParseAmount(text, true, !p.has(compat.MoreNotations))
	if point {
		p.Point += n
	}
	if comma {
		p.Comma += n
		s = t
	}
	if point && comma && x != y {
		p.Ambiguous += n
		if bytes.IndexByte(text, '.') >= 0 {
			p.Dotted += n
		}
	}
	if point || comma {
		p.Units[s] += n
		return
	}
	p.AddMeasure(text, n)
	p.addTime(text, n)
}

// AddTime is Add for a cell of a column that is known to have times, so that 202103 is a month.
func (p *Profile) AddTime(text []byte, n int64) {
	if _, ok := cell.ParsePeriod(text); ok && p.has(compat.Periods) {
		p.Others += n
		p.Periods += n
		return
	}
	p.Add(text, n)
}

// addTime is AddOther for a text that is no number in any notation.
func (p *Profile) addTime(text []byte, n int64) {
	if _, ok := cell.ParseDuration(text); ok && p.has(compat.Durations) {
		p.Durations += n
	}
	if seconds, ok := cell.TimeOfDay.Time(text); ok && p.has(compat.TimesOfDay) {
		p.Clocks += n
		p.WithSeconds += n * int64(bytes.Count(text, []byte(":"))-1)
		if seconds >= cell.SecondsPerDay {
			p.Long += n
		}
		return
	}
	if _, ok := cell.ParsePeriod(text); ok && p.has(compat.Periods) {
		p.Periods += n
		return
	}
	dayFirst, monthFirst := cell.DateOrders(text)
	if dayFirst {
		p.DayFirst += n
	}
	if monthFirst {
		p.MonthFirst += n
	}
	if dayFirst || monthFirst || !p.has(compat.BasicISOTimes) && cell.IsBasicISO(text) {
		return
	}
	if _, ok := cell.ParseTime(text, cell.AsTime); ok {
		p.Times += n
	}
}

// MayBeFormatted reports whether a cell may be a time, an infinity, or a number with separators or a unit.
func (p *Profile) MayBeFormatted(text []byte) bool {
	if len(text) > 0 && !slices.ContainsFunc(text, func(c byte) bool { return (c|0x20)-'a' > 'z'-'a' }) { // a word
		return text[0]|0x20 == 'i' && cell.Infinity(text) != 0
	}
	return cell.MayBeNumberOrTime(text) || p.has(compat.MoreNotations) && cell.MayBeAmount(text) ||
		cell.Infinity(text) != 0 || cell.MayBePeriod(text) && p.has(compat.Periods)
}

// isAddress reports whether a text looks like an IPv4 address.
func isAddress(text []byte) bool {
	points, n := 0, 0
	for _, c := range text {
		switch {
		case c == '.':
			points++
			n = 0
		case c-'0' <= 9:
			n = 10*n + int(c-'0')
		default:
			return false
		}
		if n > 255 {
			return false
		}
	}
	return points == 3
}

// Merge adds the counts of m.
func (p *Profile) Merge(m *Profile) {
	to, from := p.counts(), m.counts()
	for i := range to {
		*to[i] += *from[i]
	}
	p.Magnitudes.Merge(&m.Magnitudes)
	p.Tails.Merge(&m.Tails)
	p.integers.merge(&m.integers)
	for unit, c := range m.measures {
		p.addUnit(unit, c)
	}
}

// counts returns all counters, in the order in which they are encoded.
func (p *Profile) counts() []*int64 {
	all := make([]*int64, 0, 32+len(p.Spelled)+len(p.Units))
	all = append(all, &p.Missing, &p.Numbers, &p.Padded, &p.Fractions, &p.ThreeDecimals, &p.Others, &p.Large, &p.Point,
		&p.Comma, &p.Ambiguous, &p.Dotted, &p.Times, &p.DayFirst, &p.MonthFirst)
	for i := range p.Spelled {
		all = append(all, &p.Spelled[i])
	}
	for i := range p.Units {
		all = append(all, &p.Units[i])
	}
	if p.has(compat.SharedNotation) { // the statistics of older jobs keep their encoding
		all = append(all, &p.Grouped, &p.Unambiguous, &p.Infinite[0], &p.Infinite[1], &p.Clocks, &p.WithSeconds, &p.Long)
	}
	if p.has(compat.Periods) {
		all = append(all, &p.Periods, &p.Durations, &p.limits.point, &p.limits.comma, &p.limits.percent,
			&p.measureLimits, &p.LongIntegers)
	}
	return all
}

// Code encodes or decodes the counts, without the settings.
func (p *Profile) Code(c *stats.Codec) {
	c.Counts(p.counts()...)
	p.Magnitudes.Code(c)
	p.Tails.Code(c)
	if p.Integers {
		p.integers.code(c)
	}
	if p.has(compat.Measures) {
		p.codeMeasures(c)
	}
}

// NonNumeric returns the number of non-empty cells that are not plain numbers.
func (p *Profile) NonNumeric() int64 { return p.Others + p.SpelledMissing() }

// CategoryStats describes the values of a column as categories.
type CategoryStats struct {
	Recurring    int64 // distinct non-numeric values that occur more than once
	Distinct     int64 // 0: not known
	Words        int64 // of all cells
	Bytes        int64
	Markers      int64 // distinct values that may be markers, or MostMarkers + 1 if there are more
	MarkerRows   int64 // their rows, or 0 in that case
	RowNumbers   bool  // the column numbers the rows, from 0 or 1
	IDName       bool  // see IsIDName; the values of Profile.hasLongIDs say the same
	CodeName     bool  // see IsCodeName
	RatioName    bool  // see IsRatioName
	DurationName bool  // see IsDurationName
}

// Add counts a distinct value that occurs in a number of rows. The text may be truncated; size is its full length.
func (n *CategoryStats) Add(text []byte, size, rows int64) {
	n.Distinct++
	n.Bytes += size * rows
	n.Words += Words(text) * rows
	if rows > 1 && isName(text) {
		n.Recurring++
	}
	n.AddMarker(text, rows)
}

// isName reports whether a cell is neither a number nor known to mark a missing value.
func isName(text []byte) bool {
	if x, ok := decimal.Float64(text); ok {
		return cell.TooLarge(x)
	}
	return cell.MissingSpelling(text) < 0
}

// Merge adds the counts of other values.
func (n *CategoryStats) Merge(other CategoryStats) {
	n.Distinct += other.Distinct
	n.Recurring += other.Recurring
	n.Bytes += other.Bytes
	n.Words += other.Words
	n.addMarkers(other.Markers, other.MarkerRows)
}

// Words counts the whitespace-separated words of a text. In scripts without spaces, two characters count as one.
func Words(raw []byte) (n int64) {
	blank := true
	for _, b := range raw {
		if now := b == ' ' || b == '\t' || b == '\n'; now != blank {
			blank = now
			if !now {
				n++
			}
		}
	}
	return n + (text.Unspaced(raw)-1)/2
}
