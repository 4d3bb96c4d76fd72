package shardcache

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"time"

	"parley/internal/storage/diskspace"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// File returns the file of a key, which the caller closes, and the size of its content. If the file is absent or
// corrupt, write produces it. An open file stays readable when it is evicted.
//
// The result is nil, and write is not called, if changed is too recent (see Recall), or if the limit is below need:
// then the files of one job would evict each other. The error is that of write or of the file system.
func (c *Cache) File(key string, changed time.Time, need int64, write func(io.Writer) error) (*os.File, int64, error) {
	if err := checkKey(key); err != nil {
		return nil, 0, err
	}
	path := filepath.Join(c.dir, key, "decoded")
	if f, err := os.Open(path); err == nil {
		if size, ok := verify(f); ok {
			c.touch(key)
			c.count(&c.mu.stats.Hits)
			return f, size, nil
		}
		c.count(&c.mu.stats.Damaged)
		_ = errors.Join(f.Close(), os.Remove(path)) // a new file replaces it in any case
	}
	c.count(&c.mu.stats.Misses)
	if c.now().Sub(changed) < minFileAge || !c.couldHold(need) {
		return nil, 0, nil
	}
	return c.create(key, path, write)
}

// create writes a temporary file that ends with the checksum of its content, and returns it open. If the cache has
// room, the file is renamed to path. Otherwise it is unlinked, and lasts until it is closed.
func (c *Cache) create(key, path string, write func(io.Writer) error) (*os.File, int64, error) {
	f, err := createTemp(path)
	if err != nil {
		return nil, 0, err
	}
	defer os.Remove(f.Name())
	sum, guard := crc32.New(castagnoli), &scratchGuard{dir: c.dir}
	err = errors.Join(write(io.MultiWriter(guard, f, sum)), binary.Write(f, binary.LittleEndian, sum.Sum32()))
	size, seekErr := f.Seek(0, io.SeekCurrent)
	if err != nil || seekErr != nil {
		return nil, 0, errors.Join(err, seekErr, f.Close())
	}
	if ok, _ := c.reserve(key, size); ok {
		c.commitReserved(key, size, os.Rename(f.Name(), path))
	}
	return f, size - crc32.Size, nil
}

// scratchGuard is a writer that only claims disk space, for a file whose size is not known in advance.
type scratchGuard struct {
	dir  string
	size int64
}

func (g *scratchGuard) Write(p []byte) (int, error) {
	err := diskspace.Claim(g.dir, g.size, int64(len(p)))
	g.size += int64(len(p))
	return len(p), err
}

// verify reads a file of create, and returns the size of its content.
func verify(f *os.File) (size int64, ok bool) {
	const residue = 0x48674BC7 // the CRC32C of any bytes that are followed by their CRC32C
	sum := crc32.New(castagnoli)
	n, err := io.Copy(sum, f)
	return n - crc32.Size, err == nil && n > crc32.Size && sum.Sum32() == residue
}
