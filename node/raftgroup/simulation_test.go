package raftgroup

import (
	"fmt"
	"slices"
	"testing"
	"testing/cryptotest"
	"time"

	"parley/internal/testing/eventqueue"
)

// TestSimulated: whatever happens to coordinators, their disks and the network, there is one leader a term, it
// knows all that was decided before, and all apply the same in the same order. When the faults are over, the group
// goes on.
func TestSimulated(t *testing.T) {
	var total faultCounts
	eventqueue.Each(t, 60, func(a *eventqueue.Queue) error {
		cryptotest.SetGlobalRandom(t, a.Seed) // the library draws from it when a member wants an election
		f, err := simulate(a)
		total.add(f)
		return err
	})
	t.Logf("%d faults: %+v", total.all(), total)
	for name, n := range total.each() {
		if n == 0 {
			t.Errorf("%s never happened", name)
		}
	}
}

// TestSimulatedAgain plays a seed twice: the same happens, so that it can be looked into.
func TestSimulatedAgain(t *testing.T) {
	var played [2]faultCounts
	for i := range played {
		cryptotest.SetGlobalRandom(t, 17)
		played[i], _ = simulate(eventqueue.New(17))
	}
	if played[0] != played[1] {
		t.Errorf("%+v, then %+v", played[0], played[1])
	}
}

// span is how long faults go on, and patience how long a group may take to go on when they are over.
const (
	span     = 20 * time.Second
	patience = 30 * time.Second
	// tooMany events are ten times those of a run that takes long.
	tooMany = 200_000
)

// newWorld returns a group of three members that have not begun.
func newWorld(a *eventqueue.Queue) *simGroup {
	w := &simGroup{Queue: a, cut: map[[2]*simMember]bool{}, at: map[string]int{}, by: map[string]uint64{}, leaders: map[uint64]ID{}}
	for range 3 {
		w.add()
	}
	return w
}

func simulate(a *eventqueue.Queue) (faultCounts, error) {
	w := newWorld(a)
	w.talk()
	w.plot()
	before := -1
	for steps := 0; w.Next() && w.wrong == nil; steps++ {
		if steps == tooMany {
			return w.faults, fmt.Errorf("the members talk without end: %s", w.describe())
		}
		if w.calm && before < 0 {
			before = len(w.decided)
		}
		if w.calm && len(w.decided) > before+3 && w.agree() {
			return w.faults, nil
		}
		if w.Now() > span+patience {
			return w.faults, fmt.Errorf("the group does not go on: %s", w.describe())
		}
	}
	return w.faults, w.wrong
}

// plot has things happen to the members for a while.
func (w *simGroup) plot() {
	for range 12 {
		w.Fault(span, w.disturb)
	}
	w.After(span, func() {
		w.calm = true
		clear(w.cut)
		for _, s := range w.seats {
			s.storage.full, s.fuse = false, 0
			s.start()
		}
	})
}

// talk has whoever leads propose something now and then.
func (w *simGroup) talk() {
	for _, s := range w.seats {
		if s.say() != "" {
			s.turn()
		}
	}
	w.After(w.UpTo(200*time.Millisecond), w.talk)
}

// agree reports whether there are three members that know the same.
func (w *simGroup) agree() bool {
	if w.replacing {
		return false
	}
	for _, s := range w.seats {
		if !s.gone && (s.process == nil || s.known < len(w.decided) || len(s.process.Voters()) != 3) {
			return false
		}
	}
	return true
}

func (w *simGroup) describe() (text string) {
	for _, s := range w.seats {
		text += fmt.Sprintf("\ncoordinator %d: runs %v, gone %v, knows %d of %d", s.name, s.process != nil, s.gone, s.known, len(w.decided))
		if s.process != nil && s.process.Joined() {
			b := s.process.mu.node.BasicStatus()
			text += fmt.Sprintf(", id %v, members %v, leader %v, term %d, %v, waits %v", s.process.id, s.process.Voters(), ID(b.Lead), b.HardState.GetTerm(), b.RaftState, s.process.pending.ready != nil)
		}
	}
	return text
}

