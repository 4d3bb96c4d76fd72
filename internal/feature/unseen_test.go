package feature

import (
	"math/rand/v2"
	"testing"

	"parley/internal/rows/batch"
)

func TestRunsOfRowsAreCountedAsSingleCells(t *testing.T) {
	rng := rand.New(rand.NewPCG(6, 7))
	for width := 1; width < 40; width++ {
		u := &UnseenCounter{Counts: make([]int64, width)}
		for j := range uint32(width) {
			c := CountedColumn{Numeric: true, first: j, end: j + 1, low: float32(j%2) - 0.5, high: 3}
			if width%3 == 0 && j%5 == 0 {
				c = CountedColumn{first: j, end: j + 1}
			}
			u.Columns = append(u.Columns, c)
		}
		u.setUsual()
		rows, want := &batch.CSR{Offsets: []uint32{0}}, make([]int64, width)
		for range 300 {
			row := make([]float32, width+1) // the last column is not watched
			for j, c := range u.Columns {
				row[j] = 1
				if rng.IntN(8*width) == 0 {
					row[j] = []float32{0, c.low, c.high}[rng.IntN(3)]
				}
				if c.Numeric && (row[j] <= c.low || row[j] >= c.high) || !c.Numeric && row[j] == 0 {
					want[j]++
				}
			}
			row[width] = float32(bit(rng.IntN(20) == 0))
			rows.AppendDense(row)
		}
		u.AddRows(rows, 0, 100)
		u.AddRows(rows, 100, 300)
		same(t, u.Counts, want)
	}
}
