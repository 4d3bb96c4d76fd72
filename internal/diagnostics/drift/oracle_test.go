package drift

import (
	"encoding/json"
	"math"
	"os"
	"slices"
	"testing"

	"parley/internal/linalg"
)

func TestPValueAgainstSciPy(t *testing.T) {
	var cases []struct {
		Training, New []float64
		Categories    int
		P             float64
	}
	text, err := os.ReadFile("testdata/oracle.json")
	if err == nil {
		err = json.Unmarshal(text, &cases)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range cases {
		column := Column{Type: "number"}
		if c.Categories > 0 {
			column = Column{Type: "category", Values: make([]string, c.Categories)}
		}
		m, n := linalg.Sum(c.Training), linalg.Sum(c.New)
		var bins []Bin
		for i := range c.New {
			bins = append(bins, Bin{Training: c.Training[i] / m, New: c.New[i] / n})
		}
		if got := column.pValue(bins, m, n); !(math.Abs(got/c.P-1) < 1e-5) {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

// TestGoodTuring: if N(r) categories have r rows, each expects (r+1)·N(r+1)/N(r) in another sample.
func TestGoodTuring(t *testing.T) {
	repeat := func(categories int, rows int64) []int64 { return slices.Repeat([]int64{rows}, categories) }
	for others, want := range map[int64]map[int][2]float64{ // the range of rows by bin
		0: {0: {4, 16}, 10: {3, 3}, 19: {2, 2.25}, 31: {0.75, 1}, 63: {0, 32}},
		5: {31: {0, 1}, 63: {5, 5 + 32 + 24}},
	} {
		counts := slices.Concat(repeat(10, 16), repeat(9, 3), repeat(12, 2), repeat(32, 1), repeat(1, others))
		column := Column{Type: "category", Values: make([]string, 63), Counts: counts}
		least, most := column.expected()
		for bin := range want {
			if got := [2]float64{least[bin], most[bin]}; got != want[bin] {
				t.Errorf("%d unlisted rows: bin %d expects %v, want %v", others, bin, got, want[bin])
			}
		}
	}
}

// TestSignificanceIsSharedByColumns has a shift with p ≈ 0.003.
func TestSignificanceIsSharedByColumns(t *testing.T) {
	column := Column{Type: "number", Edges: []float64{0}, Counts: []int64{50, 50}}
	for columns, want := range map[int]bool{1: false, 2: true} {
		counter := NewCounter(&Baseline{Columns: slices.Repeat([]Column{column}, columns)}, 10)
		counts := &Counts{Rows: 101, Columns: slices.Repeat([]ColumnCounts{{Bins: []int64{77, 24}}}, columns)}
		if r := counter.Reports(counts)[0]; r.Chance != want || (r.Shift() == 0) != want {
			t.Errorf("%d columns: %+v", columns, r)
		}
	}
}
