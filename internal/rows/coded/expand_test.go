package coded

import (
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"parley/internal/rows/batch"
)

func TestDenseFieldsExpandToTheirNonzeros(t *testing.T) {
	const rows = 300
	var x Expander
	for seed := range uint64(60) {
		g := rand.New(rand.NewPCG(seed, 1))
		b := &Block{CSR: batch.CSR{Labels: make([]float32, rows), Offsets: make([]uint32, rows+1)}}
		step := 1 + g.Uint32N(2) // with gaps between its columns, a block is no matrix
		for j := range 1 + g.Uint32N(50) {
			f := Field{Columns: []uint32{j * step}, Values: make([]float32, rows)}
			for i := range f.Values {
				f.Values[i] = float32(g.IntN(7) - 3)
			}
			b.Fields = append(b.Fields, f)
		}
		first, end := g.IntN(100), 100+g.IntN(rows-99)
		want := batch.CSR{FirstRow: int64(first), Labels: b.Labels[first:end], Offsets: []uint32{0}}
		for i := first; i < end; i++ {
			for _, f := range b.Fields {
				if f.Values[i] != 0 {
					want.Columns = append(want.Columns, f.Columns[0])
					want.Values = append(want.Values, f.Values[i])
				}
			}
			want.Offsets = append(want.Offsets, uint32(len(want.Values)))
		}
		var got batch.CSR
		x.Expand(&got, b, first, end)
		if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
			t.Fatalf("seed %d (-want +got):\n%s", seed, diff)
		}
	}
}
