package convert

import (
	"bytes"
	"strconv"
	"strings"

	"parley/datashard/format/columnar"
	"parley/internal/cell"
	"parley/internal/coltype"
	"parley/internal/decimal"
	"parley/internal/table"
)

// outputColumn describes how a column is written to the new file.
type outputColumn struct {
	// field is the column of a typed file.
	field columnar.Field
	// reading is how the cells of numbers and times are read. It is AsCategory for all others.
	reading cell.Reading
	// cells says that the column is not from a typed file: its cells tell what they are.
	cells bool
	// far says that some times are before 1677 or after 2262. Readers take them for texts.
	far bool
	// truth is how a column of booleans spells true.
	truth string
	// zone is that of the times of a typed file, unless it is UTC.
	zone string
}

// textColumn is a column that is written as it is.
func textColumn(name string, kind cell.Reading) outputColumn {
	return outputColumn{field: columnar.Field{Name: name}, reading: cell.AsCategory, cells: kind == cell.Undecided}
}

// columnStats summarizes the cells of a column, to infer its output type.
type columnStats struct {
	look   coltype.Profile
	truths boolSpellings
	parts  bool              // some number is not written as a whole one
	long   bool              // some integer is beyond 2^53, where doubles lose digits
	longer bool              // some integer is beyond 64 bits
	known  map[string]*int64 // cells that were seen, and how often again
}

// maxKnown and longestKnown bound the cells that are counted instead of looked at each time.
const maxKnown, longestKnown = 4096, 64

func (s *columnStats) add(c *table.Column, rows int) {
	for row := range rows {
		if c.IsMissing(row) {
			s.look.Missing++
			continue
		}
		cell := c.Cell(row)
		if n, ok := s.known[string(cell)]; ok {
			*n++
			continue
		}
		if len(s.known) < maxKnown && len(cell) <= longestKnown {
			s.known[string(cell)] = new(int64)
		}
		s.observe(cell)
	}
}

// finish counts the cells that were there before.
func (s *columnStats) finish() {
	for cell, n := range s.known {
		if *n > 0 {
			s.look.Add([]byte(cell), *n)
		}
	}
	s.known = nil
}

func (s *columnStats) observe(cell []byte) {
	s.look.Add(cell, 1)
	s.truths |= boolSpellingOf(cell)
	if !isWhole(cell) {
		s.parts = s.parts || isNumber(cell)
	} else if len(cell) > 15 {
		x, err := strconv.ParseInt(string(cell), 10, 64)
		s.long = s.long || err != nil || x < -1<<53 || x > 1<<53
		s.longer = s.longer || err != nil
	}
}

// boolSpellings is a set of spellings of booleans. Cells that are not booleans count as one more
// spelling.
type boolSpellings uint8

// spellings are how a column writes true that writes all its cells in one way.
var spellings = map[boolSpellings]string{1: "true", 2: "True", 4: "TRUE"}

func boolSpellingOf(cell []byte) boolSpellings {
	switch string(cell) {
	case "true", "false":
		return 1
	case "True", "False":
		return 2
	case "TRUE", "FALSE":
		return 4
	}
	return 8
}

func isNumber(text []byte) bool {
	_, ok := cell.AsNumber.Number(text)
	return ok
}

// decide says what a column is to be: what training takes it for, if all its cells can be
// written so, or else texts. The schema of a typed file says a kind and a type. Both are empty
// for files of text.
func (s *columnStats) decide(name string, kind cell.Reading, typed string) outputColumn {
	if kind == cell.OfIndex { // it has a type as others
		out := s.decide(name, cell.Undecided, typed)
		out.field.Index = true
		return out
	}
	l, text, typed := &s.look, textColumn(name, kind), strings.ToLower(typed)
	isInteger := strings.HasPrefix(typed, "int") || strings.HasPrefix(typed, "uint")
	if kind == cell.AsCategory && !s.longer && !s.parts && s.long && isInteger && l.Others == 0 && l.SpelledMissing() == 0 { // ids beyond 2^53
		text.field.Type = columnar.Int64
		return text
	}
	if kind == cell.AsCategory && (strings.HasPrefix(typed, "date") || strings.HasPrefix(typed, "timestamp")) { // some are before 1677 or after 2262
		kind = cell.AsTime
	}
	reading := l.Decide(kind, coltype.CategoryStats{})
	if l.Values() == 0 && kind != cell.Undecided || kind == cell.AsCategory {
		reading = kind // the column keeps its type, though it has no values, or texts that can be parsed
	}
	out := outputColumn{field: columnar.Field{Name: name, Kind: table.Number}, reading: reading, cells: text.cells}
	switch {
	case reading == cell.AsCategory:
		if word := spellings[s.truths]; word != "" && (typed == "" || strings.HasPrefix(typed, "bool")) {
			text.field.Type, text.cells, text.truth = columnar.Bool, false, word
		}
		return text
	case reading.IsTime():
		out.field.Kind, out.field.Type = table.Time, timeType(typed)
		return out
	case !reading.IsNumber() || kind == cell.Undecided && !s.fits(reading):
		return text
	case decimalType(typed) != "":
		text.field.Type, text.cells, text.reading = decimalType(typed), false, reading
		return text
	case s.long && !s.parts && !s.longer && l.SpelledMissing() == 0 && l.Point+l.Comma+l.Large == 0:
		text.field.Type, text.reading = columnar.Int64, reading // readers take such a column for ids, unless its cells tell
		return text
	case s.long: // a double would lose digits
		text.cells, text.reading = true, reading
		return text
	case !s.parts && l.Point+l.Comma+l.Large == 0 && !isFloat(typed):
		out.field.Type = columnar.Int64
	}
	return out
}

// fits reports whether all cells are numbers that can be written as such, or stand for no
// value. A currency or a percent sign would be lost.
func (s *columnStats) fits(r cell.Reading) bool {
	l, signs := &s.look, int64(0)
	for _, n := range l.Units[1:] {
		signs += n
	}
	switch r {
	case cell.AsNumber:
		return l.Others == l.Large
	case cell.PointNumber:
		return l.Others == l.Large+l.Point && signs == 0
	case cell.CommaNumber:
		return l.Others == l.Large+l.Comma && signs == 0
	}
	return false
}

// decimalType returns the type of a column of decimals that comes from one, or nothing.
func decimalType(typed string) string {
	t, _ := columnar.ParseType(typed, "")
	if !strings.HasPrefix(typed, "decimal(") || t.ID != columnar.DecimalType || !t.Writable() {
		return ""
	}
	return columnar.Decimal(t.Digits, t.Scale)
}

// isFloat reports whether a type of Arrow or Parquet has floats.
func isFloat(typed string) bool {
	return strings.Contains(typed, "float") || strings.Contains(typed, "double")
}

// timeType returns the type of a column of times that comes from one, or nothing if the cells
// must tell.
func timeType(typed string) string {
	switch {
	case typed == "":
		return ""
	case strings.HasPrefix(typed, "date"):
		return columnar.Day
	case strings.Contains(typed, "isadjustedtoutc=false"), strings.HasPrefix(typed, "timestamp[") && !strings.Contains(typed, "tz="):
		return columnar.LocalTime
	}
	return columnar.UTCTime
}

// isWhole reports whether a cell consists of digits, after an optional minus sign.
func isWhole(text []byte) bool {
	digits, rest := decimal.CutDigits(bytes.TrimPrefix(text, []byte{'-'}))
	return len(digits) > 0 && len(rest) == 0
}
