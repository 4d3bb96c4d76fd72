package scaling

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
)

// A block is standardized as its sparse rows are, also where hashing gives several fields one column.
func TestApplyToFields(t *testing.T) {
	const rows, columns = 80, 12
	expand := func(b *coded.Block) *batch.CSR {
		out := new(batch.CSR)
		new(coded.Expander).Expand(out, b, 0, rows)
		return out
	}
	dense := func(c *batch.CSR) []float32 {
		out := make([]float32, rows*columns)
		for i := range rows {
			for at := c.Offsets[i]; at < c.Offsets[i+1]; at++ {
				out[i*columns+int(c.Columns[at])] += c.Values[at]
			}
		}
		return append(out, c.Labels...)
	}
	for seed := range uint64(100) {
		g := rand.New(rand.NewPCG(seed, 1))
		builder := coded.Builder{Rows: batch.CSR{Labels: make([]float32, rows)}}
		for field := range 4 {
			cells, values, density := coded.Cells{Number: g.Uint32N(columns - 2)}, 1+g.IntN(20), g.Float64()
			for range rows {
				column := cells.Number + g.Uint32N(1+uint32(field%3))
				if g.Float64() > density {
					column = coded.NoColumn
				}
				cells.Columns, cells.Values = append(cells.Columns, column), append(cells.Values, float32(1+g.IntN(values)))
			}
			builder.Add(field, cells, nil)
		}
		s := &Scaling{Rest: float64(1 + g.IntN(2)), LabelCenter: 3, LabelScale: 2, Weight: 1}
		for column := g.Uint32N(4); column < columns; column += 1 + g.Uint32N(4) {
			s.Columns = append(s.Columns, Column{Column: column, Center: float64(g.IntN(2) * 7), Scale: 0.5 + g.Float64()})
		}
		b := builder.Finish()
		got := dense(expand(&coded.Block{CSR: s.Rows().ApplyToTargets(&b.CSR), Fields: s.Rows().ApplyToFields(b)}))
		want := dense(s.Rows().Apply(expand(b))) // this comes second, and so also shows that b is unchanged
		if !slices.EqualFunc(got, want, func(x, y float32) bool { return math.Abs(float64(x-y)) < 1e-4 }) {
			t.Fatalf("seed %d: the rows differ under %+v", seed, s.Columns)
		}
	}
}
