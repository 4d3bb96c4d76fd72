package condition

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// untyped is the kind of a column without a declared type. Its cells are parsed as the type of the literal that they
// are compared with.
const untyped Kind = "values"

// Untyped is a condition on files, whose columns need not have types. A literal says how its column is
// compared: as numbers, times, booleans or strings. A typed cell means what its text does, so the same rows
// match in every format.
type Untyped struct {
	// Names are the columns that it names.
	Names []string
	root  *exprNode
}

// ParseUntyped is Parse for columns that are not known yet.
func ParseUntyped(text string) (*Untyped, error) {
	p := &parser{text: text, open: true}
	c, err := p.parse()
	if err != nil {
		return nil, err
	}
	u := &Untyped{root: c.root}
	u.Names = buffer.Map(p.all, func(column Column) string { return column.Name })
	return u, nil
}

// untypedLiteral is newLiteral for a value of any kind.
func untypedLiteral(t token) (l *literal, wrong string) {
	switch {
	case t.kind == number && strings.ContainsAny(t.text, ".eE"):
		return newLiteral(t, Float)
	case t.kind == number:
		return newLiteral(t, Exact)
	case t.is("true", "false"):
		return newLiteral(t, Bool)
	case t.kind != quoted:
		return nil, "a number, a string in single quotes such as 'Oslo', true or false"
	}
	l = &literal{kind: Text, text: []byte(t.text)}
	if l.near, l.spellsNumber = cell.AsNumber.Number(l.text); !l.spellsNumber {
		if at, isTime := cell.AsTime.Instant(l.text); isTime {
			l.kind, l.at = Time, at
		}
	}
	return l, ""
}

// Notation says how the cells of a file are written.
type Notation struct {
	Missing []string                // further markers of missing values
	Read    map[string]cell.Reading // formats of numbers and dates, by column
	// Declared has Float32 and Text for the columns to which the file gives these types.
	Declared map[string]Kind
	// NoNull says that the file format has no null value. Markers such as NA then count as null, except in columns that
	// the condition compares with a string.
	NoNull bool
	// NoJob says that no job describes the file, so that an error cannot advise changing one.
	NoJob bool
}

// Matcher evaluates an Untyped condition on the rows of one file. It is not safe for concurrent use.
type Matcher struct {
	root    *exprNode
	missing []string
	noJob   bool
	columns []matchedColumn
	text    []byte
	err     error
}

// matchedColumn is what a Matcher knows of one of the condition's columns.
type matchedColumn struct {
	name     string
	reading  cell.Reading
	declared Kind // as in Notation
	spelled  bool // NA and the like are null
}

// Matcher returns the Matcher for a file that calls the columns by these names.
func (u *Untyped) Matcher(names []string, n Notation) *Matcher {
	m := &Matcher{root: u.root, missing: n.Missing, noJob: n.NoJob}
	m.columns = buffer.Map(names, func(name string) matchedColumn {
		return matchedColumn{name: name, reading: n.Read[name], declared: n.Declared[name], spelled: n.NoNull}
	})
	u.root.outcome(func(n *exprNode) outcomeSet {
		if n.kind == compare && n.literal.kind == Text {
			m.columns[n.column].spelled = false
		}
		return isTrue
	})
	return m
}

// Matches reports whether a row matches. cells are the columns of Untyped.Names, none dictionary-encoded.
// The error says which cell cannot be compared, if the result depends on it.
func (m *Matcher) Matches(cells []table.Column, row int) (bool, error) {
	m.err = nil
	may := m.root.outcome(func(n *exprNode) outcomeSet { return m.leaf(n, &cells[n.column], row) })
	if may&isTrue != 0 && may != isTrue {
		return false, m.err
	}
	return may == isTrue, nil
}

func (m *Matcher) leaf(n *exprNode, c *table.Column, row int) outcomeSet {
	column := &m.columns[n.column]
	missing := m.isMissing(c, row, column.spelled || n.kind == compare && n.literal.kind != Text)
	switch {
	case n.kind == isNull:
		return truth(missing)
	case missing:
		return isUnknown
	}
	ordered := n.signs != equal && n.signs != less|greater
	sign, needed := m.sign(m.literalFor(n, column, c, row), column, c, row, ordered)
	if needed == "" {
		return truth(n.signs&sign != 0)
	}
	if m.err == nil {
		m.err = fmt.Errorf("%s %s is not %s", column.name, table.Quote(m.cell(c, row)), needed)
	}
	return isTrue | isFalse
}

func (m *Matcher) cell(c *table.Column, row int) []byte {
	if c.Kind == table.Text {
		return c.Cell(row)
	}
	m.text = c.AppendText(m.text[:0], row)
	return m.text
}

func (m *Matcher) isMissing(c *table.Column, row int, spelled bool) bool {
	return c.IsMissing(row) || c.Kind == table.Number && math.IsNaN(c.Numbers[row]) ||
		spelled && c.Kind == table.Text && cell.SpellsMissing(c.Cell(row)) ||
		len(m.missing) > 0 && slices.Contains(m.missing, string(m.cell(c, row)))
}

