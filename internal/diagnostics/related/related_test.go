package related

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// tableOf returns a table of rows whose last cell is the label.
func tableOf(rows [][]uint32, rate float64, r *rand.Rand) *Table {
	t := &Table{Columns: make([][]uint32, len(rows[0])-1), Rate: rate, NearRate: rate}
	for position, i := range r.Perm(len(rows)) {
		if r.Float64() >= rate {
			continue
		}
		for c := range t.Columns {
			t.Columns[c] = append(t.Columns[c], rows[i][c])
		}
		t.Labels, t.Positions = append(t.Labels, rows[i][len(t.Columns)]), append(t.Positions, int64(position))
	}
	return t
}

// draw returns rows whose columns have so many values.
func draw(r *rand.Rand, n int, values ...uint32) (rows [][]uint32) {
	for range n {
		var row []uint32
		for _, count := range values {
			row = append(row, r.Uint32N(count))
		}
		rows = append(rows, row)
	}
	return rows
}

func TestCopiesAreFound(t *testing.T) {
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 1))
		values := [][]uint32{{900, 900, 900, 2}, {5000, 40, 3, 7, 1e6},
			{5, 5, 5, 5, 5, 5, 5, 5, 5, 5, 5, 3}, {60, 60, 60, 2}}[seed%4]
		rows := draw(r, 100+r.IntN(2000), values...)
		for _, row := range rows[:len(rows)/int(1+seed%5)] {
			rows = append(rows, slices.Repeat([][]uint32{row}, 1+r.IntN(3))...)
		}
		table, withID := tableOf(rows, 1, r), seed%8 < 2
		if withID {
			table.Columns = append(table.Columns, nil)
			for row := range rows {
				table.Columns[len(values)-1] = append(table.Columns[len(values)-1], uint32(row))
			}
		}
		if c := table.Copies(); c == nil || c.Partial != withID || c.Oversampled ||
			slices.Contains(c.Columns, len(values)-1) {
			t.Errorf("seed %d: %+v", seed, c)
		}
	}
}

func TestCopiesOfARareClassAndInASample(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	rare := draw(r, 20, 900, 900, 900, 1)
	for _, row := range rare {
		row[3] = 1
	}
	common := draw(r, 3000, 900, 900, 900, 1)
	if c := tableOf(slices.Concat(common, rare, rare), 1, r).Copies(); c == nil || !c.Oversampled {
		t.Errorf("a rare class: %+v", c)
	}
	rows := draw(r, 60_000, 900, 900, 900, 2)
	if c := tableOf(slices.Concat(rows, rows[:20_000]), 0.05, r).Copies(); c == nil || math.Abs(c.Share-0.5) > 0.15 {
		t.Errorf("a sample: %+v, want half of the rows", c)
	}
	if c := tableOf(slices.Concat(rows, rows[:500]), 0.3, r).Copies(); c != nil {
		t.Errorf("a few copies: %+v", c)
	}
}

func TestVisitsOfOnePatientAreCopies(t *testing.T) {
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 2))
		var rows [][]uint32
		for _, p := range draw(r, 400, []uint32{40, 300}[seed%2], 40, 40, []uint32{2, 1000}[seed/2%2]) {
			for _, v := range draw(r, 4, 500, 500, 500, 2) {
				rows = append(rows, []uint32{p[0], v[0], p[1], p[2], v[1], v[2], v[3], p[3]})
			}
		}
		if c := tableOf(rows, 1, r).Copies(); c == nil || !slices.Equal(c.Columns, []int{0, 2, 3}) {
			t.Errorf("seed %d: %+v", seed, c)
		}
	}
}

// The columns are skewed and correlated, and determine the label, so only the rate of equal rows can clear them.
func TestRowsThatAreEqualByChanceAreNoCopies(t *testing.T) {
	for seed := range uint64(100) {
		r := rand.New(rand.NewPCG(seed, 2))
		values, skew, tie := float64(2+r.IntN(40)), float64(1+r.IntN(4)), 0.9*r.Float64()
		rows := draw(r, 200+r.IntN(3000), slices.Repeat([]uint32{1}, 3+r.IntN(6))...)
		for _, row := range rows {
			for c := range len(row) - 1 {
				if row[c] = uint32(values * math.Pow(r.Float64(), skew)); c%2 == 1 && r.Float64() < tie {
					row[c] = row[c-1]
				}
			}
			row[len(row)-1] = (row[0] + row[1]/2) % 2
		}
		if c := tableOf(rows, 1, r).Copies(); c != nil {
			t.Errorf("seed %d: %+v", seed, c)
		}
	}
}

