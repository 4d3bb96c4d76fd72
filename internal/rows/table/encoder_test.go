package table

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// Any rows of an encoded block have the cells of the plain columns, with codes of either width.
func TestEncodedBlocks(t *testing.T) {
	const rows = 3001
	g := rand.New(rand.NewPCG(4, 4))
	var e Encoder
	var got Batch
	for _, distinct := range []int{1, 255, 256, 1 << 30, 900, 3} {
		b := &Batch{Rows: rows, Columns: []Column{{Kind: Text}, {Kind: Number}, {Kind: Time}}}
		for row := range rows {
			n := g.IntN(distinct)
			b.Columns[0].AddText(fmt.Appendf(nil, "%.0d", n)) // 0 is empty, which is not missing
			b.Columns[1].AddNumber(float64(n) / 4)
			b.Columns[2].AddTime(int64(n))
			b.Columns[g.IntN(3)].Missing[row] = g.IntN(20) == 0
		}
		block := e.Encode(b).AppendBlock(nil, 0, rows)
		for _, size := range []int{rows, 1, 70, 1999} {
			from := g.IntN(rows - size + 1)
			if err := got.ReadBlock(block, FirstColumns(3), from, from+size); err != nil {
				t.Fatal(err)
			}
			for i := range got.Columns {
				c, want := &got.Columns[i], &b.Columns[i]
				if size == rows && (c.Codes != nil) != (distinct < rows) {
					t.Errorf("column %d of %d values has %d codes", i, distinct, len(c.Codes))
				}
				c.Expand()
				for row := range size {
					text, wantText := c.AppendText(nil, row), want.AppendText(nil, from+row)
					if string(text) != string(wantText) || c.IsMissing(row) != want.IsMissing(from+row) {
						t.Fatalf("row %d of column %d of %d values is %q, want %q", from+row, i, distinct, text, wantText)
					}
				}
			}
		}
	}
}
