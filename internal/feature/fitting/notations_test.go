package fitting

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/parse/cell"
)

// TestNotationsGiveTheRowsOfPlainCells compares a column in a notation with the same values written plainly.
func TestNotationsGiveTheRowsOfPlainCells(t *testing.T) {
	number, time := []job.Feature{{Numeric: "x", Scale: 1}}, []job.Feature{{Time: "x", Parts: []string{"month", "trend"}}}
	month := func(format string) func(int) string {
		return func(i int) string { return fmt.Sprintf(format, 2015+i/12, 1+i%12) }
	}
	seconds := func(i int) string { return fmt.Sprint(3000 + 17*i) }
	duration := func(i int) string {
		s := 3000 + 17*i
		return strings.TrimPrefix(fmt.Sprintf("%d:%02d:%02d", s/3600, s/60%60, s%60), "0:")
	}
	limit := func(i int) string { return strings.Repeat("<", 1-min(1, i%4)) + seconds(i) }
	for _, c := range []struct {
		written, plain func(int) string
		features       []job.Feature
		inferred       bool
	}{
		{month("%d-%02d"), month("%d-%02d-01"), time, true},
		{month("%dm%d"), month("%d-%02d-01"), time, true},
		{month("%d%02d"), month("%d-%02d-01"), time, false},
		{duration, seconds, number, true},
		{limit, seconds, number, true},
		{func(i int) string { return limit(i) + "mg" }, seconds, number, false},
	} {
		written, plain := generated("x", 60, c.written), generated("x", 60, c.plain)
		rows := func(d *data, features []job.Feature) []string {
			_, tr := d.inferred(t, Spec{Rules: feature.Rules, Features: features})
			return d.modelRows(t, tr)
		}
		same(t, rows(written, c.features), rows(plain, c.features))
		if c.inferred && c.features[0].Time != "" {
			same(t, rows(written, nil), rows(plain,
				[]job.Feature{{Time: "x", Parts: []string{"month", "trend"}, MinCount: AutoMinCount}}))
		} else if c.inferred {
			same(t, rows(written, nil), rows(plain, nil))
		}
	}
}

func TestClassesWithALimitStayApart(t *testing.T) {
	d := generated("y,x", 200, func(i int) string {
		return strings.Repeat(">", 1-min(1, i%5)) + fmt.Sprintf("%d,%d",
			i%10, i)
	})
	if r := d.fit(t, Spec{Rules: feature.Rules, Label: &job.Label{Column: "y"}}).Readings()["y"]; r.IsNumber() {
		t.Errorf("the classes are read as %s", r)
	}
}

func TestCodesMatchWithoutTheirZeros(t *testing.T) {
	for _, features := range [][]job.Feature{{{Category: "zip"}}, {{Cross: []string{"zip", "k"}}}} {
		for _, c := range []struct {
			trained     []string
			known, cell string
			match       bool
		}{
			{[]string{"02138", "10001"}, "02138", "2138", true},
			{[]string{"02138", "10001"}, "02138", "2138.0", true},
			{[]string{"2138", "10001"}, "2138", "02138", true},
			{[]string{"2138", "10001"}, "2138", "002138", false},
			{[]string{"042", "7", "120"}, "042", "42", false}, // these codes differ in length, so their zeros count
		} {
			train := generated("zip,k", 12, func(i int) string { return c.trained[i%len(c.trained)] + ",a" })
			later := parse("zip,k", c.known+",a", c.cell+",a")
			got := later.modelRows(t, saved(t, train.transform(t, Spec{Rules: feature.Rules, Features: features})))
			before := later.modelRows(t, train.transform(t, Spec{Rules: 6, Features: features}))
			if (got[0] == got[1]) != c.match || before[0] == before[1] {
				t.Errorf("%+v in %+v: the rows are %q, and %q under the rules of version 6", c, features[0], got, before)
			}
		}
	}
}

func TestDatesInTheOtherOrderAreNamed(t *testing.T) {
	_, tr := generated("d", 28, func(i int) string { return fmt.Sprintf("%d/1/2024", 1+i) }).inferred(t,
		Spec{Rules: feature.Rules})
	_, bad := parse("d", "1/13/2024", "13/13/2024").apply(t, tr)
	if len(bad) != 2 || bad[0].Code != feature.DateOrderCode || !strings.Contains(bad[0].Reason, "m/d/y") ||
		bad[1].Code != "time" {
		t.Errorf("the bad rows are %+v", bad)
	}
}

func TestUnreadNotationsAreReported(t *testing.T) {
	d := generated("took,site", 90, func(i int) string { return fmt.Sprintf("%dh %dm,site-%d", i%3, i%50, i) })
	f := d.fit(t, Spec{Rules: feature.Rules})
	if got := f.UnreadNotations(nil); len(got) != 1 || !slices.Contains(strings.Fields(got[0].Message), "took,") {
		t.Errorf("got %+v", got)
	}
	if got := f.UnreadNotations(map[string]cell.Reading{"took": cell.AsCategory}); got != nil {
		t.Errorf("data.read does not silence %+v", got)
	}
}
