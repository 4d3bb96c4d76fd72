package psserver

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"parley/internal/net/wire"
	"parley/internal/param"
	"parley/internal/process/memory"
	"parley/internal/process/panics"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
)

// Server holds the ranges of this node, which may be of any number of jobs. This file has its table of ranges, and the
// calls with which the node's agent creates, fences and drops them. Trainers reach the ranges through Exchange.
//
// A key is one parameter, and a column is the neighbouring keys of one feature. If a range has a replica on another
// server, a gate holds its responses back until the replica has acknowledged the state that they reveal. The error
// kinds tell the caller what to do: clients retry after NotOwner, while Stale marks an order or request that a newer
// one has overtaken.
type Server struct {
	parleyv1.UnimplementedParametersServer
	// OnPanic gets the panics of a job's requests, and has to fail the job. It may be called with the lock of a range.
	// It is set before the server is used; the default panics again.
	OnPanic func(param.JobID, *panics.Panic)

	// lastTicket is the ps.PullTicket of the latest pull.
	lastTicket atomic.Uint64
	// hasFullBatch says that the server has had a full-batch range, where a small request can start a long computation.
	// exchange.go then no longer treats a message with several small requests as quick to serve.
	hasFullBatch atomic.Bool

	// LimitMemory sets these.
	node   param.NodeID             // the name of this node, for errors
	memory *memory.Guard            // nil if there is no limit
	onFull func(param.JobID, error) // is told of a job that loses its ranges for lack of memory

	mu struct {
		sync.Mutex
		jobs    map[param.JobID]map[param.RangeID]*hostedRange // the ranges and replicas, whose ids differ
		eras    map[param.JobID]int                            // the era of the last Create; older ones are rejected
		passes  map[param.JobID]string                         // the token that requests must have (see Protect)
		evicted map[param.JobID]error                          // why jobs have lost their ranges here
		kept    map[param.JobID]keptRanges                     // the copies for early stopping (see Keep)
		dropped []*hostedRange                                 // dropped replicas that still compute, blocking a stream
	}
}

// New returns a server without ranges.
func New() *Server {
	s := &Server{OnPanic: func(_ param.JobID, p *panics.Panic) { panic(p) }}
	s.mu.jobs = map[param.JobID]map[param.RangeID]*hostedRange{}
	s.mu.eras = map[param.JobID]int{}
	s.mu.passes = map[param.JobID]string{}
	s.mu.evicted = map[param.JobID]error{}
	s.mu.kept = map[param.JobID]keptRanges{}
	return s
}

// hostedRange is a range or replica on this server, with its lock and its pending responses.
type hostedRange struct {
	// These never change.
	job     param.JobID // the job that it belongs to
	era     int         // the job's era when the range was created; each rollback begins a new one
	columns int64       // the number of its columns
	width   int64       // the number of keys in a column
	floats  int         // the number of floats that a pull returns for a column

	// These can be read without waiting for a computation.
	pushed          atomic.Int64          // the bytes of all values pushed so far
	pulled          atomic.Int64          // the bytes of all values pulled so far
	moving          atomic.Bool           // the range is on its way to another server
	isReplica       atomic.Bool           // this is a replica, which gets its updates from the primary
	bytes           atomic.Int64          // ps.Range.Bytes after the last push
	pendingKeyBytes atomic.Int64          // ps.Range.PendingKeyBytes after the last push
	outOfMemory     atomic.Pointer[error] // set by StopGrowth: why the next push evicts the job

	// progress has a lock of its own for the same reason.
	progress struct {
		sync.Mutex
		status RangeStatus // as of the last push
	}

	mu struct {
		sync.Mutex
		core        *ps.Range                        // the state machine
		waiting     map[ps.PullTicket]responseTarget // the pulls that core has not answered yet
		unavailable error                            // if not nil, the range is dropped or moving, and requests get this
		snapshot    *scheduledSnapshot               // the snapshot that is to be taken, or nil
		replica     *replicaLink                     // the link to its replica; nil without one
	}
}

// responseTarget is where the response to a request goes.
type responseTarget struct {
	out      *replyQueue     // the queue of the request's stream
	id       uint64          // the request's id on that stream
	encoding wire.Encoding   // the encoding that the values of the response are to have
	hold     *wire.BufferRef // keeps the buffer with the pull's keys alive until the response
}

