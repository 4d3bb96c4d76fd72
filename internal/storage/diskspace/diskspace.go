// Package diskspace decides who gets the room on a disk. Outputs, such as models and checkpoints, come first, scratch
// files second, then copies of delivered models, and caches last.
//
// A cache stays within Usage.Spare, and registers with AddCache. A scratch file calls Claim before it grows, and an
// output is written through Retry or NewWriter. These evict from the caches of their disk when it is short of space.
// Where the free space cannot be measured, nothing is limited. All functions are safe for concurrent use.
package diskspace

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
)

// Usage describes a file system. Quotas are not included: they show only as failed writes.
type Usage struct {
	Size, Free int64 // in bytes; Free is what an unprivileged user may write
	InMemory   bool  // it is a tmpfs
	device     uint64
}

// Of measures the file system of a path, which need not exist yet. The error is errors.ErrUnsupported on systems other
// than Linux and macOS, and for a file system that reports no size.
func Of(path string) (Usage, error) {
	u, err := measure(path)
	if parent := filepath.Dir(path); errors.Is(err, fs.ErrNotExist) && parent != path {
		return Of(parent)
	}
	if err == nil && u.Size <= 0 {
		err = errors.ErrUnsupported
	}
	if err != nil {
		return Usage{}, fmt.Errorf("free space of %s: %w", path, err)
	}
	return u, nil
}

// reserve returns the bytes that are left to outputs and other programs.
func (u Usage) reserve() int64 { return min(max(u.Size/10, 16<<20), 2<<30) }

// Spare returns how many more bytes may be used for data that can be made again. It is negative if the free space is
// below the reserve, which is a tenth of the disk, but at least 16 MiB and at most 2 GiB.
func (u Usage) Spare() int64 { return u.Free - u.reserve() }

// IsFull reports whether an error says that a disk is full or a quota is used up.
func IsFull(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }

// caches and copies map directories to their release functions. They are global because all nodes and jobs of a process
// share its disks.
var caches, copies sync.Map

// AddCache registers the cache in a directory, in place of an earlier one there. release evicts at least so many bytes
// if it has them, and returns how many it has evicted.
func AddCache(dir string, release func(bytes int64) int64) { caches.Store(dir, release) }

// AddCopies is AddCache for files that users may still ask for, although they have them elsewhere. They give way after
// all caches, and only to what could not be written otherwise.
func AddCopies(dir string, release func(bytes int64) int64) { copies.Store(dir, release) }

// RemoveCache undoes AddCache and AddCopies.
func RemoveCache(dir string) {
	caches.Delete(dir)
	copies.Delete(dir)
}

// reclaim asks the caches or copies on this file system for some bytes, and reports whether they have evicted any.
func (u Usage) reclaim(from *sync.Map, bytes int64) bool {
	var evicted int64
	for dir, release := range from.Range {
		if evicted < bytes && u.has(dir.(string)) {
			evicted += release.(func(int64) int64)(bytes - evicted)
		}
	}
	return evicted > 0
}

// MakeSpare has the caches on the disk of dir give way until Spare is at least so many bytes, as far as they can.
func MakeSpare(dir string, bytes int64) (Usage, error) {
	u, err := Of(dir)
	if err == nil && u.Spare() < bytes && u.reclaim(&caches, bytes-u.Spare()+u.reserve()/8) { // the surplus makes this rare
		return Of(dir)
	}
	return u, err
}

// Claim checks that scratch files in dir, which have held bytes, may grow by more bytes. Caches and copies give way to
// them. The error has the sizes, and satisfies IsFull.
//
// A job cannot run without these files, so they may use a part of the reserve: they leave only an eighth of their own
// size if that is less. A small job thus still runs on a disk that is nearly full. But they never take the room of
// the outputs of Expect.
func Claim(dir string, held, more int64) error {
	u, err := MakeSpare(dir, more)
	keep := min(u.reserve(), (held+more)/8)
	if outputs := u.expectedBytes(); err == nil && outputs > keep {
		if u.Free-more < outputs {
			u, err = MakeSpare(dir, outputs+more)
		}
		// If the outputs do not fit as it is, someone has to free space for them anyway. That only has to stay possible.
		if u.Free+Expiring.Load() >= outputs || u.Size-held-more < outputs {
			keep = outputs
		}
	}
	if err == nil && u.Free-more < keep && u.reclaim(&copies, keep+more-u.Free) {
		u, err = Of(dir)
	}
	if err != nil || u.Free-more >= keep {
		return nil
	}
	return fmt.Errorf("%w: the scratch files in %s need over %v, but only %v of %v are still free, and %v are kept "+
		"for the results", syscall.ENOSPC, dir, Size(held+more), Size(u.Free), Size(u.Size), Size(keep))
}

// Retry calls write, which writes an output at path. While that fails on a full disk and the caches there can give way,
// it calls write again. The final error of a full disk has the sizes.
func Retry(path string, write func() error) error {
	// The size of the output is unknown, so the evictions grow quickly.
	for bytes := int64(0); ; {
		err := write()
		if !IsFull(err) {
			return err
		}
		u, unknown := Of(path)
		if unknown != nil {
			return err
		}
		bytes = min(max(4*bytes, min(u.Size/16+1, 1<<30)), 1<<50)
		if !u.reclaim(&caches, max(bytes, 1<<30)) && !u.reclaim(&copies, bytes) {
			return fmt.Errorf("%w (%v of %v are free)", err, Size(u.Free), Size(u.Size))
		}
	}
}

// NewWriter returns a writer to the file at path, for an output that a job can do without, such as a checkpoint. Caches
// give way to it. It leaves the last 16 MiB of the disk, or a tenth of a smaller one, to the job's events and results.
func NewWriter(path string, file io.Writer) io.Writer {
	return &outputWriter{path: path, file: file, spares: true}
}

// NewResultWriter is NewWriter for a result, which may fill the disk.
func NewResultWriter(path string, file io.Writer) io.Writer {
	return &outputWriter{path: path, file: file}
}

type outputWriter struct {
	path   string
	file   io.Writer
	spares bool // it leaves the end of the disk free
}

func (w *outputWriter) Write(p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		err = Retry(w.path, func() error {
			written, err := w.writePiece(p[n:])
			n += written
			return err
		})
	}
	return n, err
}

// writePiece writes the beginning of p. It takes only a part of the free space, since others may be writing too.
func (w *outputWriter) writePiece(p []byte) (int, error) {
	if u, err := Of(w.path); err == nil && w.spares {
		if u.Free <= min(u.Size/10, 16<<20) {
			return 0, syscall.ENOSPC
		}
		p = p[:min(int64(len(p)), 1+u.Free/16)]
	}
	n, err := w.file.Write(p)
	if n < len(p) && err == nil {
		err = io.ErrShortWrite
	}
	return n, err
}

// Below returns the bytes of a file, or of those in a directory and below it. It leaves out what it cannot read.
func Below(path string) (bytes int64) {
	_ = filepath.WalkDir(path, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			if info, err := e.Info(); err == nil {
				bytes += info.Size()
			}
		}
		return nil
	})
	return bytes
}

// Size is a number of bytes, for messages.
type Size int64

// String returns the size in a decimal unit, such as 1.5 GB.
func (s Size) String() string {
	x, units := float64(s), []string{"bytes", "kB", "MB", "GB", "TB", "PB", "EB"}
	for x >= 999.5 {
		x, units = x/1000, units[1:]
	}
	return fmt.Sprintf("%.3g %s", x, units[0])
}

// Sync makes a file durable, or the names in a directory. Some file systems only then report that the disk is full.
func Sync(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
