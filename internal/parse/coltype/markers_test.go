package coltype

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/parse/cell"
)

func TestBesideMarkers(t *testing.T) {
	format := func(f string, values int) func(int) string {
		return func(i int) string { return fmt.Sprintf(f, 100+i*i%values*7) }
	}
	measured := format("%d.25", 1009)
	date := func(i int) string { return fmt.Sprintf("2024-%02d-%02d", 1+i%12, 1+i%23) }
	for _, c := range []struct {
		name  string
		cells []string
		want  cell.Reading
		codes bool
	}{
		{"one marker", cells(600, measured, 10, "#DIV/0!"), cell.AsNumber, false},
		{"three in half the cells", cells(600, measured, 2, "..", "unknown", "Err:502"), cell.AsNumber, false},
		{"rare integers", cells(600, format("%d", 1009), 5, "unknown"), cell.AsNumber, false},
		{"decimal commas", cells(600, format("%d,25", 1009), 5, "k.A."), cell.CommaNumber, false},
		{"dates", cells(600, date, 5, "TBD"), cell.AsTime, false},
		{"recurring integers", cells(600, format("%d", 101), 5, "unknown"), cell.AsNumber, true},
		{"few numbers", cells(600, format("%d.5", 7), 5, "unknown"), cell.Undecided, false},
		{"leading zeros", cells(600, format("%06d", 1009), 5, "unknown"), cell.Undecided, false},
		{"codes", cells(600, measured, 5, "V57", "E909", "4+", "unknown"), cell.Undecided, false},
		{"many names", cells(600, measured, 5, "a", "b", "c", "d", "e", "f", "g", "h", "i"), cell.Undecided, false},
	} {
		p, names := lookAt(c.cells)
		if r, codes := p.BesideMarkers(cell.Undecided, names); r != c.want || codes != c.codes {
			t.Errorf("%s: %q, and codes: %v", c.name, r, codes)
		}
		p.Rules = 8
		if r, _ := p.BesideMarkers(cell.Undecided, names); r != cell.Undecided {
			t.Errorf("%s: earlier rules have %q", c.name, r)
		}
	}
}

func TestWhyMarked(t *testing.T) {
	why := WhyMarked("x", 12, map[string]int64{"absent": 2, "unknown": 5, "n.d.": 5})
	if !strings.Contains(why, `most often "n.d.",`) {
		t.Error(why)
	}
}