// Create replaces the ranges of a job. The error is Invalid for a duplicate range, and Stale for an old era.
func (s *Server) Create(job param.JobID, era int, ranges []*ps.Range) error {
	made := map[param.RangeID]*hostedRange{}
	for _, r := range ranges {
		id := r.Spec().ID
		if made[id] != nil {
			return param.Errorf(param.Invalid, "duplicate range %d of job %s", id, job)
		}
		made[id] = newHostedRange(job, era, r)
		s.noteMethod(r)
	}
	s.mu.Lock()
	if err := s.checkEraLocked(job, era); err != nil {
		s.mu.Unlock()
		return err
	}
	old := s.mu.jobs[job]
	s.mu.jobs[job] = made
	s.mu.eras[job] = era
	delete(s.mu.evicted, job)
	s.mu.Unlock()
	// The guard that watches the process's memory sleeps while there is no job.
	if s.memory != nil {
		s.memory.Wake()
	}
	for _, h := range old {
		h.retire(param.Errorf(param.NotOwner, "the ranges of job %s were recreated", job))
	}
	return nil
}

// Protect requires a token (pass) for access to the ranges of a job. Only the nodes that work on the job have
// it. An empty token turns the check off.
func (s *Server) Protect(job param.JobID, pass string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.passes[job] = pass
}

// noteMethod sets hasFullBatch for a range that is put into service.
func (s *Server) noteMethod(r *ps.Range) {
	if r.Spec().FullBatch() != nil {
		s.hasFullBatch.Store(true)
	}
}

// checkEraLocked rejects ranges of an era that is over.
func (s *Server) checkEraLocked(job param.JobID, era int) error {
	if now := s.mu.eras[job]; era < now {
		return param.Errorf(param.Stale, "ranges of era %d: job %s is in era %d", era, job, now)
	}
	return nil
}

func newHostedRange(job param.JobID, era int, r *ps.Range) *hostedRange {
	spec := r.Spec()
	h := &hostedRange{
		job:     job,
		era:     era,
		columns: int64(spec.Columns()),
		width:   int64(spec.Width),
		floats:  spec.Width * spec.Pulled(),
	}
	h.mu.core = r
	h.mu.waiting = map[ps.PullTicket]responseTarget{}
	// These set h.bytes, h.pendingKeyBytes and h.progress from the range.
	h.accountLocked()
	h.publishProgressLocked()
	return h
}

// Drop forgets a job. What waits for its ranges is rejected with the reason.
func (s *Server) Drop(job param.JobID, reason string) {
	s.mu.Lock()
	ranges := s.mu.jobs[job]
	delete(s.mu.jobs, job)
	delete(s.mu.eras, job)
	delete(s.mu.passes, job)
	delete(s.mu.kept, job)
	delete(s.mu.evicted, job)
	s.mu.Unlock()
	bytes := int64(0)
	for _, h := range ranges {
		h.retire(param.Errorf(param.NotOwner, "job %s is over: %s", job, reason))
		bytes += h.bytes.Load()
	}
	// An idle server would collect no garbage for minutes, so this schedules a collection if the ranges were large.
	reclaimSoon(bytes)
}

// Jobs returns the jobs that have ranges here, in no particular order.
func (s *Server) Jobs() []param.JobID {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.mu.jobs))
}

// retire rejects all pending and future requests to a range that was removed from the server. If the range is
// computing, that happens in the background afterwards.
func (h *hostedRange) retire(err error) {
	finish := func() {
		defer h.mu.Unlock()
		h.retireLocked(err)
		h.mu.replica = nil
	}
	if h.mu.TryLock() {
		finish()
		return
	}
	go func() {
		h.mu.Lock()
		finish()
		reclaimSoon(h.bytes.Load())
	}()
}

// locked calls f with the range's lock, and releases it even if f panics.
func (h *hostedRange) locked(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
}

// retireLocked takes the range out of service. It cancels its snapshot, and rejects with err the held pulls, the
// responses that wait for the replica, and all later requests.
func (h *hostedRange) retireLocked(err error) {
	h.mu.unavailable = err
	h.mu.snapshot = nil
	for ticket, w := range h.mu.waiting {
		w.reject(err)
		delete(h.mu.waiting, ticket)
	}
	if f := h.mu.replica; f != nil {
		for _, a := range f.gate.Drop() {
			a.reject(err)
		}
	}
}

