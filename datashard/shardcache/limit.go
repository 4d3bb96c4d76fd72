package shardcache

import (
	"math"
	"time"

	"parley/internal/process/memory"
	"parley/internal/storage/diskspace"
)

// FollowDisk is the limit of a cache that takes up to half of the space that would be free without it.
const FollowDisk = math.MinInt64

const (
	// unmeasuredLimit stands in for FollowDisk where the free space is unknown.
	unmeasuredLimit = 10 << 30
	// releasePause is how long a cache does not grow after Release, so that others can use the space.
	releasePause = 10 * time.Minute
)

// updateLimit sets the limit in force from the free space of the disk, which other programs change at any time.
func (c *Cache) updateLimit() {
	disk, err := c.disk(c.dir)
	c.mu.Lock()
	defer c.mu.Unlock()
	limit, held := c.given, int64(0)
	for _, d := range c.mu.datasets {
		held += d.bytes
	}
	switch {
	case err == nil && limit == FollowDisk:
		limit = min(defaultLimit(disk, held), held+disk.Spare())
	case err == nil:
		limit = min(limit, held+disk.Spare())
	case limit == FollowDisk:
		limit = unmeasuredLimit
	}
	if c.now().Sub(c.mu.released) < releasePause {
		limit = min(limit, held)
	}
	c.limit.Store(max(0, limit))
}

// defaultLimit returns the limit that FollowDisk stands for, for a cache that holds so many bytes.
//
// A kubelet evicts pods at once when less than 15% of a disk is free, so the cache leaves a sixth, and takes only a
// two-hundredth of a disk that is fuller than that. The files of a tmpfs count as memory of the process, so there the
// cache takes a twentieth of the memory.
func defaultLimit(disk diskspace.Usage, held int64) int64 {
	limit := min((held+disk.Free)/2, max(held+disk.Free-disk.Size/6, disk.Size/200))
	if disk.InMemory && memory.Limit() > 0 {
		limit = min(limit, memory.Limit()/20)
	}
	return limit
}

// couldHold reports whether the limit allows so many bytes, if all else is evicted.
func (c *Cache) couldHold(bytes int64) bool {
	c.updateLimit()
	c.mu.Lock()
	scanned := c.mu.scanned
	c.mu.Unlock()
	if bytes > c.limit.Load() && !scanned { // what the cache holds already raises its limit
		_ = c.Trim() // after an error the limit stays too low
	}
	return bytes <= c.limit.Load()
}

// Release evicts at least so many bytes, or everything, least recently used first, and returns how many it has evicted.
// A file that is open keeps its space until it is closed.
func (c *Cache) Release(bytes int64) (evicted int64) {
	c.trimming.Lock()
	defer c.trimming.Unlock()
	c.mu.Lock()
	c.mu.released = c.now()
	c.mu.Unlock()
	if c.scan() != nil {
		return 0
	}
	for _, key := range c.leastRecent() {
		before := c.bytesOf(key)
		if keep := before - (bytes - evicted); keep > 0 {
			c.shorten(key, keep)
		} else if before > 0 {
			c.evict(key)
		}
		evicted += max(0, before-c.bytesOf(key))
	}
	return evicted
}

func (c *Cache) bytesOf(key string) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.dataset(key).bytes
}
