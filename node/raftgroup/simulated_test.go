package raftgroup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"time"

	"go.etcd.io/raft/v3"

	"parley/internal/param"
	"parley/internal/testing/eventqueue"
)

// simGroup is a group of coordinators in simulated time. Each takes turns as Run lets it, and everything else is
// simulated: the network, gossip, disks, and the directories of jobs. The faults follow from a seed.
type simGroup struct {
	*eventqueue.Queue
	seats  []*simMember
	calm   bool                   // no faults any more
	cut    map[[2]*simMember]bool // what the first sends to the second is lost
	faults faultCounts
	wrong  error // the first thing that must not happen
	// replacing says that a member is to be removed, and is not gone yet.
	replacing bool
	jobs      *simJobs // that the coordinators have, or nil

	// decided has what all have applied, in order, and at says where something is in it.
	decided []string
	at      map[string]int
	by      map[string]uint64 // the term in which something was proposed
	leaders map[uint64]ID     // by term
	said    int
}

// faultCounts counts what has happened, so that a test can tell that it did.
type faultCounts struct {
	Dropped, Repeated, Cuts              int // messages, and ways between two members that are closed for a while
	PowerCuts, Stops, Pauses, Full, Slow int
	Torn                                 int // logs that ended within a record, or before
	Unapplied                            int // entries that had to come again, since the disk was full
	Replaced                             int // members that were removed
	Decided, Leaders, Copied, Compacts   int
}

func (f faultCounts) all() int {
	return f.Dropped + f.Repeated + f.Cuts + f.PowerCuts + f.Stops + f.Pauses + f.Full + f.Slow + f.Replaced
}

// simMember is a coordinator, with what stays when its process ends.
type simMember struct {
	world   *simGroup
	name    int
	storage *memoryDisk
	known   int // how many of decided its directory of jobs has

	process  *Group // nil while it is down
	life     int    // counts its processes
	place    int    // in decided, of what it has applied last; -1 when it has not begun
	node     *raft.RawNode
	applied  int // entries in this turn
	most     int // entries in a turn
	leading  uint64
	busy     time.Duration // until then its disk works, or it stands still
	still    time.Duration // until then it stands still, and hears nothing
	gone     bool          // it never comes back
	asked    map[string]chan error
	fuse     int // operations until the power fails, when above 0
	gaveUp   bool
	longDisk time.Duration
}

var (
	errPower = errors.New("the power has failed")
	errFull  = errors.New("no space left on device")
)

func (w *simGroup) fail(format string, args ...any) {
	if w.wrong == nil {
		w.wrong = fmt.Errorf("after %v: "+format, append([]any{w.Now()}, args...)...)
	}
}

func (w *simGroup) add() *simMember {
	s := &simMember{world: w, name: len(w.seats), storage: &memoryDisk{files: map[string]*memoryFile{}}}
	s.storage.seat = s
	w.seats = append(w.seats, s)
	s.start()
	return s
}

// start begins a process of the member.
func (s *simMember) start() {
	w := s.world
	if s.gone || s.process != nil {
		return
	}
	s.life++
	s.place, s.leading, s.asked, s.fuse, s.gaveUp, s.busy, s.longDisk = -1, 0, map[string]chan error{}, 0, false, 0, 0
	c, err := restore(Config{Size: 3, Logger: slog.New(slog.DiscardHandler),
		Others: s.others, Send: s.send, Apply: s.apply, Fetch: s.fetch, Lead: s.lead}, s.storage)
	if err != nil {
		if !s.storage.full {
			w.fail("coordinator %d does not start: %v", s.name, err)
		}
		w.After(time.Second, s.start)
		return
	}
	c.wal.limit = 4 << 10
	s.process = c
	life := s.life
	var tick, look func()
	every := tickInterval/2 + w.UpTo(tickInterval) // clocks are not the same
	tick = func() {
		if s.life == life && s.process != nil {
			if w.Now() >= s.busy {
				c.tick()
				s.turn()
			}
			w.After(every, tick)
		}
	}
	look = func() {
		if s.life == life && s.process != nil {
			if w.Now() >= s.busy {
				if err := c.reconcile(); err != nil {
					w.fail("coordinator %d: %v", s.name, err)
				}
				s.turn()
			}
			w.After(reconcileInterval, look)
		}
	}
	w.After(w.UpTo(tickInterval), tick)
	w.After(w.UpTo(reconcileInterval), look)
}

