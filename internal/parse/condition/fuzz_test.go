package condition

import (
	"math/rand/v2"
	"strings"
	"testing"

	"parley/internal/param"
	"parley/internal/rows/table"
	"parley/internal/testing/fuzztest"
)

// parseBounded reads any text with memory in proportion to its length.
func parseBounded(t *testing.T, text string) (c *Condition, err error) {
	fuzztest.Allocates(t, 2<<20+1024*len(text), func() { c, err = Parse(text, columns) })
	if err != nil && param.KindOf(err) != param.Invalid {
		t.Errorf("an error of no kind: %v", err)
	}
	return c, err
}

// TestLongest has conditions that are as long as they may be.
func TestLongest(t *testing.T) {
	for _, text := range []string{
		`"city name" = '` + strings.Repeat("''", maxLength/2-10) + "'",
		strings.Repeat("not ", maxLength/4-2) + "n = 1",
		"n in (" + strings.Repeat("1,", maxLength/2-10) + "1)",
		"n = 0e5",
	} {
		if _, err := parseBounded(t, text); err != nil {
			t.Errorf("%.30s: %v", text, err)
		}
	}
}

// FuzzParse reads any text, and applies the condition to the row that a seed chooses. A file that
// has only this row must not be left out if the row meets the condition.
func FuzzParse(f *testing.F) {
	r := rand.New(rand.NewPCG(1, 1))
	for seed := range uint64(30) {
		text, _ := random(r, 3)
		f.Add(text, seed)
	}
	f.Add("`raw` is not null AND local <= '2024-01-31 07:05:00.5' or n not between -1e308 and +.5E-3", uint64(0))
	f.Fuzz(func(t *testing.T, text string, seed uint64) {
		c, err := parseBounded(t, text)
		if err != nil {
			return
		}
		r := rand.New(rand.NewPCG(seed, 1))
		cells, known := make([]table.Column, len(c.Columns)), make([]Range, len(c.Columns))
		for i, of := range c.Columns {
			cells[i], known[i] = table.Column{Missing: []bool{true}}, Range{Void: true}
			if of >= len(values) {
				continue
			}
			if at := r.IntN(len(values[of])+1) - 1; at >= 0 && values[of][at].cell != nil {
				cells[i], known[i] = column(of, []int{at}), Range{Least: &cells[i], Most: &cells[i], Full: true}
			}
		}
		holds := c.Holds(cells, 0)
		if may := c.May(known); may != holds || holds && !c.May(make([]Range, len(cells))) {
			t.Errorf("the row meets the condition: %v; a file of it may: %v", holds, may)
		}
	})
}
