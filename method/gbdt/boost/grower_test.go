package boost

import "testing"

// The previous tree has the gains 1 to 30, so a split that gains less than 7 is weak.
func TestSplitsOfARound(t *testing.T) {
	s := &setup{Features: make([]binning, 1), Leaves: 31, Width: 31, ColumnFraction: 1}
	previous := new(tree)
	for gain := range 30 {
		previous.splits = append(previous.splits, nodeSplit{split: split{gain: float64(30 - gain)}})
	}
	for name, c := range map[string]struct{ rounds, best, want int }{
		"all in the last round":             {1, 20, 20},
		"twice the even share":              {9, 50, 6},
		"weak splits wait":                  {9, 10, 4},
		"one split in any case":             {9, 6, 1},
		"weak splits fill the tree in time": {5, 10, 7},
	} {
		g := newGrower(s, 1, previous)
		g.nodes = make([]node, 20)
		for id := range g.nodes {
			g.propose(id, &candidate{split: split{gain: max(0.5, float64(c.best-id))}})
		}
		if g.grow(c.rounds); len(g.splits) != c.want || g.splits[0].node != 0 {
			t.Errorf("%s: %d leaves are split, want %d", name, len(g.splits), c.want)
		}
	}
}