// down ends the process. If the power fails, what was not synced is lost, or a part of it.
func (s *simMember) down(power bool) {
	if s.process == nil {
		return
	}
	s.process = nil
	s.world.jobs.lead(s, false)
	if power {
		s.storage.crash()
	}
}

// turn has the member do what there is to do, and looks at what it says.
func (s *simMember) turn() {
	c := s.process
	if c == nil || s.world.Now() < s.busy {
		return
	}
	size := c.wal.size
	s.applied = 0
	if err := c.processReady(context.Background()); err != nil { // as Run, which ends then
		s.down(errors.Is(err, errPower))
		s.world.After(s.world.UpTo(2*time.Second), s.start)
		return
	}
	if s.gaveUp {
		s.down(true)
		s.world.After(s.world.UpTo(2*time.Second), s.start)
		return
	}
	if c.wal.size < size {
		s.world.faults.Compacts++
	}
	s.busy = max(s.busy, s.world.Now()+s.longDisk)
	s.longDisk = 0
	s.hear()
	if len(c.pending.queue) > 0 && !c.pending.failed { // as Run, which comes back
		s.world.After(0, s.turn)
	}
}

// burn counts an operation, after which the power may fail. It returns false when it has.
func (s *simMember) burn() bool {
	if s.fuse > 0 {
		if s.fuse--; s.fuse == 0 {
			s.gaveUp = true
		}
	}
	return !s.gaveUp
}

func (s *simMember) others() (others []Member) {
	for _, o := range s.world.seats {
		if o != s && o.process != nil && !s.world.cut[[2]*simMember{o, s}] {
			others = append(others, Member{ID: o.process.id, Address: o.process.id.String(), Belong: o.process.Joined()})
		}
	}
	return others
}

func (s *simMember) send(to ID, message []byte) {
	w := s.world
	i := slices.IndexFunc(w.seats, func(o *simMember) bool { return o.process != nil && o.process.id == to })
	if !s.burn() || i < 0 || w.cut[[2]*simMember{s, w.seats[i]}] {
		return
	}
	o := w.seats[i]
	var deliver func()
	deliver = func() {
		if w.Now() < o.still {
			w.After(o.still-w.Now(), deliver)
		} else if o.process != nil && o.process.id == to {
			if err := o.process.Step(message); err != nil {
				w.fail("coordinator %d refuses a message: %v", o.name, err)
			}
			o.turn()
		}
	}
	if !w.calm && w.Mishap(0.05, "lost messages between coordinators") {
		w.faults.Dropped++
		return
	}
	w.After(s.longDisk+w.UpTo(20*time.Millisecond), deliver)
	if !w.calm && w.Mishap(0.1, "repeated messages between coordinators") {
		w.faults.Repeated++
		w.After(w.UpTo(time.Second), deliver)
	}
}

// apply looks whether the member applies what all others do, in the same order and without a gap.
func (s *simMember) apply(entry []byte) error {
	w, text := s.world, string(entry)
	if !s.burn() {
		return errPower
	}
	if s.storage.full && w.Chance(0.5) {
		w.faults.Unapplied++
		return errFull
	}
	if s.leading != 0 && w.by[text] != s.leading {
		w.fail("coordinator %d leads in term %d, and applies %s, which another one has decided", s.name, s.leading, text)
	}
	if node := s.process.mu.node; node != s.node { // it has gone back to its log, as after a restart
		s.node, s.place = node, -1
	}
	s.applied++
	s.most = max(s.most, s.applied)
	place, there := w.at[text]
	switch {
	case !there:
		place = len(w.decided)
		w.at[text] = place
		w.decided = append(w.decided, text)
		w.faults.Decided++
	case s.place >= 0 && place <= s.place:
		w.fail("coordinator %d applies %s twice", s.name, text)
	}
	if s.place >= 0 && place != s.place+1 || place > s.known {
		w.fail("coordinator %d knows %d changes, has applied number %d, and applies number %d: %s", s.name, s.known, s.place, place, text)
	}
	s.place, s.known = place, max(s.known, place+1)
	return nil
}

func (s *simMember) fetch(_ context.Context, from ID, index uint64) error {
	w := s.world
	for _, o := range w.seats {
		if o.process == nil || o.process.id != from || w.cut[[2]*simMember{s, o}] || w.cut[[2]*simMember{o, s}] {
			continue
		}
		if !o.process.HasApplied(index) {
			return param.Errorf(param.Retryable, "it is not that far")
		}
		if !s.burn() {
			return errPower
		}
		w.faults.Copied++
		s.known, s.place = o.known, -1
		if o.place >= 0 { // what comes again after a restart replaces what is newer
			s.known = o.place + 1
		}
		return nil
	}
	return param.Errorf(param.Retryable, "it does not answer")
}

