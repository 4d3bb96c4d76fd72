package trainer

import "testing"

func TestRowCacheFollowsCoresWithinMemory(t *testing.T) {
	const mib, gib = 1 << 20, 1 << 30
	for _, c := range []struct {
		cores       int
		limit, want int64
	}{{1, 64 * gib, 256 * mib}, {16, 64 * gib, 2 * gib}, {64, 8 * gib, gib}, {64, 512 * gib, 4 * gib}, {64, 0, 256 * mib}} {
		if got := rowCacheBytes(c.cores, c.limit); got != c.want {
			t.Errorf("%d cores with %d bytes cache %d bytes, want %d", c.cores, c.limit, got, c.want)
		}
	}
}
