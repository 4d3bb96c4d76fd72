package partition

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/internal/parse/condition"
)

// unit is the step of a series of times.
type unit int

const (
	year unit = iota
	month
	day
	hour
)

// unitNames are the keys whose values are one field of a time, as in year=2026/month=3/day=4.
var unitNames = []string{"year", "month", "day", "hour"}

// A notation is a way in which writers name the partition of a month, a day or an hour.
type notation struct {
	layout string
	unit   unit
}

var notations = []notation{
	{"2006-01-02", day}, {"2006-1-2", day}, {"20060102", day}, {"2006_01_02", day}, {"2006/01/02", day},
	{"2006-01", month}, {"2006-1", month}, {"200601", month},
	{"2006-01-02-15", hour}, {"2006-01-02T15", hour}, {"2006-01-02 15", hour}, {"2006010215", hour},
	{"2006-01-02 15:04:05", hour}, {"2006-01-02T15:04:05", hour}, {"2006-01-02T15:04:05Z", hour},
	{"2006-01-02 15:04", hour}, {"2006-01-02T15:04", hour},
}

// parse accepts only the years of computer records, since digits such as 100101 may just as well be an id.
func (n notation) parse(value string) (time.Time, bool) {
	at, err := time.Parse(n.layout, value)
	return at, err == nil && at.Year() >= 1970 && at.Year() < 2100
}

func parseCalendar(value string) (time.Time, notation, bool) {
	for _, n := range notations {
		if at, ok := n.parse(value); ok {
			return at, n, true
		}
	}
	return time.Time{}, notation{}, false
}

// timeKey is a partition key whose values are times, or one field of times.
type timeKey struct {
	name string
	notation
	padded bool // a field has a leading zero; its layout is empty
}

// timeKeyOf recognizes a key of times by its values or its name. above are the keys of the enclosing directories.
func timeKeyOf(name string, values []string, above []timeKey) (timeKey, bool) {
	for _, n := range notations {
		fits := !slices.ContainsFunc(values, func(v string) bool {
			at, ok := n.parse(v)
			return !ok || at.Minute()+at.Second() > 0
		})
		if fits && len(above) == 0 {
			return timeKey{name: name, notation: n}, true
		}
	}
	u := unit(slices.Index(unitNames, strings.ToLower(name)))
	if u < 0 || len(above) > 0 && u != above[len(above)-1].unit+1 {
		return timeKey{}, false
	}
	k := timeKey{name: name, notation: notation{unit: u}, padded: true}
	least, most := [...]int{1970, 1, 1, 0}[u], [...]int{2099, 12, 31, 23}[u]
	for _, v := range values {
		if n, err := strconv.Atoi(v); err != nil || n < least || n > most {
			return timeKey{}, false
		}
		k.padded = k.padded && len(v) > 1
	}
	return k, true
}

// series is the keys that together name a time, from the outermost one on.
type series []timeKey

func (s series) timeOf(p Path) time.Time {
	at := time.Date(2001, 1, 1, 0, 0, 0, 0, time.UTC) // for the fields that no key has
	for i, k := range s {
		if k.layout != "" {
			at, _ = k.parse(p.Values[i])
			continue
		}
		fields := fieldsOf(at)
		fields[k.unit], _ = strconv.Atoi(p.Values[i])
		at = time.Date(fields[year], time.Month(fields[month]), fields[day], fields[hour], 0, 0, 0, time.UTC)
	}
	return at
}

func fieldsOf(at time.Time) [4]int { return [4]int{at.Year(), int(at.Month()), at.Day(), at.Hour()} }

func (s series) pathOf(at time.Time) (p Path) {
	for _, k := range s {
		switch {
		case k.layout != "":
			p = p.with(k.name, at.Format(k.layout))
		case k.padded:
			p = p.with(k.name, fmt.Sprintf("%02d", fieldsOf(at)[k.unit]))
		default:
			p = p.with(k.name, strconv.Itoa(fieldsOf(at)[k.unit]))
		}
	}
	return p
}

// stepOf returns the function that goes from one time of a series to the next. The step is longer than the unit if all
// times show that: months that are named by their first days, weeks, or every sixth hour.
func stepOf(u unit, times []time.Time) func(time.Time) time.Time {
	const hoursPerDay, hoursPerWeek = 24, 7 * 24
	hours, onFirstDays := 0, true
	for _, at := range times {
		hours = gcd(hours, int(at.Sub(times[0])/time.Hour))
		onFirstDays = onFirstDays && at.Day() == 1 && at.Hour() == 0
	}
	switch {
	case u == year:
		return func(at time.Time) time.Time { return at.AddDate(1, 0, 0) }
	case u == month || onFirstDays:
		return func(at time.Time) time.Time { return at.AddDate(0, 1, 0) }
	case hours%hoursPerWeek == 0:
		hours = hoursPerWeek
	case hours%hoursPerDay == 0:
		hours = hoursPerDay
	case hoursPerDay%hours != 0 || len(times) < 3: // two times do not make a rule
		hours = 1
	}
	return func(at time.Time) time.Time { return at.Add(time.Duration(hours) * time.Hour) }
}

func gcd(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// mostGaps bounds what Gaps returns, since one misnamed partition may be decades away from the others.
const mostGaps = 10_000

// Gaps returns the months, days or hours between the first and the last of some partitions that are not among them, in
// order. It leaves out those that the condition excludes. Of nested keys, such as dt and hour, the outermost one that
// has gaps counts. All paths must have the same keys.
func (s *Selector) Gaps(paths []Path) []Path {
	var keys series
	for depth := 0; len(paths) > 0 && depth < len(paths[0].Keys); depth++ {
		name := paths[0].Keys[depth]
		var values []string
		for _, p := range paths {
			values = append(values, p.Values[depth])
		}
		values, _ = s.sort(name, values)
		key, ok := timeKeyOf(name, values, keys)
		if !ok || len(values) == 0 {
			return nil
		}
		keys = append(keys, key)
		present := map[string]bool{}
		for _, v := range values {
			present[v] = true
		}
		paths = slices.DeleteFunc(slices.Clone(paths), func(p Path) bool { return !present[p.Values[depth]] })
		if gaps := s.gapsOf(keys, paths); len(gaps) > 0 {
			return gaps
		}
	}
	return nil
}

func (s *Selector) gapsOf(keys series, paths []Path) (gaps []Path) {
	var times []time.Time
	for _, p := range paths {
		times = append(times, keys.timeOf(p))
	}
	slices.SortFunc(times, time.Time.Compare)
	times = slices.CompactFunc(times, time.Time.Equal)
	if len(times) < 2 {
		return nil
	}
	next := stepOf(keys[len(keys)-1].unit, times)
	for i, end := range times[1:] {
		for at := next(times[i]); at.Before(end) && len(gaps) < mostGaps; at = next(at) {
			if p := keys.pathOf(at); s.Outlook(p) != condition.NoRow && !s.isEmpty(p) {
				gaps = append(gaps, p)
			}
		}
	}
	return gaps
}
