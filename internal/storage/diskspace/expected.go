package diskspace

import (
	"sync"
	"sync/atomic"
)

// Scratch files cannot give way once they are in use, and a job keeps them until it has saved its model. So the size of
// a model is announced before training, and scratch files leave that much room.

// expected maps directories to the int64 bytes of the outputs that will be written there.
var expected sync.Map

// Expiring is the size of the scratch files that are no longer needed, and will soon be deleted.
var Expiring atomic.Int64

// Expect announces that outputs of so many bytes will be written in dir, in place of the earlier number.
func Expect(dir string, bytes int64) {
	if bytes == 0 {
		expected.Delete(dir)
	} else {
		expected.Store(dir, bytes)
	}
}

// ExpectAtLeast is Expect, unless the earlier number is larger.
func ExpectAtLeast(dir string, bytes int64) {
	if earlier, ok := expected.Load(dir); !ok || earlier.(int64) < bytes {
		Expect(dir, bytes)
	}
}

// expectedBytes returns the size of the outputs that are expected on this file system.
func (u Usage) expectedBytes() (sum int64) {
	for dir, bytes := range expected.Range {
		if u.has(dir.(string)) {
			sum += bytes.(int64)
		}
	}
	return sum
}

// has reports whether an existing path is on this file system.
func (u Usage) has(path string) bool {
	other, err := measure(path)
	return err == nil && other.device == u.device
}

// Evictable returns an upper bound of the bytes that caches, copies and expiring files on this file system can free. It
// visits all their files, but evicts nothing.
func (u Usage) Evictable() int64 {
	bytes := Expiring.Load()
	for _, registered := range []*sync.Map{&caches, &copies} {
		for dir := range registered.Range {
			if u.has(dir.(string)) {
				bytes += Below(dir.(string))
			}
		}
	}
	return bytes
}

// IsRoomier reports whether a path is on another file system than the other, and has more free space. They need not
// exist yet.
func IsRoomier(path, other string) bool {
	u, err := Of(path)
	than, otherErr := Of(other)
	return err == nil && otherErr == nil && u.device != than.device && u.Free > than.Free
}
