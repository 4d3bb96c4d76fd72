package drift

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"parley/internal/numeric/radix"
)

// psiOfIDs compares two samples of ids.
func psiOfIDs(rows int, before, now func() int) Score {
	s := sampledColumn{kind: "category"}
	for range rows {
		s.values.Add(fmt.Append(nil, before()), 1)
	}
	column := s.histogram(true, new(radix.NumberSorter))
	c := NewCounter(&Baseline{Columns: []Column{column}}, 0)
	bins := make([]int64, len(column.Counts))
	for range rows {
		bin, listed := c.bins[0][fmt.Sprint(now())]
		if !listed {
			bin = len(column.Values)
		}
		bins[bin]++
	}
	return c.Reports(&Counts{Rows: int64(rows), Columns: []ColumnCounts{{Bins: bins}}})[0].Score
}

func TestIDsDriftOnlyIfTheyChange(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, rows := range []int{800, 3000, 10_000, 50_000} {
		for _, ids := range []int{300, 1000, 2000, 10_000, 200_000, 1 << 30} {
			zipf := rand.NewZipf(random, 1.1, 5, uint64(ids))
			for shape, draw := range []func() int{func() int { return random.IntN(ids) }, func() int { return int(zipf.Uint64()) }} {
				if psi := psiOfIDs(rows, draw, draw).PSI; psi >= Moderate {
					t.Errorf("%d rows, %d ids, shape %d: PSI %.2f without a shift", rows, ids, shape, psi)
				}
				if shape == 0 && ids > min(rows, 2000) { // the listed ids have too few of the rows
					continue
				}
				replaced := psiOfIDs(rows, draw, func() int { return -1 - draw() }).Shift()
				narrowed := psiOfIDs(rows, draw, func() int { return draw() % 10 }).Shift()
				if min(replaced, narrowed) < Major {
					t.Errorf("%d rows, %d ids, shape %d: PSI %.2f with new ids, %.2f with few", rows, ids, shape, replaced, narrowed)
				}
			}
		}
	}
}
