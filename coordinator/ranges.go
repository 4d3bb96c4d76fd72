package coordinator

// This file has the coordinator's view of the parameter ranges: where each one is, and what its server has last
// reported. Moves are in move.go, and replicas in replicas.go.
//
// The Machine has the ranges created in the phases Preparing and Recovering, and passes on the servers' heartbeats. A
// status has the range's tallies: its cumulative rows and loss at the end of each epoch. All ranges count the same
// rows, so the first one speaks for the job. The members are the job's live nodes. The field trainer of one says
// whether it has been told to open the data: unasked, asked (its response is pending), prepared, or excluded (it cannot
// read the data).

import (
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// rangeSet tracks the server, version and replica of each parameter range. It creates the ranges and moves
// them between servers.
type rangeSet struct {
	*jobContext
	// servers has, for each range, the node that it is on or was on last. It is "" before the first placement.
	servers []param.NodeID
	// status has the last report about each range.
	status []rangeStatus
	// formerPushed and formerPulled are the bytes that ranges had transferred before they were moved, failed over or
	// restored. A server counts a range's bytes only from the time at which it got the range.
	formerPushed, formerPulled int64
	// era counts how often the ranges were made anew. Reports of earlier eras are ignored.
	era int64
	// floor is the lowest valid term of a worker since the last rollback.
	floor param.Term
	// createSent says that the servers of this era are chosen, and have been told to make their ranges.
	createSent bool
	// from is the checkpoint that they make them from, or nil.
	from *Checkpoint
	// created has the servers that have made them.
	created map[param.NodeID]bool
	// moving is nil while no range moves. Only one moves at a time.
	moving *rangeMove
	// pausedUntil is the end of the backoff after a failed move or replication.
	pausedUntil time.Time
	// balanceAfter is set after a failed move, the later the longer that took. Until then no range moves just to even
	// out the servers, but only if the job may no longer use its server.
	balanceAfter time.Time
	// loggedEpochs is the number of epochs that have been logged.
	loggedEpochs int
	// replicas has one entry for each range.
	replicas []replica
	// view is the number of the newest replica. Each new replica gets the next, which tells it from earlier ones.
	view param.ReplicaView

	// validation is the main validation metric that was logged last (validation.go), or nil.
	validation *Validation
}

// rangeStatus is the machine's own copy of the status of a range. Its Tallies begin with the first epoch.
type rangeStatus struct{ *parleyv1.RangeStatus }

// newRangeSet returns n ranges that are on no server yet.
func newRangeSet(d *jobContext, n int) *rangeSet {
	r := &rangeSet{jobContext: d}
	r.resize(n)
	return r
}

// resize changes the number of ranges, before those of an era are made.
func (r *rangeSet) resize(n int) {
	r.servers = resized(r.servers, n)
	r.replicas = resized(r.replicas, n)
	for len(r.status) < n {
		r.status = append(r.status, rangeStatus{new(parleyv1.RangeStatus)})
	}
	r.status = r.status[:n]
}

// resized returns s, cut or padded with zero values to length n.
func resized[T any](s []T, n int) []T {
	return append(s[:min(n, len(s))], make([]T, max(0, n-len(s)))...)
}

// ids returns the IDs of all ranges, in order.
func (r *rangeSet) ids() []param.RangeID { return buffer.Sequence[param.RangeID](len(r.servers)) }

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
	return r.members.addressesOf(r.servers)
}

// ready reports whether every server has made its ranges.
func (r *rangeSet) ready() bool {
	return r.createSent && !slices.ContainsFunc(r.servers, func(n param.NodeID) bool { return !r.created[n] })
}

// unprepared returns the nodes that still make ranges, or open the data.
func (r *rangeSet) unprepared() []param.NodeID {
	held := countByNode(r.servers)
	return r.members.filter(func(x *member) bool {
		return x.trainer == asked || held[x.Node] > 0 && !r.created[x.Node]
	})
}

// version returns the lowest version that the ranges have reported.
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

// newest returns the highest version that the ranges have reported.
func (r *rangeSet) newest() (v param.Version) {
	for _, s := range r.status {
		v = max(v, s.Version)
	}
	return v
}

// transferred returns the bytes of values that were pushed and pulled, over all ranges.
func (r *rangeSet) transferred() (pushed, pulled int64) {
	pushed, pulled = r.formerPushed, r.formerPulled
	for _, s := range r.status {
		pushed += s.Pushed
		pulled += s.Pulled
	}
	return pushed, pulled
}

// relocate records that a range is now on another server, and keeps the bytes that the old one has last reported.
func (r *rangeSet) relocate(id param.RangeID, to param.NodeID) {
	s := r.status[id]
	r.formerPushed += s.Pushed
	r.formerPulled += s.Pulled
	s.Pushed, s.Pulled = 0, 0
	r.servers[id] = to
}

// forgetTrial drops what the ranges have counted during a trial, so that the next run starts from nothing.
func (r *rangeSet) forgetTrial() {
	r.loggedEpochs = 0
	r.formerPushed, r.formerPulled = 0, 0
	for _, s := range r.status {
		s.Tallies = nil
		s.Version = 0
		s.Pushed, s.Pulled = 0, 0
	}
}

// newEra invalidates all ranges, and all messages of workers with terms below floor.
func (r *rangeSet) newEra(floor param.Term) {
	r.era++
	r.floor = floor
	r.createSent = false
	r.created = nil
	r.moving = nil
	clear(r.replicas) // servers drop them when they make ranges of the new era
}

// unreported is the era of a range whose status has not been reported since it was created.
const unreported = -1

