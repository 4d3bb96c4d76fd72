package rowstore

import (
	"cmp"
	"sync"
	"sync/atomic"

	"parley/internal/storage/diskspace"
	"parley/internal/storage/scratch"
)

// spillFile is the scratch file of a store, which is created when it is first needed. Its items can be made again, so it
// takes only the spare room of its disk.
type spillFile struct {
	dir      string
	create   sync.Once
	file     atomic.Pointer[scratch.File] // nil before it is created, or if that has failed
	size     atomic.Int64                 // the bytes that have been allocated
	full     atomic.Bool                  // a write has failed, or the file has given way, so no more writes are tried
	claiming atomic.Int32                 // the calls that are asking other caches to give way
}

// allocate returns the offset at which so many bytes may be written, if the disk has room.
func (f *spillFile) allocate(size int64) (offset int64, ok bool) {
	f.create.Do(f.open)
	if f.file.Load() == nil || f.full.Load() {
		return 0, false
	}
	f.claiming.Add(1)
	defer f.claiming.Add(-1)
	if disk, err := diskspace.MakeSpare(f.dir, size); err == nil && disk.Spare() < size {
		return 0, false
	}
	return f.size.Add(size) - size, true // spare room is more than scratch.File.Grow would claim
}

// openFiles has the open spillFiles of the process as its keys.
var openFiles sync.Map

// giveWay cuts so many bytes off the files in a directory, for an output that needs the space, and returns how many it has
// cut. Reading the items that were there then fails.
func giveWay(dir string, bytes int64) (freed int64) {
	for key := range openFiles.Range {
		f := key.(*spillFile)
		if f.dir != dir || f.claiming.Load() > 0 || freed >= bytes {
			continue
		}
		f.full.Store(true)
		info, err := f.file.Load().Stat()
		if err != nil {
			continue
		}
		cut := min(info.Size(), bytes-freed)
		if f.file.Load().Truncate(info.Size()-cut) == nil {
			freed += cut
		}
	}
	return freed
}

// open creates the file, unless it would be in memory, where it would take what the budget has just refused.
func (f *spillFile) open() {
	f.dir = cmp.Or(f.dir, scratch.TempDir())
	if disk, _ := diskspace.Of(f.dir); disk.InMemory {
		return
	}
	file, err := scratch.Create(f.dir, 0)
	if err != nil {
		return
	}
	f.file.Store(file)
	openFiles.Store(f, true)
	dir := f.dir
	diskspace.AddCache(dir, func(bytes int64) int64 { return giveWay(dir, bytes) })
}

func (f *spillFile) write(data []byte, offset int64) (ok bool) {
	_, err := f.file.Load().WriteAt(data, offset)
	if err != nil {
		f.full.Store(true)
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
	openFiles.Delete(f)
	if file := f.file.Load(); file != nil {
		_ = file.Close() // it has no name, so there is nothing to save
	}
}
