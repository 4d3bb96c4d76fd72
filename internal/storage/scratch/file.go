package scratch

import (
	"cmp"
	"os"
	"runtime"
	"sync/atomic"

	"parley/internal/storage/diskspace"
)

// TempDir returns the directory for large temporary files. That is the system's, unless it is /tmp and its files take
// memory. TMPDIR=/tmp does not count as the user's choice, because Slurm sets it.
func TempDir() string {
	if os.TempDir() != "/tmp" {
		return os.TempDir()
	}
	for _, dir := range []string{"/tmp", "/var/tmp", os.Getenv("HOME")} {
		usage, _ := diskspace.Of(dir) // what cannot be measured is taken for a disk
		if !usage.InMemory && isWritable(dir) {
			return dir
		}
	}
	return os.TempDir()
}

// File is a temporary file without a name, so that even a killed process leaves nothing behind. Caches on its disk give
// way to it, and it leaves room for the results of jobs.
type File struct {
	*os.File
	dir  string
	size *atomic.Int64 // what it has claimed, until it is closed or collected
}

// Create returns a File in a directory, or in TempDir for "", after claiming so many bytes at its start.
func Create(dir string, bytes int64) (f *File, err error) {
	f = &File{dir: cmp.Or(dir, TempDir()), size: new(atomic.Int64)}
	runtime.AddCleanup(f, forget, f.size)
	if _, err = f.Grow(bytes); err == nil {
		f.File, err = os.CreateTemp(f.dir, "parley-scratch-")
	}
	if err != nil {
		forget(f.size)
		return nil, err
	}
	_ = os.Remove(f.Name()) // the file is usable in any case
	return f, nil
}

// Grow claims the room for so many more bytes, and returns the offset at which they are to be written. The error is that
// of diskspace.Claim.
func (f *File) Grow(bytes int64) (offset int64, err error) {
	if bytes > 0 {
		if err := diskspace.Claim(f.dir, f.size.Load()+mappedBytes.Load(), bytes); err != nil {
			return 0, err
		}
	}
	openBytes.Add(bytes)
	return f.size.Add(bytes) - bytes, nil
}

// Close frees the file's space, unless it is mapped. NFS may report only here that a write has found the disk full.
func (f *File) Close() error {
	forget(f.size)
	return f.File.Close()
}

// forget takes the size of a File out of openBytes.
func forget(size *atomic.Int64) { openBytes.Add(-size.Swap(0)) }

// openBytes is the size of all open Files in this process.
var openBytes atomic.Int64

// unneededBytes is the part of mappedBytes that only waits for unmapDelay.
var unneededBytes atomic.Int64

// HeldBytes returns the size of the scratch files that this process still needs.
func HeldBytes() int64 { return openBytes.Load() + mappedBytes.Load() - unneededBytes.Load() }

// mappedBytes is the size of all files of Map in this process. They are many and small, so they count together.
var mappedBytes atomic.Int64
