package reachability

// This file collects the failures that the driver passes to Report and DialedBack. With each Tick, a failure gains
// evidence until its link counts as broken. A broken link that works again serves a probation before it is forgotten.
//
// A link is one direction between two nodes. A session is a node's connection to the coordinator, and its agent the
// part of it that executes jobs. The coordinator dials each node back to test its address. choose.go picks the nodes
// that are left out, which get no work, so that no broken link remains between the others.

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"parley/internal/net/protocol"
	"parley/internal/param"
)

// Node is a member of the cluster.
type Node struct {
	// Name identifies the node. A restarted node has a new one.
	Name param.NodeID
	// Address is the one at which others dial it.
	Address string
	// Trainer says that it has the role trainer.
	Trainer bool
	// Server says that it has the role ps.
	Server bool
	// Home says that it is the coordinator's own node.
	Home bool
}

// Failure says that the latest attempts to reach an address have failed.
type Failure struct {
	// Address is the one that was dialed.
	Address string
	// Error is the message of the last attempt.
	Error string
	// Refused says that the attempt failed at once. Unlike a timeout, that cannot be due to load.
	Refused bool
	// Heard says that data from the address has arrived in the meantime, so the link may only be slow.
	Heard bool
}

// Link is a failure that is shown to users: a node cannot reach an address.
type Link struct {
	// From is the node that has dialed.
	From param.NodeID
	// Address is the one that it cannot reach.
	Address string
	// Error is the message of its last attempt.
	Error string
}

// String describes the link in a sentence.
func (l Link) String() string {
	return fmt.Sprintf("node %s cannot reach %s: %s", l.From, l.Address, l.Error)
}

// Describe says in one line why a node is left out, or returns "" if there are no links.
func Describe(links []Link) string {
	switch len(links) {
	case 0:
		return ""
	case 1:
		return links[0].String()
	}
	return fmt.Sprintf("%v (the first of %d connections that fail)", links[0], len(links))
}

// Condition says how well a node could respond at the moment, if the network were in order.
type Condition int

const (
	// Quiet nodes send their heartbeats on time, and their links have little traffic.
	Quiet Condition = iota
	// Busy nodes have much traffic, or have recently been late. Their calls may time out for that reason alone.
	Busy
	// Silent nodes are overdue with a heartbeat. Their lease decides whether they have failed.
	Silent
)

// How long a failure must have been reported before the link counts as broken.
const (
	// refusedFor outlasts the restart of a proxy, and the heartbeat of a node that has just died.
	refusedFor = 2 * time.Second
	// quietFor applies to timeouts between quiet nodes. A broken link stalls its job, so its nodes soon become quiet.
	quietFor = 5 * time.Second
	// busyFor, a minute, applies to other timeouts. A saturated link may hold up heartbeats equally long.
	busyFor = protocol.MaxSilence
)

// A broken link counts as mended once nobody has reported it for firstProbation. That time doubles whenever a link to
// the same node breaks again within relapseMemory, since each loss of a server rolls its jobs back.
const (
	// firstProbation is the time after a first failure. It is short, since an idle node is a loss too.
	firstProbation = 2 * time.Second
	// maxProbation bounds the doubling, so that a node whose link was repaired does return.
	maxProbation = 2 * time.Minute
	// relapseMemory is how long a node must go without a broken link for its probation to be short again.
	relapseMemory = 10 * time.Minute
)

// reporter identifies the source of failures. The coordinator dials back under the name of its own node, whose agent
// also has peers of its own.
type reporter struct {
	// node is the one that has dialed.
	node param.NodeID
	// dialsBack says that the coordinator has, and not the node's agent.
	dialsBack bool
}

// suspectLink is a failure that a reporter has reported for one node.
type suspectLink struct {
	Failure
	// evidence grows from 0 while the failure is reported. At 1 the link is broken.
	evidence float64
	// mendedAt is the end of the probation of a broken link that is no longer reported. Otherwise it is zero.
	mendedAt time.Time
}

// broken reports whether the failure has lasted long enough to count.
func (l *suspectLink) broken() bool { return l.evidence >= 1 }

// probation is how long the broken links to a node must work again, and when one was last mended.
type probation struct {
	// length is the node's next probation.
	length time.Duration
	// ended is when a link to it was last mended.
	ended time.Time
}

// Table has the failing links of a cluster, and the nodes that are left out for them.
type Table struct {
	// coordinator is the name of the coordinator's own node.
	coordinator param.NodeID
	// nodes has all that have a session.
	nodes map[param.NodeID]Node
	// byAddress has the nodes that advertise each address. There are several if a node was restarted, or advertises
	// another's address.
	byAddress map[string][]param.NodeID
	// links has the failures of each reporter, by the node that it cannot reach.
	links map[reporter]map[param.NodeID]*suspectLink
	// probations has the nodes to which a link was mended within relapseMemory.
	probations map[param.NodeID]probation
	// leftOut has the nodes that get no work, each with the broken links that are the reason.
	leftOut map[param.NodeID][]Link
	// changed says that leftOut may be out of date.
	changed bool
	// ticked is the time of the last Tick.
	ticked time.Time
}

// New returns the empty table of the coordinator with a name.
func New(coordinator param.NodeID) *Table {
	return &Table{
		coordinator: coordinator,
		nodes:       map[param.NodeID]Node{},
		byAddress:   map[string][]param.NodeID{},
		links:       map[reporter]map[param.NodeID]*suspectLink{},
		probations:  map[param.NodeID]probation{},
	}
}

