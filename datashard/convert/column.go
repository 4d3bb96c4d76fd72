package convert

import (
	"bytes"
	"strconv"
	"strings"

	"parley/datashard/format/columnar"
	"parley/internal/linalg"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

// outputColumn describes how a column is written to the new file.
type outputColumn struct {
	// field describes the column in Arrow or Parquet output.
	field columnar.Field
	// reading is how the cells of numbers and times are read. It is AsCategory for all others.
	reading cell.Reading
	// cells says that the column has no declared type, so readers infer one from its values.
	cells bool
	// far says that some times are before 1677 or after 2262. Readers take them for texts.
	far bool
	// borrowed says that the column's number notation, such as a decimal comma, was inferred from other columns. Its
	// cells would be misread without them.
	borrowed bool
	// truth is how a column of booleans spells true.
	truth string
	// zone is the declared time zone, unless it is UTC.
	zone string
}

// textColumn is a column that is written as it is.
func textColumn(name string, kind cell.Reading) outputColumn {
	return outputColumn{field: columnar.Field{Name: name}, reading: cell.AsCategory, cells: kind == cell.Undecided}
}

// columnStats summarizes the cells of a column, to infer its output type.
type columnStats struct {
	profile    coltype.Profile
	truths     boolSpellings
	fractional bool              // some number has a fraction or an exponent
	long       bool              // some integer is beyond 2^53, where doubles lose digits
	longer     bool              // some integer is beyond 64 bits
	known      map[string]*int64 // how often each distinct cell was repeated
	// repeats and unknown count the cells that were in known, and the others. If few were, known becomes nil.
	repeats, unknown int64
}

// maxKnown and longestKnown bound the number and the length of the cells in columnStats.known. Repeats of these cells
// are only counted, which is faster than parsing them again.
const maxKnown, longestKnown = 4096, 64

func (s *columnStats) add(c *table.Column, rows int) {
	if s.unknown > 2*(maxKnown+s.repeats) {
		s.finish()
	}
	for row := range rows {
		if c.IsMissing(row) {
			s.profile.Missing++
			continue
		}
		cell := c.Cell(row)
		if n, ok := s.known[string(cell)]; ok {
			*n++
			s.repeats++
			continue
		}
		s.unknown++
		if s.known != nil && len(s.known) < maxKnown && len(cell) <= longestKnown {
			s.known[string(cell)] = new(int64)
		}
		s.observe(cell)
	}
}

// finish adds the repeated cells to the profile.
func (s *columnStats) finish() {
	for cell, n := range s.known {
		if *n > 0 {
			s.profile.Add([]byte(cell), *n)
		}
	}
	s.known = nil
}

func (s *columnStats) observe(cell []byte) {
	s.profile.Add(cell, 1)
	s.truths |= boolSpellingOf(cell)
	if s.fractional && len(cell) <= 15 {
		return
	}
	if !isWhole(cell) {
		s.fractional = s.fractional || isNumber(cell)
	} else if len(cell) > 15 {
		x, err := strconv.ParseInt(string(cell), 10, 64)
		s.long = s.long || err != nil || x < -1<<53 || x > 1<<53
		s.longer = s.longer || err != nil
	}
}

// boolSpellings is a bit set of the spellings of booleans, with one more bit for all other cells.
type boolSpellings uint8

// spellings gives the word for true in a column that has a single spelling.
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

// decide chooses the output type: the one that training infers if all cells fit it, and otherwise text. kind and typed
// come from the input's schema, and are empty for text files.
func (s *columnStats) decide(name string, kind cell.Reading, typed string) outputColumn {
	if kind == cell.OfIndex { // a pandas index is typed like any other column
		out := s.decide(name, cell.Undecided, typed)
		out.field.Index = true
		return out
	}
	l := &s.profile
	text := textColumn(name, kind)
	typed = strings.ToLower(typed)
	isInteger := strings.HasPrefix(typed, "int") || strings.HasPrefix(typed, "uint")
	if kind == cell.AsCategory && !s.longer && !s.fractional && s.long && isInteger && l.Others == 0 && l.SpelledMissing() == 0 { // ids beyond 2^53
		text.field.Type = columnar.Int64
		return text
	}
	if kind == cell.AsCategory && (strings.HasPrefix(typed, "date") || strings.HasPrefix(typed, "timestamp")) { // some are before 1677 or after 2262
		kind = cell.AsTime
	}
	reading := l.Decide(kind, coltype.CategoryStats{})
	if l.Values() == 0 && kind != cell.Undecided || kind == cell.AsCategory {
		reading = kind // keep the declared type, even if the column is empty or its strings parse as numbers
	}
	out := outputColumn{field: columnar.Field{Name: name, Kind: table.Number}, reading: reading, cells: text.cells}
	alone := *l
	alone.Locale = ""
	out.borrowed = alone.Decide(kind, coltype.CategoryStats{}) != l.Decide(kind, coltype.CategoryStats{})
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
	case s.long && !s.fractional && !s.longer && l.SpelledMissing() == 0 && l.Point+l.Comma+l.Large == 0:
		text.field.Type, text.reading = columnar.Int64, reading // text keeps all digits
		return text
	case s.long: // a double would lose digits
		text.cells, text.reading = true, reading
		return text
	case !s.fractional && l.Point+l.Comma+l.Large == 0 && !isFloat(typed):
		out.field.Type = columnar.Int64
	}
	return out
}

// fits reports whether all cells are plain numbers or missing. A currency or percent sign would be lost.
func (s *columnStats) fits(r cell.Reading) bool {
	l := &s.profile
	signs := linalg.Sum(l.Units[1:])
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

// decimalType returns the output type for an input type that is a writable decimal, and otherwise "".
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

// timeType returns the output type for the input type of datetimes, or "" if it must be inferred.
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
