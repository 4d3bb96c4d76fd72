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
	Missing int64 // cells without a value
	Numbers int64 // in plain decimal digits
	// Padded numbers are whole and begin with a zero that says nothing, as codes do.
	Padded int64
	// Parts are numbers that are not whole. Thirds are those of them with three digits behind
	// the point, which may as well stand between thousands.
	Parts, Thirds int64
	Spelled       [spellings]int64 // by place in usualMissing
	// Others are cells that are neither. Large ones are numbers beyond what a feature can
	// be.
	Others, Large int64
	// Point and Comma count others that are numbers with separators or signs, if the decimal
	// separator is a point or a comma. Either of them cannot tell the two, as 1,234.
	Point, Comma, Either int64
	Dotted               int64 // those of Either that have a point, as 1.234
	Signs                [lastSign]int64
	// Times are others that are times in one way alone. DayFirst and MonthFirst are dates such
	// as 3/4/2024, if they begin with the day or the month.
	Times, DayFirst, MonthFirst int64
	// Sizes are those of the numbers.
	Sizes MagnitudeHistogram
	// Commas says that commas stand between the cells of the file. Those who write decimal
	// commas put others there, so 1,234 is above a thousand then.
	Commas bool

	tails        tailCounts // of the numbers
	legacy       bool       // the cells are read by rules before version 4
	extendedOnly bool       // the basic format of ISO 8601 is no time
}

// Values returns how many cells have a value, if usualMissing have none.
func (l *ColumnProfile) Values() int64 { return l.Numbers + l.Others }

// Lost returns how many cells are one of usualMissing: they have no value, unless they are
// names.
func (l *ColumnProfile) Lost() (n int64) {
	for _, rows := range l.Spelled {
		n += rows
	}
	return n
}

// Add looks at n cells of a text. Missing ones are counted in Missing by the caller.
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

// AddNumber is Add for a cell that is the number x in plain digits. If cell is nil, how it is written
// is not counted.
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

// isPadded reports whether a number is a whole one behind a zero that says nothing.
func isPadded(cell []byte) bool {
	if len(cell) < 2 || cell[0] != '0' {
		return false
	}
	for _, c := range cell {
		if c-'0' > 9 {
			return false
		}
	}
	return true
}

// addOther looks at cells that are neither plain numbers nor known for none.
func (l *ColumnProfile) addOther(cell []byte, n int64) {
	l.Others += n
	if !l.mayBeFormatted(cell) {
		return
	}
	if isAddress(cell) {
		return // 192.168.100.200 is not a number of thousands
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
	switch day, month := dateFits(cell); {
	case day || month:
		if day {
			l.DayFirst += n
		}
		if month {
			l.MonthFirst += n
		}
	default:
		if _, ok := readTime(cell, AsTime); ok && !(l.extendedOnly && basicISO.Match(cell)) {
			l.Times += n
		}
	}
}

// mayBeFormatted reports whether a cell may be a time, or a number with separators or a unit.
func (l *ColumnProfile) mayBeFormatted(cell []byte) bool {
	return mayBeWritten(cell) || !l.legacy && mayBeAmount(cell)
}

// isAddress reports whether a cell is four numbers of up to 255 with points between them.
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

// mayBeWritten reports whether a cell can be a number or a time at all. Both have digits, and
// few letters stand beside these, so most names are told by their first bytes.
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

// add looks at the cells of a column of a batch. Of the rows that are bad it only counts the numbers
// that were parsed before.
func (l *ColumnProfile) add(in *batchParser, column int) {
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
			l.addUnusual(cells, column, int(row), times)
		}
	}
	for id, times := range cells.texts.counts {
		l.addOther(cells.texts.Key(id), times)
	}
}

// addUnusual corrects what add has counted for a cell in numericCells.unusual, which occurs so many
// times. It leaves other texts in in.texts, so that each distinct one is examined once.
func (l *ColumnProfile) addUnusual(in *batchParser, column, row int, times int64) {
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

// merge adds a look at other cells.
func (l *ColumnProfile) merge(m *ColumnProfile) {
	to, from := l.counts(), m.counts()
	for i := range to {
		*to[i] += *from[i]
	}
	l.Sizes.merge(&m.Sizes)
	l.tails.merge(&m.tails)
}

// counts returns all that is counted, in the order of the fields.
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

func (l *ColumnProfile) encode(w *statsEncoder) {
	for _, n := range l.counts() {
		w.count(*n)
	}
	l.Sizes.encode(w)
	l.tails.encode(w)
}

func (l *ColumnProfile) decode(r *statsDecoder) {
	for _, n := range l.counts() {
		*n = r.count()
	}
	l.Sizes.decode(r)
	l.tails.decode(r)
}
