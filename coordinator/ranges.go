package coordinator

import (
	"fmt"
	"slices"
	"time"

	"parley/internal/param"
)

// rangeSet tracks the server, version and replica of each parameter range. It creates the ranges and moves
// them between servers.
type rangeSet struct {
	*jobContext
	servers     []param.NodeID        // the node that each range is on, or was on last
	status      []RangeStatus         // what each range's server told last
	era         int                   // how often the ranges were made anew; what is told of an earlier era is void
	floor       param.Term            // what workers of lower terms send has been void since the last rollback
	asked       bool                  // the servers of this era are chosen, and told to make their ranges
	made        map[param.NodeID]bool // the servers that have made them
	moving      *rangeMove            // the range that is on its way to another server; nil while none is
	pausedUntil time.Time             // no range moves before, since the last move has failed
	epochs      int                   // how many epochs have been told by events
	replicas    []replica             // of each range, on another server
	view        param.ReplicaView     // of the last replica
}

// rangeMove is a range that is being moved from one server to another.
type rangeMove struct {
	id       param.RangeID
	from, to param.NodeID
	began    time.Time
	there    bool    // the range is on its new server, and gets a replica before anybody hears of that
	replica  replica // this one; the replica of before counts until then
}

func newRangeSet(d *jobContext, n int) *rangeSet {
	return &rangeSet{jobContext: d, servers: make([]param.NodeID, n), status: make([]RangeStatus, n), replicas: make([]replica, n)}
}

// resize changes the number of ranges, before those of an era are made.
func (r *rangeSet) resize(n int) {
	r.servers, r.status, r.replicas = resized(r.servers, n), resized(r.status, n), resized(r.replicas, n)
}

func resized[T any](s []T, n int) []T {
	return append(s[:min(n, len(s))], make([]T, max(0, n-len(s)))...)
}

// ids returns the numbers of all ranges.
func (r *rangeSet) ids() []param.RangeID {
	ids := make([]param.RangeID, len(r.servers))
	for i := range ids {
		ids[i] = param.RangeID(i)
	}
	return ids
}

// of returns the ranges of a node.
func (r *rangeSet) of(node param.NodeID) (ids []param.RangeID) {
	for i, n := range r.servers {
		if n == node {
			ids = append(ids, param.RangeID(i))
		}
	}
	return ids
}

// nodes returns the nodes that have ranges, by name.
func (r *rangeSet) nodes() []param.NodeID {
	return slices.Compact(slices.Sorted(slices.Values(r.servers)))
}

// addresses returns the servers' addresses by range.
func (r *rangeSet) addresses() []string {
	binds := make([]string, len(r.servers))
	for i, n := range r.servers {
		binds[i] = r.members.find(n).Bind
	}
	return binds
}

// ready reports whether every server has made its ranges.
func (r *rangeSet) ready() bool {
	return r.asked && !slices.ContainsFunc(r.servers, func(n param.NodeID) bool { return !r.made[n] })
}

// unprepared returns the nodes that still make ranges, or open the data.
func (r *rangeSet) unprepared() []param.NodeID {
	held := count(r.servers)
	return r.members.filter(func(x *member) bool { return x.trainer == asked || held[x.Node] > 0 && !r.made[x.Node] })
}

// version returns the version that all ranges have reached, as last heard.
func (r *rangeSet) version() param.Version {
	if len(r.status) == 0 {
		return 0
	}
	least := r.status[0].Version
	for _, s := range r.status {
		least = min(least, s.Version)
	}
	return least
}

// newest returns the version of the range that is ahead of all others, as last heard.
func (r *rangeSet) newest() (v param.Version) {
	for _, s := range r.status {
		v = max(v, s.Version)
	}
	return v
}

// transferred returns the bytes of values that all ranges took and gave.
func (r *rangeSet) transferred() (pushed, pulled int64) {
	for _, s := range r.status {
		pushed += s.Pushed
		pulled += s.Pulled
	}
	return pushed, pulled
}

// newEra ends an era: all ranges have to be made anew, and nothing counts that workers of
// terms below the floor still send.
func (r *rangeSet) newEra(floor param.Term) {
	r.era++
	r.floor, r.asked, r.made, r.moving = floor, false, nil, nil
	clear(r.replicas) // servers drop them when they make ranges of the new era
}

// unheard is the era of a range of which no server has told yet since it was made.
const unheard = -1

