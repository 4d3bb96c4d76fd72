package agent

import "testing"

func TestScratchFilesInTheWayOfAModel(t *testing.T) {
	const model, size = 30, 100
	for name, c := range map[string]struct {
		scratch, free int64
		want          bool
	}{
		"both fit":                       {50, 30, false},
		"it would fit without them":      {10, 25, true},
		"the disk is full anyway":        {10, 5, false},
		"no other file could make room":  {71, 0, true},
		"the disk is full of other data": {0, 0, false},
	} {
		if got := isInTheWay(c.scratch, model, c.free, size); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
