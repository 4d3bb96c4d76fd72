package trainer

import (
	"context"
	"math"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/net/exchange"
	"parley/internal/param"
)

// This file runs the rounds of a full-batch method on one trainer. It uses these terms:
//   - The host runs one job on the trainer. An assignment (activeWorker, often called a run) is one worker on it under
//     one term. Its ticks and its flag waiting show the coordinator that it is not stalled, and clock.lap books the
//     time since the last lap to an activity.
//   - The members are the workers in the group. Those that are furthest behind are present: they take part in the
//     current round, and the others wait. The first present one pulls for all, through the group's Front.
//   - A team is a run of consecutive workers whose contributions are summed and pushed as one. After a range has
//     rejected such a sum, its members repeat the round and push alone.
//   - The method's FullBatch loads a worker's rows (Prepare), names the parameters that a round pulls (Keys), decodes
//     the responses (Read), and computes a worker's contribution (Contribute). A TeamContributor computes that of a
//     whole team at once.

// fullBatchDriver runs all workers of a host under a full-batch method. Its goroutine steps their state machine, a
// FullBatchGroup: it sends the group's requests, passes it the replies, and calls the method's FullBatch to compute the
// contributions. Host.Assign starts a driver for the first worker, and the driver ends when no worker is left.
//
// Only the driver's goroutine uses the fields, unless their comments say otherwise.
type fullBatchDriver struct {
	// host is the host whose workers these are. It never changes, so any goroutine may read it.
	host *Host
	// method returns the worker half of the method, on any goroutine. That is made on first use, so that this does not
	// happen under the host's lock, which Status needs.
	method func() FullBatch
	// group has the members and the state of their round.
	group *FullBatchGroup
	// workers has the assignment of each member of the group.
	workers map[param.Worker]*activeWorker
	// replies receives the replies of the servers. It has room for a push and a pull to each range.
	replies chan exchange.Reply
	// wakeup says that updateMembers has something to do. Any goroutine may send, and one pending signal is enough.
	wakeup chan struct{}
	// prepareSlots is a semaphore that limits the concurrent calls of FullBatch.Prepare, on their own goroutines.
	prepareSlots chan struct{}
	// joins has the workers that are assigned but not yet members. It is guarded by the host's lock.
	joins []pendingMember
	// dropped has the former members whose coded blocks releaseDropped has yet to free or keep.
	dropped []GroupMember
	// releasing says that a member has been asked to leave since the last call of updateMembers. Host.Release sets it.
	releasing atomic.Bool
}

// pendingMember is a worker that joins the group once its rows are prepared.
type pendingMember struct {
	// member is what the group will know of the worker.
	member GroupMember
	// run is its assignment.
	run *activeWorker
	// ready receives the result of FullBatch.Prepare. It has room for that, so the sender never blocks.
	ready chan error
}

// joinLocked starts preparing a worker, and queues it to become a member of the host's group. It starts a driver if
// there is none. The caller holds the host's lock.
func (h *Host) joinLocked(m GroupMember, r *activeWorker) {
	d := h.mu.driver
	if d == nil {
		d = &fullBatchDriver{
			host:         h,
			group:        NewFullBatchGroup(h.config.Plan, h.ranges, h.config.Pulled),
			workers:      map[param.Worker]*activeWorker{},
			prepareSlots: make(chan struct{}, preparersPerCore*runtime.GOMAXPROCS(0)),
			replies:      make(chan exchange.Reply, 2*len(h.config.Plan.Ranges)),
			wakeup:       make(chan struct{}, 1),
		}
		d.method = sync.OnceValue(func() FullBatch { return h.config.FullBatch(h) })
		h.mu.driver = d
		ctx, cancel := context.WithCancel(context.WithoutCancel(r.ctx)) // the driver outlives its first member
		h.goroutines.Go(func() {
			defer cancel()
			d.run(ctx)
		})
	}
	j := pendingMember{m, r, make(chan error, 1)}
	d.joins = append(d.joins, j)
	r.clock.start()
	r.waiting.Store(true)
	h.goroutines.Go(func() {
		err := d.prepare(r)
		r.clock.lap(reading)
		j.ready <- err // the driver now owns r
	})
	context.AfterFunc(r.ctx, d.wake)
	d.wake()
}

