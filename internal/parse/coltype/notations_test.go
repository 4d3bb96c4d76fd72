package coltype

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/internal/parse/cell"
)

func months(i int) string { return fmt.Sprintf("%d-%02d", 2015+i/12, 1+i%12) }

func decimals(i int) string { return fmt.Sprintf("%d.%d5", 1+i%17, i%7) }

// clocks returns cells such as 12:30, whose first field runs from first to last.
func clocks(first, last int) func(int) string {
	return func(i int) string { return fmt.Sprintf("%d:%02d", first+i%(last-first+1), i%59) }
}

func TestNotationsOfVersion7(t *testing.T) {
	limits := cell.PointNumber.WithLimits()
	for _, c := range []struct {
		name      string
		kind      cell.Reading
		cells     []string
		want, was cell.Reading
	}{
		{"months", "", cells(60, months, 1), cell.Period, cell.AsCategory},
		{"months", cell.AsCategory, cells(60, months, 9, "NA"), cell.Period, cell.AsCategory},
		{"months and a total", "", cells(60, months, 60, "Total"), cell.AsCategory, cell.AsCategory},
		{"two months", "", cells(2, months, 1), cell.AsCategory, cell.AsCategory},
		{"runs", "", cells(200, clocks(20, 59), 5, "1:02:03"), cell.Duration, cell.AsCategory},
		{"runs", "", cells(200, clocks(20, 59), 1), cell.Duration, cell.TimeOfDay},
		{"duration", "", cells(200, clocks(2, 9), 1), cell.Duration, cell.TimeOfDay},
		{"laps", "", cells(200, func(i int) string { return clocks(1, 2)(i) + ".5" }, 3, "58.1"), cell.Duration,
			cell.AsCategory},
		{"departure", "", cells(200, clocks(5, 24), 1), cell.TimeOfDay, cell.TimeOfDay},
		{"score", "", cells(200, clocks(20, 35), 1), cell.AsCategory, cell.AsCategory},
		{"level", "", cells(200, decimals, 5, "<1", "> 20"), limits, cell.AsCategory},
		{"level", cell.AsCategory, cells(200, decimals, 5, "<1"), limits, cell.AsCategory},
		{"few limits", "", cells(200, decimals, 50, "<1"), limits, cell.AsNumber},
		{"limits and words", "", cells(200, decimals, 5, "<1", "clotted"), cell.AsCategory, cell.AsCategory},
		{"children", "", cells(200, func(i int) string { return fmt.Sprint(i % 4) }, 5, ">3"), cell.AsCategory,
			cell.AsCategory},
		{"height", cell.AsCategory, cells(60, decimals, 1), cell.AsNumber, cell.AsCategory},
		{"height", cell.OfLevels, cells(60, decimals, 1), cell.AsCategory, cell.AsCategory},
		{"icd", cell.AsCategory, cells(60, decimals, 1), cell.AsCategory, cell.AsCategory},
	} {
		_, names := lookAt(c.cells)
		names.DurationName, names.RatioName, names.CodeName = IsDurationName(c.name), IsRatioName(c.name), IsCodeName(c.name)
		now, before := Profile{}, Profile{Rules: 6}
		for _, text := range c.cells {
			now.Add([]byte(text), 1)
			before.Add([]byte(text), 1)
		}
		if got, was := now.Decide(c.kind, names), before.Decide(c.kind, names); got != c.want || was != c.was {
			t.Errorf("%s (%s) is %s, and %s under the rules of version 6; want %s and %s", c.name, c.kind, got, was, c.want,
				c.was)
		}
	}
}

func TestLaterDatesInAnotherOrder(t *testing.T) {
	ambiguous := strings.Repeat("03/04/2024|", 40)
	for cells, want := range map[string]cell.Reading{
		"01/12/2024|01/13/2024":                   cell.MonthFirst,
		"01/02/2024|01/03/2024":                   cell.DayFirst,
		"13/01/2024|01/13/2024|01/14/2024":        cell.DayFirst,
		ambiguous + "01/13/2024":                  cell.DayFirst, // a typo
		ambiguous + "1/13/2024|1/14/2024|1/15/24": cell.MonthFirst,
	} {
		if p, _ := profileOfCells(cells); p.Restyle(cell.DayFirst) != want {
			t.Errorf("%s is read as %s, want %s", cells, p.Restyle(cell.DayFirst), want)
		}
	}
}

func TestWhyPatterned(t *testing.T) {
	format := func(f string) func(int) string { return func(i int) string { return fmt.Sprintf(f, 1+i%13, i%47) } }
	word := func(i int) string { return string([]byte{'a' + byte(i%26), 'a' + byte(i/26%26), 'x'}) }
	for _, c := range []struct {
		column string
		cells  []string
		want   string // a part of the message
	}{
		{"x", cells(200, format("%dh %dm"), 1), "rewrite them"},
		{"x", cells(200, format(`%d'%d"`), 1), "rewrite them"},
		{"x", cells(200, format("%d/%d"), 1), "rewrite them"},
		{"x", cells(200, format("%d.%dk"), 3, "2M", "7M"), "data.read.x="},
		{"x", cells(200, decimals, 4, "absent"), `but some are not, such as "absent"`},
		{"x", cells(200, format("a w%d and w%d too"), 1), ""},
		{"x", cells(200, months, 9, "Total"), "data.read.x=time"},
		{"x", cells(200, func(i int) string { return word(i%7) + "|" + word(i%5) + "|" + word(i%3) }, 1), "analyzer: tags"},
		{"x", cells(19, format("%dh %dm"), 1), ""},
		{"x", cells(200, format("neg/%d_%d.txt"), 1), ""},
		{"x", cells(200, format("%d%d.jpg"), 1), ""},
		{"x", cells(200, format("%d%d sq.ft"), 1), "share a pattern"},
		{"order_id", cells(200, format("%d-%d"), 1), ""},
		{"x", cells(24, format("f%03dc%03d"), 1), ""},
		{"x", cells(24, format("1%02dD%02d"), 1), "rewrite them"},
		{"x", cells(200, func(i int) string { return fmt.Sprintf("site-%d", i) }, 1), ""},
		{"x", cells(200, func(i int) string { return fmt.Sprintf("%05d", i) }, 1), ""},
		{"x", cells(200, func(i int) string { return fmt.Sprintf("%x", uint64(i)*0x9E3779B97F4A7C15) }, 1), ""},
		{"x", cells(200, func(i int) string { return fmt.Sprintf("%d %s Street", i, word(i)) }, 1), ""},
		{"x", cells(200, func(i int) string { return word(i) + ", " + word(i%20) }, 1), ""},
	} {
		got := WhyPatterned(c.column, slices.Compact(slices.Sorted(slices.Values(c.cells))))
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s such as %s: got %q, want %q", c.column, c.cells[1], got, c.want)
		}
	}
}
