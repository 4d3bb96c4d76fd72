package feature

import "testing"

func TestBinOf(t *testing.T) {
	b := State{Edges: []float64{1, 2, 4}}
	for _, test := range []struct {
		x    float64
		want int
	}{{-5, 0}, {1, 0}, {1.99, 0}, {2, 1}, {4, 1}, {100, 1}} {
		if got := b.BinOf(test.x); got != test.want {
			t.Errorf("%v is in bin %d, want %d", test.x, got, test.want)
		}
	}
}
