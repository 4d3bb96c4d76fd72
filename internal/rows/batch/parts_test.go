package batch

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestOwnParts(t *testing.T) {
	const d, longest = 500, 9
	g, rows := rand.New(rand.NewPCG(1, 2)), &CSR{Offsets: []uint32{0}}
	for i := range 300 {
		for _, column := range slices.Sorted(slices.Values(g.Perm(d)[:g.IntN(longest+1)])) {
			rows.Columns, rows.Values = append(rows.Columns, uint32(column)), append(rows.Values, g.Float32())
		}
		rows.Labels, rows.Offsets = append(rows.Labels, float32(i)), append(rows.Offsets, uint32(len(rows.Columns)))
	}
	for most, mostParts := range map[int]int{0: 160, 100: 30, d: 1} {
		var joined CSR
		parts := 0
		err := rows.OwnParts(d, most, func(part *CSR) error {
			if len(part.Names) > max(most, 2*longest) {
				t.Errorf("a part has %d columns, want at most %d", len(part.Names), most)
			}
			for _, column := range part.Columns {
				joined.Columns = append(joined.Columns, part.Names[column])
			}
			joined.Labels = append(joined.Labels, part.Labels...)
			parts++
			return nil
		})
		if err != nil || parts > mostParts || !slices.Equal(joined.Labels, rows.Labels) || !slices.Equal(joined.Columns, rows.Columns) {
			t.Errorf("at most %d columns: %d parts with %d rows, error %v", most, parts, joined.Rows(), err)
		}
	}
}
