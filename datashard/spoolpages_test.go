package datashard

import (
	"bytes"
	"io"
	"math/rand/v2"
	"testing"
)

// TestSpoolPages writes pieces of many sizes, with budgets that end before, within and after them.
func TestSpoolPages(t *testing.T) {
	r, data := rand.New(rand.NewPCG(1, 3)), make([]byte, 3*pageBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	for _, size := range []int{0, 100, pageBytes, pageBytes + 1, len(data)} {
		for _, budget := range []int64{50, 2 * pageBytes, 3 * pageBytes} {
			d := newSpooler(t.TempDir(), budget, 0, func() {})
			s := d.newSpool("x", -1)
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
			f, from := s.finish(), r.IntN(size+1)
			if got, err := f.view(new([]byte), int64(from), int64(size)); err != nil || !bytes.Equal(got, data[from:size]) {
				t.Errorf("%d bytes, budget %d: those from %d on differ: %v", size, budget, from, err)
			}
			if n, err := f.random().ReadAt(make([]byte, 2), max(0, int64(size-1))); n != min(size, 1) || err != io.EOF {
				t.Errorf("%d bytes, budget %d: %d at the end: %v", size, budget, n, err)
			}
			_ = f.close()
		}
	}
}
