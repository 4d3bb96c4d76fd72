package feature

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"parley/internal/compat"
	"parley/internal/decimal"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/table"
)

// MissingNumbers returns the numbers among the markers of data.missing. They match by value, so -999 is also -999.0
// and -9.99e2. Fractions and huge numbers are listed rounded to float32 too, for columns of that type.
func MissingNumbers(markers []string, rules compat.DataRules) (all []float64) {
	for _, text := range markers {
		x, ok := decimal.Float64([]byte(text))
		if !ok || isPadded([]byte(text)) || !rules.Has(compat.MissingByValue) {
			continue
		}
		if all = append(all, x); x != math.Trunc(x) || math.Abs(x) >= 1e15 {
			all = append(all, float64(float32(x)))
		}
	}
	return all
}

// markMissingValues marks the cells as missing that equal a number of data.missing. 099 is a code, and not 99.
func (in *batchParser) markMissingValues(column int) {
	c, r := in.column(column), in.binding.readings[column]
	if c.Missing == nil {
		c.Missing = make([]bool, in.b.Rows)
	}
	typed := c.Kind == table.Number && !r.isFormattedNumber()
	for row := range in.b.Rows {
		var x float64
		var ok bool
		switch {
		case c.Missing[row] || c.Kind == table.Time:
			continue
		case typed:
			x, ok = c.Numbers[row], linalg.FiniteScalar(c.Numbers[row])
		case c.Plain != nil && c.Plain[row]:
			x, ok = decimal.Float64(c.Cell(row))
		default:
			x, ok = r.Number(in.cell(column, row))
		}
		c.Missing[row] = ok && slices.Contains(in.binding.codes, x) && !isPadded(in.cell(column, row))
	}
}

// keptTail is the number of distinct values that are counted at each end of a column.
const keptTail = 8

// mostCodes is the number of missing value codes that each end may have, such as -9997, -9998 and -9999.
const mostCodes = 3

// valueCount is a value and the number of rows that have it.
type valueCount struct {
	value float64
	rows  int64
}

// smallestValues are the smallest distinct values, ascending.
type smallestValues []valueCount

func (l *smallestValues) add(x float64, rows int64) {
	if n := len(*l); n == keptTail && x > (*l)[n-1].value {
		return
	}
	i := 0
	for i < len(*l) && (*l)[i].value < x {
		i++
	}
	if i < len(*l) && (*l)[i].value == x {
		(*l)[i].rows += rows
		return
	}
	*l = slices.Insert(*l, i, valueCount{x + 0, rows}) // -0 is 0
	*l = (*l)[:min(len(*l), keptTail)]
}

// tailCounts counts the distinct values at both ends of a column, to detect missing value codes: the
// smallest, and the largest negated.
type tailCounts [2]smallestValues

// add counts a value that occurs in a number of rows.
func (e *tailCounts) add(x float64, rows int64) {
	e[0].add(x, rows)
	e[1].add(-x, rows)
}

// merge adds the counts of f.
func (e *tailCounts) merge(f *tailCounts) {
	for end := range f {
		for _, t := range f[end] {
			e[end].add(t.value, t.rows)
		}
	}
}

// Code encodes or decodes e.
func (e *tailCounts) Code(c *Codec) {
	stored := tailCounts{codeValueCounts(c, e[0]), codeValueCounts(c, e[1])}
	if c.Decoding() {
		e.merge(&stored)
	}
	c.Require(len(e[0]) == len(e[1]))
}

// usualCode matches common missing value codes: repeated nines, eights and sevens, and the limits of integer types.
var usualCode = regexp.MustCompile(`^(-?(9+[6-9]|8{3,}|7{3,})(\.(9+|25))?|-1|-9|-3276[78]|32767|65535|-214748364[78]|2147483647|4294967295)$`)