// prepare calls FullBatch.Prepare for a worker, once one of the prepareSlots is free. The slots bound memory: a host
// may get hundreds of workers at once, and each needs buffers while it reads. Before and after its turn the worker is
// marked as waiting, so that the coordinator does not consider it stalled.
func (d *fullBatchDriver) prepare(r *activeWorker) error {
	select {
	case d.prepareSlots <- struct{}{}:
		defer func() { <-d.prepareSlots }()
	case <-r.ctx.Done():
		return context.Cause(r.ctx)
	}
	r.waiting.Store(false)
	defer r.waiting.Store(true)
	return d.host.goroutines.Do(func() error { return d.method().Prepare(r) })
}

// preparersPerCore is the number of workers that prepare at a time for each core. A second one uses the core while the
// first waits for another trainer or a disk.
const preparersPerCore = 2

// wake interrupts a wait for servers.
func (d *fullBatchDriver) wake() {
	select {
	case d.wakeup <- struct{}{}:
	default:
	}
}

// run is the driver's goroutine. Each turn of its loop updates the members, pulls for those that are furthest behind,
// and then either ends them or computes and pushes their contributions. An error of Read ends only the round's
// first worker.
func (d *fullBatchDriver) run(ctx context.Context) {
	defer d.host.store.Close() // the next driver has a new method, which cannot find what this one has stored
	for d.updateMembers() {
		if d.group.Empty() || !d.pull(ctx) {
			continue
		}
		// ended says that the members have done all rounds of their assignments. The method may also end them earlier,
		// as when it has converged.
		present, ended := d.group.Present()
		over := ended
		var err error
		if !ended {
			over, err = d.readResponses(d.workers[present[0].ID])
		}
		switch {
		case err != nil:
			d.endMember(present[0], Outcome{Err: err})
		case over:
			for _, m := range present {
				d.endMember(m, Outcome{})
			}
		default:
			d.releaseDropped(present[0].Round)
			d.contribute(ctx, present)
		}
	}
}

// readResponses gives the method the responses to the pulls of the round's first worker. over says that the method has
// ended.
func (d *fullBatchDriver) readResponses(first *activeWorker) (over bool, err error) {
	if method, ok := d.method().(TeamContributor); ok {
		// Resume is the method's chance to wait for servers before the round, which Read must not do.
		if err := method.Resume(first); err != nil {
			return false, err
		}
	}
	d.host.compute(func() { over, err = d.method().Read(d.group.Front()) })
	// If worker 0 relays, the others take part only in rounds that are multiples of stride, and would wait forever if
	// the method ended in another one. stride is the number of rounds in an epoch of such a method, and otherwise 1.
	if round := d.group.Front().Round(); over && round%d.group.stride != 0 {
		return false, param.Errorf(param.Invalid, "the training method has ended within an epoch, in round %d", round)
	}
	return over, err
}

// updateMembers adds the workers that join and removes those that leave. It returns false when none is left.
func (d *fullBatchDriver) updateMembers() bool {
	if !d.addPending() {
		return false
	}
	d.releasing.Store(false)
	for id, r := range d.workers {
		// The coordinator may have asked the worker to stop, now or at some round, so that it can move. It is removed
		// once its last push has been acknowledged, and is reported as Released.
		if r.ctx.Err() != nil { // nobody waits for its outcome
			d.drop(GroupMember{ID: id})
		} else if m := d.group.Member(id); r.leaves(m.Round) {
			m.Leaves = true
		}
	}
	for _, m := range d.group.RemoveLeavers() {
		d.endMember(m, Outcome{Released: true})
	}
	return true
}

// addPending adds all pending members, and waits until each is prepared. It returns false if the group is empty, and
// then detaches the driver from the host. It does that under the lock under which it found no pending member, so a
// worker that is assigned later starts a new driver.
func (d *fullBatchDriver) addPending() bool {
	h := d.host
	for {
		h.mu.Lock()
		joins := d.joins
		d.joins = nil
		if len(joins) == 0 {
			defer h.mu.Unlock()
			if d.group.Empty() {
				h.mu.driver = nil
				// The store is where a method keeps data between passes. run closes the old one, and the next driver
				// gets this one.
				h.store = h.budget.NewStore(h.config.TempDir)
			}
			return !d.group.Empty()
		}
		h.mu.Unlock()
		for _, j := range joins {
			err := <-j.ready
			d.group.Join(j.member)
			d.workers[j.member.ID] = j.run
			if err != nil && j.run.ctx.Err() == nil {
				d.endMember(d.group.Member(j.member.ID), Outcome{Err: err})
			}
		}
	}
}

// drop removes a member without a report, and queues it for releaseDropped.
func (d *fullBatchDriver) drop(m GroupMember) {
	d.group.Drop(m.ID)
	delete(d.workers, m.ID)
	d.dropped = append(d.dropped, m)
}

