package datashard

import (
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"syscall"

	"parley/internal/param"
)

// memoryBudget is the memory that several spools share, and the file to which they spill beyond it.
type memoryBudget struct {
	left  atomic.Int64
	spill spillFile
	// exceeded is set by the first spill. Later spools would fill what is left only to spill it too.
	exceeded atomic.Bool
}

func newMemoryBudget(n int64) *memoryBudget {
	b := new(memoryBudget)
	b.left.Store(n)
	return b
}

// tryReserve reserves n bytes, or reserves nothing and returns false.
func (b *memoryBudget) tryReserve(n int64) bool {
	if b.left.Add(-n) >= 0 {
		return true
	}
	b.left.Add(n)
	return false
}

// spool collects decompressed bytes: in memory while the budget lasts, then in the budget's spill
// file. Memory is charged by capacity.
type spool struct {
	path     string // of the compressed file
	tempDir  string
	memory   *memoryBudget
	limit    int64 // of size
	progress func()

	size  int64
	full  bool // beyond the limit
	pages pagedBytes
	disk  *spilledText
}

// spoolError is a failure of the temporary file, as opposed to invalid data.
type spoolError struct {
	path string
	err  error
}

func (e *spoolError) Error() string {
	text := fmt.Sprintf("%s: decompress into a temporary file: %v", e.path, e.err)
	if errors.Is(e.err, syscall.ENOSPC) {
		text += ": free space there, add trainers, or use a larger disk (--data-dir of an agent, otherwise TMPDIR)"
	}
	return text
}
func (e *spoolError) Unwrap() error { return e.err }

// bombRatio is how many times its size a file may become when it is unpacked, beside
// sizes.bomb: gzip does not do more, and a bomb shall not fill the disk.
const bombRatio = 1024

// newSpool returns the spool of a file of so many bytes, negative if that is not
// known.
func (d *Dataset) newSpool(path string, size int64) *spool {
	s := &spool{path: path, tempDir: d.options.TempDir, memory: d.memory, progress: d.options.Progress, limit: math.MaxInt64}
	if size >= 0 && size < math.MaxInt64/(2*bombRatio) {
		s.limit = d.sizes.bomb + bombRatio*size
	}
	return s
}

// errTooLarge is the error of a file that decompresses to more than its limit.
func (s *spool) errTooLarge() error {
	return param.Errorf(param.Invalid, "%s: decompresses to more than %d bytes, which is implausible for its size: copy or write it again, or decompress it yourself", s.path, s.limit)
}

// Write implements io.Writer.
func (s *spool) Write(p []byte) (int, error) {
	if s.full = s.full || s.size+int64(len(p)) > s.limit; s.full {
		return 0, s.errTooLarge()
	}
	if s.disk == nil && (s.size == 0 && s.memory.exceeded.Load() || !s.pages.reserve(s.size, len(p), s.memory)) {
		if err := s.toDisk(); err != nil {
			return 0, &spoolError{path: s.path, err: err}
		}
	}
	s.size += int64(len(p))
	s.progress()
	if s.disk == nil {
		s.pages.append(s.size-int64(len(p)), p)
		return len(p), nil
	}
	n, err := s.disk.Write(p)
	if err != nil {
		err = &spoolError{path: s.path, err: err}
	}
	return n, err
}

// toDisk moves the bytes to the temporary file and returns the memory.
func (s *spool) toDisk() (err error) {
	s.memory.exceeded.Store(true)
	if s.disk, err = s.memory.spill.add(s.tempDir); err != nil {
		return err
	}
	for _, page := range s.pages {
		if _, err := s.disk.Write(page); err != nil {
			return err
		}
	}
	s.release()
	return nil
}

// release returns the memory to the budget.
func (s *spool) release() {
	s.memory.left.Add(s.pages.capacity())
	s.pages = nil
}

// finish hands over the bytes.
func (s *spool) finish() *textFile {
	f := &textFile{path: s.path, size: s.size}
	switch {
	case s.disk != nil:
		f.at, f.end = s.disk, s.disk
	case len(s.pages) > 1:
		f.at = s.pages
	case len(s.pages) == 1:
		f.mem = s.pages[0]
	}
	return f
}

// discard releases what was collected.
func (s *spool) discard() {
	s.release()
	if s.disk != nil {
		_ = s.disk.Close() // unlinked already: nothing to save
	}
}
