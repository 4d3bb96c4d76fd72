package datashard

import (
	"cmp"
	"time"

	"parley/datashard/connector/objectstore"
	"parley/internal/rows/batch"
	"parley/internal/storage/permit"
)

// This file has what a dataset needs of the process that reads it: memory, caches, and ways to reach URLs and other
// trainers. The node or the command provides these. None of them changes the rows; what does is in Source.
//
// Data is held at two stages. Decoded data is the content of splits, the parts of files that one trainer reads, after
// decompression or conversion. Parsed rows are the features made of it, which are cached in blocks of consecutive
// shards.

// Options limit the memory of a dataset, and connect it to caches and URLs. The zero
// value is usable.
type Options struct {
	// TempDir holds decoded data beyond MemoryLimit. Its files are unlinked at once, so a killed process leaves
	// nothing behind. Empty means os.TempDir().
	TempDir string
	// MemoryLimit bounds the decoded bytes in memory. More only saves disk traffic. 0 means 64 MiB, negative none.
	MemoryLimit int64
	// CacheBytes bounds the parsed rows that are kept in memory for the next Load. A
	// dataset that fits is parsed once. 0 means 256 MiB, or 32 MiB with Blocks, from which rows come
	// nearly as fast. Negative means none.
	CacheBytes int64
	// Blocks keeps parsed rows on disk, nil for none.
	Blocks BlockCache
	// Remote opens URLs, or is nil if only local files are read.
	Remote objectstore.Remote
	// Uploads are the paths whose files come from another machine.
	Uploads []*objectstore.Uploaded
	// Permit says which files and URLs may be read, nil for all.
	Permit *permit.Policy
	// Peers gets rows from other trainers, nil if this process decodes all that it reads.
	Peers PeerFunc
	// Address is this trainer's. It gives each trainer its own order of requests to the others.
	Address string
	// Trainers returns how many trainers the job has. It may be nil.
	Trainers func() int
	// Decoders is about how many splits can be decoded at a time, on all trainers together. It may be 0.
	Decoders int
	// Progress is called often while a split is decoded. It may be nil.
	Progress func()
	// Recalled is called whenever Blocks has spared scanning or fitting some rows. It may be nil.
	Recalled func()
}

// BlockCache is a cache of parsed rows and of short texts, such as scans, that outlives the dataset. shardcache.Cache
// implements it.
type BlockCache interface {
	// Get returns the rows of a block, or nil on a miss. It may use the memory of dst.
	Get(key string, block uint64, firstRow, rows int64, dst *batch.RowBuffer) (*batch.CSR, error)
	// Put keeps the rows of a block.
	Put(key string, block uint64, rows *batch.CSR) error
	// Recall returns the text cached under a key. On a miss it returns a function that stores one, unless the source
	// file's modification time, changed, is too recent to be trusted.
	Recall(key string, changed time.Time) (text []byte, keep func(text []byte))
}

// The defaults suit a command on a laptop: small datasets never touch the disk, and large ones leave most memory free.
const (
	defaultMemoryLimit = 64 << 20  // of Options.MemoryLimit
	defaultCacheBytes  = 256 << 20 // of Options.CacheBytes, without a cache on disk
)

// withDefaults returns the options with the defaults in place of zero values. Progress is then never nil.
func (o Options) withDefaults() Options {
	o.MemoryLimit = cmp.Or(o.MemoryLimit, defaultMemoryLimit)
	if o.CacheBytes == 0 {
		o.CacheBytes = defaultCacheBytes
		if o.Blocks != nil {
			o.CacheBytes /= 8 // rows come from the disk cache nearly as fast
		}
	}
	if o.Progress == nil {
		o.Progress = func() {}
	}
	return o
}

// access returns the part of the options that opening files needs.
func (o *Options) access() *objectstore.Access {
	return &objectstore.Access{Remote: o.Remote, Uploads: o.Uploads, Permit: o.Permit, Cache: o.Blocks}
}

// recall calls Recall of o.Blocks, which must not be nil, and reports a hit to o.Recalled.
func (o *Options) recall(key string, changed time.Time) (text []byte, keep func(text []byte)) {
	if text, keep = o.Blocks.Recall(key, changed); text != nil && o.Recalled != nil {
		o.Recalled()
	}
	return text, keep
}
