package access

import (
	"os"
	"path/filepath"
	"time"

	"parley/datashard"
	"parley/datashard/shardcache"
	"parley/internal/storage/diskspace"
)

// Cache says where parsed rows are cached, and how many.
type Cache struct {
	DataDir string  // empty for the user's cache directory
	Limit   float64 // in GiB, or DefaultCacheLimit; 0 disables the cache
}

// DefaultCacheLimit stands for an absent --cache-limit: the limit then follows the free space of the disk.
const DefaultCacheLimit = -1

// Blocks returns the result of Open as a datashard.BlockCache. Without a cache it returns a nil interface, not one
// that holds a nil pointer.
func (c Cache) Blocks(trim bool, warn func(string)) datashard.BlockCache {
	if cache := c.Open(trim, warn); cache != nil {
		return cache
	}
	return nil
}

// Open opens the cache of parsed rows. It returns nil if there is none; jobs also run without it. With trim the
// whole cache is scanned and reduced to its limit, which agents do at startup but a single job need not wait for.
func (c Cache) Open(trim bool, warn func(string)) *shardcache.Cache {
	dir, limit := c.dir(), int64(c.Limit*(1<<30))
	if c.Limit == 0 || dir == "" {
		return nil
	}
	if c.Limit == DefaultCacheLimit {
		limit = shardcache.FollowDisk
	}
	cache, err := shardcache.Open(dir, limit, time.Now)
	if err == nil && trim {
		err = cache.Trim()
	}
	if err != nil {
		warn("the cache of parsed rows is disabled: " + err.Error())
		return nil
	}
	diskspace.AddCache(dir, cache.Release)
	return cache
}

// dir returns the directory of the cache, or "" if there is neither a data directory nor a home directory.
func (c Cache) dir() string {
	if c.DataDir != "" {
		return filepath.Join(c.DataDir, "cache")
	}
	user, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	return filepath.Join(user, "parley-data", "cache")
}

// Offer has what earlier commands have cached give way to outputs, even if this command has not opened the cache.
func (c Cache) Offer() {
	dir := c.dir()
	diskspace.AddCache(dir, func(bytes int64) int64 {
		cache, err := shardcache.Open(dir, shardcache.FollowDisk, time.Now)
		if err != nil {
			return 0
		}
		return cache.Release(bytes)
	})
}
