package spool

import (
	"bytes"
	"io"
	"math"
	"math/rand/v2"
	"testing"

	"parley/internal/param"
)

// TestBomb counts the bytes that a file may become.
func TestBomb(t *testing.T) {
	d := NewSpooler("", 1<<20, 100, func() {})
	for size, limit := range map[int64]int64{0: 100, 3: 100 + 3*bombRatio, -1: math.MaxInt64} {
		if s := d.NewSpool("x", size); s.limit != limit {
			t.Errorf("%d bytes may become %d, want %d", size, s.limit, limit)
		}
	}
	s := d.NewSpool("x", 0)
	if _, err := s.Write(make([]byte, 100)); err != nil {
		t.Error(err)
	}
	_, err := s.Write(make([]byte, 1))
	if want := "x: decompresses to more than 100 bytes, which is implausible for its size: copy or write it again, or decompress it yourself"; err == nil || err.Error() != want || param.KindOf(err) != param.Invalid {
		t.Errorf("got %v, want %s", err, want)
	}
}

// TestSpoolPages writes pieces of many sizes, with budgets that end before, within and after them.
func TestSpoolPages(t *testing.T) {
	r, data := rand.New(rand.NewPCG(1, 3)), make([]byte, 3*pageBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	for _, size := range []int{0, 100, pageBytes, pageBytes + 1, len(data)} {
		for _, budget := range []int64{50, 2 * pageBytes, 3 * pageBytes} {
			d := NewSpooler(t.TempDir(), budget, 0, func() {})
			s := d.NewSpool("x", -1)
			for rest := data[:size]; len(rest) > 0; {
				n, err := s.Write(rest[:min(len(rest), r.IntN(1<<r.IntN(21)))])
				if err != nil {
					t.Fatal(err)
				}
				rest = rest[n:]
			}
			if left := d.left.Load(); (s.disk != nil) != (int64(size) > budget) || left < 0 || left != budget-s.pages.capacity() {
				t.Errorf("%d bytes, budget %d: %d are left, on disk: %t", size, budget, left, s.disk != nil)
			}
			f, from := s.Finish(), r.IntN(size+1)
			if got, err := f.View(new([]byte), int64(from), int64(size)); err != nil || !bytes.Equal(got, data[from:size]) {
				t.Errorf("%d bytes, budget %d: those from %d on differ: %v", size, budget, from, err)
			}
			if n, err := f.Random().ReadAt(make([]byte, 2), max(0, int64(size-1))); n != min(size, 1) || err != io.EOF {
				t.Errorf("%d bytes, budget %d: %d at the end: %v", size, budget, n, err)
			}
			_ = f.Close()
		}
	}
}
