package coordinator

import (
	"fmt"
	"slices"
	"time"

	"parley/internal/param"
)

// copied says where the copy of a range is.
type copied struct {
	node  param.NodeID // has the copy, or gets it; empty: there is none
	view  param.View
	ready bool // the copy could take over
}

// Standby is a copy of a range that could take over, as a coordinator remembers it for the next one.
type Standby struct {
	Node param.NodeID // empty: the range has none
	View param.View
}

// standbys returns the copies that could take over, by range; nil without any.
func (r *ranges) standbys() (all []Standby) {
	for i, c := range r.copies {
		if c.ready && all == nil {
			all = make([]Standby, len(r.copies))
		}
		if c.ready {
			all[i] = Standby{c.node, c.view}
		}
	}
	return all
}

// copiesEach is more than the copies that a coordinator makes, as a rule, before the next one takes over.
const copiesEach = 1 << 10

// waitForCopy is how long a range's answers may wait for its copy. A copy that takes longer is given up. Where rounds are
// long, it may take as long as some of them, but no longer than waitForCopyMost.
const (
	waitForCopy       = time.Second
	waitForCopyRounds = 4
	waitForCopyMost   = 10 * time.Second
)

// patience returns how long answers may wait for a copy now.
func (m *Machine) patience() time.Duration {
	rate := m.backup.pace.rate(m.now, m.ranges.version())
	if rate == 0 { // nobody knows yet how long they are
		return waitForCopy
	}
	rounds := time.Duration(waitForCopyRounds / rate * float64(time.Second))
	return min(max(waitForCopy, rounds), waitForCopyMost)
}

// keepCopies has each range copied to another server, if the job wants that, and replaces copies that are
// gone. New ones begin while nothing moves.
func (m *Machine) keepCopies() {
	r := m.ranges
	if m.job.Run.Replicas < 2 || !r.ready() {
		return
	}
	patience := m.patience()
	for _, id := range r.ids() {
		moves := r.moving != nil && r.moving.id == id
		if c := r.copies[id]; c.node != "" && r.status[id].Waited > patience && !r.replaces(id) && !moves {
			r.alone(id, fmt.Sprintf("the copy on node %s does not follow", c.node))
		}
	}
	pool := m.serverPool()
	if v := r.moving; v != nil && v.there && v.copy.node == "" {
		r.arrived(v, pool)
	}
	if r.moving != nil || m.now.Before(r.still) {
		return
	}
	for _, id := range r.ids() {
		if c := r.copies[id]; r.replaces(id) || c.node != "" && slices.Contains(pool, c.node) {
			continue
		}
		if to := r.placeCopy(id, pool); to != "" {
			r.forget(id)
			r.copies[id] = r.copyTo(id, to, false)
		}
	}
}

// noCopies tells the user of a job that lacksServers.
const noCopies = "run.replicas is 2, and there is one parameter server: if it dies, the job goes back to its last checkpoint"

// lacksServers reports whether the ranges are to have copies, and there is no second server for them.
func (m *Machine) lacksServers() bool { return m.job.Run.Replicas > 1 && len(m.serverPool()) < 2 }

// copyTo has the server of a range copy it to a node. whole says that no worker has heard anything yet of the range as it is
// there.
func (r *ranges) copyTo(id param.RangeID, to param.NodeID, whole bool) copied {
	r.view++
	x := r.members.find(to)
	r.send(r.servers[id], Order{Copy: &Copy{Range: id, To: x.Bind, View: r.view, Whole: whole, Older: x.Older}})
	return copied{node: to, view: r.view}
}

// replaces reports whether the copy of a range is about to take the range's place: its node has not answered yet.
func (r *ranges) replaces(id param.RangeID) bool {
	return r.copies[id].node == r.servers[id] && r.copies[id].ready
}

func (r *ranges) anyReplaces() bool {
	return slices.ContainsFunc(r.ids(), r.replaces)
}

// placeCopy returns the server with the fewest copies that does not have the range, "" if there is none.
func (r *ranges) placeCopy(id param.RangeID, pool []param.NodeID) (best param.NodeID) {
	copies := map[param.NodeID]int{}
	for _, c := range r.copies {
		copies[c.node]++
	}
	for _, node := range pool {
		if node != r.servers[id] && (best == "" || copies[node] < copies[best]) {
			best = node
		}
	}
	return best
}

// forget takes the copy of a range for gone, and has its node drop it.
func (r *ranges) forget(id param.RangeID) {
	if c := r.copies[id]; c.node != "" && r.members.find(c.node) != nil {
		r.send(c.node, Order{Copy: &Copy{Range: id, View: c.view, Forget: true}})
	}
	r.copies[id] = copied{}
}

// uncopy ends the copy of a range, on both servers.
func (r *ranges) uncopy(id param.RangeID) {
	r.forget(id)
	r.send(r.servers[id], Order{Copy: &Copy{Range: id}})
}

// alone has a range go on without its copy, and gets it another one after a rest.
func (r *ranges) alone(id param.RangeID, why string) {
	r.uncopy(id)
	r.status[id].Waited, r.still = 0, r.now.Add(moveRest)
	r.note(Event{Kind: "failure", Node: r.servers[id], Message: fmt.Sprintf("range %d goes on without a copy for now: %s", id, why)})
}

