package lda

import (
	"slices"
	"testing"
)

func TestOnlyTopicsWithoutASubjectAreGivenUp(t *testing.T) {
	for name, c := range map[string]struct {
		topShare, cohesion float32
		want               Moves
	}{
		"unrelated top terms": {0.2, 4, Moves{0, 1, 4}},
		"no top terms":        {0, 0, nil},
		"few top terms":       {0.06, 25, nil},
	} {
		// Topic 0 is that of the case, 1 is the largest, and 4 is somewhat mixed.
		terms := newOverlaps(5)
		for k, share := range []float32{c.topShare, 1, 1, 1, 1} {
			terms.add([]uint32{uint32(k)}, []float32{share})
		}
		e := evidence{cohesion: []float32{c.cohesion, 1800, 900, 900, 900}, dispersion: []float32{0, 1800, 900, 900, 1200}}
		if got := chooseMoves(e.rate([]float32{1000, 2000, 1000, 1000, 1000}, terms, newOverlaps(5), 50)); !slices.Equal(got, c.want) {
			t.Errorf("%s: moves %v, want %v", name, got, c.want)
		}
	}
}