// Fence raises the terms of workers on some ranges of a job. It calls tell with the round at which each worker must
// resume: the earliest that any of the ranges still needs from it. terms[i] is the new term of workers[i]. If ranges
// have replicas, tell is called only once these have all updates, which may be after Fence has returned.
func (s *Server) Fence(job param.JobID, ids []param.RangeID, workers []param.Worker, terms []param.Term,
	tell func([]param.Round, error)) {
	ranges, err := s.findRanges(job, ids)
	if err != nil {
		tell(nil, err)
		return
	}
	next := make([]param.Round, len(workers))
	for i, w := range workers {
		next[i] = ^param.Round(0)
		for _, h := range ranges {
			n, err := h.fence(w, terms[i])
			if err != nil {
				tell(nil, err)
				return
			}
			next[i] = min(next[i], n)
		}
	}
	done := afterAll(1+len(ranges), func(err error) { tell(next, err) }) // one part for each range, and this call
	for _, h := range ranges {
		// passFence returns false if the replica lacks updates, and then calls done itself when it has them.
		if h.passFence(done) {
			done(nil)
		}
	}
	done(nil)
}

// afterAll returns a function for each part of an operation to call when it ends. It calls notify once: when all parts
// are done, or the first one fails.
func afterAll(parts int, notify func(error)) func(error) {
	var ended atomic.Int64
	var once sync.Once
	return func(err error) {
		if err != nil || ended.Add(1) == int64(parts) {
			once.Do(func() { notify(err) })
		}
	}
}

func (h *hostedRange) fence(w param.Worker, term param.Term) (param.Round, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	next, refused, err := h.mu.core.Fence(w, term)
	h.respondLocked(refused)
	return next, err
}

// JobRanges lists the ranges and replicas of one job on this server.
type JobRanges struct {
	Era    int             // the era that they belong to
	Ranges []param.RangeID // the replicas, and the ranges that are not moving away, in no particular order
}

// Holdings returns the ranges and replicas on this server, by job. The agent reports them when it connects to a
// coordinator, which may have restarted.
func (s *Server) Holdings() map[param.JobID]JobRanges {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[param.JobID]JobRanges{}
	for job, ranges := range s.mu.jobs {
		var x JobRanges
		for id, h := range ranges {
			x.Era = h.era
			if !h.moving.Load() {
				x.Ranges = append(x.Ranges, id)
			}
		}
		all[job] = x
	}
	return all
}

// authorizedRange returns the range that a request names, after checking the job's token, which is part of name.
func (s *Server) authorizedRange(name param.JobID, id param.RangeID) (*hostedRange, error) {
	// A request names a protected job as ID/TOKEN.
	job, pass := name.Cut()
	authorized := s.pass(job) == pass
	h, err := s.findRange(job, id)
	if err == nil && !authorized {
		return nil, param.Errorf(param.Denied, "only nodes that work on job %s may access its parameters", job)
	}
	return h, err
}

// findRange returns a range or replica of a job. The error is NotOwner, on which clients retry.
func (s *Server) findRange(job param.JobID, id param.RangeID) (*hostedRange, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.findRangeLocked(job, id)
}

func (s *Server) findRangeLocked(job param.JobID, id param.RangeID) (*hostedRange, error) {
	switch ranges := s.mu.jobs[job]; {
	case ranges == nil:
		return nil, s.unknownJobError(job)
	case ranges[id] != nil:
		return ranges[id], nil
	// The job's ranges were dropped for lack of memory, which has left it an empty table.
	case s.mu.evicted[job] != nil:
		return nil, s.mu.evicted[job]
	}
	return nil, param.Errorf(param.NotOwner, "range %d of job %s is not on this node", id, job)
}

func (s *Server) unknownJobError(job param.JobID) error {
	return param.Errorf(param.NotOwner, "no ranges of job %s are on this node", job)
}

// findRanges returns the given ranges of a job. The error is NotOwner when one of them is
// not here.
func (s *Server) findRanges(job param.JobID, ids []param.RangeID) (map[param.RangeID]*hostedRange, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.jobs[job] == nil {
		return nil, s.unknownJobError(job)
	}
	found := map[param.RangeID]*hostedRange{}
	for _, id := range ids {
		h, err := s.findRangeLocked(job, id)
		if err != nil {
			return nil, err
		}
		found[id] = h
	}
	return found, nil
}

// pass returns the token of a job, or "" if it is not protected.
func (s *Server) pass(job param.JobID) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.passes[job]
}