// create places range i on the server on[i], and has the ranges restored from a checkpoint, or initialized if from is
// nil. The totals of earlier epochs are kept. told selects the servers that receive the order: it must match those that
// get ranges, and those that may hold stale ones.
func (r *rangeSet) create(on []param.NodeID, from *Checkpoint, told func(*member) bool) {
	// A stream that continues from a published model (StreamCheckpoint.WarmStart) has a checkpoint of round 0 without
	// saved ranges. Its ranges are initialized with that model's weights instead of being restored.
	if from != nil && from.Version == 0 && r.job.IsStream() {
		from = nil
	}
	r.servers = on
	r.from = from
	r.createSent = true
	r.created = map[param.NodeID]bool{}
	r.formerPushed, r.formerPulled = r.transferred()
	for i, s := range r.status {
		r.status[i].RangeStatus = &parleyv1.RangeStatus{
			Range:   param.RangeID(i),
			Era:     unreported,
			Tallies: s.Tallies,
		}
		if from != nil {
			r.status[i].Version = from.Version
		}
	}
	for _, x := range r.members {
		if x.Server && told(x) { // servers without ranges must drop their old ones
			create := &parleyv1.Create{Era: r.era, Floor: r.floor, From: from.name()}
			for _, id := range r.of(x.Node) {
				create.Ranges = append(create.Ranges, &parleyv1.Range{Range: id})
			}
			r.send(x.Node, create)
		}
	}
}

// route tells all trainers where the ranges are now.
func (r *rangeSet) route() {
	for _, x := range r.members {
		if x.trainer != unasked {
			r.send(x.Node, &parleyv1.Route{Ranges: r.addresses(), Floor: r.floor})
		}
	}
}

// updateStatus records the status that a server reports for a range. It is ignored if the range is no longer on that
// server. A server sends only the totals of recent epochs, so the earlier ones are kept.
func (r *rangeSet) updateStatus(node param.NodeID, s *parleyv1.RangeStatus) {
	if int(s.Range) >= len(r.servers) || r.servers[s.Range] != node || s.Era != r.era {
		return
	}
	s = proto.CloneOf(s)
	// FirstTally is the number of epochs that the report leaves out before its first tally.
	if old := r.status[s.Range].Tallies; int(s.FirstTally) <= len(old) {
		s.Tallies = append(old[:s.FirstTally:s.FirstTally], s.Tallies...)
	}
	r.status[s.Range] = rangeStatus{s}
}

// emitEpochs logs the epochs that the first range has newly completed. rounds is the number of rounds in an epoch. It
// logs none for a trial, whether of the job's own search for hyperparameters (inTrial) or of the client's choice among
// drafts (Candidate).
func (r *rangeSet) emitEpochs(rounds param.Round) {
	for first := r.status[0]; r.loggedEpochs < len(first.Tallies) && !r.inTrial() && !r.job.Candidate; {
		rows, _ := first.epoch(r.loggedEpochs)
		method := r.job.Method()
		// A full-batch method may reject the step that an epoch has tried. The loss is then that of its last accepted
		// one.
		loss := first.acceptedLoss(r.loggedEpochs)
		metrics := map[string]float64{method.LossMetric: loss, "rows": float64(rows)}
		// Fold is the validation fold that the pass has held out in a search for the L2 strength, from 1. Excess is the
		// measure of convergence divided by its tolerance.
		if s := first.Tallies[r.loggedEpochs].Step; s != nil && s.Fold > 0 {
			metrics["fold"] = float64(s.Fold)
		} else if s != nil && s.Excess > 0 {
			metrics["tolerance_ratio"] = s.Excess
		}
		r.loggedEpochs++
		message := fmt.Sprintf("epoch %d: %d rows", r.loggedEpochs, rows)
		if method.HasMeasured(loss) {
			message += fmt.Sprintf(", %s %.5g", method.Loss, loss)
		}
		r.emit(Event{
			Kind:    "epoch",
			Routine: true,
			Epoch:   r.loggedEpochs,
			Round:   rounds * param.Round(r.loggedEpochs),
			Message: message,
			Metrics: metrics,
		})
		// A method that validates within its own rounds reports those metrics in the epoch's Step.
		r.emitValidations(r.loggedEpochs, first.Tallies[r.loggedEpochs-1].Step)
	}
}

// settledAt reports whether all ranges have reached the round target, and none is moving. Saving must wait for moves to
// end, because the node that writes the model gets the servers' addresses only once.
func (r *rangeSet) settledAt(target param.Round) bool {
	unknown := slices.ContainsFunc(r.status, func(s rangeStatus) bool { return s.Era == unreported })
	return r.moving == nil && !unknown && r.version() >= param.Version(target)
}

// poll asks the servers for the status of their ranges.
func (r *rangeSet) poll() {
	for _, node := range r.nodes() {
		r.send(node, new(parleyv1.Poll))
	}
}

// verifyRows reports whether every range has counted the given number of rows, and fails the job if not.
func (r *rangeSet) verifyRows(want int64) bool {
	i := slices.IndexFunc(r.status, func(s rangeStatus) bool { return s.Rows != want })
	if i >= 0 {
		r.fail(fmt.Errorf("range %d counted %d rows instead of %d: this is a bug in Parley", i, r.status[i].Rows, want))
	}
	return i < 0
}

// failDiverged fails a job whose model has diverged, with the loss of its last epoch.
func (r *rangeSet) failDiverged(err error) {
	if first := r.status[0]; len(first.Tallies) > 0 {
		err = fmt.Errorf("%w; the loss of epoch %d was %.5g", err, len(first.Tallies), first.lastLoss())
	}
	r.fail(err)
}
