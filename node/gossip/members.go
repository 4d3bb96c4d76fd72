package gossip

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/hashicorp/memberlist"
)

// Member is a node that takes part in the gossip.
type Member struct {
	// Name is the node's name.
	Name string
	// Gossip is its gossip address, as the others reach it.
	Gossip string
	// Meta is the metadata that it publishes.
	Meta
}

// memberTable holds the live members. memberlist calls it under its own lock, so it never blocks.
type memberTable struct {
	log *slog.Logger

	mu struct {
		sync.Mutex
		byName map[string]Member
		sorted []Member // by name; nil after a change
		met    bool     // there has been a member besides this node
		muted  bool     // this node is leaving, and ignores further changes
	}
}

func newMembers(log *slog.Logger) *memberTable {
	ms := &memberTable{log: log}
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
	if _, ok := ms.mu.byName[n.Name]; ok && !ms.mu.muted {
		delete(ms.mu.byName, n.Name)
		ms.mu.sorted = nil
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

// put adds or replaces a member, as gossip describes it. Metadata that has arrived directly stays if it is newer.
func (ms *memberTable) put(m Member) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if ms.mu.muted {
		return
	}
	if known := ms.mu.byName[m.Name]; known.isNewerThan(m.Meta) {
		m.Meta = known.Meta
	}
	ms.mu.byName[m.Name] = m
	ms.mu.sorted = nil
	ms.mu.met = ms.mu.met || len(ms.mu.byName) > 1
}

// updateMeta takes the metadata that a member has sent directly, if it is newer. An unknown sender is ignored, because
// memberlist would never report its death.
func (ms *memberTable) updateMeta(name string, meta Meta) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	m, known := ms.mu.byName[name]
	if known && !ms.mu.muted && meta.isNewerThan(m.Meta) {
		m.Meta = meta
		ms.mu.byName[name] = m
		ms.mu.sorted = nil
	}
}

// find returns a live member, or the zero Member.
func (ms *memberTable) find(name string) Member {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	return ms.mu.byName[name]
}

// metOthers reports whether there has ever been a member besides this node.
func (ms *memberTable) metOthers() bool {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	return ms.mu.met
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

// close empties the table for good.
func (ms *memberTable) close() {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.mu.muted, ms.mu.sorted = true, nil
	clear(ms.mu.byName)
}