// releaseDropped frees the coded blocks of the dropped workers that have moved away, which shows when the host goes on
// to their next round without them. That cannot be done as they are dropped, since a worker may return at once under a
// new term, and the evaluation reads the blocks of finished ones. A finished worker's next round is later than the
// rounds that worker 0 still relays, so its blocks stay.
func (d *fullBatchDriver) releaseDropped(round param.Round) {
	d.dropped = slices.DeleteFunc(d.dropped, func(m GroupMember) bool {
		if m.Round <= round && !d.host.isMember(m.ID) {
			d.host.data.coded.release(m.ID)
		}
		return m.Round <= round
	})
}

// endMember removes a member and reports its outcome.
func (d *fullBatchDriver) endMember(m *GroupMember, o Outcome) {
	r := d.workers[m.ID]
	d.drop(*m)
	o.Worker = m.ID
	o.Term = m.Term
	o.Round = m.Round
	d.host.endAssignment(r, o)
}

// pull begins a round, and waits until all ranges have responded. It returns false if the members have to be updated
// first. If the round does not fit into memory, it ends the round's members with that error.
func (d *fullBatchDriver) pull(ctx context.Context) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	pulls := d.group.Begin(func(round param.Round, last bool) *ColumnPartition {
		// After their last round, members pull no keys. The pull only waits until all contributions are applied.
		if last {
			return d.host.ranges.None()
		}
		keys := d.method().Keys(round)
		// The memory budget remembers a refusal, and failure returns it below. admitRound checks that the round's
		// values and sums fit into the node's memory.
		if d.admitRound(keys.keyCount()) != nil {
			return d.host.ranges.None()
		}
		return keys
	})
	d.host.send(ctx, pulls, d.replies)
	present, _ := d.group.Present()
	if err := d.host.memory.failure(); err != nil {
		for _, m := range present {
			d.endMember(m, Outcome{Err: err})
		}
		return false
	}
	for id, r := range d.workers { // the members that are ahead of this round go on waiting after it
		r.round.Store(uint64(d.group.Member(id).Round))
		r.waiting.Store(true)
	}
	for _, m := range present {
		defer d.workers[m.ID].waiting.Store(false)
	}
	for {
		select {
		case r := <-d.replies:
			for _, member := range d.workers {
				// waitPhase says whether the time counts as pushing, as waiting for other workers, or as pulling.
				member.clock.lap(d.group.waitPhase())
			}
			if complete, changed := d.handleReply(r); complete || changed {
				return complete
			}
		case <-d.wakeup:
			return false
		}
	}
}

// handleReply passes a reply to the group, and ends a member whose request has failed. It reports whether the round's
// pulls are complete, and whether the members have changed, so that the round must begin again.
func (d *fullBatchDriver) handleReply(r exchange.Reply) (complete, changed bool) {
	if r.Done != nil {
		defer r.Done()
	}
	err := r.Err
	if err == nil && !r.Request.Push {
		// A response may say that all ranges have completed this round already. The members then skip it.
		if d.group.SkipPast(r.Request, r.Values) {
			return false, true
		}
		err = d.host.checkPullLength(&r)
	}
	switch {
	case err != nil:
		// failed is nil if the request is obsolete, or if it was that of a team, which is then split up.
		failed, changed := d.group.Rejected(r.Request)
		if failed != nil {
			if param.KindOf(err) == param.Diverged {
				err = d.host.diverged(failed.ID, r.Request.Round, "")
			}
			d.endMember(failed, Outcome{Err: err})
		}
		return false, changed
	case r.Request.Push:
		d.group.Pushed(r.Request)
		// A member that is to leave may have waited only for this acknowledgement.
		return false, d.group.HasLeavers()
	}
	return d.group.Pulled(r.Request, r.Values), false
}

