package feature

import (
	"bytes"
	"math"

	"parley/internal/decimal"
	"parley/internal/table"
)

// ColumnProfile counts what the cells of a column look like, for type inference. Profiles of different
// rows merge in any order, and Decide returns the column's type. Training and parley data profile both
// use it, so that they infer the same types.
type ColumnProfile struct {
	Missing int64                    // empty cells, which the caller counts
	Spelled [len(usualMissing)]int64 // cells such as NA, by spelling

	Numbers int64 // plain decimal numbers, which the next fields describe
	Padded  int64 // integers with a leading zero, as codes have
	Parts   int64 // numbers that are not integers
	Thirds  int64 // those with three decimals, whose point may be a thousands separator
	Sizes   MagnitudeHistogram
	tails   tailCounts

	Others               int64             // all remaining cells, which the next fields describe
	Large                int64             // numbers beyond the range of float32
	Point, Comma         int64             // formatted numbers that are valid with this decimal separator
	Either               int64             // those whose value depends on that choice, such as 1,234
	Dotted               int64             // ambiguous ones with a point, such as 1.234
	Signs                [len(signs)]int64 // formatted numbers by unit
	Times                int64             // datetimes in an unambiguous notation
	DayFirst, MonthFirst int64             // dates such as 3/4/2024 that are valid in this order

	// Commas says that the file is comma-separated. Such files rarely have decimal commas, so 1,234 means 1234.
	Commas       bool
	legacy       bool // the rules lack compat.MoreNotations
	extendedOnly bool // the rules lack compat.BasicISOTimes
}

// Values returns the number of cells that are neither empty nor a spelling of a missing value.
func (l *ColumnProfile) Values() int64 { return l.Numbers + l.Others }

// Lost returns the number of cells such as NA, which are missing unless the column is categorical.
func (l *ColumnProfile) Lost() (n int64) {
	for _, rows := range l.Spelled {
		n += rows
	}
	return n
}

// Add counts n cells with the same text.
func (l *ColumnProfile) Add(cell []byte, n int64) {
	x, ok := decimal.Float64(cell)
	if ok {
		l.AddNumber(cell, x, n)
		return
	}
	if i := spelledMissing(cell); i >= 0 {
		l.Spelled[i] += n
		return
	}
	l.addOther(cell, n)
}

// AddNumber is Add for a text that has been parsed as the plain number x. Without a text, the notation is not counted.
func (l *ColumnProfile) AddNumber(cell []byte, x float64, n int64) {
	if tooLarge(x) {
		l.Others, l.Large = l.Others+n, l.Large+n
		return
	}
	l.Numbers += n
	l.Sizes.Add(x, n)
	l.tails.add(x, n)
	if cell != nil {
		l.addNotation(cell, x, n)
	}
}

// addNotation counts how n cells write the number x.
func (l *ColumnProfile) addNotation(cell []byte, x float64, n int64) {
	if isPadded(cell) {
		l.Padded += n
	}
	if x != math.Trunc(x) {
		l.Parts += n
		if isThird(cell) {
			l.Thirds += n
		}
	}
}

func isThird(cell []byte) bool { return len(cell) >= 5 && cell[len(cell)-4] == '.' }

// addFraction is addNotation for the text that table.AppendNumber gives x, which is not whole. From a
// million on that has an exponent.
func (l *ColumnProfile) addFraction(x float64, n int64) {
	l.Parts += n
	if thousandths := math.RoundToEven(x * 1e3); math.Abs(x) < 1e6 && thousandths/1e3 == x && int64(thousandths)%10 != 0 {
		l.Thirds += n
	}
}

// isPadded reports whether a text is an integer with a leading zero.
func isPadded(cell []byte) bool {
	return len(cell) > 1 && cell[0] == '0' && leadingDigits(cell) == len(cell)
}

// addOther is Add for a text that is neither a plain number nor a spelling of a missing value.
func (l *ColumnProfile) addOther(cell []byte, n int64) {
	l.Others += n
	if !l.mayBeFormatted(cell) || isAddress(cell) { // 192.168.100.200 has no thousands separators
		return
	}
	x, s, point := amount(cell, false, l.legacy)
	y, t, comma := amount(cell, true, l.legacy)
	if point {
		l.Point += n
	}
	if comma {
		l.Comma, s = l.Comma+n, t
	}
	if point && comma && x != y {
		l.Either += n
		if bytes.IndexByte(cell, '.') >= 0 {
			l.Dotted += n
		}
	}
	if point || comma {
		l.Signs[s] += n
		return
	}
	dayFirst, monthFirst := dateFits(cell)
	if dayFirst {
		l.DayFirst += n
	}
	if monthFirst {
		l.MonthFirst += n
	}
	if dayFirst || monthFirst || l.extendedOnly && IsBasicISO(cell) {
		return
	}
	if _, ok := readTime(cell, AsTime); ok {
		l.Times += n
	}
}

