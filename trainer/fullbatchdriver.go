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

// fullBatchDriver drives the FullBatchGroup of a host until it has no members.
type fullBatchDriver struct {
	host    *Host
	method  func() FullBatch // made on first use, without the host's lock, which Status needs
	group   *FullBatchGroup
	runs    map[param.Worker]*activeWorker // of the members
	replies chan exchange.Reply
	wakeup  chan struct{}   // capacity 1: updateMembers has something to do
	readers chan struct{}   // a semaphore that limits the concurrent calls of Prepare
	joins   []pendingMember // guarded by the host's lock
	dropped []GroupMember   // those whose blocks releaseDropped has not yet judged
	// releasing says that a member has been asked to leave since the last call of updateMembers.
	releasing atomic.Bool
}

// pendingMember is a worker that joins the group once its rows are prepared.
type pendingMember struct {
	member GroupMember
	run    *activeWorker
	ready  chan error // buffered: the result of Prepare
}

// joinLocked makes a worker a member of the host's group, and begins one if there is none.
func (h *Host) joinLocked(m GroupMember, r *activeWorker) {
	t := h.mu.driver
	if t == nil {
		t = &fullBatchDriver{host: h, group: NewFullBatchGroup(h.config.Plan, h.ranges, h.config.Pulled),
			runs: map[param.Worker]*activeWorker{}, readers: make(chan struct{}, readersPerCore*runtime.GOMAXPROCS(0)),
			replies: make(chan exchange.Reply, 2*len(h.config.Plan.Ranges)), wakeup: make(chan struct{}, 1)}
		t.method = sync.OnceValue(func() FullBatch { return h.config.FullBatch(h) })
		h.mu.driver = t
		ctx, cancel := context.WithCancel(context.WithoutCancel(r.ctx)) // the driver outlives its first member
		h.group.Go(func() { defer cancel(); t.work(ctx) })
	}
	j := pendingMember{m, r, make(chan error, 1)}
	t.joins = append(t.joins, j)
	r.clock.start()
	r.waiting.Store(true)
	h.group.Go(func() {
		err := t.prepare(r)
		r.clock.lap(reading)
		j.ready <- err // the driver now owns r
	})
	context.AfterFunc(r.ctx, t.wake)
	t.wake()
}

// prepare calls FullBatch.Prepare for a worker, once a reader slot is free. The slots bound memory: a host may get
// hundreds of workers at once, and each needs buffers while it reads. Before and after its turn the worker is marked as
// waiting, so that the coordinator does not consider it stalled.
func (t *fullBatchDriver) prepare(r *activeWorker) error {
	select {
	case t.readers <- struct{}{}:
		defer func() { <-t.readers }()
	case <-r.ctx.Done():
		return context.Cause(r.ctx)
	}
	r.waiting.Store(false)
	defer r.waiting.Store(true)
	return t.host.group.Do(func() error { return t.method().Prepare(r) })
}

// readersPerCore is the number of workers that prepare at a time for each core. A second one uses the core while the
// first waits for another trainer or a disk.
const readersPerCore = 2

// wake interrupts a wait for servers.
func (t *fullBatchDriver) wake() {
	select {
	case t.wakeup <- struct{}{}:
	default:
	}
}

func (t *fullBatchDriver) work(ctx context.Context) {
	defer t.host.store.Close() // the next driver has a new method, which cannot find what this one has stored
	for t.updateMembers() {
		if t.group.Empty() || !t.pull(ctx) {
			continue
		}
		present, ended := t.group.Present()
		over, err := ended, error(nil)
		if !ended {
			over, err = t.read(t.runs[present[0].ID])
		}
		switch {
		case err != nil:
			t.end(present[0], Outcome{Err: err})
		case over:
			for _, m := range present {
				t.end(m, Outcome{})
			}
		default:
			t.releaseDropped(present[0].Round)
			t.contribute(ctx, present)
		}
	}
}

// read gives the method the responses to the pulls of the round's first worker.
func (t *fullBatchDriver) read(first *activeWorker) (over bool, err error) {
	if method, ok := t.method().(TeamContributor); ok {
		if err := method.Resume(first); err != nil {
			return false, err
		}
	}
	t.host.compute(func() { over, err = t.method().Read(t.group.Front()) })
	if round := t.group.Front().Round(); over && round%t.group.stride != 0 { // the other workers would wait forever
		return false, param.Errorf(param.Invalid, "the training method has ended within an epoch, in round %d", round)
	}
	return over, err
}

