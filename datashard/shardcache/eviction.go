package shardcache

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"parley/internal/storage/diskspace"
)

// diskUsage is the known content of the cache directory. Other processes write and remove files
// too, so each scan corrects it.
type diskUsage struct {
	datasets map[string]*datasetUsage // by key
	scanned  bool                     // the directory has been scanned at least once
	puts     int64                    // since the last scan
	stuck    bool                     // the last trim could not remove a dataset
}

// datasetUsage is the disk usage of the shards of one key.
type datasetUsage struct {
	shards  int64
	bytes   int64
	pending int64     // bytes that are being written
	touched time.Time // when this process last marked it as used
	used    time.Time // when any process last did, as of the last scan
}

func (u *diskUsage) dataset(key string) *datasetUsage {
	d := u.datasets[key]
	if d == nil {
		d = &datasetUsage{}
		u.datasets[key] = d
	}
	return d
}

func (u *diskUsage) bytes() (sum int64) {
	for _, d := range u.datasets {
		sum += d.bytes + d.pending
	}
	return sum
}

func (u *diskUsage) shards() (sum int64) {
	for _, d := range u.datasets {
		sum += d.shards
	}
	return sum
}

// scanDue reports whether the directory should be scanned: if it never was, or after so many Puts that other processes
// may have changed it. The interval grows with the number of shards, so that scanning costs at most eight files per Put
// on average.
func (u *diskUsage) scanDue() bool { return !u.scanned || u.puts >= 1024+u.shards()/8 }

// reserve reserves space for a file of a dataset, evicting other files if necessary, and reports whether it succeeded.
// If so, the caller must call commitReserved.
func (c *Cache) reserve(key string, size int64) (bool, error) {
	c.updateLimit()
	c.mu.Lock()
	c.mu.puts++
	ok, trim := c.fitsLocked(key, size)
	c.mu.Unlock()
	if trim {
		var err error
		if ok, err = c.trim(key, size); err != nil {
			return false, err
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !ok {
		c.mu.stats.Declined++
		return false, nil
	}
	c.mu.dataset(key).pending += size
	return true, nil
}

// fitsLocked reports whether a file of a dataset fits into the cache, and whether the caller should first scan and trim
// the directory, and use the result of that.
func (c *Cache) fitsLocked(key string, size int64) (ok, trim bool) {
	d := c.mu.dataset(key)
	if c.mu.scanDue() {
		return false, true
	}
	if d.bytes+d.pending+size > c.limit.Load() {
		return false, false
	}
	ok = c.mu.bytes()+size <= c.limit.Load()
	return ok, !ok && !c.mu.stuck
}

// commitReserved ends a reservation, and counts its bytes as used unless writing the file has failed.
func (c *Cache) commitReserved(key string, size int64, failure error) {
	if diskspace.IsFull(failure) { // the cache has used up a quota, which the free space of the disk does not show
		defer c.Release(c.Stats().Bytes / 4)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	d := c.mu.dataset(key)
	d.pending -= size
	if failure == nil {
		d.bytes, d.shards = d.bytes+size, d.shards+1
		c.mu.stats.Written++
	}
}

// trim scans the directory and makes room for a file of a dataset. It reports whether
// there is room.
func (c *Cache) trim(key string, size int64) (bool, error) {
	c.trimming.Lock()
	defer c.trimming.Unlock()
	c.mu.Lock()
	ok, trim := c.fitsLocked(key, size)
	c.mu.Unlock()
	if !trim { // somebody else made room
		return ok, nil
	}
	if err := c.scan(); err != nil {
		return false, err
	}
	c.makeRoom(key, size)
	c.mu.Lock()
	defer c.mu.Unlock()
	ok, _ = c.fitsLocked(key, size)
	return ok, nil
}

// makeRoom evicts other datasets, least recently used first, until a file of the given size fits. It then removes the
// dataset's own oldest shards if they alone exceed the limit. No room is made for a file that would take its dataset
// over the limit.
//
// Once it evicts, it continues until a sixteenth of the limit is free. Otherwise a full cache of many small datasets
// would be scanned on every Put.
func (c *Cache) makeRoom(key string, size int64) {
	c.mu.Lock()
	c.mu.stuck = false
	if d := c.mu.dataset(key); d.bytes+d.pending+size > c.limit.Load() {
		size = 0
	}
	c.mu.Unlock()
	if c.excess(size) > 0 {
		for _, other := range c.leastRecent() {
			if c.excess(size)+c.limit.Load()/16 <= 0 {
				break
			}
			if other != key {
				c.evict(other)
			}
		}
	}
	c.shorten(key, c.limit.Load())
}

// excess returns by how much the directory would exceed the limit with a file more.
func (c *Cache) excess(size int64) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.bytes() + size - c.limit.Load()
}

// leastRecent returns the keys by time of last use.
func (c *Cache) leastRecent() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.SortedFunc(maps.Keys(c.mu.datasets), func(a, b string) int {
		return cmp.Or(c.mu.datasets[a].used.Compare(c.mu.datasets[b].used), cmp.Compare(a, b))
	})
}

// evict removes a dataset. What cannot be removed stays counted.
func (c *Cache) evict(key string) {
	failure := os.RemoveAll(filepath.Join(c.dir, key))
	left, err := c.scanDataset(key)
	c.mu.Lock()
	defer c.mu.Unlock()
	if failure != nil && !errors.Is(failure, fs.ErrExist) { // which means that a shard was added meanwhile
		c.mu.stuck = true
	}
	if err != nil {
		return
	}
	d := c.mu.dataset(key)
	c.mu.stats.Evicted += max(0, d.shards-left.shards)
	d.shards, d.bytes, d.touched = left.shards, left.bytes, time.Time{}
}

// shorten removes a dataset's oldest shards until it is within a limit.
func (c *Cache) shorten(key string, limit int64) {
	c.mu.Lock()
	over := c.mu.dataset(key).bytes - limit
	c.mu.Unlock()
	if over <= 0 {
		return
	}
	files, err := c.files(key)
	if err != nil {
		return // the dataset stays over the limit, so Put adds nothing to it
	}
	slices.SortFunc(files, func(a, b shardFile) int { return cmp.Or(a.time.Compare(b.time), cmp.Compare(a.path, b.path)) })
	for _, f := range files {
		if over <= 0 {
			break
		}
		if os.Remove(f.path) == nil {
			over -= f.bytes
			c.forget(key, f.bytes)
		}
	}
}

// forget takes a shard that was evicted out of the count.
func (c *Cache) forget(key string, bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	d := c.mu.dataset(key)
	d.shards, d.bytes = d.shards-1, d.bytes-bytes
	c.mu.stats.Evicted++
}
