package ps

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestDrawnColumns: columns of a large span that begin with drawn weights have no rows
// before they change.
func TestDrawnColumns(t *testing.T) {
	const columns, width = 900, 3
	l := columnLayout{columns * width, width}
	draw := func(values []float32, offset uint32) {
		for i := range values {
			values[i] = float32(offset) + float32(i) + 0.5
		}
	}
	x, want := newPagedSlabStore(l, 2, draw), make([]float32, l.n)
	draw(want, 0)
	if !sameBits(x.weights(nil), want) || x.index.count() != 0 {
		t.Errorf("%d rows, or other weights", x.index.count())
	}
	want[7], want[l.n-1] = 0, -3
	x.setWeights(want)
	if x.index.count() != 2 {
		t.Errorf("%d rows for 2 columns that differ", x.index.count())
	}
	x.write([]uint32{300, 700}, []float32{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12})
	copy(want[900:], []float32{1, 2, 3})
	copy(want[2100:], []float32{4, 5, 6})
	s := &Snapshot{}
	x.save(s)
	again := newPagedSlabStore(l, 2, draw)
	again.load(s)
	for _, x := range []*slabStore{x, again} {
		if !sameBits(x.weights(nil), want) || x.index.count() != 4 {
			t.Errorf("%d rows for 4 columns, or other weights", x.index.count())
		}
		got := make([]float32, 2*3*width)
		x.read(got, []uint32{2, 3, 700})
		if want := append(append([]float32{6.5, 0, 8.5, 9.5, 10.5, 11.5, 4, 5, 6}, make([]float32, 6)...), 10, 11, 12); !sameBits(got, want) {
			t.Errorf("read %v, want %v", got, want)
		}
	}
}

// TestRowsComeBack: the rows that only copies had are used again when these are gone,
// so that checkpoints do not make slabs grow; and not before.
func TestRowsComeBack(t *testing.T) {
	const columns, width = 2000, 2
	x := newPagedSlabStore(columnLayout{columns * width, width}, 1, nil)
	write := func(v float32) {
		values := make([]float32, columns*width)
		for i := range values {
			values[i] = v + float32(i)
		}
		x.write(upTo(columns), values)
	}
	write(0)
	for i := range 20 {
		first := x.freeze()
		write(float32(i) + 1)
		second := x.freeze()
		write(float32(i) + 0.5)
		write(float32(i) + 0.25)
		for n, f := range []frozenRows{first, second} {
			var s Snapshot
			if f.save(&s); s.State[0] != []float32{float32(i) - 0.75, float32(i) + 1}[n] && i > 0 {
				t.Fatalf("copy %d of freeze %d begins with %v", n, i, s.State[0])
			}
			f.thaw()
		}
	}
	if x.rows > 3*columns+1 || x.index.count() != columns {
		t.Errorf("%d rows for %d columns and two copies", x.rows, x.index.count())
	}
	got := make([]float32, width)
	if x.read(got, []uint32{5}); !cmp.Equal(got, []float32{19.25 + 10, 19.25 + 11}) {
		t.Errorf("column 5 is %v", got)
	}
}

func newPagedSlabStore(l columnLayout, slots int, draw func(weights []float32, offset uint32)) *slabStore {
	return newSlabStore(l, slots, draw, newPagedStore(l.columns(), 1, nil))
}