// contribute computes the members' contributions on all cores, and pushes their sum. If one fails, the others repeat
// the round without it.
func (d *fullBatchDriver) contribute(ctx context.Context, present []*GroupMember) {
	// A ChunkPuller pulls further parameters after Read, a few chunks at a time. If that fails, the round begins again.
	if method, ok := d.method().(ChunkPuller); ok && !d.pullChunks(ctx, method, present) {
		return
	}
	compute := d.computeMembers
	if _, ok := d.method().(TeamContributor); ok {
		compute = d.computeTeams
	}
	round := present[0].Round
	runs := buffer.Map(present, func(m *GroupMember) *activeWorker { return d.workers[m.ID] })
	began := runs[0].clock.read()
	if !compute(present) {
		return
	}
	// Push returns the requests for the ranges, and advances the Round of each member that has contributed.
	requests := d.group.Push()
	// A method may defer computing its part for each range. Complete then computes it, and returns true. Such parts are
	// sent one by one, so that each travels while the next is computed.
	for len(requests) > 1 && d.group.Complete(requests[0]) {
		d.host.send(ctx, requests[:1], d.replies)
		requests = requests[1:]
		runtime.Gosched() // with a single core, the push would otherwise wait until this goroutine is preempted
	}
	for _, r := range requests {
		d.group.Complete(r)
	}
	for _, r := range runs { // waiting for the other members counts as computing time
		r.clock.lap(computing)
	}
	busy := runs[0].clock.read().Sub(began)
	d.host.send(ctx, requests, d.replies)
	for i, r := range runs {
		// The coordinator compares the busy times of the trainers, to move workers away from slow ones.
		r.busySoFar += busy
		// The busy time is published only after an epoch's first round, so that all trainers report the same rounds.
		if round%d.host.config.Plan.PerEpoch == 0 {
			r.busy.Store(int64(r.busySoFar))
		}
		r.clock.rounds.Add(uint64(present[i].Round - round))
		r.round.Store(uint64(present[i].Round))
		r.clock.lap(pushing)
	}
}

// computeTeams adds the contribution of each team to the group, and reports whether all have succeeded.
func (d *fullBatchDriver) computeTeams(present []*GroupMember) bool {
	// If the method's sums are Exact in any order, any run of consecutive workers is a team. Otherwise a team must be a
	// subtree of the fixed binary tree along which all contributions are added.
	for _, team := range d.group.Teams(d.host.config.Plan.Job.Method().Exact) {
		runs := d.assignments(team)
		x, err := d.method().(TeamContributor).ContributeTeam(runs)
		for _, m := range present {
			d.workers[m.ID].ticks.Add(1)
			d.workers[m.ID].clock.lap(computing)
		}
		if err != nil {
			if !slices.ContainsFunc(runs, func(a Assignment) bool { return a.Context().Err() != nil }) {
				d.endMember(team[0], Outcome{Err: err})
			}
			return false
		}
		d.group.AddTeam(team, x)
	}
	return true
}

// computeMembers is like computeTeams, but computes each member's contribution separately. Once a member has been asked
// to leave, it starts no further ones. A slow host thus pushes what it has, and gives up its workers without making the
// job wait for its whole pass.
func (d *fullBatchDriver) computeMembers(present []*GroupMember) bool {
	// sum guards the group. It is released while two contributions are added, so that several cores can add at once.
	var sum sync.Mutex
	joinUnlocked := func(left, right *Contribution) *Contribution {
		sum.Unlock()
		defer sum.Lock()
		return left.join(right)
	}
	failures := make([]error, len(present))
	runs := buffer.Map(present, func(m *GroupMember) *activeWorker { return d.workers[m.ID] })
	var failed atomic.Bool
	contribute := func(i int) {
		x, err := d.method().Contribute(runs[i])
		for _, r := range runs { // counts as progress for all, so that waiting members do not look stalled
			r.ticks.Add(1)
		}
		failures[i] = err
		if err != nil {
			failed.Store(true)
			return
		}
		sum.Lock()
		defer sum.Unlock()
		d.group.add(present[i], x, joinUnlocked)
	}
	var taken atomic.Int64 // members are taken in order, so that few sums wait for their siblings
	// concurrency is how many members may compute at once, within the node's memory.
	concurrency := d.concurrency(len(present))
	end := len(limitLoneMembers(present, max(concurrency, leastLoneMembers)))
	// The second argument estimates the work, and is so large that every task may get a goroutine.
	parallel.Do(concurrency, math.MaxInt32, func(int) {
		for {
			i := int(taken.Add(1)) - 1
			// The first member is computed even during a release, so that there is something to push.
			if i >= end || failed.Load() || i > 0 && d.releasing.Load() {
				return
			}
			contribute(i)
		}
	})
	for i, m := range present {
		if failures[i] != nil && runs[i].ctx.Err() == nil {
			d.endMember(m, Outcome{Err: failures[i]})
		}
	}
	return !failed.Load()
}

// leastLoneMembers is the lowest limit for limitLoneMembers, so that a host with few cores need not pull again after
// every few members.
const leastLoneMembers = 8

// limitLoneMembers returns the longest prefix of present in which at most limit members push alone. The contributions
// of such members are not summed, so all of them stay in memory until the push. The remaining members are computed
// after it.
func limitLoneMembers(present []*GroupMember, limit int) []*GroupMember {
	for i, m := range present {
		if m.alone {
			limit--
			if limit < 0 {
				return present[:i]
			}
		}
	}
	return present
}
