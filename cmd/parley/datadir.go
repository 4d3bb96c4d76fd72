package main

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"parley/datashard"
	"parley/datashard/shardcache"
	"parley/internal/storage/diskspace"
)

// dataOptions are the flags for the files that a node keeps.
type dataOptions struct {
	dir      string
	limit    float64     // in GiB, or defaultCacheLimit
	hasLimit func() bool // reports whether the flag was given
}

func (o *dataOptions) addFlags(c *cobra.Command, dir string) {
	c.Flags().StringVar(&o.dir, "data-dir", "", dir)
	completeFlag(c, "data-dir", directories)
	o.addLimitFlag(c, "parsed rows")
}

func (o *dataOptions) addLimitFlag(c *cobra.Command, content string) {
	c.Flags().Float64Var(&o.limit, "cache-limit", 0, "size limit in GiB of the cache of "+content+
		", which evicts the least recently used rows; 0 disables the cache (default: half of the disk's free space)")
	o.limit, o.hasLimit = defaultCacheLimit, func() bool { return c.Flags().Changed("cache-limit") }
}

// defaultCacheLimit stands for an absent --cache-limit: the limit then follows the free space of the disk.
const defaultCacheLimit = -1

// maxGiB bounds size limits, so that they fit in an int64 of bytes.
const maxGiB = 1_000_000

func (o *dataOptions) check() error {
	if o.limit == defaultCacheLimit && !o.hasLimit() {
		return nil
	}
	if !(o.limit >= 0 && o.limit <= maxGiB) { // also rejects NaN
		return fmt.Errorf("--cache-limit must be between 0 and %d GiB", maxGiB)
	}
	return nil
}

// blocks returns the result of cache as a datashard.BlockCache. Without a cache it returns a nil interface, not one
// that holds a nil pointer.
func (o *dataOptions) blocks(trim bool) datashard.BlockCache {
	if cache := o.cache(trim); cache != nil {
		return cache
	}
	return nil
}

// cache opens the cache of parsed rows. It returns nil if there is none; jobs also run without it. With trim the
// whole cache is scanned and reduced to its limit, which agents do at startup but a single job need not wait for.
func (o *dataOptions) cache(trim bool) *shardcache.Cache {
	dir, limit := o.cacheDir(), int64(o.limit*(1<<30))
	if o.limit == 0 || dir == "" {
		return nil
	}
	if o.limit == defaultCacheLimit {
		limit = shardcache.FollowDisk
	}
	cache, err := shardcache.Open(dir, limit, time.Now)
	if err == nil && trim {
		err = cache.Trim()
	}
	if err != nil {
		warnf("the cache of parsed rows is disabled: %v", err)
		return nil
	}
	diskspace.AddCache(dir, cache.Release)
	return cache
}

// cacheDir returns the directory of the cache, or "" if there is neither a data directory nor a home directory.
func (o *dataOptions) cacheDir() string {
	if o.dir != "" {
		return filepath.Join(o.dir, "cache")
	}
	user, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	return filepath.Join(user, "parley-data", "cache")
}

// offerCache has what earlier commands have cached give way to outputs, even if this command has not opened the cache.
func (o *dataOptions) offerCache() {
	dir := o.cacheDir()
	diskspace.AddCache(dir, func(bytes int64) int64 {
		cache, err := shardcache.Open(dir, shardcache.FollowDisk, time.Now)
		if err != nil {
			return 0
		}
		return cache.Release(bytes)
	})
}
