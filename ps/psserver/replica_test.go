package psserver

import (
	"testing"
	"time"

	"parley/internal/net/wire"
	"parley/internal/param"
	"parley/ps"
)

// remoteReplica is a client that speaks with a real server, whose copy may have other values than it was sent.
type remoteReplica struct {
	*stream
	id      param.RangeID
	differs float32
	last    uint64
}

func (o *remoteReplica) ask(r wire.Request) *wire.Reply {
	o.last++
	r.ID, r.Job, r.Range = o.last, "j", o.id
	o.send(&r)
	return o.next()
}

func (o *remoteReplica) Send(p ps.Push, done func(error)) {
	p.Change[0] += o.differs
	go done(o.ask(wire.Request{Worker: p.Worker, Term: p.Term, Others: p.Others, Round: p.Round, Push: true, Offsets: p.Offsets, Values: p.Change, Rows: p.Rows, Loss: p.Loss}).Refused)
}

func (o *remoteReplica) Digest(offsets []uint32, applied int64, tell func(uint32, error)) {
	r := o.ask(wire.Request{Round: param.Round(applied), Offsets: offsets})
	if r.Refused != nil {
		go tell(0, r.Refused)
		return
	}
	go tell(uint32(r.Values[0])<<16|uint32(r.Values[1]), nil)
}

// TestCopyDiffers: a range notices that its copy has other values, and only then.
func TestCopyDiffers(t *testing.T) {
	everywhere(t, func(t *testing.T, s *Server, c *peer) {
		for _, differs := range []float32{0, 0.5} {
			if err := s.Create("j", 0, ranges(spec(t, 0, 1))); err != nil {
				t.Fatal(err)
			}
			y, frozen, err := s.BeginReplica(t.Context(), "j", 0, ReplicaOptions{})
			if err != nil {
				t.Fatal(err)
			}
			copied, err := ps.Restore(y.Spec, frozen.Snapshot())
			if err != nil {
				t.Fatal(err)
			}
			if err := s.AdoptReplica("j", 1, y.Era, copied); err != nil {
				t.Fatal(err)
			}
			told := make(chan error, 8)
			if err := s.AttachReplica(t.Context(), "j", 0, &remoteReplica{stream: open(t, c), id: param.RangeID(0).Copy(1), differs: differs}, func(err error) { told <- err }); err != nil {
				t.Fatal(err)
			}
			pushes := open(t, c)
			pushes.send(push(1, 0, 0))
			if r := pushes.next(); r.Refused != nil {
				t.Fatal(r.Refused)
			}
			want := param.Unknown // that the copy can take over
			if differs != 0 {
				want = param.Corrupt
			}
			for seen := false; !seen; {
				select {
				case err := <-told:
					if seen = param.KindOf(err) == want; !seen && err != nil {
						t.Fatalf("with a difference of %v: %v", differs, err)
					}
				case <-time.After(10 * time.Second):
					t.Fatalf("nobody has noticed the difference of %v", differs)
				}
			}
		}
	})
}

// TestWholeCopy: a range that has just come back to a server may be asked by a worker that has not heard of its moves. It
// acknowledges nothing that a whole copy would lack. If it has already, there is no whole copy.
func TestWholeCopy(t *testing.T) {
	everywhere(t, func(t *testing.T, s *Server, c *peer) {
		if err := s.Create("j", 0, ranges(spec(t, 0, 2))); err != nil {
			t.Fatal(err)
		}
		_, frozen, err := s.BeginReplica(t.Context(), "j", 0, ReplicaOptions{Whole: true})
		if err != nil {
			t.Fatal(err)
		}
		frozen.Snapshot()
		pushes := open(t, c)
		pushes.send(push(1, 0, 0))
		if _, kind := pushes.kind(); kind != param.NotOwner {
			t.Errorf("a push while the copy is on its way: %v", kind)
		}
		s.DetachReplica("j", 0)
		pushes.send(push(2, 0, 0))
		if r := pushes.next(); r.Refused != nil {
			t.Fatal(r.Refused)
		}
		if _, _, err := s.BeginReplica(t.Context(), "j", 0, ReplicaOptions{Whole: true}); param.KindOf(err) != param.Retryable {
			t.Errorf("a whole copy of a range that has acknowledged a push: %v", err)
		}
	})
}

// TestReplaced: what waits for a range is refused when a later one takes its place, so that it is asked again.
func TestReplaced(t *testing.T) {
	everywhere(t, func(t *testing.T, s *Server, c *peer) {
		waits := open(t, c)
		for i, replace := range []func(r *ps.Range) error{
			func(r *ps.Range) error { return s.Adopt("j", 0, r) },
			func(r *ps.Range) error {
				if err := s.AdoptReplica("j", 1, 0, r); err != nil {
					return err
				}
				return s.Promote("j", []param.RangeID{param.RangeID(0).Copy(1)}, nil)
			},
		} {
			waits.send(pull(uint64(i), 0, 1))
			waits.send(&wire.Request{ID: 9, Job: "j", Range: 1, Term: 1, Offsets: []uint32{0}}) // is answered behind it
			if r := waits.next(); r.ID != 9 || r.Refused != nil {
				t.Fatalf("reply %+v", r)
			}
			if err := replace(ps.NewRange(spec(t, 0, 2))); err != nil {
				t.Fatal(err)
			}
			if id, kind := waits.kind(); id != uint64(i) || kind != param.NotOwner {
				t.Errorf("request %d: %v", id, kind)
			}
		}
	})
}

// TestPushDuringPromotion: a worker can find a promoted replica before Promote has returned, and its push is then
// that of a worker, not an update from the primary.
func TestPushDuringPromotion(t *testing.T) {
	everywhere(t, func(t *testing.T, s *Server, c *peer) {
		if err := s.AdoptReplica("j", 1, 0, ps.NewRange(spec(t, 0, 1))); err != nil {
			t.Fatal(err)
		}
		if _, _, err := s.promote("j", []param.RangeID{param.RangeID(0).Copy(1)}); err != nil {
			t.Fatal(err)
		}
		worker := open(t, c)
		worker.send(push(1, 0, 0))
		worker.send(pull(2, 0, 1))
		for range 2 {
			if r := worker.next(); r.Refused != nil {
				t.Errorf("reply %+v", r)
			}
		}
	})
}
