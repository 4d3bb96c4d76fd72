package spool

import (
	"bufio"
	"fmt"
	"io"
	"math"
	"sync"
	"sync/atomic"

	"parley/datashard/rawfile"
	"parley/internal/param"
	"parley/internal/storage/diskspace"
)

// Spooler creates spools. They share its memory budget, and the file to which they spill beyond it.
type Spooler struct {
	tempDir  string       // where the temporary file is created; empty for the system's default
	progress func()       // is called on every write
	bomb     int64        // as in rawfile.Limits
	left     atomic.Int64 // bytes of the budget
	spill    spillFile    // the temporary file
	// exceeded is set by the first spill to disk. Later spools then skip memory, since they would probably fill the
	// rest of the budget and spill too.
	exceeded atomic.Bool
}

// NewSpooler returns a spooler that keeps up to memory bytes in memory, and the rest in a file in tempDir. bomb is the
// size up to which any file may expand. progress is called on every write.
func NewSpooler(tempDir string, memory, bomb int64, progress func()) *Spooler {
	p := &Spooler{tempDir: tempDir, progress: progress, bomb: bomb}
	p.left.Store(memory)
	return p
}

// Expect says that the spools will have about so many bytes together. If the budget lacks room for them, they skip
// memory, which they would only fill and then copy to disk.
func (p *Spooler) Expect(bytes int64) {
	if bytes > p.left.Load() {
		p.exceeded.Store(true)
	}
}

// tryReserve reserves n bytes, or reserves nothing and returns false.
func (p *Spooler) tryReserve(n int64) bool {
	if p.left.Add(-n) >= 0 {
		return true
	}
	p.left.Add(n)
	return false
}

// Spool collects decompressed bytes: in memory while the budget lasts, then in the budget's spill
// file. Memory is charged by capacity.
type Spool struct {
	Path   string   // of the compressed file
	shared *Spooler // has the budget
	limit  int64    // the largest size allowed

	Size  int64        // the bytes written so far
	full  bool         // beyond the limit
	pages pagedBytes   // the bytes while they are in memory
	disk  *spilledText // the bytes once they have spilled, or nil
	out   io.Writer    // disk, or a file of the cache; nil while the bytes are in memory
}

// DiskError is a failure of the temporary file, as opposed to invalid data.
type DiskError struct {
	path string
	err  error
}

// Error names the file that was being decompressed, and says what to do if the disk is full.
func (e *DiskError) Error() string {
	text := fmt.Sprintf("%s: decompress into a temporary file: %v", e.path, e.err)
	if diskspace.IsFull(e.err) {
		text += ": free space there, add trainers, or use a larger disk (--data-dir of an agent, otherwise TMPDIR)"
	}
	return text
}

// Unwrap returns the error of the operation on the temporary file.
func (e *DiskError) Unwrap() error { return e.err }

// bombRatio limits decompression bombs: a file may expand by this factor, gzip's maximum, plus rawfile.Limits.Bomb.
const bombRatio = 1024

// NewSpool returns a spool for the content of a file. size is its stored size, or negative if unknown.
func (p *Spooler) NewSpool(path string, size int64) *Spool {
	s := &Spool{Path: path, shared: p, limit: math.MaxInt64}
	if size >= 0 && size < math.MaxInt64/(2*bombRatio) {
		s.limit = p.bomb + bombRatio*size
	}
	return s
}

// errTooLarge is the error of a file that decompresses to more than its limit.
func (s *Spool) errTooLarge() error {
	return param.Errorf(param.Invalid, "%s: decompresses to more than %d bytes, which is implausible for its size: "+
		"copy or write it again, or decompress it yourself", s.Path, s.limit)
}

// Write implements io.Writer.
func (s *Spool) Write(p []byte) (int, error) {
	s.full = s.full || s.Size+int64(len(p)) > s.limit
	if s.full {
		return 0, s.errTooLarge()
	}
	if s.out == nil && (s.Size == 0 && s.shared.exceeded.Load() || !s.pages.reserve(s.Size, len(p), s.shared)) {
		if err := s.toDisk(); err != nil {
			return 0, &DiskError{path: s.Path, err: err}
		}
	}
	s.Size += int64(len(p))
	s.shared.progress()
	if s.out == nil {
		s.pages.append(s.Size-int64(len(p)), p)
		return len(p), nil
	}
	n, err := s.out.Write(p)
	if err != nil {
		err = &DiskError{path: s.Path, err: err}
	}
	return n, err
}

// toDisk moves the bytes to the temporary file and returns the memory.
func (s *Spool) toDisk() (err error) {
	s.shared.exceeded.Store(true)
	if s.disk, err = s.shared.spill.add(s.shared.tempDir); err != nil {
		return err
	}
	s.out = s.disk
	for _, page := range s.pages {
		if _, err := s.disk.Write(page); err != nil {
			return err
		}
	}
	s.release()
	return nil
}

// release returns the memory to the budget.
func (s *Spool) release() {
	s.shared.left.Add(s.pages.capacity())
	s.pages = nil
}

// Finish hands over the bytes.
func (s *Spool) Finish() *rawfile.File {
	f := &rawfile.File{Path: s.Path, Size: s.Size}
	switch {
	case s.disk != nil:
		f.At = s.disk
		f.Closer = s.disk
	case len(s.pages) > 1:
		f.At = s.pages
	case len(s.pages) == 1:
		f.Memory = s.pages[0]
	}
	return f
}

// IsLarge reports whether a file is the result of a spool that has more than one page, or has spilled to disk.
func IsLarge(f *rawfile.File) bool {
	switch f.At.(type) {
	case pagedBytes, *spilledText:
		return true
	}
	return false
}

// Discard releases what was collected.
func (s *Spool) Discard() {
	s.release()
	if s.disk != nil {
		_ = s.disk.Close() // unlinked already: nothing to save
	}
}

// Collect collects the output of write. path and size are those of the input file.
func (p *Spooler) Collect(path string, size int64, write func(w *bufio.Writer) error) (*rawfile.File, error) {
	s := p.NewSpool(path, size)
	if err := s.fill(write); err != nil {
		s.Discard()
		return nil, err
	}
	return s.Finish(), nil
}

// PassThrough sends the output of write to out instead of collecting it, under the same limit on its size.
func (p *Spooler) PassThrough(out io.Writer, path string, size int64, write func(w *bufio.Writer) error) error {
	s := p.NewSpool(path, size)
	s.out = out
	return s.fill(write)
}

// spoolWriters are reused, since their buffers may be far larger than each of thousands of files.
var spoolWriters = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, 128<<10) }}

// fill appends the output of write.
func (s *Spool) fill(write func(w *bufio.Writer) error) error {
	w := spoolWriters.Get().(*bufio.Writer)
	defer spoolWriters.Put(w)
	w.Reset(s)
	err := write(w)
	if err == nil {
		err = w.Flush()
	}
	if s.full {
		return s.errTooLarge()
	}
	if err != nil {
		return err
	}
	return s.Flush()
}

// Flush returns the error of earlier writes to the disk that NFS has not reported yet.
func (s *Spool) Flush() error {
	if s.disk == nil {
		return nil
	}
	if err := s.disk.file.Flush(); err != nil {
		return &DiskError{path: s.Path, err: err}
	}
	return nil
}
