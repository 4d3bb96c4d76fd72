package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"parley/coordinator"
	"parley/internal/net/exchange"
	"parley/internal/param"
	"parley/internal/process/panics"
	"parley/internal/stream/streamjob"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
)

// serverNode is a simulated parameter server.
type serverNode struct {
	*node
	era     int64
	ranges  map[param.RangeID]*ps.Range
	waiting map[ps.PullTicket]func(ps.PullResponse)
	tickets ps.PullTicket
	due     *parleyv1.CheckpointName
	wanted  []param.RangeID                // the ranges to write for the checkpoint due
	parts   map[param.RangeID][]byte       // the parts of it that are written
	kept    map[param.RangeID]*ps.Snapshot // the copy of the best epoch

	staged     stagedModel
	publishing *streamjob.Order

	still     time.Duration // the server is stalled until this time
	followers map[param.RangeID]*replicaStream
	copies    map[param.RangeID]*ps.Range // of ranges on other servers
}

func (w *World) addServer() {
	name := param.NodeID(fmt.Sprintf("ps-%d", len(w.hosts)))
	s := &serverNode{node: &node{world: w, name: name, alive: true}, ranges: map[param.RangeID]*ps.Range{}, waiting: map[ps.PullTicket]func(ps.PullResponse){},
		followers: map[param.RangeID]*replicaStream{}, copies: map[param.RangeID]*ps.Range{}}
	s.kept = map[param.RangeID]*ps.Snapshot{}
	w.hosts = append(w.hosts, name)
	w.servers[name] = s
	w.nodes = append(w.nodes, s.node)
	s.role = s
	s.register()
	s.heartbeat()
}

func (s *serverNode) member() coordinator.Member {
	return coordinator.Member{Node: s.name, Bind: string(s.name), Server: true}
}

func (s *serverNode) holds() *parleyv1.Holding {
	if s.era == 0 && len(s.ranges)+len(s.copies) == 0 {
		return nil
	}
	return &parleyv1.Holding{Era: s.era, Ranges: slices.AppendSeq(s.ids(), maps.Keys(s.copies))}
}

func (s *serverNode) disowned() {
	s.era, s.due = 0, nil
	clear(s.ranges)
	clear(s.followers)
	clear(s.copies)
}

// heartbeat tells where the ranges are, four times a second.
func (s *serverNode) heartbeat() {
	if !s.alive {
		return
	}
	if s.world.Now() >= s.still {
		s.tell(&parleyv1.JobProgress{Ranges: s.status()})
	}
	s.world.After(s.world.period(250*time.Millisecond), s.heartbeat)
}

// pickServer returns a random server that lives, nil when there is none.
func (w *World) pickServer() *serverNode {
	return pick(w, w.hosts, w.servers, func(s *serverNode) bool { return s.alive && !s.cut })
}

// killServer ends a server; another one comes in its place in a while.
func (w *World) killServer() {
	if s := w.pickServer(); s != nil {
		w.Faults.Servers++
		w.kill(s.node, w.addServer)
	}
}

// killReplicated kills one server, once per run, and only while every range has a ready replica. If Config.OfficeKills
// is set, the coordinator dies too: either at the same moment, or just after it has ordered the failover.
func (w *World) killReplicated() {
	if w.Now() >= w.copied && !w.struck {
		w.struck = true
		w.killServer()
		w.doomed = w.config.OfficeKills > 0 && w.Chance(0.5)
		if w.config.OfficeKills > 0 && !w.doomed {
			w.replaceCoordinator(true)
		}
	}
}

// drainServer has a server leave when it has given its ranges back.
func (w *World) drainServer() {
	s := w.pickServer()
	if s == nil {
		return
	}
	w.Faults.Drains++
	w.Tell("server %s is drained", s.name)
	w.After(w.UpTo(time.Second), w.addServer)
	var leave func()
	leave = func() {
		if !s.alive {
			return
		}
		// The drain is repeated to each new coordinator.
		if x := s.session; x != nil && x.coordinator.sessions[s.name] == x {
			x.coordinator.machine.Drain(w.clock(), s.name)
			x.coordinator.route()
			if !x.coordinator.machine.Placement().Busy(s.name) {
				s.alive = false
				x.coordinator.leave(s.node, "drained")
				return
			}
		}
		w.After(50*time.Millisecond, leave)
	}
	leave()
}