// Join adds a node whose session has begun.
func (t *Table) Join(n Node) {
	t.nodes[n.Name] = n
	t.byAddress[n.Address] = append(t.byAddress[n.Address], n.Name)
	t.changed = true // another node may no longer be the last one with its role
}

// Leave removes a node whose session has ended, with all its links.
func (t *Table) Leave(name param.NodeID) {
	address := t.nodes[name].Address
	t.byAddress[address] = slices.DeleteFunc(t.byAddress[address], func(n param.NodeID) bool { return n == name })
	if len(t.byAddress[address]) == 0 {
		delete(t.byAddress, address)
	}
	delete(t.nodes, name)
	delete(t.leftOut, name)
	delete(t.links, reporter{node: name})
	for _, links := range t.links {
		delete(links, name)
	}
	t.changed = true
}

// HasNodeAt reports whether a node advertises an address.
func (t *Table) HasNodeAt(address string) bool { return len(t.byAddress[address]) > 0 }

// Report takes all current failures of a node, in place of its earlier ones. It returns the addresses among them at
// which the cluster has no node, and which the node should stop checking.
func (t *Table) Report(now time.Time, from param.NodeID, failures []Failure) (vacant []string) {
	by := reporter{node: from}
	failing := map[param.NodeID]bool{}
	for _, f := range failures {
		if !t.HasNodeAt(f.Address) {
			vacant = append(vacant, f.Address)
		}
		for _, to := range t.byAddress[f.Address] {
			t.fails(by, to, f)
			failing[to] = true
		}
	}
	for to := range t.links[by] {
		if !failing[to] {
			t.works(now, by, to)
		}
	}
	return vacant
}

// DialedBack takes the result of the coordinator's own call to a node: nil for success. A node that has no work yet has
// nothing to lose, so with isNew a failure counts at once.
func (t *Table) DialedBack(now time.Time, to param.NodeID, f *Failure, isNew bool) {
	by := reporter{node: t.coordinator, dialsBack: true}
	if f == nil {
		t.works(now, by, to)
		return
	}
	if link := t.fails(by, to, *f); isNew {
		link.evidence = 1
	}
}

// fails records that a link has just failed.
func (t *Table) fails(by reporter, to param.NodeID, f Failure) *suspectLink {
	if t.links[by] == nil {
		t.links[by] = map[param.NodeID]*suspectLink{}
	}
	link := t.links[by][to]
	if link == nil {
		link = new(suspectLink)
		t.links[by][to] = link
	}
	t.changed = t.changed || link.Error != f.Error
	link.Failure = f
	link.mendedAt = time.Time{}
	return link
}

// works records that a link does not fail at the moment. A broken one begins its probation.
func (t *Table) works(now time.Time, by reporter, to param.NodeID) {
	switch link := t.links[by][to]; {
	case link == nil:
	case !link.broken():
		delete(t.links[by], to)
		t.changed = true
	case link.mendedAt.IsZero():
		link.mendedAt = now.Add(max(firstProbation, t.probations[to].length))
	}
}

// Tick weighs the failures, and chooses the nodes to leave out. It returns those whose LeftOut has changed, sorted. The
// driver calls it several times a second.
func (t *Table) Tick(now time.Time, conditionOf func(param.NodeID) Condition) []param.NodeID {
	passed := min(now.Sub(t.ticked), time.Second) // nothing was observed during a longer gap
	t.ticked = now
	for by, links := range t.links {
		for to, link := range links {
			switch {
			case !link.broken():
				link.evidence += weight(link.Failure, max(conditionOf(by.node), conditionOf(to)), passed)
				t.changed = t.changed || link.broken()
			case !link.mendedAt.IsZero() && !now.Before(link.mendedAt):
				delete(links, to)
				t.endProbation(now, to)
			}
		}
	}
	maps.DeleteFunc(t.probations, func(_ param.NodeID, p probation) bool { return now.Sub(p.ended) > relapseMemory })
	if !t.changed {
		return nil
	}
	t.changed = false
	before := t.leftOut
	// choose decides anew, from the broken links, which nodes get no work.
	t.leftOut = t.choose()
	return differing(before, t.leftOut)
}

// weight returns the evidence that a failure gains in some time, given the worse condition of its two nodes.
func weight(f Failure, worse Condition, passed time.Duration) float64 {
	needed := quietFor
	switch {
	case worse == Silent:
		return 0
	case f.Refused:
		needed = refusedFor
	case worse == Busy || f.Heard:
		needed = busyFor
	}
	return passed.Seconds() / needed.Seconds()
}

// endProbation notes that a link to a node is mended, and doubles the node's next probation. The links of one incident
// are mended at about the same time, and count once.
func (t *Table) endProbation(now time.Time, to param.NodeID) {
	t.changed = true
	p := t.probations[to]
	if now.Sub(p.ended) > p.length {
		p.length = min(2*max(firstProbation, p.length), maxProbation)
	}
	p.ended = now
	t.probations[to] = p
}

// differing returns the nodes whose links differ between two choices, sorted.
func differing(before, after map[param.NodeID][]Link) []param.NodeID {
	var nodes []param.NodeID
	for _, choice := range []map[param.NodeID][]Link{before, after} {
		for node := range choice {
			if !slices.Equal(before[node], after[node]) {
				nodes = append(nodes, node)
			}
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// LeftOut returns the broken links for which a node gets no work, as of the last Tick. It is empty for a usable node.
func (t *Table) LeftOut(node param.NodeID) []Link { return t.leftOut[node] }

// AllLeftOut returns the nodes that get no work, sorted.
func (t *Table) AllLeftOut() []param.NodeID { return slices.Sorted(maps.Keys(t.leftOut)) }
