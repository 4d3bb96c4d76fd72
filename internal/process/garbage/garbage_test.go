package garbage

import "testing"

// TestGarbagePercent: heaps of numbers leave little garbage, and large dictionaries are not traversed for each tenth.
func TestGarbagePercent(t *testing.T) {
	const mb = 1 << 20
	for name, c := range map[string]struct {
		live, pointers int64
		want           int
	}{
		"small":        {16 * mb, 8 * mb, 200},
		"parameters":   {4000 * mb, 20 * mb, 10},
		"dictionaries": {600 * mb, 300 * mb, 100},
		"both":         {4000 * mb, 432 * mb, 30},
	} {
		if got := garbagePercent(byDefault, c.live, c.pointers); got != c.want {
			t.Errorf("%s: %d percent, want %d", name, got, c.want)
		}
	}
}

// TestLargeAllowance: small trials leave no more garbage than the default.
func TestLargeAllowance(t *testing.T) {
	const mb = 1 << 20
	const allowed = ForTrials
	for live, want := range map[int64]int64{8 * mb: byDefault, 32 * mb: 64 * mb, 256 * mb: allowed} {
		if got := live * int64(garbagePercent(allowed, live, 0)) / 100; got != want {
			t.Errorf("a heap of %d MB may leave %d MB of garbage, want %d", live/mb, got/mb, want/mb)
		}
	}
}
