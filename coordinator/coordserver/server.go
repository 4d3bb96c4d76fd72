// Package coordserver is the cluster coordinator as a gRPC service. It drives one coordinator.Machine per
// job.
//
// Its main type is Server, which package node creates. Agents register with it and receive orders (service
// Control). Clients submit, watch and stop jobs (service Jobs). The Server owns what the machines lack:
// sessions and their leases, the clock, the job queue, and the job store, a directory that survives
// restarts and is replicated by Raft if there are several coordinators.
//
// A Server is safe for concurrent use. One lock guards the sessions and machines, and no file or network
// I/O happens under it.
package coordserver

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"parley/coordinator"
	"parley/internal/job"
	"parley/internal/kind"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// Config holds the coordinator's identity, timeouts and limits.
type Config struct {
	Node    param.NodeID
	Label   string // of the cluster; sessions of another one are rejected
	Version string // of Parley, for reports
	// Leader returns the address of the coordinator that jobs go to, and whether
	// that is this one. Others reject jobs and name it.
	Leader func() (bind string, self bool)
	// Lease is how long a trainer may be silent. A short one makes recovery fast;
	// a false alarm costs a move of its workers, no result.
	Lease time.Duration
	// ServerLease is how long a parameter server may be silent at most. Its end rolls jobs back.
	ServerLease time.Duration
	Limits      coordinator.Limits
	// Hooks returns those of a job's model kind. With nil no kind has any.
	Hooks func(*job.Job) kind.Hooks
	// Room is how many jobs there may be; the zero value is DefaultQueueLimits.
	Room QueueLimits
	// Disk returns the size of the file system for models, and what is free of it; nil where nobody
	// can tell.
	Disk func() (size, free int64, err error)
	// Keep says for how long those are remembered that are over; the zero value is DefaultRetention.
	Keep RetentionPolicy
	// Outputs are the directories and URLs below which jobs may write that are submitted as
	// confined; without any there are no such jobs.
	Outputs []string
	// Dir is where jobs are persisted, so that this coordinator takes them over
	// when it is started again; empty: they are not.
	Dir string
	// Group returns the addresses of several coordinators that remember the jobs together; nil: this one
	// remembers alone. Lead then says when this one leads.
	Group func() []string
	// Vanished reports that no node is at an address any more. It returns within a second or two. nil: nobody
	// can tell.
	Vanished func(bind string) bool
	// Observe, unless nil, is told of each job that is submitted or recovered. It is called under the Server's
	// lock, so it must neither block nor read the log.
	Observe func(JobLog)
	Logger  *slog.Logger
}

// Leases of a cluster: heartbeats come four times a second.
const (
	DefaultLease       = 1500 * time.Millisecond
	DefaultServerLease = 5 * time.Second
)

// tickEvery is how often leases and limits are looked at.
const tickEvery = 100 * time.Millisecond

// Server is the coordinator of a cluster. New makes one, and Run makes it work.
type Server struct {
	parleyv1.UnimplementedControlServer
	parleyv1.UnimplementedJobsServer
	config Config
	store  jobStore
	tasks  sync.WaitGroup // of jobs
	used   chan struct{}  // closed with the first job
	use    sync.Once
	large  chan struct{} // has an item for each large message that is being sent
	mu     struct {
		sync.Mutex
		sessions    map[param.NodeID]*session
		jobs        map[param.JobID]*jobRecord
		order       []param.JobID // of submission
		active      []*jobRecord  // in that order
		loads       *loadTracker  // of the active jobs
		lost        []lostNode    // oldest first
		rosterDirty bool
		leaving     []*session // that drain
		coming      []*session // of which the jobs do not know yet
		came        time.Time  // when they were told last
		// jobs that have to be persisted, and those whose directories are to be removed
		unwritten []*jobRecord
		forgotten []param.JobID
		looked    time.Time       // for jobs to forget
		rests     bool            // another coordinator leads, or this one has not taken up the jobs yet
		terms     int             // counts the calls of Lead
		commit    CommitFunc      // of the last call
		begins    chan struct{}   // closed when this one has taken up the jobs, or another one leads; nil if there is nothing to wait for
		stopped   bool            // no tasks are begun any more
		done      <-chan struct{} // of Run's context
		clock     pausableClock
		expired   expiredLeases
		sought    map[param.NodeID]bool // nodes that are being asked after
		started   map[string]time.Time  // when the latest job of each token started
	}
}