// updateMembers adds the workers that join and removes those that leave. It returns false when none is left.
func (t *fullBatchDriver) updateMembers() bool {
	if !t.join() {
		return false
	}
	t.releasing.Store(false)
	for id, r := range t.runs {
		if r.ctx.Err() != nil { // nobody waits for its outcome
			t.drop(GroupMember{ID: id})
		} else if m := t.group.Member(id); r.leaves(m.Round) {
			m.Leaves = true
		}
	}
	for _, m := range t.group.RemoveLeavers() {
		t.end(m, Outcome{Released: true})
	}
	return true
}

// join adds all pending members. It returns false if the group is empty, and then detaches the driver from the host.
func (t *fullBatchDriver) join() bool {
	h := t.host
	for {
		h.mu.Lock()
		joins := t.joins
		t.joins = nil
		if len(joins) == 0 {
			defer h.mu.Unlock()
			if t.group.Empty() {
				h.mu.driver, h.store = nil, h.budget.NewStore(h.config.TempDir)
			}
			return !t.group.Empty()
		}
		h.mu.Unlock()
		for _, j := range joins {
			err := <-j.ready
			t.group.Join(j.member)
			t.runs[j.member.ID] = j.run
			if err != nil && j.run.ctx.Err() == nil {
				t.end(t.group.Member(j.member.ID), Outcome{Err: err})
			}
		}
	}
}

func (t *fullBatchDriver) drop(m GroupMember) {
	t.group.Drop(m.ID)
	delete(t.runs, m.ID)
	t.dropped = append(t.dropped, m)
}

// releaseDropped frees the coded blocks of the workers that a round goes on without. That cannot be done as they are
// dropped, since a worker may return at once under a new term, and the evaluation reads the blocks of finished ones.
// Those may finish before worker 0 has relayed the last rounds of the epoch.
func (t *fullBatchDriver) releaseDropped(round param.Round) {
	t.dropped = slices.DeleteFunc(t.dropped, func(m GroupMember) bool {
		if m.Round <= round && !t.host.isMember(m.ID) {
			t.host.data.coded.release(m.ID)
		}
		return m.Round <= round
	})
}

// end removes a member and reports its outcome.
func (t *fullBatchDriver) end(m *GroupMember, o Outcome) {
	r := t.runs[m.ID]
	t.drop(*m)
	o.Worker, o.Term, o.Round = m.ID, m.Term, m.Round
	t.host.finish(r, o)
}

// pull begins a round and waits for what it needs. It returns false when the group has
// to be updated first.
func (t *fullBatchDriver) pull(ctx context.Context) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	pulls := t.group.Begin(func(round param.Round, last bool) *ColumnPartition {
		if last {
			return t.host.ranges.None()
		}
		keys := t.method().Keys(round)
		if t.admitRound(keys.keys()) != nil {
			return t.host.ranges.None()
		}
		return keys
	})
	t.host.send(ctx, pulls, t.replies)
	present, _ := t.group.Present()
	if err := t.host.memory.failure(); err != nil {
		for _, m := range present {
			t.end(m, Outcome{Err: err})
		}
		return false
	}
	for id, r := range t.runs { // the members that are ahead of this round go on waiting after it
		r.round.Store(uint64(t.group.Member(id).Round))
		r.waiting.Store(true)
	}
	for _, m := range present {
		defer t.runs[m.ID].waiting.Store(false)
	}
	for {
		select {
		case r := <-t.replies:
			for _, member := range t.runs {
				member.clock.lap(t.group.awaits())
			}
			if complete, changed := t.handle(r); complete || changed {
				return complete
			}
		case <-t.wakeup:
			return false
		}
	}
}

// handle takes a reply. It reports whether the round's pulls are complete, and whether the group has changed.
func (t *fullBatchDriver) handle(r exchange.Reply) (complete, changed bool) {
	if r.Done != nil {
		defer r.Done()
	}
	err := r.Err
	if err == nil && !r.Request.Push {
		if t.group.SkipPast(r.Request, r.Values) {
			return false, true
		}
		err = t.host.checkPullLength(&r)
	}
	switch {
	case err != nil:
		failed, changed := t.group.Rejected(r.Request)
		if failed != nil {
			if param.KindOf(err) == param.Diverged {
				err = t.host.diverged(failed.ID, r.Request.Round, "")
			}
			t.end(failed, Outcome{Err: err})
		}
		return false, changed
	case r.Request.Push:
		t.group.Pushed(r.Request)
		return false, t.group.HasLeavers()
	}
	return t.group.Pulled(r.Request, r.Values), false
}

