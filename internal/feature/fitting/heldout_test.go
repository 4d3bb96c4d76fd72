package fitting

import (
	"fmt"
	"slices"
	"testing"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/parse/cell"
	"parley/internal/plan"
)

// A row that stands for two has a category of its own only if neither of them is held out.
func TestCountedRowsAreHeldOutInPart(t *testing.T) {
	const rows, share = 100, 0.3
	d, want := &data{columns: []string{"shop", "n"}}, []string{"shop=(other)"}
	for i := range int64(rows) {
		d.rows = append(d.rows, []string{fmt.Sprint("s", i), "2"})
		if !plan.HeldOut(i, share, 0) && !plan.HeldOut(i+rows, share, 0) {
			want = append(want, fmt.Sprint("shop=s", i))
		}
	}
	s := Spec{Rules: feature.Rules, Features: []job.Feature{{Category: "shop", MinCount: 2}}, Weight: &job.Column{Column: "n"},
		Counted: true, Rows: rows, Holdout: share, FitsTrainingRows: true}
	same(t, slices.Sorted(slices.Values(d.transform(t, s).Layout().Names())), slices.Sorted(slices.Values(want)))
	same(t, d.fit(t, s).AllRows().Summary().Rows, int64(rows))
}

func TestHeldOutDatesTellTheOrderOfDayAndMonth(t *testing.T) {
	for held, want := range map[string]cell.Reading{"1/13/11": cell.MonthFirst, "13/1/11": cell.DayFirst} {
		d := &data{columns: []string{"day"}}
		for i := range int64(40) {
			d.rows = append(d.rows, []string{map[bool]string{false: "1/2/11", true: held}[plan.HeldOut(i, 0.3, 0)]})
		}
		s := Spec{Rules: feature.Rules, Features: []job.Feature{{Time: "day", Parts: []string{"weekday"}}},
			Holdout: 0.3, FitsTrainingRows: true}
		same(t, d.fit(t, s).Readings()["day"], want)
	}
}