// mayBeFormatted reports whether a cell may be a time, or a number with separators or a unit.
func (l *ColumnProfile) mayBeFormatted(cell []byte) bool {
	return mayBeWritten(cell) || !l.legacy && mayBeAmount(cell)
}

// isAddress reports whether a text looks like an IPv4 address.
func isAddress(cell []byte) bool {
	points, n := 0, 0
	for _, c := range cell {
		switch {
		case c == '.':
			points, n = points+1, 0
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

// mayBeWritten is a quick test of whether a text can be a number or a datetime. Both have digits, and few letters can
// be next to these, so most other texts fail within their first bytes.
func mayBeWritten(cell []byte) bool {
	if len(cell) > longestNumber {
		return false
	}
	digit, before := false, byte(0)
	for _, c := range cell {
		switch {
		case c-'0' <= 9:
			if before >= 'a' && before <= 'z' && before != 't' {
				return false
			}
			digit = true
		case before-'0' <= 9 && c >= 'a' && c <= 'z' && c != 'a' && c != 'p' && c != 't' && c != 'z':
			return false
		}
		before = c
	}
	return digit
}

// profileNumbers adds the cells of a column to its profile. In bad rows it only counts numbers that are parsed already.
func (in *batchParser) profileNumbers(l *ColumnProfile, column int) {
	cells, rows := in.frequenciesOf(column)
	n := cells.number(column)
	for _, v := range in.countAll(column).values {
		if l.AddNumber(nil, v.value, v.rows); n.typed && v.value != math.Trunc(v.value) {
			l.addFraction(v.value, v.rows)
		}
	}
	good := in.count(column)
	l.Missing, l.Others = l.Missing+good.absent, l.Others+good.wrong
	cells.texts.reset()
	for _, row := range n.unusual {
		if times := rows.of(int(row)); times > 0 {
			cells.profileUnusual(l, column, int(row), times)
		}
	}
	for id, times := range cells.texts.counts {
		l.addOther(cells.texts.Keys.Key(id), times)
	}
}

// profileUnusual corrects the counts of profileNumbers for a cell in numericCells.unusual. It collects texts that may be
// formatted in in.texts, so that each distinct one is examined once.
func (in *batchParser) profileUnusual(l *ColumnProfile, column, row int, times int64) {
	switch n := &in.numbers[column]; {
	case n.states[row] == present:
		if x := n.values[row]; !tooLarge(x) {
			l.addNotation(in.cell(column, row), x, times)
		}
	case in.bad[row]:
	case n.states[row] == absent:
		l.Missing -= times
		l.Spelled[spelledMissing(in.cell(column, row))] += times
	case in.column(column).Kind == table.Time:
		l.Times += times
	default:
		if cell := in.cell(column, row); l.mayBeFormatted(cell) {
			l.Others -= times
			in.texts.add(cell, times)
		}
	}
}

// merge adds the counts of m.
func (l *ColumnProfile) merge(m *ColumnProfile) {
	to, from := l.counts(), m.counts()
	for i := range to {
		*to[i] += *from[i]
	}
	l.Sizes.merge(&m.Sizes)
	l.tails.merge(&m.tails)
}

// counts returns all counters, in the order in which they are encoded.
func (l *ColumnProfile) counts() []*int64 {
	all := []*int64{&l.Missing, &l.Numbers, &l.Padded, &l.Parts, &l.Thirds, &l.Others, &l.Large, &l.Point, &l.Comma, &l.Either, &l.Dotted, &l.Times, &l.DayFirst, &l.MonthFirst}
	for i := range l.Spelled {
		all = append(all, &l.Spelled[i])
	}
	for i := range l.Signs {
		all = append(all, &l.Signs[i])
	}
	return all
}

// Code encodes or decodes the counts, without the settings.
func (l *ColumnProfile) Code(c *Codec) {
	c.Counts(l.counts()...)
	l.Sizes.Code(c)
	l.tails.Code(c)
}