// missingCodes returns the largest set of values at the two ends that all look like missing value codes.
func (l *ColumnProfile) missingCodes() (best []valueCount) {
	e := &l.tails
	for low := range min(mostCodes+1, len(e[0])) {
		for high := range min(mostCodes+1, len(e[1])) {
			least, most := e[0][low].value, -e[1][high].value
			if low+high <= len(best) || least >= most {
				continue
			}
			found := slices.Clone(e[0][:low])
			for _, t := range e[1][:high] {
				found = append(found, valueCount{0 - t.value, t.rows})
			}
			varied := len(e[0]) == keptTail
			if !slices.ContainsFunc(found, func(t valueCount) bool { return !isMissingCode(t, least, most, varied) }) {
				best = found
			}
		}
	}
	return best
}

// isMissingCode reports whether a number looks like a code beside others from least to most. varied says
// that the column has many different numbers. Heavy tails have gaps too, but their largest
// numbers do not repeat.
func isMissingCode(t valueCount, least, most float64, varied bool) bool {
	gap := max(least-t.value, t.value-most) / (most - least)
	switch {
	case t.value == 0:
		return false
	case !usualCode.MatchString(formatCode(t.value)):
		return varied && t.rows >= 5 && gap >= 20
	case t.value <= -99 && least >= 0: // the only negative number
		return true
	case t.rows == 1:
		return math.Abs(t.value) >= 990 && gap >= 10
	case math.Abs(t.value) < 10:
		return varied && gap >= 2
	}
	return gap >= 2
}

// formatCode formats a number as it was probably written: -999.9, even after rounding to float32.
func formatCode(x float64) string {
	if float64(float32(x)) == x && x != math.Trunc(x) {
		return strconv.FormatFloat(x, 'g', -1, 32)
	}
	return string(table.AppendNumber(nil, x))
}

// suspectedMissingCodes returns the likely missing value codes, as a list for data.missing, and how many rows have one.
func (l *ColumnProfile) suspectedMissingCodes() (values string, rows int64) {
	if l.legacy {
		return "", 0
	}
	codes := l.missingCodes()
	slices.SortFunc(codes, func(a, b valueCount) int { return cmp.Compare(a.value, b.value) })
	var quoted []string
	for _, code := range codes {
		quoted = append(quoted, strconv.Quote(formatCode(code.value)))
		rows += code.rows
	}
	return strings.Join(quoted, ", "), rows
}

// WhyCode describes the likely missing value codes of a column, or returns "".
func (l *ColumnProfile) WhyCode() string {
	if values, _ := l.suspectedMissingCodes(); values != "" {
		return fmt.Sprintf("%s may be a missing value code: if so, set data.missing=[%s]", values, values)
	}
	return ""
}

// MissingCodes warns of numbers that may mark a missing value. They are still used as numbers: what
// looks like a code in one unit does not in another, and a model must not depend on units.
func (f *Fit) MissingCodes() (all []param.Warning) {
	const most = 10
	more := 0
	for i, name := range f.plan.names {
		l := &f.profiles[i]
		values, rows := l.suspectedMissingCodes()
		if values == "" || f.profileModes[i] != profileNumbers || i == f.binding.label && len(l.tails[0]) < keptTail { // classes
			continue
		}
		if r := f.reading(name); r != Undecided && !r.IsNumber() {
			continue
		}
		if len(all) == most {
			more++
			continue
		}
		message := fmt.Sprintf("column %s has %s in %d of %d rows, far from all other values: if that is a code for a missing value, set data.missing=[%s]", name, values, rows, f.rows, values)
		if i == f.binding.label || i == f.binding.weight || i == f.binding.exposure || i == f.binding.offset {
			message += ", and data.quality.max_bad_rows to leave these rows out"
		}
		all = append(all, param.Warning{Code: "missing_value_code", Message: message})
	}
	if more > 0 {
		all[most-1].Message += fmt.Sprintf(" (%d more columns have such values: parley data profile names them)", more)
	}
	return all
}
