package drift

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/feature"
	"parley/internal/rows/batch"
)

func numbers(values ...[]float64) []feature.InputValues {
	in := feature.InputValues{Name: "x", Type: "number", Numbers: slices.Concat(values...)}
	for _, x := range in.Numbers {
		if in.States = append(in.States, feature.KnownValue); x != x {
			in.States[len(in.States)-1] = feature.MissingValue
		}
	}
	return []feature.InputValues{in}
}

func times(n int, x float64) []float64 { return slices.Repeat([]float64{x}, n) }

func upTo(n int) (rows []int) {
	for i := range n {
		rows = append(rows, i)
	}
	return rows
}

// compare counts new rows in two halves, against a baseline that has been stored.
func compare(t *testing.T, b *Builder, rows *batch.CSR, inputs []feature.InputValues, n int) Report {
	t.Helper()
	baseline, err := Decode(b.Baseline(true, func(uint32) string { return "x" }).Encode())
	if err != nil {
		t.Fatal(err)
	}
	c, sum := NewCounter(baseline, 10), new(Counts)
	for half := range 2 {
		var part Counts
		skip := make([]bool, n)
		for i := range skip {
			skip[i] = i%2 == half
		}
		c.Add(&part, rows, inputs, skip)
		if err := c.Merge(sum, &part); err != nil {
			t.Fatal(err)
		}
	}
	return c.Reports(sum)[0]
}

func TestNumbers(t *testing.T) {
	var ramp []float64
	for i := range 100 {
		ramp = append(ramp, float64(i+1))
	}
	term := func(p, q float64) float64 { return (q - p) * math.Log(q/p) }
	for name, c := range map[string]struct {
		before, now []feature.InputValues
		psi         float64
		labels      string
	}{
		"the same":   {numbers(ramp), numbers(ramp, ramp), 0, "≤ 10|(10, 20]|(20, 30]|(30, 40]|(40, 50]|(50, 60]|(60, 70]|(70, 80]|(80, 90]|> 90"},
		"a tail":     {numbers(ramp), numbers(ramp, times(100, 1e9)), 9*term(0.1, 0.05) + term(0.1, 0.55), ""},
		"missing":    {numbers(ramp), numbers(ramp, times(25, math.NaN())), 10*term(0.1, 0.08) + term(leastShare, 0.2), ""},
		"rare zeros": {numbers(times(5, 0), times(95, 1)), numbers(times(50, 0), times(50, 1)), term(0.05, 0.5) + term(0.95, 0.5), "< 1|1"},
		"a constant": {numbers(times(9, 3)), numbers(times(9, 2)), 2 * term(1, leastShare), "< 3|3"},
	} {
		b := NewBuilder(new(Baseline))
		b.Add(c.before, upTo(len(c.before[0].States)))
		r := compare(t, b, nil, c.now, len(c.now[0].States))
		var labels []string
		for _, bin := range r.Bins {
			labels = append(labels, bin.Label)
		}
		if got := strings.Join(labels, "|"); math.Abs(r.PSI-c.psi) > 1e-9 || c.labels != "" && got != c.labels {
			t.Errorf("%s: PSI %g, want %g; bins %s", name, r.PSI, c.psi, got)
		}
	}
}

func TestSparseRowsHaveZeros(t *testing.T) {
	before := &batch.CSR{Offsets: []uint32{0, 1, 1, 1, 2}, Columns: []uint32{7, 7}, Values: []float32{-1, 2}}
	now := &batch.CSR{Offsets: []uint32{0, 2, 2, 2, 2}, Columns: []uint32{7, 99}, Values: []float32{2, 1}}
	b := NewBuilder(new(Baseline))
	b.AddSparse(before, upTo(4))
	want := []Bin{{"≤ -1", 0.25, 0}, {"0", 0.5, 0.75}, {"(0, 2]", 0.25, 0.25}}
	if diff := cmp.Diff(want, compare(t, b, now, nil, 4).Bins); diff != "" {
		t.Error(diff)
	}
}

func TestFewRowsPoolCategories(t *testing.T) {
	c := Column{Type: "category", Values: strings.Split("abcdefghijklmnopqrst", ""), Counts: append(slices.Repeat([]int64{500}, 20), 0)}
	for each, want := range map[int64]int{5: 10, 100: 20} {
		if bins := c.bins(&ColumnCounts{Bins: append(slices.Repeat([]int64{each}, 20), 0)}); len(bins) != want {
			t.Errorf("%d rows a category: %v", each, bins)
		}
	}
}

func TestDecodeRejects(t *testing.T) {
	for _, text := range []string{`{`, `{"format":2}`, `{"format":1,"columns":[{"edges":[1],"counts":[1]}]}`,
		`{"format":1,"columns":[{"edges":[2,1],"counts":[1,1,1]}]}`, `{"format":1,"columns":[{"type":"category","counts":[-1]}]}`} {
		if _, err := Decode([]byte(text)); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}