// disturb has something happen to one of the members.
func (w *simGroup) disturb() {
	s := w.seats[w.Random.IntN(len(w.seats))]
	if w.calm || s.process == nil {
		return
	}
	switch w.Random.IntN(8) {
	case 0, 1:
		w.faults.PowerCuts++
		w.Tell("coordinator %d is about to lose power", s.name)
		s.fuse = 1 + w.Random.IntN(20)
	case 2:
		w.faults.Stops++
		w.Tell("coordinator %d is stopped", s.name)
		s.down(false)
		w.After(w.UpTo(2*time.Second), s.start)
	case 3:
		w.faults.Pauses++
		w.Tell("coordinator %d stands still", s.name)
		s.still = w.Now() + w.UpTo(3*time.Second)
		s.busy = max(s.busy, s.still)
	case 4:
		w.faults.Full++
		w.Tell("the disk of coordinator %d is full", s.name)
		s.storage.full = true
		w.After(w.UpTo(2*time.Second), func() { s.storage.full = false })
	case 5:
		w.faults.Slow++
		w.Tell("the disk of coordinator %d is slow", s.name)
		s.longDisk = w.UpTo(time.Second)
	case 6:
		w.separate(s)
		w.Tell("coordinator %d is cut off from others", s.name)
	case 7:
		w.replace(s)
		w.Tell("coordinator %d is to be replaced", s.name)
	}
}

// separate closes ways from a member, or to it, for a while: one, some or all.
func (w *simGroup) separate(s *simMember) {
	for _, o := range w.seats {
		for _, way := range [][2]*simMember{{s, o}, {o, s}} {
			if o != s && w.Chance(0.6) {
				w.faults.Cuts++
				w.cut[way] = true
				w.After(w.UpTo(3*time.Second), func() { delete(w.cut, way) })
			}
		}
	}
}

// replace has somebody take a member out, and a new one comes. The member has lost its disk, or it works on until it is out.
// Then it may be the leader.
func (w *simGroup) replace(s *simMember) {
	leader, lost := w.leader(), w.Chance(0.5)
	if leader == nil || leader == s && lost || w.replacing || !slices.Contains(leader.process.Voters(), s.process.id) || len(leader.process.Voters()) < 3 ||
		slices.ContainsFunc(leader.process.Voters(), func(id ID) bool {
			return !slices.ContainsFunc(w.seats, func(o *simMember) bool { return !o.gone && o.process != nil && o.process.id == id })
		}) {
		return // as many as that may not be lost
	}
	w.faults.Replaced++
	id := s.process.id
	end := func() { s.down(false); s.gone = true }
	if w.replacing = true; lost {
		end()
	}
	w.add()
	var dismiss func()
	dismiss = func() {
		l := w.leader()
		if l != nil && !slices.Contains(l.process.Voters(), id) {
			w.After(w.UpTo(2*time.Second), func() { end(); w.replacing = false })
			return
		}
		if l != nil {
			_, _ = l.process.remove(id, l.process.mu.ticks-electionTicks) // it may lead no more
			l.turn()
		}
		w.After(time.Second, dismiss)
	}
	dismiss()
}

// leader returns the member that leads in the highest term.
func (w *simGroup) leader() (leader *simMember) {
	for _, s := range w.seats {
		if s.process != nil && s.leading != 0 && (leader == nil || s.leading > leader.leading) {
			leader = s
		}
	}
	return leader
}

// undisturbed returns a group that has decided something for 5 s, and its leader.
func undisturbed(t *testing.T) (*simGroup, *simMember) {
	cryptotest.SetGlobalRandom(t, 1)
	w := newWorld(eventqueue.New(1))
	w.calm = true
	w.talk()
	for w.wrong == nil && w.Now() < 5*time.Second && w.Next() {
	}
	return w, w.leader()
}

// TestHas: a member that was started again has nothing of before until it has applied it once more, since its directory
// goes back for a moment. So nobody copies from it meanwhile.
func TestHas(t *testing.T) {
	w, s := undisturbed(t)
	if s == nil || w.wrong != nil || !s.process.HasApplied(5) {
		t.Fatalf("nothing was decided: %v %s", w.wrong, w.describe())
	}
	index := s.process.mu.applied
	s.down(false)
	if s.start(); s.process.HasApplied(index) {
		t.Errorf("entry %d is there before it was applied", index)
	}
	for !s.process.HasApplied(index) && w.Now() < 10*time.Second && w.Next() {
	}
	if !s.process.HasApplied(index) {
		t.Errorf("entry %d does not come again: %s", index, w.describe())
	}
}

// TestSpeaksWhileItApplies: a member that was started again has all of its log to apply. It does so one by one, so that the
// others hear from it meanwhile, and the group does not wait for as long as its log is.
func TestSpeaksWhileItApplies(t *testing.T) {
	w, s := undisturbed(t)
	if s == nil || w.wrong != nil || len(w.decided) < 20 {
		t.Fatalf("little was decided: %v %s", w.wrong, w.describe())
	}
	s.process.wal.limit = 1 << 30
	index := s.process.mu.applied
	s.down(false)
	s.start()
	s.most = 0
	for !s.process.HasApplied(index) && w.Now() < 10*time.Second && w.Next() {
	}
	if !s.process.HasApplied(index) || s.most != 1 {
		t.Errorf("it has applied %d entries in one turn: %s", s.most, w.describe())
	}
}
