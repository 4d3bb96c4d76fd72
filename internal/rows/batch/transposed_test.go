package batch

import (
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
)

func TestTransposedIsTheSameOnAnyCores(t *testing.T) {
	const d = 20
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	random := rand.New(rand.NewPCG(1, 2))
	for _, n := range []uint32{0, 1, 7, 10_000} {
		c := &CSR{Offsets: []uint32{0}}
		var wantRows [d][]uint32
		var wantValues [d][]float32
		for row := range n {
			for _, column := range random.Perm(d)[:random.IntN(d)] {
				value := random.Float32()
				c.Columns = append(c.Columns, uint32(column))
				c.Values = append(c.Values, value)
				wantRows[column] = append(wantRows[column], row)
				wantValues[column] = append(wantValues[column], value)
			}
			c.Offsets = append(c.Offsets, uint32(len(c.Columns)))
		}
		for _, cores := range []int{1, 3, 16} {
			runtime.GOMAXPROCS(cores)
			offsets, rows, values := c.Transposed(d)
			for column := range d {
				lo, hi := offsets[column], offsets[column+1]
				if !slices.Equal(rows[lo:hi], wantRows[column]) || !slices.Equal(values[lo:hi], wantValues[column]) {
					t.Fatalf("%d rows on %d cores: column %d differs", n, cores, column)
				}
			}
		}
	}
}
