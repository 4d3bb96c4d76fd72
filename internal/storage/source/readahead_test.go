package source

import (
	"bytes"
	"math/rand/v2"
	"sync"
	"testing"
)

// TestSmallReadsShareRequests: reads that follow each other, in several places at once, take few
// requests, and those in an order of chance ask for nothing in vain.
func TestSmallReadsShareRequests(t *testing.T) {
	const piece, places = 20_000, 4
	data := noise(8 << 20)
	s := newServer(t, data)
	f := open(t, quick(t, patient), s.URL)
	read := func(at int) {
		p := make([]byte, min(piece, len(data)-at))
		if n, err := f.ReadAt(p, int64(at)); n != len(p) || err != nil || !bytes.Equal(p, data[at:][:n]) {
			t.Errorf("%d bytes at %d: %v", n, at, err)
		}
	}
	s.play()
	var all sync.WaitGroup
	for place := range places {
		all.Go(func() {
			for at := place * len(data) / places; at < (place+1)*len(data)/places; at += piece {
				read(at)
			}
		})
	}
	all.Wait()
	if n := len(s.seen()); n > 8*places {
		t.Errorf("%d requests", n)
	}
	f.remote.readAhead.forget(f)
	if f.remote.readAhead.mu.bytes != 0 {
		t.Errorf("%d bytes are kept of no file", f.remote.readAhead.mu.bytes)
	}
	s.play()
	for _, i := range rand.New(rand.NewPCG(1, 2)).Perm(len(data) / piece)[:50] {
		read(i * piece)
	}
	asked := 0
	for _, h := range s.seen() {
		from, to := rangeOf(h)
		asked += to - from
	}
	if asked > 100*piece {
		t.Errorf("%d bytes were read for %d", asked, 50*piece)
	}
}

// TestReadAheadIsBounded: what is kept of many places is no more than the limit.
func TestReadAheadIsBounded(t *testing.T) {
	r := quick(t, patient)
	f, err := r.Open(t.Context(), Object{Name: "http://unused/", Size: 1 << 40})
	if err != nil {
		t.Fatal(err)
	}
	for i := range 40 {
		r.readAhead.release(&readAheadBuffer{file: f, from: int64(i) << 30, data: make([]byte, maxReadAhead)})
	}
	if n := len(r.readAhead.mu.idle); n != aheadLimit/maxReadAhead || r.readAhead.mu.idle[n-1].from != 39<<30 {
		t.Errorf("%d are kept", n)
	}
	f.Close()
	if r.readAhead.mu.bytes != 0 || len(r.readAhead.mu.idle) != 0 {
		t.Error("a closed file is kept")
	}
}
