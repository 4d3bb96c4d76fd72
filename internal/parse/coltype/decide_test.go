package coltype

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"parley/internal/parse/cell"
)

// lookAt looks at the cells of a column, "" for a missing one.
func lookAt(cells []string) (p Profile, names CategoryStats) {
	rows := map[string]int64{}
	for _, text := range cells {
		if text == "" {
			p.Missing++
			continue
		}
		p.Add([]byte(text), 1)
		rows[text]++
	}
	for text, n := range rows {
		names.Add([]byte(text), int64(len(text)), n)
	}
	return p, names
}

// cells returns a number of cells, one in so many of which is another.
func cells(n int, usual func(i int) string, every int, others ...string) (all []string) {
	for i := range n {
		if len(others) > 0 && i%every == every-1 {
			all = append(all, others[i/every%len(others)])
		} else {
			all = append(all, usual(i))
		}
	}
	return all
}

func TestDecide(t *testing.T) {
	number := func(i int) string { return fmt.Sprint(i*37%101 - 20) }
	format := func(f string) func(i int) string { return func(i int) string { return fmt.Sprintf(f, 1+i%12, 1+i%9) } }
	for _, c := range []struct {
		name  string
		kind  cell.Reading
		cells []string
		want  cell.Reading
		says  string // the decision
	}{
		{"numbers", "", cells(40, number, 1), cell.AsNumber, ""},
		{"missing numbers", "", cells(40, number, 10, "NA", ""), cell.AsNumber, "c: number, 4 of 40 missing (NA)"},
		{"other spellings", "", cells(100, number, 10, `\N`, "N/A", "?", "null", "-"), cell.AsNumber, `c: number, 10 of 100 missing (-, ?, N/A, \N, null)`},
		{"half missing", "", cells(100, number, 2, "None"), cell.AsNumber, "c: number, 50 of 100 missing (None)"},
		{"a typo", "", cells(300, number, 300, "4O.5"), cell.AsNumber, "c: number: nearly all values are numbers, but 1 is not"},
		{"a number beyond all", "", cells(30, number, 30, "1e39"), cell.AsNumber, "but 1 is not"},
		{"a number far from all", "", cells(200, number, 200, "-1e19"), cell.AsNumber, "c: number: 1 of its values is extremely far from all others, such as -1e+19"},
		{"two numbers far from all", "", cells(400, number, 200, "1e6", "2e6"), cell.AsNumber, "2 of its values are extremely far from all others, such as 2e+06"},
		{"numbers of all sizes", "", cells(200, func(i int) string { return fmt.Sprintf("1e%d", i%20) }, 1), cell.AsNumber, ""},
		{"a rare number among zeros", "", cells(200, func(int) string { return "0" }, 200, "5000"), cell.AsNumber, ""},
		{"codes among numbers", "", cells(1000, number, 40, "V57", "E909", "V30", "E8"), cell.AsCategory, "25 of 1000 values are not numbers"},
		{"names", "", cells(40, func(i int) string { return "abc"[i%3:] }, 1), cell.AsCategory, ""},
		{"names, one of which is None", "", cells(40, func(i int) string { return []string{"Low", "High", "None"}[i%3] }, 1), cell.AsCategory, ""},
		{"zip codes", "", cells(40, func(i int) string { return []string{"02138", "10001", "94105"}[i%3] }, 1), cell.AsCategory, "with leading zeros are treated as codes"},
		{"a zero and fractions", "", cells(40, func(i int) string { return fmt.Sprintf("0.%d", i) }, 9, "0"), cell.AsNumber, ""},
		{"decimal commas", "", cells(40, format("%d,%d5"), 9, "12", "1.725,97"), cell.CommaNumber, "c: number: its numbers are written as in 1.234,5"},
		{"thousands", "", cells(40, format("%d,0%d0"), 9, "12", "999.5"), cell.PointNumber, "as in 1,234.5"},
		{"thousands that may be decimals", "", cells(40, format("%d,1%d0"), 1), cell.AsNumber, "ambiguous: set data.read={c: point} or data.read={c: comma}"},
		{"nothing but NA", "", cells(40, func(int) string { return "NA" }, 1), cell.AsIgnored, "c: ignore, 40 of 40 missing (NA): all values are missing"},
		{"thousands with blanks", "", cells(40, format("%d 1%d0,5"), 1), cell.CommaNumber, ""},
		{"dollars", "", cells(40, format("$%d,1%d0.50"), 1), cell.PointNumber, ""},
		{"euros", "", cells(40, format("%d,%d0 €"), 1), cell.CommaNumber, ""},
		{"two currencies", "", cells(40, format("$%d.%d"), 2, "€5"), cell.AsNumber, "number format is inconsistent"},
		{"percents", "", cells(40, format("%d.%d%%"), 1), cell.PointPercent, ""},
		{"percents of some", "", cells(40, format("%d.%d%%"), 2, "5"), cell.AsNumber, "20 are not"},
		{"numbers with points, and one comma", "", cells(40, format("%d.%d5"), 40, "3,5"), cell.AsNumber, "1 is not"},
		{"addresses", "", cells(40, format("192.168.%d.%d"), 1), cell.AsCategory, ""},
		{"versions", "", cells(40, format("%d.%d.12"), 1), cell.AsCategory, ""},
		{"short dates", "", cells(40, format("%02d.%02d.12"), 9, "31.01.12"), cell.DayFirst, ""},
		{"times", "", cells(40, format("2024-%02d-%02d 10:00:00+00"), 1), cell.AsTime, "c: time: its values are datetimes"},
		{"days first", "", cells(40, format("%d/%d/2024"), 9, "31/1/2024"), cell.DayFirst, "c: time: its dates are written as d/m/y"},
		{"months first", "", cells(40, format("%d/%d/2024 10:00"), 9, "1/31/2024"), cell.MonthFirst, "as m/d/y"},
		{"days or months first", "", cells(40, format("%d/%d/2024"), 1), cell.AsIgnored, "set data.read={c: d/m/y} or data.read={c: m/d/y}"},
		{"nothing", "", []string{"", ""}, cell.AsIgnored, "all values are missing"},
		{"ids", "", cells(40, func(i int) string { return fmt.Sprintf("u%d", i) }, 1), cell.AsCategory, "nearly all values are unique"},
		{"documents", "", cells(40, format("a text of %d words or %d"), 1), cell.AsCategory, "data.text={field: c}"},
		{"typed text", cell.AsCategory, cells(40, func(i int) string { return fmt.Sprint(i % 7) }, 1), cell.AsCategory, "is string or categorical"},
		{"typed numbers", cell.AsNumber, cells(40, number, 2, "NaN"), cell.AsNumber, "20 of 40 missing (NaN)"},
	} {
		t.Run(c.name, func(t *testing.T) {
			p, names := lookAt(c.cells)
			got := p.Decide(c.kind, names)
			says := ""
			if d := p.Decision("c", c.kind, got, names); d != nil {
				says = d.String()
			}
			if got != c.want || !strings.Contains(says, c.says) || c.says == "" && (c.want == cell.AsCategory || c.want == cell.AsNumber) && says != "" {
				t.Errorf("%s, not %s: %s", got, c.want, says)
			}
		})
	}
}

