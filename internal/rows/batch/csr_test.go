package batch

import (
	"math"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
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
