package drift

import (
	"flag"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"parley/internal/numeric/radix"
)

var sweep = flag.Bool("sweep", false, "measure false alarms and power over many sizes")

// population is normal numbers, or so many equally likely categories.
type population struct {
	*rand.Rand
	categories int
}

func (p population) column(rows int) Column {
	s := sampledColumn{kind: "number"}
	for range rows {
		if p.categories == 0 {
			s.numbers = append(s.numbers, p.NormFloat64())
			continue
		}
		s.kind = "category"
		s.values.Add([]byte(strconv.Itoa(p.IntN(p.categories))), 1)
	}
	return s.histogram(true, new(radix.NumberSorter))
}

func (p population) count(c *Counter, column, rows int, shift float64) ColumnCounts {
	h := &c.baseline.Columns[column]
	bins := make([]int64, len(h.Counts))
	for range rows {
		if p.categories == 0 {
			bins[h.binOf(p.NormFloat64()+shift)]++
		} else if bin, listed := c.bins[column][strconv.Itoa(p.IntN(p.categories))]; listed {
			bins[bin]++
		} else {
			bins[len(h.Values)]++
		}
	}
	return ColumnCounts{Bins: bins}
}

// alarms returns the percentage of batches in which some column reaches a limit. Only the first column is shifted.
func (p population) alarms(batches, trained, columns, rows int, shift, limit float64) float64 {
	var c *Counter
	found := 0
	for batch := range batches {
		if batch%20 == 0 {
			b := new(Baseline)
			for range columns {
				b.Columns = append(b.Columns, p.column(trained))
			}
			c = NewCounter(b, 0)
		}
		counts := Counts{Columns: []ColumnCounts{p.count(c, 0, rows, shift)}}
		for i := 1; i < columns; i++ {
			counts.Columns = append(counts.Columns, p.count(c, i, rows, 0))
		}
		if slices.ContainsFunc(c.Reports(&counts), func(r Report) bool { return r.Shift() >= limit }) {
			found++
		}
	}
	return 100 * float64(found) / float64(batches)
}

func TestFalseAlarms(t *testing.T) {
	batches, trainings, widths, sizes := 100, []int{200}, []int{10}, []int{1, 40}
	if *sweep {
		batches, trainings, widths, sizes = 500, []int{50, 200, 2000}, []int{1, 10}, []int{1, 10, 40, 150, 600}
	}
	for _, categories := range []int{0, 2, 12, 50, 500} {
		p := population{rand.New(rand.NewPCG(5, 6)), categories}
		for _, trained := range trainings {
			for _, columns := range widths {
				var rates []float64
				for _, rows := range sizes {
					rates = append(rates, p.alarms(batches, trained, columns, rows, 0, Major))
				}
				t.Logf("%d categories, %d training rows, %d columns: %v%% are major", categories, trained, columns, rates)
				if slices.Max(rates) > 1 {
					t.Fail()
				}
			}
		}
	}
}

func TestSmallBatchesShowShifts(t *testing.T) {
	for rows, shift := range map[int]float64{10: 2, 40: 1, 150: 0.5} {
		found := population{Rand: rand.New(rand.NewPCG(1, 2))}.alarms(100, 2000, 5, rows, shift, Moderate)
		t.Logf("%v standard deviations are found in %v%% of the batches of %d rows", shift, found, rows)
		if found < 75 {
			t.Fail()
		}
	}
}
