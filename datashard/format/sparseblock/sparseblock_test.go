package sparseblock

import (
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"parley/datashard/format/libsvm"
	"parley/internal/linalg/buffer"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// randomRows has empty rows, runs of consecutive columns, scattered ones, and the largest column.
func randomRows(g *rand.Rand, n int) *batch.CSR {
	rows := &batch.CSR{Offsets: []uint32{0}}
	for range n {
		column := []uint32{0, 0, 5, libsvm.MaxID - 90}[g.IntN(4)]
		step := uint32(1 + g.IntN(2))
		for range []int{0, 1, 7, 80}[g.IntN(4)] {
			rows.Columns = append(rows.Columns, column)
			rows.Values = append(rows.Values, float32(g.NormFloat64()))
			if column == libsvm.MaxID {
				break
			}
			column += min(1+g.Uint32N(step), libsvm.MaxID-column)
		}
		rows.Labels = append(rows.Labels, float32(g.NormFloat64()))
		rows.Weights = append(rows.Weights, g.Float32())
		rows.Offsets = append(rows.Offsets, uint32(len(rows.Columns)))
	}
	return rows
}

func TestRowsEqualThoseOfText(t *testing.T) {
	var e Encoder
	var d Decoder
	badRows := 0
	for seed := range uint64(300) {
		g := rand.New(rand.NewPCG(seed, 1))
		rows := randomRows(g, 40)
		base := libsvm.Base(g.IntN(2))
		parser := libsvm.Parser{Base: libsvm.Base(g.IntN(2)), SkipsZero: g.IntN(2) == 0, HashBits: g.IntN(2) * 5}
		from, to := g.IntN(20), 21+g.IntN(20)

		var text []byte
		for i := from; i < to; i++ {
			text = libsvm.Append(text, rows, i, base)
		}
		var want, got batch.CSR
		var wantBad, gotBad table.BadRows
		parser.Parse(&want, nil, &wantBad, text)
		want.Weights = rows.Weights[from:to]

		labels := buffer.Map(rows.Labels, func(x float32) float64 { return float64(x) })
		if err := d.Read(e.Encode(rows, labels, nil).AppendBlock(nil, 0, 40), from, to); err != nil {
			t.Fatal(err)
		}
		d.AppendRows(&got, &gotBad, &parser, base, true)
		if diff := cmp.Diff([]any{want, wantBad}, []any{got, gotBad}, cmpopts.EquateEmpty()); diff != "" {
			t.Fatalf("seed %d (-text +blocks):\n%s", seed, diff)
		}
		badRows += len(gotBad)
	}
	if badRows == 0 {
		t.Error("no row was bad")
	}
}

func TestDenseRowsHaveNoIndices(t *testing.T) {
	const rows, columns = 100, 50
	c := &batch.CSR{Offsets: []uint32{0}, Labels: make([]float32, rows)}
	for range rows {
		c.AppendDense(buffer.Map(buffer.Sequence[int](columns), func(j int) float32 { return float32(j) + 0.5 }))
	}
	block := new(Encoder).Encode(c, make([]float64, rows), nil).AppendBlock(nil, 0, rows)
	if most := rows * columns * wordBytes * 11 / 10; len(block) > most {
		t.Errorf("the block has %d bytes, want at most %d", len(block), most)
	}
}
