package coltype

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/internal/numeric/stats"
	"parley/internal/rows/table"
)

// WhyOutliers describes the outliers of a column, or returns "".
func (p *Profile) WhyOutliers(column string) string {
	n := p.Magnitudes.Far()
	if n == 0 {
		return ""
	}
	if n <= stats.MaxOutliers {
		return whyMean(n, p.Magnitudes.Largest)
	}
	return fmt.Sprintf("%d of its values are extremely far from all others, such as %g: correct them, or use quantile bins, which are robust to outliers: {numeric: %s, bins: 10}",
		n, p.Magnitudes.Largest, column)
}

// WhyImputed describes the outliers for which the mean is imputed, or returns "" if there are none.
func WhyImputed(outliers []float64) string {
	if len(outliers) == 0 {
		return ""
	}
	example := outliers[0]
	for _, x := range outliers {
		if math.Abs(x) >= math.Abs(example) {
			example = x
		}
	}
	return whyMean(int64(len(outliers)), example)
}

func whyMean(n int64, example float64) string {
	return fmt.Sprintf("%d of its values %s extremely far from all others, such as %g, and the mean is imputed for %s: correct %[4]s",
		n, inflect(n, "is", "are"), example, inflect(n, "it", "them"))
}

// mostCodes is how many missing value codes each end of a column's range may have, such as -9997, -9998 and -9999.
const mostCodes = 3

// usualCode matches common missing value codes: repeated nines, eights and sevens, and the limits of integer types.
var usualCode = regexp.MustCompile(`^(-?(9+[6-9]|8{3,}|7{3,})(\.(9+|25))?|-1|-9|-3276[78]|32767|65535|-214748364[78]|2147483647|4294967295)$`)

// missingCodes returns the largest set of values at the two ends that all look like missing value codes.
func (p *Profile) missingCodes() (best []stats.ValueCount) {
	e := &p.Tails
	for low := range min(mostCodes+1, len(e[0])) {
		for high := range min(mostCodes+1, len(e[1])) {
			least, most := e[0][low].Value, -e[1][high].Value
			if low+high <= len(best) || least >= most {
				continue
			}
			found := slices.Clone(e[0][:low])
			for _, t := range e[1][:high] {
				found = append(found, stats.ValueCount{Value: 0 - t.Value, Rows: t.Rows})
			}
			varied := len(e[0]) == stats.TailSize
			if !slices.ContainsFunc(found, func(t stats.ValueCount) bool { return !isMissingCode(t, least, most, varied) }) {
				best = found
			}
		}
	}
	return best
}

// isMissingCode reports whether an extreme value looks like a code for missing data, such as -999, given that the
// column's other values range from least to most. varied says that the column has many distinct values. A value that is
// not a usual code must be far out and also repeat, since the largest values of a heavy tail are far out too, but do
// not repeat.
func isMissingCode(t stats.ValueCount, least, most float64, varied bool) bool {
	gap := max(least-t.Value, t.Value-most) / (most - least)
	switch {
	case t.Value == 0 || gap < 2 && t.Value > -99: // this spares most columns the regular expression
		return false
	case !usualCode.MatchString(formatCode(t.Value)):
		return varied && t.Rows >= 5 && gap >= 20
	case t.Value <= -99 && least >= 0: // the only negative number
		return true
	case t.Rows == 1:
		return math.Abs(t.Value) >= 990 && gap >= 10
	case math.Abs(t.Value) < 10:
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

// UsualMissingCodes returns those of the likely missing value codes that need no confirmation, since they are also usual
// ones such as -999. They ascend.
func (p *Profile) UsualMissingCodes() (codes []float64) {
	for _, code := range p.missingCodes() {
		if usualCode.MatchString(formatCode(code.Value)) {
			codes = append(codes, code.Value)
		}
	}
	slices.Sort(codes)
	return codes
}

// SuspectedMissingCodes returns the likely missing value codes, as a list for data.missing, and how many rows have one.
func (p *Profile) SuspectedMissingCodes() (values string, rows int64) {
	codes := p.missingCodes()
	slices.SortFunc(codes, func(a, b stats.ValueCount) int { return cmp.Compare(a.Value, b.Value) })
	var quoted []string
	for _, code := range codes {
		quoted = append(quoted, strconv.Quote(formatCode(code.Value)))
		rows += code.Rows
	}
	return strings.Join(quoted, ", "), rows
}

// WhyCode describes the likely missing value codes of a column, or returns "".
func (p *Profile) WhyCode() string {
	switch values, _ := p.SuspectedMissingCodes(); {
	case values == "":
		return ""
	case p.UsualMissingCodes() != nil:
		return fmt.Sprintf("%s looks like a missing value code, and most models take it for one: data.missing=[%[1]s] "+
			"declares it for all", values)
	default:
		return fmt.Sprintf("%s may be a missing value code: if so, set data.missing=[%[1]s]", values)
	}
}

// excelEpoch is day 0 of Excel's serial dates, for dates from March 1900 on.
var excelEpoch = time.Date(1899, time.December, 30, 0, 0, 0, 0, time.UTC)

// dateName matches the names of columns that probably have dates: order_date, signupDay, created_at.
var dateName = regexp.MustCompile(`(?i:(^|[^a-z])(date|datetime|datum|fecha|day|timestamp|dob|born|birthday|birthdate|created|updated|since)([^a-z]|$)|_(at|on)$)|[a-z](Date|Day|At)([^a-z]|$)`)

// whySerial describes numbers that look like Excel's serial dates, or returns "". Salaries have the same magnitude, so
// unless the column is named like a date, all its values must correspond to recent years.
func (p *Profile) whySerial(column string) string {
	if len(p.Tails[0]) < 2 {
		return ""
	}
	least, most := p.Tails[0][0].Value, -p.Tails[1][0].Value
	// Recent dates are from 2010 to 2034. Possible ones are from 1920 to 2099, and not all before 1970.
	recent := least >= 40179 && most < 49310 && p.Fractions == 0 && p.Numbers >= MinValues && len(p.Tails[0]) == stats.TailSize
	possible := least >= 7306 && most < 73051 && most >= 25569
	if !recent && !(possible && dateName.MatchString(column)) {
		return ""
	}
	date := func(serial float64) string { return excelEpoch.AddDate(0, 0, int(serial)).Format(time.DateOnly) }
	return fmt.Sprintf("its numbers may be Excel's serial dates, from %s to %s: if so, export them as dates (%[1]s) to get weekday and month as features",
		date(least), date(most))
}
