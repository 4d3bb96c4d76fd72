package related

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"parley/internal/linalg/buffer"
)

// mixedRows returns rows whose columns are measurements, small integers and codes in turn. The first code has an
// effect on the label, so its groups are measured.
func mixedRows(n, columns, classes int) (rows [][]float64) {
	r := rand.New(rand.NewPCG(1, 7))
	for range n {
		var row []float64
		for c := range columns {
			row = append(row, []float64{r.NormFloat64(), float64(r.IntN(2 + c)), float64(r.IntN(n / 12))}[c%3])
		}
		y := row[0] + 2*dice(int(row[2])).NormFloat64() + r.NormFloat64()/2
		if classes > 0 {
			y = math.Floor(float64(classes) / (1 + math.Exp(-y)))
		}
		rows = append(rows, append(row, y))
	}
	return rows
}

// dice returns the random numbers of the group with a number.
func dice(group int) *rand.Rand { return rand.New(rand.NewPCG(uint64(group), 8)) }

// BenchmarkMeasurement has what a draft or a job does once: the search for a gap, and that for copies.
func BenchmarkMeasurement(b *testing.B) {
	for _, c := range [][3]int{{600, 9, 0}, {3000, 30, 0}, {3000, 30, 6}, {20_000, 24, 2}} {
		of := sampleOf(mixedRows(c[0], c[1], c[2]))
		t := Table{Columns: buffer.Map(of.Columns, func(c Column) []uint32 { return c.Cells }), Rate: 1, NearRate: 1,
			Labels:    buffer.Map(of.Labels, func(y float64) uint32 { return math.Float32bits(float32(y)) }),
			Positions: buffer.Map(buffer.Sequence[int](c[0]), func(row int) int64 { return int64(row) })}
		name := fmt.Sprintf("rows=%d/columns=%d/classes=%d", c[0], c[1], c[2])
		b.Run("gap/"+name, func(b *testing.B) {
			for b.Loop() {
				(&Sample{Columns: of.Columns, Labels: of.Labels, Classes: c[2] > 0, Rate: 1}).Gap()
			}
		})
		b.Run("copies/"+name, func(b *testing.B) {
			for b.Loop() {
				t.Copies()
			}
		})
	}
}
