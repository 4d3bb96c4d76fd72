package shardcache

import (
	"testing"
	"time"

	"parley/internal/process/memory"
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

func TestDefaultLimit(t *testing.T) {
	for free, want := range map[int64]int64{1200: 600, 360: 160, 205: 6, 60: 6} {
		if got := defaultLimit(diskspace.Usage{Size: 1200, Free: free}, 0); got != want {
			t.Errorf("with %d of 1200 bytes free, the limit is %d, want %d", free, got, want)
		}
	}
	tmpfs := diskspace.Usage{Size: 1 << 50, Free: 1 << 50, InMemory: true}
	if got := defaultLimit(tmpfs, 0); memory.Limit() > 0 && got > memory.Limit()/10 {
		t.Errorf("on a tmpfs, the limit is %d of %d bytes of memory", got, memory.Limit())
	}
}