// contribute computes the members' contributions on all cores, and pushes their sum. If one fails, the others repeat
// the round without it.
func (t *fullBatchDriver) contribute(ctx context.Context, present []*GroupMember) {
	if method, ok := t.method().(ChunkPuller); ok && !t.pullChunks(ctx, method, present) {
		return
	}
	compute := t.computeMembers
	if _, ok := t.method().(TeamContributor); ok {
		compute = t.computeTeams
	}
	round, runs := present[0].Round, buffer.Map(present, func(m *GroupMember) *activeWorker { return t.runs[m.ID] })
	began := runs[0].clock.read()
	if !compute(present) {
		return
	}
	requests := t.group.Push()
	for len(requests) > 1 && t.group.Complete(requests[0]) {
		t.host.send(ctx, requests[:1], t.replies)
		requests = requests[1:]
		runtime.Gosched() // with a single core, the push would otherwise wait until this goroutine is preempted
	}
	for _, r := range requests {
		t.group.Complete(r)
	}
	for _, r := range runs { // waiting for the other members counts as computing time
		r.clock.lap(computing)
	}
	busy := runs[0].clock.read().Sub(began)
	t.host.send(ctx, requests, t.replies)
	for i, r := range runs {
		if r.computed += busy; round%t.host.config.Plan.PerEpoch == 0 {
			r.busy.Store(int64(r.computed))
		}
		r.clock.rounds.Add(uint64(present[i].Round - round))
		r.round.Store(uint64(present[i].Round))
		r.clock.lap(pushing)
	}
}

// computeTeams adds the contribution of each team to the group, and reports whether all have succeeded.
func (t *fullBatchDriver) computeTeams(present []*GroupMember) bool {
	for _, team := range t.group.Teams(t.host.config.Plan.Job.Method().Exact) {
		runs := t.assignments(team)
		x, err := t.method().(TeamContributor).ContributeTeam(runs)
		for _, m := range present {
			t.runs[m.ID].ticks.Add(1)
			t.runs[m.ID].clock.lap(computing)
		}
		if err != nil {
			if !slices.ContainsFunc(runs, func(a Assignment) bool { return a.Context().Err() != nil }) {
				t.end(team[0], Outcome{Err: err})
			}
			return false
		}
		t.group.AddTeam(team, x)
	}
	return true
}

// computeMembers is like computeTeams, but computes each member's contribution separately. Once a member has been asked
// to leave, it starts no further ones. A slow host thus pushes what it has, and gives up its workers without making the
// job wait for its whole pass.
func (t *fullBatchDriver) computeMembers(present []*GroupMember) bool {
	var sum sync.Mutex
	joinUnlocked := func(left, right *Contribution) *Contribution {
		sum.Unlock()
		defer sum.Lock()
		return left.join(right)
	}
	failures := make([]error, len(present))
	runs := buffer.Map(present, func(m *GroupMember) *activeWorker { return t.runs[m.ID] })
	var failed atomic.Bool
	contribute := func(i int) {
		x, err := t.method().Contribute(runs[i])
		for _, r := range runs { // counts as progress for all, so that waiting members do not look stalled
			r.ticks.Add(1)
		}
		if failures[i] = err; err != nil {
			failed.Store(true)
			return
		}
		sum.Lock()
		defer sum.Unlock()
		t.group.add(present[i], x, joinUnlocked)
	}
	var taken atomic.Int64 // members are taken in order, so that few sums wait for their siblings
	concurrency := t.concurrency(len(present))
	end := len(limitLoneMembers(present, max(concurrency, leastLoneMembers)))
	parallel.Do(concurrency, math.MaxInt32, func(int) {
		for i := int(taken.Add(1)) - 1; i < end && !failed.Load() && (i == 0 || !t.releasing.Load()); i = int(taken.Add(1)) - 1 {
			contribute(i)
		}
	})
	for i, m := range present {
		if failures[i] != nil && runs[i].ctx.Err() == nil {
			t.end(m, Outcome{Err: failures[i]})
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
			if limit--; limit < 0 {
				return present[:i]
			}
		}
	}
	return present
}