// begin puts the ranges on servers and has them made: at a checkpoint, or new where that is
// nil. What was counted of the epochs before stays known. told says who may have had ranges before, or gets some.
func (r *rangeSet) begin(on []param.NodeID, from *Checkpoint, told func(*member) bool) {
	if from != nil && from.Version == 0 { // see StreamCheckpoint.WarmStart
		from = nil
	}
	r.servers, r.asked, r.made = Place(r.id, on, r.servers, r.otherRanges), true, map[param.NodeID]bool{}
	for i, s := range r.status {
		r.status[i] = RangeStatus{Range: param.RangeID(i), Era: unheard, Tallies: s.Tallies, Pushed: s.Pushed, Pulled: s.Pulled}
		if from != nil {
			r.status[i].Version = from.Version
		}
	}
	for _, x := range r.members {
		if x.Server && told(x) { // also to those that get none: what they had is void
			r.send(x.Node, Order{Create: &CreateRangesOrder{Era: r.era, Floor: r.floor, Ranges: r.of(x.Node), From: from}})
		}
	}
}

// route tells all trainers where the ranges are now.
func (r *rangeSet) route() {
	for _, x := range r.members {
		if x.trainer != unasked {
			r.send(x.Node, Order{Route: &RouteOrder{Servers: r.addresses(), Floor: r.floor}})
		}
	}
}

// updateStatus records the status that a server reports for a range. It is ignored if the range is no
// longer on that server.
func (r *rangeSet) updateStatus(node param.NodeID, s RangeStatus) {
	if int(s.Range) >= len(r.servers) || r.servers[s.Range] != node || s.Era != r.era {
		return
	}
	if old := r.status[s.Range].Tallies; s.FirstTally <= len(old) {
		s.Tallies = append(old[:s.FirstTally:s.FirstTally], s.Tallies...)
	}
	r.status[s.Range] = s
}

// emitEpochs tells of the epochs that have ended, by what the first range has counted.
func (r *rangeSet) emitEpochs(rounds param.Round) {
	for first := r.status[0]; r.epochs < len(first.Tallies) && !r.inTrial(); {
		rows, _ := first.epoch(r.epochs)
		method, loss := r.job.Method(), first.acceptedLoss(r.epochs)
		metrics := map[string]float64{method.LossMetric: loss, "rows": float64(rows)}
		if s := first.Tallies[r.epochs].Step; s != nil && s.Fold > 0 {
			metrics["fold"] = float64(s.Fold)
		} else if s != nil && s.Excess > 0 {
			metrics["tolerance_ratio"] = s.Excess
		}
		r.epochs++
		r.emit(Event{Kind: "epoch", Routine: true, Epoch: r.epochs, Round: rounds * param.Round(r.epochs),
			Message: fmt.Sprintf("epoch %d: %d rows, %s %.5g", r.epochs, rows, method.Loss, loss), Metrics: metrics})
	}
}

// balance has a range move, if that evens ranges out over the servers, and reports whether
// it does. Servers that are not among them are emptied.
func (r *rangeSet) balance(over []param.NodeID) bool {
	for i, to := range Place(r.id, over, r.servers, r.otherRanges) {
		if from := r.servers[i]; to != from {
			id := param.RangeID(i)
			if r.replicas[id].node != "" && !r.replicas[id].ready {
				r.stopReplication(id)
			}
			r.moving = &rangeMove{id: id, from: from, to: to, began: r.now}
			r.send(from, Order{Yield: &MoveRangeOrder{Range: id, To: r.members.find(to).Bind}})
			return true
		}
	}
	return false
}

// moveBackoff is the pause after a move that failed.
const moveBackoff = time.Second

// abortMove ends a move that failed: the range is where it was.
func (r *rangeSet) abortMove(v *rangeMove, why error) {
	r.moving, r.pausedUntil = nil, r.now.Add(moveBackoff)
	r.emit(Event{Kind: "failure", Node: v.to, Message: fmt.Sprintf("range %d stays on node %s: %v", v.id, v.from, why)})
}

// arrived takes note that a range is on its new server. If it had a replica, it gets another one there before workers hear of
// the move. So it has one all the time.
func (r *rangeSet) arrived(v *rangeMove, pool []param.NodeID) {
	v.there, r.servers[v.id], r.made[v.to] = true, v.to, true
	if !r.replicas[v.id].ready {
		r.moved(v)
		return
	}
	if to := r.placeReplica(v.id, pool); to != "" {
		v.replica = r.replicateTo(v.id, to, true)
		return
	}
	r.dropReplica(v.id)
	r.moved(v)
}

// finish ends a move when the range has a replica, or cannot have one.
func (r *rangeSet) finish(v *rangeMove, err error) {
	if err != nil {
		r.stopReplication(v.id)
	} else {
		r.dropReplica(v.id)
		r.replicas[v.id] = v.replica
		r.replicas[v.id].ready = true
	}
	r.moved(v)
}

// moved ends a move: workers hear where the range is.
func (r *rangeSet) moved(v *rangeMove) {
	r.moving = nil
	r.emit(Event{Kind: "assignment", Node: v.to, Round: param.Round(r.version()), Message: fmt.Sprintf("range %d moved from node %s to node %s in %.0f ms",
		v.id, v.from, v.to, float64(r.now.Sub(v.began).Microseconds())/1000)})
	r.route()
}
