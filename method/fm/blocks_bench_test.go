package fm

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"parley/internal/param"
	"parley/internal/rows/batch"
)

// ratings are rows with a user and an item each, sorted by user.
func ratings(rows, users, items int) *batch.CSR {
	rng := rand.New(rand.NewPCG(5, 6))
	data := &batch.CSR{Offsets: []uint32{0}}
	for i := range rows {
		data.Columns = append(data.Columns, uint32(i*users/rows), uint32(users+rng.IntN(items)))
		data.Values = append(data.Values, 1, 1)
		data.Labels = append(data.Labels, float32(1+rng.IntN(5)))
		data.Offsets = append(data.Offsets, uint32(len(data.Columns)))
	}
	return data
}

// BenchmarkAccumulateBlocks: a pass over ratings for all items.
func BenchmarkAccumulateBlocks(b *testing.B) {
	const rows, users, items = 20_000, 943, 1682
	data := ratings(rows, users, items)
	for _, rank := range []int{8, 16} {
		b.Run(fmt.Sprintf("rank%d", rank), func(b *testing.B) {
			m, err := New(Settings{Loss: lossOf("squared"), Rank: rank}, nil)
			if err != nil {
				b.Fatal(err)
			}
			point := make([]float32, (users+items+1)*(1+rank))
			for i := range point {
				point[i] = float32(i%7) / 10
			}
			places := make([]uint32, users+items+1)
			for i := range places {
				places[i] = param.NoPlace
				if i >= users && i < users+items {
					places[i] = uint32(i - users)
				}
			}
			sums := make([]float64, items*(1+rank)*param.Blocks(1+rank).Pushed(0))
			for b.Loop() {
				m.AccumulateBlocks(data, func(int) bool { return true }, point, places, sums)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/rows, "ns/row")
		})
	}
}
