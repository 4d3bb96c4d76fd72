package psserver

import (
	"slices"
	"testing"

	"parley/internal/net/wire"
	"parley/internal/param"
	"parley/ps"
)

// TestLargeAnswer: answers just below and above the largest pooled buffer come through, between small ones.
func TestLargeAnswer(t *testing.T) {
	if testing.Short() {
		t.Skip("sends messages of 64 MB")
	}
	columns := first(1 << 24)
	everywhere(t, func(t *testing.T, s *Server, c *peer) {
		big := spec(t, 0, 1)
		big.Span.Hi = 1 << 24 // 64 MB
		if err := s.Create("big", 0, ranges(big)); err != nil {
			t.Fatal(err)
		}
		a := open(t, c)
		ask := func(id uint64, n int) *wire.Request {
			r := pull(id, 0, 0)
			r.Job, r.Offsets = "big", columns[:n]
			return r
		}
		const most = 1<<24 - 400
		a.send(pull(1, 0, 0), ask(2, most), ask(3, 1<<24), pull(4, 0, 0))
		replies := map[uint64]*wire.Reply{} // those of different ranges come in any order
		for range 4 {
			r := a.next()
			replies[r.ID] = r
		}
		for id, want := range map[uint64]int{1: 1, 2: most, 3: 1 << 24, 4: 1} {
			if r := replies[id]; r.Refused != nil || len(r.Values) != want {
				t.Errorf("reply %d: %d values, %v", id, len(r.Values), r.Refused)
			}
		}
	})
}

// first returns the first n columns.
func first(n int) []uint32 {
	columns := make([]uint32, n)
	for i := range columns {
		columns[i] = uint32(i)
	}
	return columns
}

// TestLanes: while a range is at work for long, the others are stepped for the same
// stream, and what is sent to it keeps its order, large and small.
func TestLanes(t *testing.T) {
	everywhere(t, func(t *testing.T, s *Server, c *peer) {
		const keys = 1 << 15
		specs := []ps.Spec{spec(t, 0, 1), spec(t, 1, 1)}
		for i := range specs {
			specs[i].Span = param.Span{Lo: keys * param.Key(i), Hi: keys * param.Key(i+1)}
		}
		if err := s.Create("wide", 0, ranges(specs...)); err != nil {
			t.Fatal(err)
		}
		write := func(id uint64, r param.RangeID) *wire.Request {
			x := push(id, 0, 0)
			x.Job, x.Range, x.Offsets, x.Values = "wide", r, first(keys), make([]float32, keys)
			x.Values[0] = 1
			return x
		}
		busy, err := s.findRange("wide", 0)
		if err != nil {
			t.Fatal(err)
		}
		a, read := open(t, c), pull(2, 0, 1)
		read.Job = "wide"
		busy.mu.Lock()
		a.send(write(1, 0))
		a.send(read)
		a.send(write(3, 1))
		r := a.next()
		busy.mu.Unlock()
		if r.ID != 3 || r.Refused != nil {
			t.Errorf("reply %d while range 0 is busy, %v", r.ID, r.Refused)
		}
		if r := a.next(); r.ID != 1 || r.Refused != nil {
			t.Errorf("reply %d, %v", r.ID, r.Refused)
		}
		if r := a.next(); r.ID != 2 || len(r.Values) != 1 || r.Values[0] != 1 {
			t.Errorf("reply %d has %v, %v", r.ID, r.Values, r.Refused)
		}
	})
}

// TestLent: a worker that goes on before it reads gets each version as it was.
func TestLent(t *testing.T) {
	everywhere(t, func(t *testing.T, s *Server, c *peer) {
		dense := spec(t, 0, 1)
		dense.Span.Hi, dense.Dense = 1<<16, true
		if err := s.Create("dense", 0, ranges(dense)); err != nil {
			t.Fatal(err)
		}
		a, ones := open(t, c), slices.Repeat([]float32{1}, 1<<16)
		const rounds = 40
		for round := range param.Round(rounds) {
			read, write := pull(uint64(round), 0, round), push(rounds, 0, round)
			for _, r := range []*wire.Request{read, write} {
				r.Job, r.Offsets = "dense", first(1<<16)
			}
			write.Values = ones
			a.send(read, write)
		}
		for range 2 * rounds {
			r := a.next()
			if i := slices.IndexFunc(r.Values, func(x float32) bool { return x != float32(r.ID) }); i >= 0 || r.Refused != nil {
				t.Fatalf("version %d has %v at %d, %v", r.ID, r.Values[i], i, r.Refused)
			}
		}
	})
}
