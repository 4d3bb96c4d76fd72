package cell

import (
	"math/rand/v2"
	"testing"
	"time"
)

func TestParseTime(t *testing.T) {
	at := func(y, mo, d, h, mi, s int) Time {
		w := time.Date(y, time.Month(mo), d, 0, 0, 0, 0, time.UTC).Weekday()
		return Time{int32(y), uint8(mo), uint8(d), uint8(h), uint8(mi), uint8(s), uint8(w+6) % 7, WallClock, 0}
	}
	tests := []struct {
		text string
		want Time
	}{
		{"2001-01-31 07:05", at(2001, 1, 31, 7, 5, 0)},
		{"2001-01-31 07:05:09", at(2001, 1, 31, 7, 5, 9)},
		{"2001-01-31T07:05:09.123456789", at(2001, 1, 31, 7, 5, 9)},
		{"2001-01-31T23:59:60Z", at(2001, 1, 31, 23, 59, 60)},
		{"2001-01-31T07:05:09+05:30", at(2001, 1, 31, 7, 5, 9)},
		{"2001-01-31 07:05-08:00", at(2001, 1, 31, 7, 5, 0)},
		{"2001-01-31", at(2001, 1, 31, 0, 0, 0)},
		{"2001/01/31 07:05", at(2001, 1, 31, 7, 5, 0)},
		{"2000-02-29", at(2000, 2, 29, 0, 0, 0)},
		{"0980924700", at(2001, 1, 31, 7, 5, 0)},
		{"1980924709", at(2032, 10, 9, 8, 51, 49)},
		{"1980924709999", at(2032, 10, 9, 8, 51, 49)},
	}
	for _, test := range tests {
		if got, ok := ParseISO([]byte(test.text)); !ok || onClock(got) != test.want {
			t.Errorf("%q is %+v, %v; want %+v", test.text, got, ok, test.want)
		}
	}
}

func TestParseTimeRefuses(t *testing.T) {
	for _, text := range []string{
		"", "never", "2001-13-01", "2001-00-01", "2001-02-29", "1900-02-29", "2001-04-31", "2001-01-00", "2001-01/31", "2001-1-31",
		"2001-01-31 24:00", "2001-01-31 07:60", "2001-01-31 7:05", "2001-01-31 07", "2001-01-31x07:05", "2001-01-31 07:05:61",
		"2001-01-31 07:05:09.", "2001-01-31 07:05z1", "2001-01-31 07:05+5:30", "2001-01-31 07:05+24:00", "2001-01-31 07:05 UTC",
		"123456789", "12345678901", "31.01.2001",
	} {
		if got, ok := ParseISO([]byte(text)); ok {
			t.Errorf("%q is %+v, but no time", text, got)
		}
	}
}

func TestCalendarIsThatOfTime(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 5))
	for range 20_000 {
		seconds := r.Int64N(400_000_000_000) - 62_000_000_000
		w := time.Unix(seconds, 0).UTC()
		m := ofUnix(seconds)
		if int(m.year) != w.Year() || int(m.month) != int(w.Month()) || int(m.day) != w.Day() || int(m.hour) != w.Hour() ||
			int(m.minute) != w.Minute() || int(m.second) != w.Second() || int(m.weekday) != (int(w.Weekday())+6)%7 {
			t.Fatalf("%d is %+v, want %v", seconds, m, w)
		}
		if m.Seconds() != seconds {
			t.Fatalf("%v is second %d, want %d", w, m.Seconds(), seconds)
		}
	}
}

func FuzzParseTime(f *testing.F) {
	f.Add("2001-01-31T07:05:09.5+05:30")
	f.Add("1980924709999")
	f.Fuzz(func(t *testing.T, text string) {
		m, ok := ParseISO([]byte(text))
		if !ok {
			return
		}
		for _, layout := range []string{"2006-01-02", "2006/01/02"} {
			if w, err := time.Parse(layout, text); err == nil && (int(m.year) != w.Year() || int(m.day) != w.Day() || int(m.weekday) != (int(w.Weekday())+6)%7) {
				t.Errorf("%q is %+v, but time says %v", text, m, w)
			}
		}
		if m.month < 1 || m.month > 12 || m.day < 1 || m.day > 31 || m.hour > 23 || m.minute > 59 || m.second > 60 || m.weekday > 6 {
			t.Errorf("%q is %+v", text, m)
		}
	})
}

// onClock returns a moment without its zone.
func onClock(m Time) Time {
	m.Notation, m.Offset = WallClock, 0
	return m
}

func TestZonesOfTexts(t *testing.T) {
	const instant = 1704449229
	for _, text := range []string{"2024-01-05T10:07:09Z", "2024-01-05 03:07:09-07:00", "2024-01-05 15:37:09 +0530", "2024-01-05 11:07:09+01",
		"Fri, 05 Jan 2024 06:37:09 GMT-3:30", "2024-01-05 10:07:09 UTC", "1704449229"} {
		if m, ok := ParseTime([]byte(text), AsTime); !ok || m.Notation == WallClock || m.Unix() != instant {
			t.Errorf("%s is %+v, %v", text, m, ok)
		}
	}
}

func TestBasicISO(t *testing.T) {
	for basic, extended := range map[string]string{
		"20240131": "2024-01-31", "20240131T0705": "2024-01-31T07:05", "20240131T070509.25Z": "2024-01-31T07:05:09Z",
		"20240131t070509-0330": "2024-01-31T07:05:09-03:30", "20240230": "", "20240131T2505": "", "20240131T07050": "",
	} {
		want, valid := ParseISO([]byte(extended))
		if got, ok := ParseTime([]byte(basic), AsTime); ok != valid || ok && got != want {
			t.Errorf("%s is read as %v, %v", basic, got, ok)
		}
	}
}