// New returns a coordinator without members, with the jobs of before. Run makes it watch them.
func New(config Config) *Server {
	config.Room, config.Keep = cmp.Or(config.Room, DefaultQueueLimits), cmp.Or(config.Keep, DefaultRetention)
	s := &Server{config: config, store: jobStore{dir: config.Dir, wake: make(chan struct{}, 1)}, used: make(chan struct{}), large: make(chan struct{}, largeSends)}
	s.mu.sessions, s.mu.jobs, s.mu.sought = map[param.NodeID]*session{}, map[param.JobID]*jobRecord{}, map[param.NodeID]bool{}
	s.mu.loads, s.mu.rests, s.mu.started, s.mu.expired = newLoadTracker(), s.replicated(), map[string]time.Time{}, expiredLeases{}
	if config.Dir != "" && !s.replicated() {
		s.mu.lost = s.loadRoster()
		s.recoverJobsLocked(s.load())
	}
	return s
}

// Run looks at leases and limits until ctx ends, and returns when the tasks that
// are being done have ended.
func (s *Server) Run(ctx context.Context) error {
	s.mu.Lock()
	s.mu.done = ctx.Done()
	s.mu.Unlock()
	var keeping sync.WaitGroup
	defer keeping.Wait()
	keeping.Go(func() { s.runStore(ctx.Done()) })
	defer s.stopTasks()
	ticker := time.NewTicker(tickEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
			s.tick(time.Now())
		}
	}
}

// shuttingDownLocked reports whether Run's context has ended. The sessions that end from then on are closed by this
// node, so they are no failures: the next coordinator takes the jobs over with all their nodes.
func (s *Server) shuttingDownLocked() bool {
	select {
	case <-s.mu.done:
		return true
	default:
		return false
	}
}

// tick ends the leases that have run out.
func (s *Server) tick(at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.mu.clock.at(at)
	silent := func(x *session) bool { return s.leaseExpiredLocked(now, x) }
	for _, x := range s.sessionsLocked(silent) {
		if silent(x) { // it may have taken over the ranges of the one before
			s.mu.expired.add(now, x.member.Node)
			s.endSessionLocked(x, param.Errorf(param.Stale, "lease expired: no heartbeat for %v", now.Sub(x.heartbeat.last).Round(10*time.Millisecond)))
		}
	}
	s.ackDelayedLocked(now)
	s.retireLocked()
	s.announceJoinsLocked(now)
	for _, r := range s.mu.active {
		s.guardLocked(r, func() {
			r.machine.Tick(now)
			s.dispatchLocked(r)
			s.probeAbsentLocked(r)
			s.deliverLocked(now, r)
		})
	}
	s.startLocked(now)
	s.releaseLocked()
	if at.Sub(s.mu.looked) >= time.Minute {
		s.mu.looked = at
		s.expireJobsLocked(at)
		s.mu.expired.forget(now)
		for _, r := range s.mu.active { // which nodes it could use depends on other jobs too
			s.markDirtyLocked(r)
		}
	}
}

// sessionsLocked returns the sessions for which a condition holds, in the order of their nodes.
func (s *Server) sessionsLocked(holds func(*session) bool) (list []*session) {
	for _, x := range s.mu.sessions {
		if holds(x) {
			list = append(list, x)
		}
	}
	slices.SortFunc(list, func(a, b *session) int {
		if a.member.Node < b.member.Node {
			return -1
		}
		return 1
	})
	return list
}

func every(*session) bool { return true }

func (s *Server) endSession(x *session, cause error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.endSessionLocked(x, cause)
}

