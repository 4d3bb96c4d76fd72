// Package shardcache caches parsed data shards on disk, so that later epochs and later jobs need
// not parse them again. The main type is Cache, a directory that any number of datasets, jobs and
// processes share. datashard looks a shard up before it parses it, and stores it afterwards. Rows
// go in and out as batch.CSR.
//
// Each shard is an Arrow IPC file, which other programs can read (docs/formats/cache.md). There is
// one file per shard: workers load shards in any order, and a file that is created by an atomic
// rename needs no index that could be half written. The overhead per file is small for the 330 KB
// of a typical shard. But a shard of 16 rows has 5 KB, and text of that size is parsed about as
// fast as a file is opened and read.
//
// A single read brings a file into the Go heap, and the rows point into that memory. Copying from a
// memory-mapped file was measured at 0.6 GB/s instead of 4.4 GB/s, since it costs a page fault
// every 4 KiB. Rows that pointed into the mapping would need explicit lifetime management.
//
// arrow-go produces the framing of a file once per layout, and afterwards only the numbers in it
// are patched. A reader does not parse the framing: it builds the expected framing and compares the
// two, so a corrupt file cannot mislead a parser. Files are not synced: the checksum detects one
// that a power loss has corrupted.
//
// limit.go derives the size limit of the cache from the free space of its disk (see internal/storage/diskspace).
//
// A Cache is safe for concurrent use by goroutines and by processes. Files are immutable, are
// created and removed atomically, and need no lock on disk. A Cache starts no goroutines.
package shardcache

import (
	"errors"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/internal/storage/diskspace"
)

// Version is the version of the cache's file format. It must be hashed into every key, so that files of another version
// are never looked up.
const Version = "1"

// Cache is a directory of parsed data shards; any number of datasets, jobs and
// processes share it.
type Cache struct {
	dir   string
	given int64        // the limit of Open
	limit atomic.Int64 // the limit in force, as of the last call of updateLimit
	now   func() time.Time
	disk  func(dir string) (diskspace.Usage, error)

	// trimming is held while the directory is scanned and trimmed, which is I/O: a
	// Put that needs room waits for the one that makes some. Get never does.
	trimming sync.Mutex

	mu struct {
		sync.Mutex
		diskUsage
		stats    Stats
		released time.Time // when Release was last called
	}
}

// Stats counts what a Cache did since it was opened; Bytes is of the directory.
type Stats struct {
	Hits     int64 // shards and decoded splits that were found
	Misses   int64 // those that were not
	Written  int64 // shards that Put wrote
	Declined int64 // shards that Put did not write, for lack of room
	Damaged  int64 // files that were removed because they were not what was written
	Evicted  int64 // shards that were removed to make room
	Bytes    int64 // of all shards, as far as known: other processes' are seen at the next scan
}

// Open returns the cache in a directory, which it makes if there is none. Put keeps the directory to limit bytes, which
// may be FollowDisk, and always leaves the reserve of the disk free (diskspace.Usage.Spare). What is there is not
// looked at before the first Trim or Put. A Cache needs no closing.
//
// The error is Invalid and names the directory if it cannot be written.
func Open(dir string, limit int64, now func() time.Time) (*Cache, error) {
	c := &Cache{dir: dir, given: limit, now: now, disk: diskspace.Of}
	c.mu.datasets = map[string]*datasetUsage{}
	if err := probe(dir); err != nil && !diskspace.IsFull(err) { // on a full disk it can still be read and released
		return nil, param.Errorf(param.Invalid, "cache directory %s: cannot be written (%w): choose a writable directory, or turn the cache off", dir, param.WithoutPath(err))
	}
	return c, nil
}

// Trim looks at all files of the directory, which for thousands takes as long as a small job, and
// trims it to the limit. Temporary files that a killed process left are removed when they
// are more than an hour old. The first Put does all this, unless Trim has.
//
// The error is Invalid and names the directory if it cannot be read.
func (c *Cache) Trim() error {
	c.trimming.Lock()
	defer c.trimming.Unlock()
	if err := c.scan(); err != nil {
		return param.Errorf(param.Invalid, "cache directory %s: cannot be read (%w): choose a readable directory, or turn the cache off", c.dir, param.WithoutPath(err))
	}
	if keys := c.leastRecent(); len(keys) > 0 {
		c.makeRoom(keys[len(keys)-1], 0)
	}
	return nil
}

// probe makes a directory and writes to it.
func probe(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	f, err := os.CreateTemp(dir, ".probe-*"+temporary)
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}