// TestLocalTimeKeepsInstant has a time at which the offset of the zone was 5:53:28.
func TestLocalTimeKeepsInstant(t *testing.T) {
	for utc, want := range map[string]string{"1850-01-01T00:00:00Z": "1850-01-01T05:53:00+05:53", "2020-01-01T00:00:01Z": "2020-01-01T05:30:01+05:30"} {
		if got := LocalTime([]byte(utc), "Asia/Kolkata"); string(got) != want {
			t.Errorf("%s: got %s, want %s", utc, got, want)
		}
	}
}

func TestReadTime(t *testing.T) {
	same := []string{
		"2024-01-05 10:07:09", "2024-01-05T10:07:09.123Z", "2024-01-05 10:07:09+00", "2024-01-05 10:07:09 UTC", "2024-01-05 10:07:09.000 +0000", "2024-1-5 10:07:09",
		"Fri, 05 Jan 2024 10:07:09 GMT", "5 January 2024 10:07:09", "05-JAN-24 10:07:09 AM", "Jan 5, 2024 10:07:09 AM", "2024.01.05 10:07:09", "2024-01-05 10:07:09-05:00",
	}
	want, _ := ParseISO([]byte(same[0]))
	for _, text := range same {
		if m, ok := ParseTime([]byte(text), AsTime); !ok || onClock(m) != want {
			t.Errorf("%s: %+v, %v", text, m, ok)
		}
	}
	for text, seconds := range map[string]int64{"5/1/2024": 1704412800, "05.01.24": 1704412800, "5-1-2024 1:00 PM": 1704412800 + 13*3600, "5/1/2024 12:00 am": 1704412800} {
		if got, ok := DayFirst.Time([]byte(text)); !ok || got != seconds {
			t.Errorf("%s: %d, %v", text, got, ok)
		}
		if got, ok := MonthFirst.Time([]byte(text)); !ok || got == seconds {
			t.Errorf("%s with the month first: %d, %v", text, got, ok)
		}
		if _, ok := AsTime.Time([]byte(text)); ok {
			t.Errorf("%s is read without a reading", text)
		}
	}
	for _, text := range []string{"", "2024-13-01", "2024-02-30", "31/2/2024", "2024-01-05 25:00", "2024-01-05 10:00 XYZ", "2024-01-05 10", "5/1", "May", "12", "2024-01-05x", "0/1/2024", "10:00", "5/1/2024 13:00 PM"} {
		if m, ok := ParseTime([]byte(text), DayFirst); ok {
			t.Errorf("%q is %+v", text, m)
		}
	}
}

func TestWeekIsThatOfISO8601(t *testing.T) {
	for day := int64(-30_000); day < 50_000; day++ {
		date := time.Unix(day*SecondsPerDay, 0).UTC()
		if _, want := date.ISOWeek(); UnixDay(day).Part(Week) != want {
			t.Fatalf("%v is in week %d, want %d", date, UnixDay(day).Part(Week), want)
		}
	}
}

// TestWhereLayoutsDiffer has texts that time.Parse reads otherwise, or only with a layout of their own. Stored models
// depend on these results.
func TestWhereLayoutsDiffer(t *testing.T) {
	for text, want := range map[string]string{
		"2016-12-31 23:59:60":           "2017-01-01T00:00:00Z",
		"2024-01-05t10:07z":             "2024-01-05T10:07:00Z",
		"5 Sept 2024":                   "2024-09-05T00:00:00Z",
		"2024/1/16 4:52 pM":             "2024-01-16T16:52:00Z",
		"2024.03.27 22:51GMT":           "2024-03-27T22:51:00Z",
		"2024-09-28 5:19 PM-1":          "2024-09-28T18:19:00Z",
		"Tue, 04 May 2024 5:25 AM+0:30": "2024-05-04T04:55:00Z",
		"2024-01-05 0:30 AM":            "",
		"2024-01-05  10:07":             "",
		"2024-01-05 10:07+24:00":        "",
		"20240105 10:07":                "",
		"20240105T10:07:09":             "",
	} {
		got := ""
		if at, ok := ParseTime([]byte(text), AsTime); ok {
			got = time.Unix(at.Unix(), 0).UTC().Format(time.RFC3339)
		}
		if got != want {
			t.Errorf("%q is %q, want %q", text, got, want)
		}
	}
}

func TestDatesAtTheEdgesOfTheCalendar(t *testing.T) {
	for text, want := range map[string]string{
		"0000-02-29": "0000-02-29", "9999-12-31": "9999-12-31", "2100-02-29": "", "2024-01-32": "", "2024-12-99": "",
		"2021-W00": "2020-12-28", "2021-W01": "2021-01-04", "2020-W01": "2019-12-30", "2021-W53": "2022-01-03",
	} {
		got := ""
		if seconds, ok := Period.Time([]byte(text)); ok {
			got = time.Unix(seconds, 0).UTC().Format(time.DateOnly)
		}
		if got != want {
			t.Errorf("%q is %q, want %q", text, got, want)
		}
	}
	leap, _ := ParseISO([]byte("2023-12-31 23:59:60"))
	if leap.Part(Week) != 52 || leap.Part(Year) != 2023 {
		t.Errorf("a leap second has left its day: %+v", leap)
	}
}
