package feature

import (
	"fmt"
	"slices"
	"testing"

	"parley/internal/job"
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
	s := Spec{Rules: Rules, Features: []job.Feature{{Category: "shop", MinCount: 2}}, Weight: &job.Column{Column: "n"},
		Counted: true, Rows: rows, Holdout: share, FitsTrainingRows: true}
	same(t, slices.Sorted(slices.Values(d.transform(t, s).Names())), slices.Sorted(slices.Values(want)))
	same(t, d.fit(t, s).AllRows().Summary().Rows, int64(rows))
}
