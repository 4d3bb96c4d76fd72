package feature

import (
	"fmt"
	"regexp"
	"time"
)

// excelEpoch is day 0 of Excel's serial dates, for dates from March 1900 on.
var excelEpoch = time.Date(1899, time.December, 30, 0, 0, 0, 0, time.UTC)

// dateName matches the names of columns that probably have dates: order_date, signupDay, created_at.
var dateName = regexp.MustCompile(`(?i:(^|[^a-z])(date|datetime|datum|fecha|day|timestamp|dob|born|birthday|birthdate|created|updated|since)([^a-z]|$)|_(at|on)$)|[a-z](Date|Day|At)([^a-z]|$)`)

// whySerial describes numbers that look like Excel's serial dates, or returns "". Salaries have the same magnitude, so
// a column that is not named like a date must keep to recent years.
func (l *ColumnProfile) whySerial(column string) string {
	if len(l.tails[0]) < 2 {
		return ""
	}
	least, most := l.tails[0][0].value, -l.tails[1][0].value
	recent := least >= 40179 && most < 49310 && l.Parts == 0 && l.Numbers >= fewNames && len(l.tails[0]) == keptTail // 2010 to 2034
	possible := least >= 7306 && most < 73051 && most >= 25569                                                       // 1920 to 2099, not all before 1970
	if !recent && !(possible && dateName.MatchString(column)) {
		return ""
	}
	date := func(serial float64) string { return excelEpoch.AddDate(0, 0, int(serial)).Format(time.DateOnly) }
	return fmt.Sprintf("its numbers may be Excel's serial dates, from %s to %s: if so, export them as dates (%[1]s) to get weekday and month as features", date(least), date(most))
}
