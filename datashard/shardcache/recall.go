package shardcache

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"time"

	"parley/internal/storage/checksum"
)

// minFileAge is how long files must have been left alone for a text about them to be kept:
// what changes twice within a tick of the file system's clock shows one change.
const minFileAge = 2 * time.Second

// Recall returns the text that is kept under a key, or nil and what keeps one; both are nil
// where none may be kept yet. The text is made of files, whose times of change are in the
// key; changed is the latest of them. Texts are trimmed with the data shards.
func (c *Cache) Recall(key string, changed time.Time) (text []byte, keep func(text []byte)) {
	text = c.Load(key, "text", nil)
	if text != nil || !isKey(key) || !c.Trusts(changed) {
		return text, nil
	}
	return nil, func(text []byte) { c.Store(key, "text", text) }
}

// Trusts reports whether a file that changed at a time will show its next change. It is false if c is nil.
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
	if err != nil || entry.Len() == 0 || sum != checksum.Update(0, entry.Bytes()) {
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
		_, err := f.Write(append(binary.LittleEndian.AppendUint32(make([]byte, 0, size), checksum.Update(0, entry)), entry...))
		return err
	})
	c.commitReserved(key, size, err == nil)
}
