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
	"parley/ps"
)

// serverNode is a simulated parameter server.
type serverNode struct {
	*node
	era     int
	ranges  map[param.RangeID]*ps.Range
	waiting map[ps.PullTicket]func(ps.PullResponse)
	tickets ps.PullTicket
	due     *coordinator.Checkpoint
	wanted  []param.RangeID                // the ranges to write for the checkpoint due
	parts   map[param.RangeID][]byte       // the parts of it that are written
	kept    map[param.RangeID]*ps.Snapshot // the copy of the best epoch

	staged     stagedModel
	publishing *coordinator.StreamOrder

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

func (s *serverNode) holds() coordinator.NodeInventory {
	return coordinator.NodeInventory{Any: s.era > 0 || len(s.ranges)+len(s.copies) > 0, Era: s.era, Ranges: slices.AppendSeq(s.ids(), maps.Keys(s.copies))}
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
		s.tell(coordinator.NodeProgress{Ranges: s.status()})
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
	switch {
	case o.Probe != nil:
		s.tell(w.probe(o.Probe))
	case o.Stream != nil:
		s.publish(o.Stream)
	case o.Create != nil:
		err := s.create(o.Create)
		s.tell(coordinator.CreateRangesResponse{Era: o.Create.Era, Err: err})
	case o.Fence != nil:
		answer := slices.Clone(o.Fence)
		for i, f := range answer {
			answer[i].Next = s.fence(f, o.Ranges)
		}
		s.afterReplication(o.Ranges, func() {
			s.tell(coordinator.FenceResponse{Fences: answer})
		})
	case o.Snapshot != nil && o.Snapshot.InMemory():
		s.keep(o.Snapshot.Checkpoint, o.Ranges)
	case o.Snapshot != nil:
		s.snapshot(o.Snapshot.Checkpoint, o.Ranges)
	case o.Commit != nil:
		s.tell(coordinator.CommitCheckpointResponse{Checkpoint: o.Commit.Checkpoint, Err: w.commit(o.Commit)})
	case o.Yield != nil:
		s.yield(o.Yield)
	case o.Copy != nil:
		s.replicate(o.Copy)
	case o.Promote != nil:
		s.promote(o.Promote)
	case o.Poll:
		s.tell(coordinator.NodeProgress{Ranges: s.status()})
	case o.Save != nil && !o.Save.Ahead:
		w.result = w.weights(o.Save.Servers)
		s.tell(coordinator.SaveModelResponse{SHA256: "simulated"})
	}
}

// create makes ranges, new or of a checkpoint.
func (s *serverNode) create(o *coordinator.CreateRangesOrder) error {
	w := s.world
	s.disowned()
	s.era = o.Era
	for _, id := range o.Ranges {
		r := ps.NewRange(w.spec(id))
		if o.From != nil && o.From.InMemory() {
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
func (s *serverNode) fence(f coordinator.Fence, ranges []param.RangeID) param.Round {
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
func (s *serverNode) snapshot(c coordinator.Checkpoint, ranges []param.RangeID) {
	s.due, s.wanted, s.parts = &c, ranges, map[param.RangeID][]byte{}
	for _, id := range ranges {
		if s.ranges[id] == nil {
			panic("a snapshot of a range that is not here")
		}
		if s.ranges[id].Version() > c.Version {
			s.due = nil
			s.tell(coordinator.SnapshotResponse{Checkpoint: c, Passed: true})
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
			s.tell(coordinator.SnapshotResponse{Checkpoint: *c, Err: param.Errorf(param.Retryable, "no space left on device")})
			return
		}
		s.parts[id] = w.writePart(s, id, s.ranges[id].Snapshot())
	}
	if len(s.parts) == len(s.wanted) {
		done := coordinator.SnapshotResponse{Checkpoint: *c, Parts: s.parts}
		s.due = nil
		s.tell(done)
	}
}

// lostReplies is the share of moves that succeed without their sender learning of it.
const lostReplies = 0.1

// yield hands a range over, in the middle of whatever round it is in.
func (s *serverNode) yield(o *coordinator.MoveRangeOrder) {
	w, r := s.world, s.ranges[o.Range]
	if r == nil {
		s.tell(coordinator.MoveRangeResponse{Range: o.Range, Err: param.Errorf(param.NotOwner, "range %d is not here", o.Range)})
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
		s.tell(coordinator.MoveRangeResponse{Range: o.Range, Err: err})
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

func (s *serverNode) status() (out []coordinator.RangeStatus) {
	for _, id := range s.ids() {
		r := s.ranges[id]
		x := coordinator.RangeStatus{Range: id, Era: s.era, Version: r.Version(), Missing: r.Missing(),
			Rows: r.Total().Rows, Loss: r.Total().Loss, Waited: s.followers[id].waited()}
		for _, t := range r.Tallies() {
			x.Tallies = append(x.Tallies, coordinator.EpochTotals{Rows: t.Rows, Loss: t.Loss})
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