// TestKeys: whole numbers of a column that is called as ids are, are names, unless they count the
// rows.
func TestKeys(t *testing.T) {
	for name, want := range map[string]cell.Reading{"user_id": cell.AsCategory, "movieId": cell.AsCategory, "Item": cell.AsCategory, "age": cell.AsNumber, "idle": cell.AsNumber} {
		var p Profile
		for i := range 200 {
			p.Add([]byte(strconv.Itoa(1+i%40)), 1)
		}
		if got := p.Decide(cell.Undecided, CategoryStats{IDName: IsIDName(name)}); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
		if got := p.Decide(cell.Undecided, CategoryStats{IDName: IsIDName(name), RowNumbers: true}); got != cell.AsNumber {
			t.Errorf("%s counts the rows: %s", name, got)
		}
		if got := p.Decide(cell.AsNumber, CategoryStats{IDName: IsIDName(name)}); got != cell.AsNumber {
			t.Errorf("%s is a number in its file: %s", name, got)
		}
	}
}

func TestMeasuresAreNoKeys(t *testing.T) {
	for _, name := range []string{"price_index", "row_count", "AMOUNT_PAID", "IDLE_SECONDS", "key_length"} {
		if IsIDName(name) || !HasIDWord(name) {
			t.Errorf("%s is a key: %v, and under rules 3: %v", name, IsIDName(name), HasIDWord(name))
		}
	}
	for _, name := range []string{"index", "user_index", "customer_key", "MOVIEID", "IDpol"} {
		if !IsIDName(name) {
			t.Errorf("%s is no key", name)
		}
	}
}