// Get returns a data shard of the dataset named by key, which has so many rows
// from firstRow of the dataset on, or nil if it is not there. The rows are those
// of dst, in its memory. Key is the SHA-256, in hex, of all that the rows depend on: the
// data's hash, its format and settings, the transform, and Version.
//
// A file that is not what Put wrote for this very shard is removed and counted as
// corrupt, and the shard is not there. An error of the file system is returned;
// the caller may go on as if the shard were not there.
func (c *Cache) Get(key string, shard uint64, firstRow, rows int64, dst *batch.RowBuffer) (*batch.CSR, error) {
	if err := checkKey(key); err != nil {
		return nil, err
	}
	path := c.path(key, shard)
	err := readFile(dst, path, shardIdentity{key, shard, firstRow}, rows)
	switch {
	case err == nil:
		c.touch(key)
		c.count(&c.mu.stats.Hits)
		return &dst.Rows, nil
	case errors.Is(err, errDamaged):
		c.count(&c.mu.stats.Damaged)
		err = os.Remove(path)
	}
	c.count(&c.mu.stats.Misses)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return nil, err
}

// Put stores a shard of the dataset named by key, evicting the least recently used datasets if necessary. It does
// nothing if the shard is already cached, or if the dataset's shards alone would exceed the limit: its earlier shards
// then stay. Put does not modify rows.
//
// The error is Invalid if rows is not a valid CSR, and otherwise comes from the file system, such as a full disk. A
// failed Put leaves no file behind, and only means that the shard has to be parsed again.
func (c *Cache) Put(key string, shard uint64, rows *batch.CSR) error {
	if err := checkKey(key); err != nil {
		return err
	}
	if err := check(rows); err != nil {
		return err
	}
	path, size := c.path(key, shard), fileSize(rows)
	if old, err := os.Lstat(path); err == nil && old.Size() == size {
		c.touch(key)
		return nil
	}
	ok, err := c.reserve(key, size)
	if err != nil || !ok {
		return err
	}
	err = writeFile(path, shardIdentity{key, shard, rows.FirstRow}, rows)
	c.commitReserved(key, size, err)
	switch {
	case err == nil:
		c.touch(key)
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrExist): // evicted meanwhile; MkdirAll gives the latter if another Put had just made the directory
		err = nil
	}
	return err
}

// Stats returns what the cache did so far.
func (c *Cache) Stats() Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.mu.stats
	s.Bytes = c.mu.bytes()
	return s
}

func (c *Cache) count(n *int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	*n++
}

// touchEvery is how often the directory of a dataset in use is marked as used.
const touchEvery = time.Minute

// touch marks a dataset as recently used for all processes, by setting the modification time of its directory. Errors
// are ignored: at worst the dataset is evicted too early.
func (c *Cache) touch(key string) {
	now := c.now()
	c.mu.Lock()
	d := c.mu.dataset(key)
	due := now.Sub(d.touched) >= touchEvery
	if due {
		d.touched = now
	}
	c.mu.Unlock()
	if due {
		_ = os.Chtimes(filepath.Join(c.dir, key), now, now)
	}
}

// A dataset is a directory with directories of up to 1,024 shards, for file systems that
// are slow with many files in one.
func (c *Cache) path(key string, shard uint64) string {
	return filepath.Join(c.dir, key, strconv.FormatUint(shard/1024, 10), strconv.FormatUint(shard, 10)+suffix)
}

const (
	suffix    = ".arrow"
	temporary = ".tmp"
	keyLength = 64
)

func isKey(name string) bool {
	return len(name) == keyLength && strings.Trim(name, "0123456789abcdef") == ""
}

// checkKey rejects a malformed key, since keys are used as directory names.
func checkKey(key string) error {
	if !isKey(key) {
		return param.Errorf(param.Invalid, "cache key %.80q is not a SHA-256: expected 64 lowercase hexadecimal digits", key)
	}
	return nil
}

// check rejects rows that are not a CSR, or are more than a file can hold.
func check(c *batch.CSR) error {
	rows, nonzeros := len(c.Labels), len(c.Columns)
	optional := func(s []float32) bool { return s == nil || len(s) == rows }
	if c.FirstRow < 0 || len(c.Values) != nonzeros || !optional(c.Weights) || !optional(c.Exposure) || !ascend(c.Offsets, rows, nonzeros) {
		return param.Errorf(param.Invalid, "cache: rows from %d on are malformed: lengths or offsets are inconsistent", c.FirstRow)
	}
	if rows >= math.MaxInt32 || nonzeros > math.MaxInt32 {
		return param.Errorf(param.Invalid, "cache: rows from %d on have %d nonzeros, more than the limit of %d: use smaller shards", c.FirstRow, nonzeros, math.MaxInt32)
	}
	return nil
}

// ascend reports whether offsets are those of so many rows and nonzeros.
func ascend(offsets []uint32, rows, nonzeros int) bool {
	if len(offsets) != rows+1 || offsets[0] != 0 || uint64(offsets[rows]) != uint64(nonzeros) {
		return false
	}
	return slices.IsSorted(offsets)
}