// endSessionLocked takes a node out of the cluster: its jobs go on without it,
// and its stream ends with the cause.
func (s *Server) endSessionLocked(x *session, cause error) {
	if s.mu.sessions[x.member.Node] != x {
		return
	}
	delete(s.mu.sessions, x.member.Node)
	x.cancel(cause)
	if s.shuttingDownLocked() {
		return
	}
	s.config.Logger.Warn("node left", "member", x.member.Node, "cause", cause)
	now := s.nowLocked()
	if s.justResumedLocked(now) {
		s.resumeAfterPauseLocked(now)
		return
	}
	if x.outOfMemory != nil {
		cause = fmt.Errorf("%w; %w", cause, x.outOfMemory)
		s.blameOutOfMemoryLocked(now, x.member.Node)
	}
	s.noteLostLocked(now, x, cause)
	for _, r := range s.mu.active {
		s.stepLocked(r, func() { r.machine.Leave(now, x.member.Node, cause.Error()) })
	}
}

// blameOutOfMemoryLocked blames the largest job of a node that has died for lack of memory.
func (s *Server) blameOutOfMemoryLocked(now time.Time, node param.NodeID) {
	sizes := make([]int64, len(s.mu.active))
	for i, r := range s.mu.active {
		s.guardLocked(r, func() { sizes[i] = int64(r.machine.Placement().Size(node)) })
	}
	if len(sizes) > 0 {
		r := s.mu.active[slices.Index(sizes, slices.Max(sizes))]
		s.guardLocked(r, func() { r.machine.NoteOutOfMemory(now, node) })
	}
}

// dispatchLocked sends a machine's orders and records its events.
func (s *Server) dispatchLocked(r *jobRecord) {
	s.guardLocked(r, func() { s.takeOutputLocked(r) })
}

func (s *Server) takeOutputLocked(r *jobRecord) {
	orders, events := r.machine.TakeOutput()
	r.appendEvents(events)
	if r.orders = append(r.orders, orders...); !s.mustPersistFirstLocked(r) {
		s.releaseOrdersLocked(r, len(r.orders))
	}
	if len(orders)+len(events) > 0 {
		s.markDirtyLocked(r)
	}
	if over, _ := r.machine.Ended(); over && !r.over {
		r.finish(s.config)
		s.startLocked(s.nowLocked())
	}
	if r.tasks = append(r.tasks, r.machine.TakeTasks()...); len(r.tasks) > 0 && !r.busy && !s.mu.stopped {
		r.busy = true
		s.tasks.Go(func() { s.runTasks(r) })
	}
}

// mustPersistFirstLocked reports whether a job's orders must wait until the state that led to them is
// persisted. Nodes release a finished job only after that.
func (s *Server) mustPersistFirstLocked(r *jobRecord) bool {
	if s.store.dir == "" {
		return false
	}
	over, _ := r.machine.Ended()
	return r.writing || slices.ContainsFunc(r.orders, coordinator.Order.Durable) || over && !r.written.outcome || s.replicated() && slices.ContainsFunc(r.orders, coordinator.Order.Binding)
}

// releaseOrdersLocked sends the first orders of those that wait.
func (s *Server) releaseOrdersLocked(r *jobRecord, n int) {
	var orders []coordinator.Order
	orders, r.orders = r.orders[:n], slices.Clone(r.orders[n:])
	s.guardLocked(r, func() {
		for _, o := range orders {
			obsolete := r.over && o.End == nil && r.job.IsStream() // its orders often wait, and its data is gone by now
			if x := s.mu.sessions[o.To]; x != nil && !obsolete {
				m, fill := r.encode(o)
				s.postLocked(r, outgoingOrder{x, m, fill})
			}
		}
	})
}

// runTasks does the tasks of a job, one after the other, without the lock: to add
// up large dictionaries takes longer than a lease.
func (s *Server) runTasks(r *jobRecord) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(r.tasks) > 0 && !r.over && !s.mu.stopped {
		c := r.tasks[0]
		r.tasks = r.tasks[1:]
		s.mu.Unlock()
		var err error
		panicked := s.catch(r.id, func() { err = c.Do() })
		s.mu.Lock()
		if panicked != nil {
			s.abortLocked(r, panicked)
		}
		if !r.over {
			s.guardLocked(r, func() { c.Then(s.nowLocked(), err) })
		}
		s.dispatchLocked(r)
	}
	r.tasks, r.busy = nil, false
}

// stopTasks waits for the tasks that are being done; no more are begun.
func (s *Server) stopTasks() {
	s.mu.Lock()
	s.mu.stopped = true
	s.mu.Unlock()
	s.tasks.Wait()
}
