package spool

import (
	"io"
	"os"
	"sort"
	"sync"

	"parley/internal/storage/scratch"
)

// spillFile is a scratch file that spools share. With one file per spool, a table of
// thousands of files would exceed the limit on file descriptors. It is removed when its last text
// is closed.
type spillFile struct {
	sync.Mutex
	file  *scratch.File // open while texts > 0
	texts int
}

// spilledText is one text in a spillFile. Its extents are interleaved with those of other texts.
type spilledText struct {
	spill   *spillFile
	file    *scratch.File
	size    int64
	extents []spillExtent
	closed  bool
}

// spillExtent is a contiguous part of a spilled text: its offset in the text, and in the file.
type spillExtent struct{ from, at int64 }

// add begins a text.
func (s *spillFile) add(dir string) (*spilledText, error) {
	s.Lock()
	defer s.Unlock()
	if s.texts == 0 {
		file, err := scratch.Create(dir, 0)
		if err != nil {
			return nil, err
		}
		s.file = file
	}
	s.texts++
	return &spilledText{spill: s, file: s.file}, nil
}

// Write implements io.Writer.
func (t *spilledText) Write(p []byte) (int, error) {
	at, err := t.file.Grow(int64(len(p)))
	if err != nil {
		return 0, err
	}
	if n := len(t.extents); n == 0 || t.extents[n-1].at+t.size-t.extents[n-1].from != at {
		t.extents = append(t.extents, spillExtent{t.size, at})
	}
	n, err := t.file.WriteAt(p, at)
	t.size += int64(n)
	return n, err
}

// ReadAt implements io.ReaderAt.
func (t *spilledText) ReadAt(p []byte, off int64) (n int, err error) {
	for n < len(p) && off < t.size {
		next := sort.Search(len(t.extents), func(i int) bool { return t.extents[i].from > off })
		end := t.size
		if next < len(t.extents) {
			end = t.extents[next].from
		}
		here := t.extents[next-1]
		part := p[n:min(int64(len(p)), int64(n)+end-off)]
		read, err := t.file.ReadAt(part, here.at+off-here.from)
		n = n + read
		off = off + int64(read)
		if read < len(part) {
			return n, err
		}
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// Close releases the text.
func (t *spilledText) Close() error {
	t.spill.Lock()
	defer t.spill.Unlock()
	if t.closed {
		return os.ErrClosed
	}
	t.closed = true
	t.spill.texts--
	if t.spill.texts > 0 {
		return nil
	}
	return t.file.Close()
}