// sign compares a cell with a literal. If they are not comparable, needed describes what the cell should be, for an
// error message. ordered is false if only equality is tested.
func (m *Matcher) sign(l *literal, column *matchedColumn, c *table.Column, row int,
	ordered bool) (sign outcomeSet, needed string) {
	switch {
	case l.kind.isNumber() && c.Kind == table.Number && column.declared == Float32:
		return signOf(l.ofFloat32(c.Numbers[row])), ""
	case l.kind.isNumber():
		return m.signOfNumber(l, column.reading, c, row)
	case l.kind == Time:
		return m.signOfTime(l, column.reading, c, row, ordered)
	case l.kind == Bool:
		value, ok := booleans[strings.ToLower(string(m.cell(c, row)))]
		if !ok {
			return 0, "true or false, as the condition needs: compare the column with a string in single quotes"
		}
		return signOf(strings.Compare(value, string(l.text))), ""
	case c.Kind == table.Time || c.Kind == table.Number && ordered:
		return 0, "a string, as the condition needs: write a number without quotes, and a time as '2024-01-31 07:05:00'"
	}
	order := bytes.Compare(m.cell(c, row), l.text)
	if ordered && column.reading != cell.AsCategory {
		needed = m.checkOrder(order, l, column, c, row)
	}
	return signOf(order), needed
}

// checkOrder refuses to order a number as a string, by which 199 is less than '20'. A number of JSON is known to be one.
// In other text it may be a code, so it is refused only if its order as a number is another. The result is as for sign.
func (m *Matcher) checkOrder(order int, l *literal, column *matchedColumn, c *table.Column, row int) (needed string) {
	isJSON := len(c.Plain) > 0
	if isJSON && !c.Plain[row] || !isJSON && (column.declared == Text || !l.spellsNumber) {
		return ""
	}
	x, isNumber := column.reading.Number(bytes.TrimSpace(c.Cell(row)))
	const advice = "a string, as the condition needs: write a number without quotes"
	switch {
	case !isNumber, !isJSON && (order == cmp.Compare(x, l.near) || x == l.near && math.Abs(x) >= 1<<53):
		return ""
	case isJSON || m.noJob:
		return advice
	}
	return advice + ", or set the column to category in data.read"
}

var booleans = map[string]string{"true": "true", "t": "true", "1": "true", "false": "false", "f": "false", "0": "false"}

func signOf(order int) outcomeSet { return [...]outcomeSet{less, equal, greater}[order+1] }

func (m *Matcher) signOfNumber(l *literal, r cell.Reading, c *table.Column, row int) (outcomeSet, string) {
	if c.Kind == table.Number {
		return l.sign(c, row), ""
	}
	text := bytes.TrimSpace(m.cell(c, row))
	x, ok := r.Number(text)
	if !ok && bytes.EqualFold(bytes.TrimLeft(text, "+-"), []byte("inf")) {
		return signOf(l.ofNumber(string(text))), ""
	}
	switch {
	case !ok && m.noJob:
		return 0, "a number, as the condition needs: correct it, or leave its row out with a test such as != 'unknown'"
	case !ok:
		return 0, "a number, as the condition needs: correct it, add it to data.missing, or set the column's format in data.read. To compare strings, write one in single quotes"
	case x < l.near:
		return less, ""
	case x > l.near:
		return greater, ""
	case math.Abs(x) >= 1<<53 && (r == cell.Undecided || r == cell.AsNumber): // its digits say more than x
		return signOf(l.ofNumber(string(text))), ""
	}
	return equal, ""
}

func (m *Matcher) signOfTime(l *literal, r cell.Reading, c *table.Column, row int, ordered bool) (outcomeSet, string) {
	if c.Kind == table.Time {
		return signOf(time.Unix(0, c.Times[row]).Compare(l.at)), ""
	}
	text := bytes.TrimSpace(m.cell(c, row))
	if at, ok := r.Instant(text); ok {
		return signOf(at.Compare(l.at)), ""
	}
	_, dayFirst := cell.DayFirst.Instant(text)
	if _, monthFirst := cell.MonthFirst.Instant(text); ordered || dayFirst || monthFirst {
		if m.noJob {
			return 0, "a time, as the condition needs: write the column's times as 2024-01-31 07:05:00"
		}
		return 0, "a time, as the condition needs: correct it, add it to data.missing, or set the column to d/m/y or m/d/y in data.read"
	}
	return less, ""
}

// Outlook is what a condition says of some rows, of which only some columns are known.
type Outlook uint8

// The outlooks.
const (
	NoRow    Outlook = iota // none of the rows matches
	SomeRows                // it depends on the other columns, or a known value cannot be compared
	AllRows
)

// Given returns the outlook for rows that have constant values in some columns. known has a column of one cell for each
// of Untyped.Names, or nil if its values are unknown. NoRow and AllRows agree with Matches on any such row.
func (m *Matcher) Given(known []*table.Column) Outlook {
	may := m.root.outcome(func(n *exprNode) outcomeSet {
		if known[n.column] == nil {
			return isTrue | isFalse | isUnknown
		}
		return m.leaf(n, known[n.column], 0)
	})
	switch {
	case may&isTrue == 0:
		return NoRow
	case may == isTrue:
		return AllRows
	}
	return SomeRows
}
