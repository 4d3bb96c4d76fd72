package profile

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// randomCells returns skewed integers, fractions and words, of which a tenth are empty.
func randomCells(r *rand.Rand, rows, values int) []string {
	cells := make([]string, rows)
	for i := range cells {
		if n := r.IntN(1 + r.IntN(values)); r.IntN(10) > 0 {
			cells[i] = fmt.Sprintf([]string{"%d", "%d.5", "word%d"}[n%3], n)
		}
	}
	return cells
}

// profileInParts profiles a column in parts of partRows rows, counts up to most values of each sort, and merges the parts.
func profileInParts(cells []string, partRows, most int) *Table {
	config := feature.Config{Rules: job.Rules}
	binding := config.Bind([]string{"x"})
	newTable := func() *Table {
		t := NewTable([]Mode{Inferred}, coltype.Profile{Rules: job.Rules})
		t.Sample = &Sample{Selector: NewSelector(100, int64(len(cells))), CellBytes: KeptBytes}
		t.Details = []Details{{Values: Values{Most: most, MostNumbers: most}}}
		return t
	}
	all, first := newTable(), 0
	for chunk := range slices.Chunk(cells, partRows) {
		b := &table.Batch{Rows: len(chunk), Columns: []table.Column{{Kind: table.Text}}}
		for _, text := range chunk {
			if text == "" {
				b.Columns[0].AddMissing()
			} else {
				b.Columns[0].AddText([]byte(text))
			}
		}
		part, in := newTable(), new(Counter)
		in.Start(b, &binding)
		part.Add(in, func(row int) int64 { return int64(first + row) })
		all.Merge(part)
		first += len(chunk)
	}
	return all
}

func countNaively(cells []string) map[string]int64 {
	counts := map[string]int64{}
	for _, text := range cells {
		counts[text]++
	}
	delete(counts, "")
	return counts
}

func TestPartsMergeToTheNaiveCounts(t *testing.T) {
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 0))
		cells := randomCells(r, 200+r.IntN(3000), 1+r.IntN(2000))
		whole, merged := profileInParts(cells, len(cells), MostValues), profileInParts(cells, 1+r.IntN(300), MostValues)

		got, want := map[string]int64{}, countNaively(cells)
		for _, v := range merged.Details[0].Values.List() {
			got[v.Text] = v.Rows
		}
		if !maps.Equal(got, want) {
			t.Errorf("seed %d: the counts are %v, want %v", seed, got, want)
		}
		var words, numbers int64
		for text, rows := range want {
			if text[0] == 'w' {
				words += rows
			} else {
				numbers += rows
			}
		}
		if p := &merged.Columns[0]; p.Others != words || p.Numbers != numbers {
			t.Errorf("seed %d: %d words and %d numbers, want %d and %d", seed, p.Others, p.Numbers, words, numbers)
		}

		positions := merged.Sample.Positions()
		if len(positions) < 50 || !slices.Equal(positions, whole.Sample.Positions()) {
			t.Errorf("seed %d: the parts sample the rows %v, and the whole %v", seed, positions, whole.Sample.Positions())
		}
		for i, position := range positions {
			if text := merged.Sample.Cell(i, 0); text != cells[position] {
				t.Errorf("seed %d: row %d is sampled as %q, want %q", seed, position, text, cells[position])
			}
		}
	}
}

func TestValuesBeyondTheLimitAreEstimated(t *testing.T) {
	cells := randomCells(rand.New(rand.NewPCG(1, 0)), 60_000, 50_000)
	want := float64(len(countNaively(cells)))
	got, about := profileInParts(cells, 7000, 500).Details[0].Values.Distinct()
	if !about || math.Abs(float64(got)/want-1) > 0.05 {
		t.Errorf("Distinct() = %d, %v, want about %.0f", got, about, want)
	}
}
