package table

import (
	"slices"
	"testing"
)

func TestSelect(t *testing.T) {
	texts := func(c *Column) (all []string) {
		c.Expand()
		for i := range c.Len() {
			if c.IsMissing(i) {
				all = append(all, "-")
			} else {
				all = append(all, string(c.AppendText(nil, i)))
			}
		}
		return all
	}
	src := Batch{Rows: 4, Bad: BadRows{{Row: 1, Code: "left out"}, {Row: 3, Code: "kept"}}, Columns: []Column{
		{Kind: Number, Numbers: []float64{1, 2, 3, 4}, Missing: []bool{false, false, true, false}},
		{Text: []byte("abcd"), Start: []uint32{0, 1, 2, 3}, End: []uint32{1, 2, 3, 4}},
		{Kind: Number, Codes: []uint16{1, 1, 0, 1}, Values: &Column{Kind: Number, Numbers: []float64{7, 8}}},
	}}
	rows := []int{0, 2, 3}
	var some Batch
	some.Select(&src, rows)
	if some.Rows != 3 || !slices.Equal(some.Bad, BadRows{{Row: 2, Code: "kept"}}) {
		t.Errorf("%d rows, of which %v are bad", some.Rows, some.Bad)
	}
	for i, want := range [][]string{{"1", "-", "4"}, {"a", "c", "d"}, {"8", "7", "8"}} {
		inPlace := &src.Columns[i]
		inPlace.Select(inPlace, rows)
		if copied, kept := texts(&some.Columns[i]), texts(inPlace); !slices.Equal(copied, want) || !slices.Equal(kept, want) {
			t.Errorf("column %d: copied %q, in place %q, want %q", i, copied, kept, want)
		}
	}
}
