package sim

import (
	"maps"
	"time"

	"parley/internal/param"
	"parley/internal/process/panics"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
)

// replicaStream is the replication of a range to another server, as seen by the range's server. Changes are
// sent in order, and each is retried until it is acknowledged.
type replicaStream struct {
	of    *serverNode
	id    param.RangeID
	view  param.ReplicaView
	to    *serverNode
	gate  ps.ReplicationGate[func()]
	there bool               // the replica is on its server
	queue []replicatedChange // what is not acknowledged, the oldest first
	told  bool
}

// replicatedChange is an update of a range, with the range's digest after it.
type replicatedChange struct {
	push    ps.Push
	applied int64
	digest  uint32
}

// waited returns for how long the range has waited for its replica.
func (f *replicaStream) waited() time.Duration {
	if f != nil {
		return f.gate.Waited(f.of.world.steady())
	}
	return 0
}

// replicate follows an order about the replica of a range.
func (s *serverNode) replicate(o *parleyv1.CopyOrder) {
	view := param.ReplicaView(o.View)
	if o.Forget {
		maps.DeleteFunc(s.copies, func(id param.RangeID, _ *ps.Range) bool {
			return id.Original() == o.Range && (view == 0 || id.View() == view)
		})
		return
	}
	s.stopReplication(o.Range)
	r := s.ranges[o.Range]
	if o.To == "" || r == nil {
		return
	}
	w, era, state := s.world, s.era, r.ReplicaState(r.Snapshot(), o.Whole)
	f := &replicaStream{of: s, id: o.Range, view: view, to: w.servers[param.NodeID(o.To)]}
	if o.Whole {
		if err := r.CheckNoRequests(); err != nil {
			f.tell(err)
			return
		}
		f.gate.MarkFresh()
	}
	s.followers[o.Range] = f
	r.SetReplicating(true)
	w.After(w.UpTo(3*w.config.Delay), func() {
		if s.followers[o.Range] != f || !s.alive {
			return
		}
		if !f.to.alive || f.to.era > era {
			f.tell(param.Errorf(param.Retryable, "nobody takes the copy"))
			return
		}
		copied := panics.Must(ps.Adopt(w.spec(o.Range), state))
		f.to.copies[o.Range.Copy(view)], f.to.era = copied, era
		f.there = true
		for range f.queue {
			f.gate.Send(s.world.steady())
		}
		f.gate.Acknowledge(0)
		if f.gate.Ready() {
			f.tell(nil)
		}
		f.attempt()
	})
}

// stopReplication stops replicating a range, and sends the responses that were waiting for the replica.
func (s *serverNode) stopReplication(id param.RangeID) {
	f := s.followers[id]
	delete(s.followers, id)
	if r := s.ranges[id]; r != nil {
		r.SetReplicating(false)
	}
	if f != nil {
		for _, answer := range f.gate.Drop() {
			answer()
		}
	}
}

// ship sends a range's updates to its replica.
func (s *serverNode) ship(id param.RangeID) {
	f := s.followers[id]
	if f == nil {
		return
	}
	for _, p := range s.ranges[id].DrainUpdates() {
		f.queue = append(f.queue, replicatedChange{p, s.ranges[id].Applied(), s.ranges[id].Digest(nil)})
		if f.there {
			f.gate.Send(s.world.steady())
		}
		if f.there && len(f.queue) == 1 {
			f.attempt()
		}
	}
}

// afterReplication calls do when the replicas of the ranges have caught up.
func (s *serverNode) afterReplication(ranges []param.RangeID, do func()) {
	left := 1
	done := func() {
		left--
		if left == 0 {
			do()
		}
	}
	for _, id := range ranges {
		if f := s.followers[id]; f != nil && !f.gate.Pass(done) {
			left++
		}
	}
	done()
}

// attempt sends the oldest change, and tries again until it is acknowledged.
func (f *replicaStream) attempt() {
	w := f.of.world
	if len(f.queue) == 0 || f.of.followers[f.id] != f || !f.of.alive {
		return
	}
	p, number := f.queue[0], f.gate.Sent()-int64(len(f.queue))+1
	w.transmit(f.of.name, f.to.name, func() {
		r := f.to.copies[f.id.Copy(f.view)]
		if !f.to.alive || r == nil {
			return // it is gone, or has taken over: nothing is acknowledged any more
		}
		again := p.push
		if err := r.ApplyReplicated(&again); err != nil {
			panic(err)
		}
		if r.Applied() == p.applied && r.Digest(nil) != p.digest {
			panic("the copy differs from the range")
		}
		w.transmit(f.to.name, f.of.name, func() { f.acknowledge(number) })
	})
	w.After(retryAfter, func() {
		if len(f.queue) > 0 && f.gate.Sent()-int64(len(f.queue))+1 == number {
			f.attempt()
		}
	})
}

func (f *replicaStream) acknowledge(number int64) {
	if f.of.followers[f.id] != f || !f.of.alive {
		return
	}
	first := f.gate.Sent()-int64(len(f.queue))+1 == number // else it comes again
	if first {
		f.queue = f.queue[1:]
	}
	for _, answer := range f.gate.Acknowledge(number) {
		answer()
	}
	if f.gate.Ready() {
		f.tell(nil)
	}
	if first {
		f.attempt()
	}
}

func (f *replicaStream) tell(err error) {
	if !f.told {
		f.told = true
		f.of.tell(&parleyv1.Copied{Range: f.id, View: uint32(f.view), Fault: parleyv1.FaultOf(err)})
	}
}

// promote has replicas take the place of their ranges.
func (s *serverNode) promote(o *parleyv1.Promote) {
	w, err := s.world, error(nil)
	for _, number := range o.Copies {
		r, id := s.copies[number], number.Original()
		if r == nil {
			err = param.Errorf(param.NotOwner, "there is no copy of range %d", id)
			break
		}
		delete(s.copies, number)
		s.replace(id, r)
		for worker, term := range o.Terms {
			if _, _, err := r.Fence(param.Worker(worker), term); err != nil {
				panic(err)
			}
			w.terms[id][param.Worker(worker)] = term // the new term replaces any that the lost range had
		}
		w.Faults.Promoted++
	}
	s.tell(&parleyv1.Promoted{Fault: parleyv1.FaultOf(err)})
}

// cutServer separates a server from the coordinator, but not from trainers and replicas. It goes on until it
// hears that its lease has ended, and comes back as a new server.
func (w *World) cutServer() {
	s := w.pickServer()
	if s == nil {
		return
	}
	w.Faults.ServerStops++
	w.Tell("server %s is cut off from the coordinator", s.name)
	s.cut = true
	w.lose(s.node, "lease ended")
	w.After(detection+w.UpTo(2*time.Second), func() {
		s.alive = false
		w.addServer()
	})
}
