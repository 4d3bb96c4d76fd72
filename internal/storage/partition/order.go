package partition

import (
	"cmp"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/internal/parse/cell"
)

// Order is the way in which the values of a partition key compare.
type Order uint8

// The orders.
const (
	ByNumber   Order = iota
	ByTime           // in a notation that cannot be misread, such as 2026-03-04
	ByDayFirst       // 31-03-2026
	ByMonthFirst
	ByText    // since no value is a number or a time; byte by byte, unless they differ only in numbers, as w9 and w10 do
	Mixed     // byte by byte, since only some values are numbers or times, or differ only in numbers
	Ambiguous // byte by byte, since all values are dates both with the day and with the month first
)

var plainNumber = regexp.MustCompile(`^[-+]?[0-9]+(\.[0-9]+)?$`)

// rank returns the position of a value on the line of numbers or times, or nil if it has none in this order.
func (o Order) rank(value string) *big.Rat {
	var at time.Time
	var ok bool
	switch o {
	case ByNumber:
		if !plainNumber.MatchString(value) {
			return nil
		}
		number, _ := new(big.Rat).SetString(value)
		return number
	case ByTime:
		at, ok = timeOf(value)
	case ByDayFirst:
		at, ok = cell.DayFirst.Instant([]byte(value))
	case ByMonthFirst:
		at, ok = cell.MonthFirst.Instant([]byte(value))
	}
	if !ok {
		return nil
	}
	return new(big.Rat).SetInt64(at.UnixMicro())
}

// timeOf parses a time whose notation cannot be misread.
func timeOf(value string) (time.Time, bool) {
	if at, ok := cell.AsTime.Instant([]byte(value)); ok {
		return at, true
	}
	at, _, ok := parseCalendar(value)
	return at, ok
}

// IsTime reports whether a value is a date, a month or an hour of some year, in any notation.
func IsTime(value string) bool {
	return ByTime.rank(value) != nil || ByDayFirst.rank(value) != nil || ByMonthFirst.rank(value) != nil
}

// orderOf returns the order of some values. reading is the notation that data.read gives their column, if any.
func orderOf(values []string, reading cell.Reading) Order {
	fits := func(o Order) bool {
		return !slices.ContainsFunc(values, func(v string) bool { return o.rank(v) == nil })
	}
	switch {
	case fits(ByNumber):
		return ByNumber
	case fits(ByTime):
		return ByTime
	}
	dayFirst := reading != cell.MonthFirst && fits(ByDayFirst)
	monthFirst := reading != cell.DayFirst && fits(ByMonthFirst)
	switch {
	case dayFirst && monthFirst:
		return Ambiguous
	case dayFirst:
		return ByDayFirst
	case monthFirst:
		return ByMonthFirst
	case slices.ContainsFunc(values, func(v string) bool { return plainNumber.MatchString(v) || IsTime(v) }):
		return Mixed
	}
	return ByText
}

// Sort returns the distinct values in ascending order: as numbers or as times if all are such, and otherwise as text.
// It leaves out Null. Among numbers or times it also leaves out NULL, NA and the like, which other writers have for it.
func Sort(values []string, reading cell.Reading) ([]string, Order) {
	sorted := slices.Compact(slices.Sorted(slices.Values(values)))
	sorted = slices.DeleteFunc(sorted, func(v string) bool { return v == Null })
	present := slices.DeleteFunc(slices.Clone(sorted), isMissing)
	if len(present) == 0 {
		return sorted, Mixed // further values would show whether these are missing ones
	}
	order := orderOf(present, reading)
	if order == ByText {
		return sortText(sorted)
	}
	if order > ByText {
		return sorted, order
	}
	ranks := make(map[string]*big.Rat, len(present))
	for _, v := range present {
		ranks[v] = order.rank(v)
	}
	slices.SortFunc(present, func(a, b string) int { return cmp.Or(ranks[a].Cmp(ranks[b]), strings.Compare(a, b)) })
	return present, order
}

var digits = regexp.MustCompile(`[0-9]+`)

// formOf returns a value without its numbers.
func formOf(value string) string { return digits.ReplaceAllString(value, "0") }

// byForm groups values by formOf, in their order.
func byForm(values []string) map[string][]string {
	groups := map[string][]string{}
	for _, v := range values {
		groups[formOf(v)] = append(groups[formOf(v)], v)
	}
	return groups
}

// compareNumbers compares two values of the same form by their numbers.
func compareNumbers(a, b string) int {
	return slices.CompareFunc(digits.FindAllString(a, -1), digits.FindAllString(b, -1), func(x, y string) int {
		return ByNumber.rank(x).Cmp(ByNumber.rank(y))
	})
}

// sortText is Sort for text, which is given in the order of its bytes.
func sortText(sorted []string) ([]string, Order) {
	groups := byForm(sorted)
	if len(groups) == 1 {
		slices.SortStableFunc(sorted, compareNumbers)
	}
	for _, group := range groups {
		if len(groups) > 1 && !slices.IsSortedFunc(group, compareNumbers) {
			return sorted, Mixed
		}
	}
	return sorted, ByText
}

// strayValue returns a value of the rarest form and one of the commonest, for the message about Mixed values. Spellings of
// a missing value do not count. Both are "" if there are no others.
func strayValue(values []string) (odd, usual string) {
	values = slices.DeleteFunc(slices.Clone(values), isMissing)
	if len(values) == 0 {
		return "", ""
	}
	groups := byForm(values)
	weight := func(v string) int {
		if plainNumber.MatchString(v) || IsTime(v) {
			return len(groups[formOf(v)]) + len(values)
		}
		return len(groups[formOf(v)])
	}
	byWeight := func(a, b string) int { return cmp.Compare(weight(a), weight(b)) }
	return slices.MinFunc(values, byWeight), slices.MaxFunc(values, byWeight)
}

func isMissing(value string) bool { return value == "" || cell.SpellsMissing([]byte(value)) }

// Before reports whether the value a comes before b. others are further values of their key, which may settle the
// order. It is false if that remains ambiguous.
func Before(a, b string, others ...string) bool {
	sorted, order := Sort(append([]string{a, b}, others...), cell.Undecided)
	i, j := slices.Index(sorted, a), slices.Index(sorted, b)
	if i < 0 || j < 0 || order == Ambiguous {
		return false
	}
	if order < ByText {
		return order.rank(a).Cmp(order.rank(b)) < 0 // 7 is not before 07
	}
	return i < j
}

// Elapsed returns the time from one value of a partition key to another, or 0 unless both are times.
func Elapsed(from, to string) time.Duration {
	a, isTime := timeOf(from)
	b, isAlsoTime := timeOf(to)
	if !isTime || !isAlsoTime {
		return 0
	}
	return b.Sub(a)
}