func (s *serverNode) execute(o coordinator.Order) {
	w := s.world
	switch m := o.Message.Content().(type) {
	case *parleyv1.Probe:
		s.tell(w.probe(m))
	case *parleyv1.StreamOrder:
		s.publish(o)
	case *parleyv1.Create:
		err := s.create(m)
		s.tell(&parleyv1.Created{Era: m.Era, Fault: parleyv1.FaultOf(err)})
	case *parleyv1.FenceOrder:
		answer := new(parleyv1.Fenced)
		for _, f := range m.Fences {
			answer.Fences = append(answer.Fences, &parleyv1.Fence{Worker: f.Worker, Term: f.Term, Next: s.fence(f, m.Ranges)})
		}
		s.afterReplication(m.Ranges, func() { s.tell(answer) })
	case *parleyv1.Snapshot:
		if coordinator.CheckpointNamed(m.Name).InMemory() {
			s.keep(m.Name, m.Ranges)
		} else {
			s.snapshot(m.Name, m.Ranges)
		}
	case *parleyv1.Commit:
		err := w.commit(coordinator.CheckpointNamed(m.Name), o.Checkpoint)
		s.tell(&parleyv1.Committed{Name: m.Name, Fault: parleyv1.FaultOf(err)})
	case *parleyv1.Yield:
		s.yield(m)
	case *parleyv1.CopyOrder:
		s.replicate(m)
	case *parleyv1.Promote:
		s.promote(m)
	case *parleyv1.Poll:
		s.tell(&parleyv1.JobProgress{Ranges: s.status()})
	case *parleyv1.Save:
		if !m.Ahead {
			w.result = w.weights(m.Ranges)
			s.tell(&parleyv1.Saved{Sha256: "simulated"})
		}
	}
}

// create makes ranges, new or of a checkpoint.
func (s *serverNode) create(o *parleyv1.Create) error {
	w := s.world
	s.disowned()
	s.era = o.Era
	for _, x := range o.Ranges {
		id := x.Range
		r := ps.NewRange(w.spec(id))
		if o.From != nil && coordinator.CheckpointNamed(o.From).InMemory() {
			if s.kept[id] == nil || s.kept[id].Version != o.From.Version {
				return param.Errorf(param.NotOwner, "no copy of range %d", id)
			}
			w.Faults.KeptRestored++
			r = panics.Must(ps.Restore(w.spec(id), s.kept[id]))
		} else if o.From != nil {
			part, err := w.readPart(o.From.Dir, id)
			if err != nil {
				return err
			}
			r = panics.Must(ps.Restore(w.spec(id), part))
			if id == 0 {
				w.After(w.UpTo(w.config.Delay), w.repair)
			}
		}
		r.SetTerms(o.Floor)
		s.ranges[id] = r
		w.terms[id] = map[param.Worker]param.Term{}
		for worker := range w.config.Job.Run.Workers {
			w.terms[id][param.Worker(worker)] = o.Floor
		}
	}
	return nil
}

// fence raises a term on some ranges and returns the least round that one needs.
func (s *serverNode) fence(f *parleyv1.Fence, ranges []param.RangeID) param.Round {
	least := ^param.Round(0)
	for _, id := range ranges {
		if s.ranges[id] == nil {
			panic("a fence on a range that is not here")
		}
		next, refused, err := s.ranges[id].Fence(f.Worker, f.Term)
		if err != nil {
			panic(err) // the machine fences workers that exist
		}
		s.world.terms[id][f.Worker] = max(s.world.terms[id][f.Worker], f.Term)
		s.answer(id, refused)
		least = min(least, next)
	}
	return least
}

// snapshot writes each range when it reaches the checkpoint's version.
func (s *serverNode) snapshot(c *parleyv1.CheckpointName, ranges []param.RangeID) {
	s.due, s.wanted, s.parts = c, ranges, map[param.RangeID][]byte{}
	for _, id := range ranges {
		if s.ranges[id] == nil {
			panic("a snapshot of a range that is not here")
		}
		if s.ranges[id].Version() > c.Version {
			s.due = nil
			s.tell(&parleyv1.Snapped{Name: c, Passed: true})
			return
		}
	}
	s.takeSnapshots()
}

func (s *serverNode) takeSnapshots() {
	w, c := s.world, s.due
	if c == nil {
		return
	}
	for _, id := range s.wanted {
		if s.parts[id] != nil || s.ranges[id].Version() != c.Version {
			continue
		}
		if w.Mishap(w.config.Full, "parts of checkpoints that found no room") {
			w.Faults.Unwritten++
			s.due = nil
			err := param.Errorf(param.Retryable, "no space left on device")
			s.tell(&parleyv1.Snapped{Name: c, Fault: parleyv1.FaultOf(err)})
			return
		}
		s.parts[id] = w.writePart(s, id, s.ranges[id].Snapshot())
	}
	if len(s.parts) == len(s.wanted) {
		done := &parleyv1.Snapped{Name: c, Parts: s.parts}
		s.due = nil
		s.tell(done)
	}
}

// lostReplies is the share of moves that succeed without their sender learning of it.
const lostReplies = 0.1