// lead looks whether there is one leader a term, who knows all that was decided before.
func (s *simMember) lead(leads bool) {
	w := s.world
	if s.leading = 0; !leads {
		w.jobs.lead(s, false)
		return
	}
	_, term := s.process.Leader()
	if other := w.leaders[term]; other != 0 && other != s.process.id {
		w.fail("two coordinators lead in term %d", term)
	}
	w.leaders[term], s.leading = s.process.id, term
	w.faults.Leaders++
	for i := s.known; i < len(w.decided); i++ {
		if w.by[w.decided[i]] < term {
			w.fail("coordinator %d leads in term %d, and does not know %s", s.name, term, w.decided[i])
		}
	}
	w.jobs.lead(s, true)
}

// say has a member that leads propose something, and returns what.
func (s *simMember) say() string {
	w := s.world
	if s.process == nil || s.leading == 0 || w.Now() < s.busy {
		return ""
	}
	w.said++
	text := fmt.Sprintf("%d by %d", w.said, s.name)
	w.by[text] = s.leading
	_, done, err := s.process.propose(s.leading, []byte(text))
	if err != nil { // it leads no more
		return ""
	}
	s.asked[text] = done
	return text
}

// hear looks whether what the member says that all have is what they have.
func (s *simMember) hear() {
	for text, done := range s.asked {
		select {
		case err := <-done:
			if place, there := s.world.at[text]; err == nil && (!there || place >= s.known) {
				s.world.fail("coordinator %d says that all know %s", s.name, text)
			}
			s.world.jobs.told(text, err)
			delete(s.asked, text)
		default:
		}
	}
}

// memoryDisk is a disk that loses what was not synced when the power fails.
type memoryDisk struct {
	seat  *simMember
	files map[string]*memoryFile
	full  bool
}

type memoryFile struct {
	disk   *memoryDisk
	data   []byte
	synced int
	at     int
}

func (d *memoryDisk) open(name string) (syncFile, error) {
	f := d.files[name]
	if f == nil {
		f = &memoryFile{disk: d}
		d.files[name] = f
	}
	f.at = 0
	return f, nil
}

func (d *memoryDisk) rename(from, to string) error {
	if !d.seat.burn() {
		return errPower
	}
	d.files[to] = d.files[from]
	delete(d.files, from)
	return nil
}

// crash cuts files off somewhere behind what was synced.
func (d *memoryDisk) crash() {
	names := slices.Sorted(maps.Keys(d.files))
	for _, name := range names {
		f := d.files[name]
		if lost := len(f.data) - f.synced; lost > 0 {
			d.seat.world.faults.Torn++
			f.data = f.data[:f.synced+d.seat.world.Random.IntN(lost)]
		}
	}
}

func (f *memoryFile) Read(p []byte) (int, error) {
	if f.at == len(f.data) {
		return 0, io.EOF
	}
	n := copy(p, f.data[f.at:])
	f.at += n
	return n, nil
}

func (f *memoryFile) Write(p []byte) (int, error) {
	if !f.disk.seat.burn() {
		return 0, errPower
	}
	var err error
	if f.disk.full {
		p, err = p[:len(p)/2], errFull
	}
	f.data = append(f.data[:f.at], p...)
	f.at = len(f.data)
	return len(p), err
}

func (f *memoryFile) Seek(offset int64, _ int) (int64, error) {
	f.at = int(offset)
	return offset, nil
}

func (f *memoryFile) Truncate(size int64) error {
	f.data = f.data[:size]
	f.synced, f.at = min(f.synced, int(size)), min(f.at, int(size))
	return nil
}

func (f *memoryFile) Sync() error {
	if !f.disk.seat.burn() {
		return errPower
	}
	f.synced = len(f.data)
	return nil
}

func (f *memoryFile) Close() error { return nil }

func (f *faultCounts) add(o faultCounts) {
	to, from := reflect.ValueOf(f).Elem(), reflect.ValueOf(o)
	for i := range to.NumField() {
		to.Field(i).SetInt(to.Field(i).Int() + from.Field(i).Int())
	}
}

// each returns all counts by their names.
func (f faultCounts) each() map[string]int {
	all, v := map[string]int{}, reflect.ValueOf(f)
	for i := range v.NumField() {
		all[v.Type().Field(i).Name] = int(v.Field(i).Int())
	}
	return all
}
