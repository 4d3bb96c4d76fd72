package fitting

import (
	"fmt"
	"maps"
	"testing"

	"parley/internal/feature"
	"parley/internal/job"
)

// TestLikelyTimes: a confirmed guess gives in one pass what two passes give, and a guess that could change the type of
// any column is not confirmed.
func TestLikelyTimes(t *testing.T) {
	for _, c := range []struct {
		other, cell string
		rows        int // how many have that cell in place of a date
		confirmed   bool
	}{
		{"id", "NA", 50, true}, {"id", "3 Jan 2024", 50, true}, {"x", "soon", 1, true},
		{"id", "soon", 1, false}, {"x", "soon", 50, false}, {"x", "1700000000", 1, false}, {"x", "20240131", 50, false},
		{"x", "31/01/2024", 50, false},
	} {
		d := &data{columns: []string{"when", c.other, "y"}}
		for i := range 200 {
			d.rows = append(d.rows, []string{fmt.Sprintf("2024-%02d-%02d", 1+i%12, 1+i%28), fmt.Sprint(i + 1), fmt.Sprint(i % 2)})
		}
		for _, row := range d.rows[9:][:c.rows] {
			row[0] = c.cell
		}
		plain := Spec{Rules: feature.Rules, Label: &job.Label{Column: "y"}}
		guess := plain
		guess.LikelyTimes = []string{"when", "y"}
		first := d.fit(t, plain)
		plain.Read, plain.Findings = first.Readings(), first.Findings()
		f := d.fit(t, guess)
		if f.ConfirmsTimes() != c.confirmed {
			t.Errorf("%+v: the opposite is found", c)
		} else if c.confirmed {
			if !maps.Equal(f.Readings(), plain.Read) || !f.Settle(plain.Read) {
				t.Errorf("%+v: the types %v need a second pass, or are not %v", c, f.Readings(), plain.Read)
			}
			same(t, fmt.Sprint(f.Decisions()), fmt.Sprint(d.fit(t, plain).Decisions()))
			same(t, d.transform(t, guess).Layout().Names(), d.transform(t, plain).Layout().Names())
		}
	}
}
