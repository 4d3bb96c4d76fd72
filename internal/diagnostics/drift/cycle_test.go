package drift

import (
	"math/rand/v2"
	"testing"

	"parley/internal/feature"
	"parley/internal/parse/cell"
)

// events returns random times in some hours from Monday, 2 March 2026 on. Few are before 6:00. change may move them.
func events(first, hours, rows int, change func(row int, hour int64) int64) []feature.InputValues {
	const monday = 20514 * hoursPerDay
	r := rand.New(rand.NewPCG(uint64(first), uint64(hours)))
	in := feature.InputValues{Name: "at", Type: "time"}
	for len(in.States) < rows {
		hour := int64(first + r.IntN(hours))
		if hour%hoursPerDay < 6 && r.IntN(5) > 0 {
			continue
		}
		if change != nil {
			hour = change(len(in.States), hour)
		}
		at := cell.UnixNano((monday + hour) * 3600e9)
		in.States = append(in.States, feature.KnownValue)
		in.Numbers = append(in.Numbers, float64(hoursPerDay*at.Part(cell.Weekday)+at.Part(cell.Hour)))
		in.Seconds = append(in.Seconds, at.Seconds())
	}
	return []feature.InputValues{in}
}

func TestTimesAreJudgedByTheCyclesThatTheyCover(t *testing.T) {
	const trained, rows, later = 20_000, 3000, 4 * hoursPerWeek
	baseline := func(hours int, change func(int, int64) int64) *Builder {
		b := NewBuilder(new(Baseline))
		b.Add(events(0, hours, trained, change), upTo(trained))
		return b
	}
	dates := func(_ int, hour int64) int64 { return hour - hour%hoursPerDay }
	late := func(row int, hour int64) int64 { return hour - int64(min(1, max(0, 30-row))*row*17) }
	for name, change := range map[string]func(int, int64) int64{"times": nil, "dates": dates} {
		b := baseline(later, change)
		for _, start := range []int{0, 9, 5*hoursPerDay + 13} {
			for hours := 1; hours < 3*hoursPerWeek; hours += 1 + hours/12 {
				if r := compare(t, b, nil, events(later+start, hours, rows, change), rows); r.Shift() >= Major {
					t.Errorf("%d ordinary hours of %s from hour %d have the PSI %.2f", hours, name, start, r.PSI)
				}
			}
		}
	}
	otherZone := func(_ int, hour int64) int64 { return hour - hour%hoursPerDay + (hour+8)%hoursPerDay }
	weekends := func(_ int, hour int64) int64 { return hour - hour%hoursPerWeek + 5*hoursPerDay + hour%(2*hoursPerDay) }
	for name, c := range map[string]struct {
		trained, hours int
		change         func(int, int64) int64
		shifted        bool
	}{
		"a day with some late rows":        {later, hoursPerDay, late, false},
		"a day that training has not seen": {3 * hoursPerDay, hoursPerDay, nil, false},
		"a day in another time zone":       {later, hoursPerDay, otherZone, true},
		"a month of weekends":              {later, later, weekends, true},
	} {
		r := compare(t, baseline(c.trained, nil), nil, events(later+4*hoursPerDay, c.hours, rows, c.change), rows)
		if r.Shift() >= Major != c.shifted {
			t.Errorf("%s has the PSI %.2f", name, r.PSI)
		}
	}
	hour := events(later+12, 1, rows, nil)
	for row := range rows / 2 {
		hour[0].States[row] = feature.MissingValue
	}
	if r := compare(t, baseline(later, nil), nil, hour, rows); r.Shift() < Major {
		t.Errorf("an hour in which half the times are missing has the PSI %.2f", r.PSI)
	}
}