func TestRelate(t *testing.T) {
	for _, c := range []struct {
		name      string
		label     func(r *rand.Rand, shared float64, member int) float64
		classes   bool
		agreement float64
		compete   bool
	}{
		{"unrelated", func(r *rand.Rand, _ float64, _ int) float64 { return float64(r.IntN(3)) }, true, 0, false},
		{"one class", func(_ *rand.Rand, shared float64, _ int) float64 { return math.Floor(shared) }, true, 1, false},
		{"an effect", func(r *rand.Rand, shared float64, _ int) float64 { return 2*shared + r.NormFloat64() },
			false, 0.8, false},
		{"a winner", func(_ *rand.Rand, _ float64, member int) float64 { return float64(min(member, 1)) }, true, -0.25, true},
		{"shares", func(_ *rand.Rand, shared float64, member int) float64 { return shared * float64(member-2) },
			false, -0.25, true},
		{"a panel", func(_ *rand.Rand, shared float64, member int) float64 { return shared/3 + float64(member) },
			false, -0.18, false},
	} {
		r := rand.New(rand.NewPCG(1, 2))
		var keys []uint32
		var labels []float64
		for group := range uint32(1000) {
			shared := r.NormFloat64()
			for member := range 5 {
				keys, labels = append(keys, group), append(labels, c.label(r, shared, member))
			}
		}
		labels[7] = math.NaN()
		got := GroupBy(keys).Relate(labels, c.classes, 1)
		if !(math.Abs(got.Agreement-c.agreement) < 0.03) || got.Compete != c.compete || !got.Small {
			t.Errorf("%s: %+v, want the agreement %g", c.name, got, c.agreement)
		}
	}
}

func TestSketchKnowsItsRows(t *testing.T) {
	for seed := range uint64(36) {
		r, n := rand.New(rand.NewPCG(seed, 3)), []int{40, 1500, 20_000}[seed%3]
		distinct := []uint64{1 << 32, 20 * uint64(n), uint64(n), 50}[seed%4]
		rows := make([]uint32, 2*n)
		for i := range rows {
			rows[i] = uint32(rand.NewPCG(r.Uint64N(distinct), 0).Uint64())
		}
		s := NewSketch(rows[:n])
		if s.Knows(rows[n:]) || s.Knows(rows[n:][:40]) || seed%4 < 2 && !s.Knows(rows[n/2:][:n]) {
			t.Errorf("seed %d: the sketch of %d rows with the chance %g is wrong", seed, n, s.Chance)
		}
	}
}

func TestCopiesThatAreNotOversampling(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	common, rare := draw(r, 600, 900, 900, 900, 40, 1), draw(r, 60, 900, 900, 900, 40, 1)
	for _, row := range rare {
		row[4] = 1
	}
	var alike [][]uint32 // they agree with a rare row in some measurements
	for _, row := range slices.Concat(rare, rare) {
		alike = append(alike, []uint32{row[0], row[1], row[2], r.Uint32N(40), 1})
	}
	for name, rows := range map[string][][]uint32{
		"in some columns":      slices.Concat(common, rare, alike),
		"of a few rows":        slices.Concat(common, relabeled(draw(r, 400, 900, 900, 900, 40, 1)), rare, rare),
		"of some popular rows": slices.Concat(common, rare, rare[:10], slices.Repeat(rare[:4], 12)),
		"of the largest class": slices.Concat(common[:300], common[:300], relabeled(common[300:])),
	} {
		if c := tableOf(rows, 1, r).Copies(); c == nil || c.Oversampled {
			t.Errorf("%s: %+v", name, c)
		}
	}
}

// relabeled returns copies of rows with the label 1.
func relabeled(rows [][]uint32) (all [][]uint32) {
	for _, row := range rows {
		all = append(all, append(slices.Clone(row[:len(row)-1]), 1))
	}
	return all
}
