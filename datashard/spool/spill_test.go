package spool

import (
	"bytes"
	"io"
	"math/rand/v2"
	"testing"
)

// TestShelf writes texts in turn, and reads any part of them.
func TestShelf(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	s := new(spillFile)
	want, texts := make([][]byte, 3), make([]*spilledText, 3)
	for i := range texts {
		text, err := s.add(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		texts[i] = text
	}
	for range 300 {
		i, p := r.IntN(3), make([]byte, r.IntN(50))
		for k := range p {
			p[k] = byte(r.Uint32())
		}
		if n, err := texts[i].Write(p); n != len(p) || err != nil {
			t.Fatal(n, err)
		}
		want[i] = append(want[i], p...)
	}
	for range 3000 {
		i := r.IntN(3)
		from, p := r.IntN(len(want[i])+10), make([]byte, r.IntN(200))
		n, err := texts[i].ReadAt(p, int64(from))
		there := want[i][min(from, len(want[i])):]
		if whole := len(there) >= len(p); !bytes.HasPrefix(there, p[:n]) || n != min(len(p), len(there)) || whole != (err == nil) || !whole && err != io.EOF {
			t.Fatalf("%d bytes from %d of %d: %d, %v", len(p), from, len(want[i]), n, err)
		}
	}
	for _, text := range texts {
		if text.file.Name() != texts[0].file.Name() {
			t.Error("there is more than one file")
		}
		if err := text.Close(); err != nil {
			t.Error(err)
		}
	}
	if texts[1].Close() == nil {
		t.Error("a text can be closed twice")
	}
	if _, err := texts[0].file.Stat(); err == nil {
		t.Error("the file is still open")
	}
}
