package shardcache

import (
	"testing"
	"time"

	"parley/internal/storage/diskspace"
)

func TestLimitFollowsTheDisk(t *testing.T) {
	const GiB = 1 << 30
	for _, x := range []struct{ given, held, free, want int64 }{
		{FollowDisk, 0, 600, 300},
		{FollowDisk, 200, 400, 300},
		{FollowDisk, 1, 2, 1},
		{FollowDisk, 0, 1, 0},
		{500 * GiB, 0, 600, 500},
		{500 * GiB, 10, 90, 98},
	} {
		c := open(t, t.TempDir(), x.given)
		c.disk = func(string) (diskspace.Usage, error) {
			return diskspace.Usage{Size: 1000 * GiB, Free: x.free * GiB}, nil
		}
		c.mu.dataset(key("a")).bytes = x.held * GiB
		c.updateLimit()
		if got := c.limit.Load(); got != x.want*GiB {
			t.Errorf("%+v: the limit is %v GiB", x, float64(got)/GiB)
		}
	}
}

func TestRelease(t *testing.T) {
	at := newClock()
	c := openAt(t, t.TempDir(), plenty, at)
	rows := generate(1, 0, 50, 5, false, false)
	size := fileSize(rows)
	for _, name := range []string{"b", "a"} {
		at.Time = at.Add(time.Hour)
		put(t, c, key(name), 0, rows)
		put(t, c, key(name), 1, rows)
	}
	if got := c.Release(2*size + 1); got != 3*size {
		t.Errorf("%d bytes were evicted, want %d", got, 3*size)
	}
	want(t, c, key("a"), 1, rows)

	put(t, c, key("a"), 2, rows)
	absent(t, c, key("a"), 2, rows)
	at.Time = at.Add(releasePause)
	put(t, c, key("a"), 2, rows)
	want(t, c, key("a"), 2, rows)
}
