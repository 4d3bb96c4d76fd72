package shardcache

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"os"
	"path/filepath"
	"time"
)

// minFileAge is how long a source file must have been unchanged before results derived from it are cached. A second
// change within one tick of the file system's clock would leave its timestamp the same, and so go unnoticed.
const minFileAge = 2 * time.Second

// Recall returns the text that is cached under a key. On a miss it returns a function that stores one. The text is
// derived from source files, whose change times must be part of the key; changed is the latest of them. If that is too
// recent to be trusted, keep is nil too. Texts are evicted like shards.
func (c *Cache) Recall(key string, changed time.Time) (text []byte, keep func(text []byte)) {
	text = c.Load(key, "text", nil)
	if text != nil || !isKey(key) || !c.Trusts(changed) {
		return text, nil
	}
	return nil, func(text []byte) { c.Store(key, "text", text) }
}

// Trusts reports whether a file's change time is old enough that any further change will give it a new one. It is false
// if c is nil.
func (c *Cache) Trusts(changed time.Time) bool { return c != nil && c.now().Sub(changed) >= minFileAge }

// Load returns an entry of a key, in the memory of buffer if it fits. It returns nil for an entry that is missing or
// damaged, for a malformed key, and if c is nil.
func (c *Cache) Load(key, name string, buffer []byte) []byte {
	if c == nil || !isKey(key) {
		return nil
	}
	f, err := os.Open(filepath.Join(c.dir, key, name))
	if err != nil {
		return nil
	}
	defer f.Close()
	var sum uint32
	entry := bytes.NewBuffer(buffer[:0])
	if err = binary.Read(f, binary.LittleEndian, &sum); err == nil {
		_, err = entry.ReadFrom(f)
	}
	if err != nil || entry.Len() == 0 || sum != crc32.Checksum(entry.Bytes(), castagnoli) {
		return nil
	}
	c.touch(key)
	return entry.Bytes()
}

// Store keeps an entry for Load, behind its CRC32C, if there is room. name is a plain file name. Failures are not
// reported: an entry that is not there is made again.
func (c *Cache) Store(key, name string, entry []byte) {
	if c == nil || !isKey(key) {
		return
	}
	size := int64(4 + len(entry))
	if ok, err := c.reserve(key, size); err != nil || !ok {
		return
	}
	err := createAtomically(filepath.Join(c.dir, key, name), func(f *os.File) error {
		_, err := f.Write(append(binary.LittleEndian.AppendUint32(make([]byte, 0, size), crc32.Checksum(entry, castagnoli)), entry...))
		return err
	})
	c.commitReserved(key, size, err)
}
