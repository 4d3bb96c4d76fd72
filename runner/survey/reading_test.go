package survey

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestDraftReadsTheseColumns(t *testing.T) {
	pick := func(r dice, cells ...string) string { return cells[r.IntN(len(cells))] }
	for _, c := range []struct {
		want string
		row  func(r dice, i int) []any
	}{
		{"{numeric: x", func(r dice, _ int) []any { return []any{pick(r, "inf", "1.5", "2", "7"), r.tail()} }},
		{"{time: x, parts: [hour, trend]}", func(r dice, i int) []any {
			return []any{time.Unix(int64(211*i), 0).UTC().Format(time.TimeOnly), r.tail()}
		}},
		{"trend, day]}", func(r dice, i int) []any {
			date := time.Date(2021, 1, 1+i, 0, 0, 0, 0, time.UTC)
			return []any{date.Format(time.DateOnly), r.Float64() + float64(date.Day()/30)}
		}},
		{"kind: logistic", func(r dice, _ int) []any { return []any{r.tail(), pick(r, "Yes", "yes", "YES ", "No", "no")} }},
		{"kind: logistic", func(r dice, _ int) []any { return []any{r.tail(), pick(r, "0", "1", "0.0", "1.0")} }},
	} {
		i := 0
		s := generate(t, "x,y", 400, func(r dice) []any { i++; return c.row(r, i) })
		checkShown(t, s)
		_, text := jobOf(t, s)
		if !strings.Contains(text, c.want) || strings.Contains(text, "max_bad_rows") {
			t.Errorf("the draft lacks %q, or has bad rows:\n%s", c.want, text)
		}
	}
}

func TestThousandsBesideDecimalCommas(t *testing.T) {
	text := "area;rent\n"
	for i := range 30 {
		text += fmt.Sprintf("%d,5;1.%03d\n", 60+i, 7*i)
	}
	if rent := take(t, "csv", text).Columns[1].Numbers; rent.Min != 1000 {
		t.Errorf("the least rent is %v", rent.Min)
	}
}
