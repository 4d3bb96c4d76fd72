package gossip

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/hashicorp/memberlist"
)

// EventKind is the type of a membership change.
type EventKind int

const (
	// Joined: the member is new, or came back after it had Left.
	Joined EventKind = iota + 1
	// Updated: the member's metadata has changed.
	Updated
	// Left: the member has left or is presumed dead.
	Left
)

// String returns the name of the kind, such as "joined".
func (k EventKind) String() string {
	switch k {
	case Joined:
		return "joined"
	case Updated:
		return "updated"
	case Left:
		return "left"
	}
	return fmt.Sprintf("kind %d", int(k))
}

// Member is a node that takes part in the gossip.
type Member struct {
	// Name is the node's name.
	Name string
	// Gossip is its gossip address, as the others reach it.
	Gossip string
	// Meta is the metadata that it publishes.
	Meta
}

// Event is one change of membership. For Left, Member is what was known last.
// The events of one name are Joined, any number of Updated, Left, and so on; a
// restart that nobody saw die shows as Left and Joined with a new Started.
type Event struct {
	Kind   EventKind
	Member Member
}

// memberTable holds the live members and a queue of membership events. memberlist calls it under its own lock,
// so it never blocks. The queue is unbounded, but grows only with membership changes while OnEvent blocks.
type memberTable struct {
	log  *slog.Logger
	wake chan struct{} // of capacity 1: something is queued, or closed is set

	mu struct {
		sync.Mutex
		byName map[string]Member
		sorted []Member // by name; nil after a change
		queue  []Event
		muted  bool // this node is leaving, and ignores further changes
		closed bool
	}
}

func newMembers(log *slog.Logger) *memberTable {
	ms := &memberTable{log: log, wake: make(chan struct{}, 1)}
	ms.mu.byName = map[string]Member{}
	return ms
}

// NotifyJoin implements memberlist.EventDelegate.
func (ms *memberTable) NotifyJoin(n *memberlist.Node) { ms.put(ms.member(n)) }

// NotifyUpdate implements memberlist.EventDelegate.
func (ms *memberTable) NotifyUpdate(n *memberlist.Node) { ms.put(ms.member(n)) }

// NotifyLeave implements memberlist.EventDelegate.
func (ms *memberTable) NotifyLeave(n *memberlist.Node) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if m, ok := ms.mu.byName[n.Name]; ok && !ms.mu.muted {
		delete(ms.mu.byName, n.Name)
		ms.pushLocked(Event{Left, m})
	}
}

// member converts a node. One with malformed metadata becomes a member without roles.
func (ms *memberTable) member(n *memberlist.Node) Member {
	meta, err := unpackMeta(n.Meta)
	if err != nil {
		ms.log.Warn("cannot decode the gossip metadata of a member: another program, or an incompatible version?",
			"member", n.Name, "gossip", n.Address(), "error", err)
	}
	return Member{Name: n.Name, Gossip: n.Address(), Meta: meta}
}

func (ms *memberTable) put(m Member) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if ms.mu.muted {
		return
	}
	old, known := ms.mu.byName[m.Name]
	ms.mu.byName[m.Name] = m
	switch {
	case !known:
		ms.pushLocked(Event{Joined, m})
	case old.Started != m.Started:
		ms.pushLocked(Event{Left, old})
		ms.pushLocked(Event{Joined, m})
	default:
		ms.pushLocked(Event{Updated, m})
	}
}

func (ms *memberTable) pushLocked(e Event) {
	ms.mu.queue, ms.mu.sorted = append(ms.mu.queue, e), nil
	ms.signal()
}

func (ms *memberTable) signal() {
	select {
	case ms.wake <- struct{}{}:
	default:
	}
}

// list returns the members by name. All callers get the same slice until something changes.
func (ms *memberTable) list() []Member {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if ms.mu.sorted == nil {
		ms.mu.sorted = slices.SortedFunc(maps.Values(ms.mu.byName), func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
	}
	return ms.mu.sorted
}

func (ms *memberTable) mute() {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.mu.muted = true
}

// close ends deliver after what is queued. After it there are no members.
func (ms *memberTable) close() {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.mu.muted, ms.mu.closed, ms.mu.sorted = true, true, nil
	clear(ms.mu.byName)
	ms.signal()
}

// deliver passes events on, in order, until close.
func (ms *memberTable) deliver(to func(Event)) {
	for range ms.wake {
		events, closed := ms.drainEvents()
		for _, e := range events {
			to(e)
		}
		if closed {
			return
		}
	}
}

func (ms *memberTable) drainEvents() (events []Event, closed bool) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	events, ms.mu.queue = ms.mu.queue, nil
	return events, ms.mu.closed
}
