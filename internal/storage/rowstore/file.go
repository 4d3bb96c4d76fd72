package rowstore

import (
	"os"
	"sync"
	"sync/atomic"
)

// spillFile is the temporary file of a store. It is created when it is first needed, and has no name, so that a killed
// process leaves nothing behind.
type spillFile struct {
	dir    string
	create sync.Once
	file   atomic.Pointer[os.File] // nil before it is created, or if that has failed
	size   atomic.Int64
	failed atomic.Bool // a write has failed, so no more are tried
}

// allocate returns the offset at which so many bytes may be written, if the disk has room.
func (f *spillFile) allocate(size int64) (offset int64, ok bool) {
	f.create.Do(f.open)
	if f.file.Load() == nil || f.failed.Load() {
		return 0, false
	}
	return f.size.Add(size) - size, true
}

// open creates the file, unless it would be in memory, where it would take what the budget has just refused.
func (f *spillFile) open() {
	if f.dir == "" {
		f.dir = os.TempDir()
		if os.Getenv("TMPDIR") == "" && isInMemory(f.dir) {
			f.dir = "/var/tmp" // where systems whose /tmp is in memory keep large temporary files
		}
	}
	if isInMemory(f.dir) {
		return
	}
	file, err := os.CreateTemp(f.dir, "parley-rows-*")
	if err != nil {
		return
	}
	_ = os.Remove(file.Name()) // the file is usable in any case
	f.file.Store(file)
}

func (f *spillFile) write(data []byte, offset int64) (ok bool) {
	_, err := f.file.Load().WriteAt(data, offset)
	if err != nil {
		f.failed.Store(true)
		f.discard(offset, int64(len(data)))
	}
	return err == nil
}

func (f *spillFile) read(data []byte, offset int64) (ok bool) {
	_, err := f.file.Load().ReadAt(data, offset)
	return err == nil
}

// close frees the file's space. Later reads and writes fail.
func (f *spillFile) close() {
	f.create.Do(func() {})
	if file := f.file.Load(); file != nil {
		_ = file.Close() // it has no name, so there is nothing to save
	}
}