// take notes that a copy could take over, or that there is none.
func (c Copied) take(m *Machine, from *member) {
	r := m.ranges
	if int(c.Range) >= len(r.copies) || r.servers[c.Range] != from.Node {
		return
	}
	if v := r.moving; v != nil && v.there && v.id == c.Range && v.copy.view == c.View {
		r.finish(v, c.Err)
		return
	}
	x := &r.copies[c.Range]
	if x.node == "" || x.view != c.View {
		return // it was given up meanwhile
	}
	if param.KindOf(c.Err) == param.Corrupt { // nobody knows which of the two is right
		m.fail(fmt.Errorf("node %s or node %s computes wrongly, or its memory does: %w. Test both, leave the faulty one out, and go on with parley job resume %s", from.Node, x.node, c.Err, m.id))
		return
	}
	if c.Err != nil {
		r.alone(c.Range, c.Err.Error())
		return
	}
	x.ready = true
	if !slices.ContainsFunc(r.copies, func(c copied) bool { return !c.ready }) {
		m.note(Event{Kind: "assignment", Round: param.Round(r.version()), Message: "each range has a copy on another server"})
	}
}

// loseCopies forgets the copies that a lost node had. The ranges go on without.
func (m *Machine) loseCopies(node param.NodeID) {
	r := m.ranges
	moved := r.moving
	if moved != nil && !moved.there {
		moved = nil
	}
	for _, id := range r.ids() {
		if r.copies[id].node != node {
			continue
		}
		if r.copies[id] = (copied{}); moved == nil || moved.id != id { // else the range does not use that copy any more
			r.send(r.servers[id], Order{Copy: &Copy{Range: id}})
		}
	}
	if moved != nil && moved.copy.node == node {
		moved.copy = copied{} // it gets another one, if there is a server for that
		r.send(moved.to, Order{Copy: &Copy{Range: moved.id}})
	}
}

// Serves reports whether a node has a range of the job, and the job is not over.
func (m *Machine) Serves(node param.NodeID) bool {
	return !m.over() && slices.Contains(m.ranges.servers, node)
}

// Spares reports whether the job could go on without a node, and would not go back to a checkpoint.
func (m *Machine) Spares(node param.NodeID) bool {
	r := m.ranges
	return m.over() || !slices.ContainsFunc(r.of(node), func(id param.RangeID) bool { return !r.ready() || !r.copies[id].ready || r.replaces(id) })
}

// takeOver has the copies of a lost server's ranges go on in their place, and reports whether they can. No
// round is done again: what workers have sent, and was not acknowledged, they send to the copies.
func (m *Machine) takeOver(node param.NodeID, reason string) bool {
	r := m.ranges
	ids := r.of(node)
	if !r.ready() || !m.replace(node, ids, reason) {
		return false
	}
	if v := r.moving; v != nil && slices.Contains(ids, v.id) { // the copy has taken its place
		r.moving = nil
	}
	return true
}

// replace has the copies of some ranges go on in their place, if there are any and each has a copy.
func (m *Machine) replace(node param.NodeID, ids []param.RangeID, reason string) bool {
	r := m.ranges
	if len(ids) == 0 || slices.ContainsFunc(ids, func(id param.RangeID) bool { return !r.copies[id].ready }) {
		return false
	}
	terms := make([]param.Term, len(m.crew.workers))
	for i, w := range m.crew.workers {
		terms[i] = w.term
	}
	with, copies := map[param.NodeID][]param.RangeID{}, map[param.NodeID][]param.RangeID{}
	for _, id := range ids {
		to := r.copies[id].node
		with[to], copies[to] = append(with[to], id), append(copies[to], id.Copy(r.copies[id].view))
		r.servers[id], r.made[to] = to, true
	}
	for _, to := range slices.Compact(slices.Sorted(slices.Values(r.servers))) {
		if len(with[to]) > 0 {
			m.send(to, Order{Promote: &Promote{Copies: copies[to], Terms: terms}})
			m.note(Event{Kind: "failure", Node: node, Round: param.Round(r.version()),
				Message: fmt.Sprintf("parameter server %s was lost (%s): node %s goes on with its copies of %s", node, reason, to, namedRanges(with[to]))})
		}
	}
	m.recovery.restarts++
	m.recovery.lose(m.now)
	m.recovery.needs(r.version() + 1)
	m.backup.running = nil // a part of it is lost
	m.crew.fenceAgain()
	return true
}

// namedRanges returns "range 3" or "ranges 1, 2, 5".
func namedRanges(ids []param.RangeID) string {
	numbers := make([]param.Worker, len(ids))
	for i, id := range ids {
		numbers[i] = param.Worker(id)
	}
	return named("range", numbers)
}

// take tells trainers where the ranges are now.
func (p Promoted) take(m *Machine, from *member) {
	replaced := slices.DeleteFunc(m.ranges.of(from.Node), func(id param.RangeID) bool { return !m.ranges.replaces(id) })
	if len(replaced) == 0 { // the job has gone back meanwhile
		return
	}
	if p.Err != nil {
		m.lose(from.Node, p.Err.Error())
		return
	}
	for _, id := range replaced {
		m.ranges.copies[id] = copied{}
	}
	m.ranges.route()
	if m.phase == Saving {
		m.askToSave()
	}
}
