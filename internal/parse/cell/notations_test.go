package cell

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestPeriodsAgreeWithPackageTime(t *testing.T) {
	check := func(text string, want time.Time) {
		t.Helper()
		for _, text := range []string{text, strings.ToLower(text), strings.ToUpper(text)} {
			if got, ok := Period.Time([]byte(text)); !ok || got != want.Unix() {
				t.Fatalf("%s is %v (%v), want %v", text, time.Unix(got, 0).UTC(), ok, want)
			}
			if !MayBeNumberOrTime([]byte(text)) && !MayBePeriod([]byte(text)) {
				t.Fatalf("the quick tests reject %s", text)
			}
		}
	}
	for day := time.Date(1945, 1, 1, 0, 0, 0, 0, time.UTC); day.Year() < 2045; day = day.AddDate(0, 0, 49) {
		month := day.AddDate(0, 0, 1-day.Day())
		for _, layout := range []string{"2006-01", "2006/1", "200601", "2006M01", "2006 Jan", "2006-January", "01/2006",
			"01.2006",
			"January 2006", "January-2006", "Jan. 2006", "Jan-06", "2006-01-02"} {
			check(month.Format(layout), month)
		}
		quarter, first := (day.Month()+2)/3, month.AddDate(0, -int(day.Month()-1)%3, 0)
		for _, format := range []string{"%dQ%d", "%d-Q%d", "%d Q%d", "Q%[2]d %[1]d"} {
			check(fmt.Sprintf(format, day.Year(), quarter), first)
		}
		year, week := day.ISOWeek() // day is a Monday
		check(fmt.Sprintf("%d-W%02d", year, week), day)
		check(fmt.Sprintf("%dW%d", year, week), day)
	}
	if MayBePeriod([]byte("market-17")) {
		t.Error("ids take the slow path")
	}
	const others = "|2021|2021-13|2021-00|2021Q5|2021Q0|2021-W54|1234-05|2021-03x|Mar 21|Q1-21|site-17|21-03|2021X3|Mar"
	for text := range strings.SplitSeq(others, "|") {
		if _, ok := ParsePeriod([]byte(text)); ok {
			t.Errorf("%q is a period", text)
		}
	}
}

func TestDurationsAndLimits(t *testing.T) {
	const invalid = -1
	for r, cases := range map[Reading]map[string]float64{
		Duration: {"59:10": 3550, "1:02:03": 3723, "0:07": 7, "125:00": 7500, "1:23.25": 83.25, "1:23,5": 83.5, "58.5": 58.5,
			"1:60": invalid, "1:2": invalid, "1:02:03:04": invalid, "6:34 PM": invalid, "1:23.5e1": invalid, ":10": invalid},
		PointNumber.WithLimits(): {"<1": 1, "< 0.5": 0.5, ">=1,000": 1000, "≤2": 2, "<1e-3": 0.001, "2.5": 2.5,
			"<": invalid, "<<1": invalid, "<LOD": invalid, "<1%": invalid},
		CommaNumber.WithLimits():  {"<0,5": 0.5, ">1.000": 1000},
		PointPercent.WithLimits(): {"<1%": 1, "<1": invalid},
		PointNumber:               {"<1": invalid, "59:10": invalid},
	} {
		for text, want := range cases {
			if got, ok := r.Number([]byte(text)); ok != (want != invalid) || ok && got != want {
				t.Errorf("%s as %s is %v (%v), want %v", text, r, got, ok, want)
			}
		}
	}
}
