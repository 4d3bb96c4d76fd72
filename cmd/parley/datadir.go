package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"parley/node/access"
)

// dataOptions are the flags for the files that a node keeps.
type dataOptions struct {
	access.Cache
	hasLimit func() bool // reports whether the flag was given
}

func (o *dataOptions) addFlags(c *cobra.Command, dir string) {
	c.Flags().StringVar(&o.DataDir, "data-dir", "", dir)
	completeFlag(c, "data-dir", directories)
	o.addLimitFlag(c, "parsed rows")
}

func (o *dataOptions) addLimitFlag(c *cobra.Command, content string) {
	c.Flags().Float64Var(&o.Limit, "cache-limit", 0, "size limit in GiB of the cache of "+content+
		", which evicts the least recently used rows; 0 disables the cache (default: half of the disk's free space, as far as a sixth of the disk stays free)")
	o.Limit, o.hasLimit = access.DefaultCacheLimit, func() bool { return c.Flags().Changed("cache-limit") }
}

// maxGiB bounds size limits, so that they fit in an int64 of bytes.
const maxGiB = 1_000_000

func (o *dataOptions) check() error {
	if o.Limit == access.DefaultCacheLimit && !o.hasLimit() {
		return nil
	}
	if !(o.Limit >= 0 && o.Limit <= maxGiB) { // also rejects NaN
		return fmt.Errorf("--cache-limit must be between 0 and %d GiB", maxGiB)
	}
	return nil
}
