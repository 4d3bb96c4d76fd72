package coltype

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/parse/cell"
)

// profileOfCells profiles cells that are separated by bars.
func profileOfCells(cells string) (p Profile, names CategoryStats) {
	for text := range strings.SplitSeq(cells, "|") {
		p.Add([]byte(text), 1)
		names.Add([]byte(text), int64(len(text)), 1)
	}
	return p, names
}

func TestOtherColumnsSettleTheDecimalMark(t *testing.T) {
	for _, c := range []struct {
		column, other string
		semicolons    bool
		want          cell.Reading
	}{
		{"1.042|850", "12,5|7", true, cell.CommaNumber},
		{"184.572|5.000", "12,5|7,25", false, cell.CommaNumber},
		{"184.572|90.100|1.250.000", "12,5", true, cell.CommaNumber},
		{"1,042|0", "12,5", true, cell.CommaNumber},
		{"1,042|2,500", "12.5", true, cell.PointNumber},
		{"1.042|850|920|77", "a", true, cell.CommaNumber},
		{"1.042|850|920|77", "12.5", true, cell.AsNumber},
		{"1.042|0.125", "12,5", true, cell.AsNumber},
		{"1.042|0", "a", true, cell.AsNumber},
		{"1,042|850", "1,2|3|4", false, cell.PointNumber},
	} {
		p, names := profileOfCells(c.column)
		other, _ := profileOfCells(c.other)
		p.Locale = LocaleOf([]Profile{p, other}, c.semicolons)
		if got := p.Decide(cell.Undecided, names); got != c.want {
			t.Errorf("%s beside %s is read as %q, want %q", c.column, c.other, got, c.want)
		}
	}
}

func TestWhatLooksLikeATime(t *testing.T) {
	var times []string
	for i := range 30 {
		times = append(times, fmt.Sprintf("%d:%02d", i%12, i))
	}
	many := strings.Join(times, "|")
	for cells, want := range map[string]cell.Reading{
		many:                    cell.TimeOfDay,
		many + "|25:10":         cell.TimeOfDay,
		many + "|16:9":          cell.AsCategory,
		many + "|59:10|1:02:03": cell.Duration,
		"09:00|09:30|10:00":     cell.AsCategory,
		"1.5|inf|-Infinity":     cell.AsNumber,
		"INF|MAT":               cell.AsCategory,
		"2024-01-31|infinity":   cell.AsCategory,
	} {
		if p, names := profileOfCells(cells); p.Decide(cell.Undecided, names) != want {
			t.Errorf("%s is read as %q, want %q", cells, p.Decide(cell.Undecided, names), want)
		}
	}
	p, names := profileOfCells(many)
	if names.RatioName = IsRatioName("dilutionRatio"); p.Decide(cell.Undecided, names) != cell.AsCategory {
		t.Error("ratios are read as times")
	}
}

func TestMergeClassesKeepsThePositiveClass(t *testing.T) {
	if got := MergeClasses(map[string]int64{"Yes": 9, "yes": 1, "no": 5}, nil); got["Yes"] <= got["no"] {
		t.Errorf("yes is not the later class: %v", got)
	}
	if got := MergeClasses(map[string]int64{"AA": 1, "Aa": 2, "aa": 1}, nil); got != nil {
		t.Errorf("all labels became one class: %v", got)
	}
}