// yield hands a range over, in the middle of whatever round it is in.
func (s *serverNode) yield(o *parleyv1.Yield) {
	w, r := s.world, s.ranges[o.Range]
	if r == nil {
		err := param.Errorf(param.NotOwner, "range %d is not here", o.Range)
		s.tell(&parleyv1.Yielded{Range: o.Range, Fault: parleyv1.FaultOf(err)})
		return
	}
	s.due = nil
	h, era := r.Handover(), s.era
	delete(s.ranges, o.Range)
	f := s.followers[o.Range] // the replica stays valid until the range is served elsewhere
	delete(s.followers, o.Range)
	if f != nil {
		f.gate.Drop() // the senders of the waiting requests retry them
	}
	w.After(w.UpTo(w.config.Delay), func() {
		if !s.alive {
			return
		}
		to, err := w.servers[param.NodeID(o.To)], error(nil)
		switch {
		case to == nil || !to.alive:
			err = param.Errorf(param.Retryable, "nobody answers")
		case to.era > era:
			err = param.Errorf(param.Stale, "that era is over")
		default:
			adopted := panics.Must(ps.Adopt(w.spec(o.Range), h))
			if old := to.ranges[o.Range]; old != nil && to.era == era && old.Applied() > adopted.Applied() {
				err = param.Errorf(param.Stale, "a later one is there")
				break
			}
			to.replace(o.Range, adopted)
			to.era = era
			if w.Mishap(lostReplies, "replies to moves that were lost") { // both servers now have the range
				err = param.Errorf(param.Retryable, "the connection broke")
			}
		}
		if err != nil && s.era == era {
			s.ranges[o.Range] = r
			if f != nil {
				s.followers[o.Range] = f
				f.attempt()
			}
		}
		s.tell(&parleyv1.Yielded{Range: o.Range, Fault: parleyv1.FaultOf(err)})
	})
}

// replace puts a range into service. Requests that wait for an older one are retried by their senders.
func (s *serverNode) replace(id param.RangeID, r *ps.Range) {
	if f := s.followers[id]; f != nil {
		f.gate.Drop()
		delete(s.followers, id)
	}
	s.ranges[id] = r
}

func (s *serverNode) ids() []param.RangeID { return slices.Sorted(maps.Keys(s.ranges)) }

// answer sends the responses of a range once its replica has the state that they reveal.
func (s *serverNode) answer(id param.RangeID, answers []ps.PullResponse) {
	for _, a := range answers {
		reply := s.waiting[a.Ticket]
		delete(s.waiting, a.Ticket)
		if reply == nil || a.Superseded {
			continue
		}
		if f := s.followers[id]; f == nil || a.Err != nil || f.gate.Pass(func() { reply(a) }) {
			reply(a)
		}
	}
}

func (s *serverNode) status() (out []*parleyv1.RangeStatus) {
	for _, id := range s.ids() {
		r := s.ranges[id]
		x := &parleyv1.RangeStatus{Range: id, Era: s.era, Version: r.Version(), Missing: r.Missing(),
			Rows: r.Total().Rows, Loss: r.Total().Loss, Waited: s.followers[id].waited()}
		for _, t := range r.Tallies() {
			x.Tallies = append(x.Tallies, &parleyv1.Tally{Rows: t.Rows, Loss: t.Loss})
		}
		out = append(out, x)
	}
	return out
}

// handle steps a range with a worker's request; reply may be called later. A range
// that is not here is on its way: the client asks again.
func (s *serverNode) handle(r *exchange.Request, reply func(ps.PullResponse)) {
	x := s.ranges[r.Range]
	if f := s.followers[r.Range]; x == nil || f != nil && f.gate.BlocksRequests() {
		return
	}
	if r.Push {
		answers, err := x.Push(ps.Push{Worker: r.Worker, Term: r.Term, Others: r.Others, Round: r.Round,
			Offsets: r.Offsets, Change: slices.Clone(r.Change), Rows: r.Rows, Loss: r.Loss})
		s.ship(r.Range)
		if f := s.followers[r.Range]; f == nil || err != nil || f.gate.PassPush(x, r.Round, func() { reply(ps.PullResponse{}) }) {
			reply(ps.PullResponse{Err: err})
		}
		s.answer(r.Range, answers)
		s.takeSnapshots()
		return
	}
	if r.Round+1 == param.Round(x.Version()) {
		s.world.Faults.Undone++
	}
	s.tickets++
	s.waiting[s.tickets] = reply
	s.answer(r.Range, x.Pull(ps.Pull{Worker: r.Worker, Term: r.Term, Round: r.Round, Offsets: r.Offsets}, s.tickets))
}

// weights returns those of all ranges, in key order, from where the machine says
// that they are.
func (w *World) weights(servers []string) (all []float32) {
	for id, name := range servers {
		all = w.servers[param.NodeID(name)].ranges[param.RangeID(id)].Weights(all)
	}
	return all
}
