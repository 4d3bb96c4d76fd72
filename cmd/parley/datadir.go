package main

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"parley/datashard"
	"parley/datashard/shardcache"
)

// dataOptions are the flags for the files that a node keeps.
type dataOptions struct {
	dir   string
	limit float64 // GiB
}

func (o *dataOptions) addFlags(c *cobra.Command, dir string) {
	c.Flags().StringVar(&o.dir, "data-dir", "", dir)
	completeFlag(c, "data-dir", directories)
	o.addLimitFlag(c, "parsed rows")
}

func (o *dataOptions) addLimitFlag(c *cobra.Command, content string) {
	c.Flags().Float64Var(&o.limit, "cache-limit", defaultCacheLimit, "size limit in GiB of the cache of "+content+", which evicts the least recently used rows; 0 disables the cache")
}

// defaultCacheLimit is the default of --cache-limit, in GiB.
const defaultCacheLimit = 10

// maxGiB bounds size limits, so that they fit in an int64 of bytes.
const maxGiB = 1_000_000

func (o *dataOptions) check() error {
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
	if o.limit <= 0 {
		return nil
	}
	dir := o.dir
	if dir == "" {
		user, err := os.UserCacheDir()
		if err != nil {
			return nil // no home directory, so no cache
		}
		dir = filepath.Join(user, "parley-data")
	}
	cache, err := shardcache.Open(filepath.Join(dir, "cache"), int64(o.limit*(1<<30)), time.Now)
	if err == nil && trim {
		err = cache.Trim()
	}
	if err != nil {
		warnf("the cache of parsed rows is disabled: %v", err)
		return nil
	}
	return cache
}
