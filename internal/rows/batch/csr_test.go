package batch

import (
	"math"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestOwn: rows that are kept, of several parts, are over their own columns; those beyond
// count as unknown.
func TestOwn(t *testing.T) {
	c := &CSR{FirstRow: 4, Labels: []float32{1, 2, 3}, Offsets: []uint32{0, 2, 3, 6}, Columns: []uint32{7, 40, 3, 7, 9, 99}, Values: []float32{1, 2, 3, 4, 5, 6}}
	more := &CSR{FirstRow: 7, Labels: []float32{4}, Weights: []float32{0.5}, Offsets: []uint32{0, 1}, Columns: []uint32{8}, Values: []float32{7}}
	got := new(CSR)
	got.Add(c, func(i int) bool { return i != 1 })
	got.Add(more, func(int) bool { return true })
	got.Own(40)
	want := &CSR{FirstRow: 4, Labels: []float32{1, 2, 3, 4}, Weights: []float32{1, 1, 1, 0.5}, Offsets: []uint32{0, 2, 2, 5, 6}, Columns: []uint32{0, 3, 0, 2, 3, 1},
		Values: []float32{1, 2, 4, 5, 6, 7}, Names: []uint32{7, 8, 9}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if columns, _, unknown := got.Known(2, len(got.Names)); len(columns) != 2 || unknown != 1 {
		t.Errorf("%v and %d unknown ones", columns, unknown)
	}
	if c.Columns[0] != 7 {
		t.Error("the rows themselves have changed")
	}
}

func TestAppendDense(t *testing.T) {
	g := rand.New(rand.NewPCG(1, 2))
	for width := 1; width < 12; width++ {
		got, want := CSR{Offsets: []uint32{0}}, CSR{Offsets: []uint32{0}}
		for range 200 {
			row := make([]float32, width)
			for j := range row {
				// Besides both zeros, these have only the lowest or only the highest bits.
				row[j] = math.Float32frombits([]uint32{1, 1<<31 | 1, 1 << 30, 0x7F7FFFFF}[g.IntN(4)])
				if g.IntN(2*width) == 0 {
					row[j] = math.Float32frombits(g.Uint32N(2) << 31)
					continue
				}
				want.Columns = append(want.Columns, uint32(j))
				want.Values = append(want.Values, row[j])
			}
			want.Offsets = append(want.Offsets, uint32(len(want.Values)))
			got.AppendDense(row)
		}
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("%d columns: got %v, want %v", width, got, want)
		}
	}
}
