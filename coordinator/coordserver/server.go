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
	"parley/coordinator/reachability"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/memory"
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
	// Lease is how long a trainer may be silent before it counts as failed. A short lease speeds up recovery. A false
	// alarm only moves the trainer's workers, and does not change the model.
	Lease time.Duration
	// ServerLease is the longest that a parameter server may be silent before it counts as failed. That makes its jobs
	// roll back, unless they have replicas.
	ServerLease time.Duration
	Limits      coordinator.Limits
	// Hooks returns the hooks of a job's model kind. It may be nil.
	Hooks func(*job.Job) kind.Hooks
	// Room limits the running and queued jobs; the zero value is DefaultQueueLimits.
	Room QueueLimits
	// Resources returns the node's latest measurements, or nil, without blocking. Their disk is that of the models.
	// It may be nil.
	Resources func() *parleyv1.Resources
	// CheckSaver is the function for coordinator.Machine.SetSaverCheck. It must not block.
	CheckSaver func(*plan.Plan) error
	// Memory, unless it is nil, stops a job that fills the memory of the coordinator's process.
	Memory *memory.Guard
	// Keep says how long ended jobs are retained; the zero value is DefaultRetention.
	Keep RetentionPolicy
	// Outputs are the directories and URLs below which confined jobs may write. If empty, such jobs are rejected.
	Outputs []string
	// Dir is where jobs are persisted across restarts. If empty, they are not.
	Dir string
	// Group returns the addresses of the Raft group, in which Lead announces leadership. It is nil without a group.
	Group func() []string
	// Vanished reports, within a second or two, that no node is at an address any more. It may be nil.
	Vanished func(bind string) bool
	// DialBack calls the node with a name at its address, and returns nil if it answers. Without it, all nodes count as
	// reachable from the coordinator.
	DialBack func(ctx context.Context, bind string, node param.NodeID) *parleyv1.LinkFailure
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

// tickEvery is how often leases and deadlines are checked.
const tickEvery = 100 * time.Millisecond

// Server is the coordinator of a cluster.
type Server struct {
	parleyv1.UnimplementedControlServer
	parleyv1.UnimplementedJobsServer
	config Config
	store  jobStore
	tasks  sync.WaitGroup // background work for jobs
	used   chan struct{}  // closed with the first job
	use    sync.Once
	large  sendLimiter
	memory memoryHolder
	links  linkWatcher
	mu     struct {
		sync.Mutex
		nodes     sessionTable
		jobs      jobTable
		loads     *loadTracker // of the active jobs
		lead      leadership
		clock     pausableClock
		unwritten []*jobRecord       // jobs that have to be persisted
		forgotten []*parleyv1.Forget // jobs whose directories have to be removed
		dropped   []*parleyv1.Forget // the latest removed jobs with checkpoints on the nodes
		ended     []*jobRecord       // jobs that are over, and not archived yet
		swept     time.Time          // when old jobs were last removed
		stopped   bool               // no more tasks are started
		running   context.Context    // of Run
	}
}

// New returns a coordinator without members. Unless it is in a Raft group, it has loaded the stored jobs.
func New(config Config) *Server {
	config.Room, config.Keep = cmp.Or(config.Room, DefaultQueueLimits), cmp.Or(config.Keep, DefaultRetention)
	s := &Server{config: config, used: make(chan struct{}), large: make(sendLimiter, largeSends)}
	s.links = linkWatcher{server: s, dialing: make(chan struct{}, maxDialBacks), lostAt: map[string]time.Time{}}
	s.store = jobStore{dir: config.Dir, replicated: s.replicated(), changed: make(chan struct{}, 1)}
	s.mu.nodes = sessionTable{byNode: map[param.NodeID]*session{}, sought: map[param.NodeID]bool{}, expired: expiredLeases{},
		reach: reachability.New(config.Node), wakeStore: s.store.wake}
	s.memory.server, s.mu.jobs = s, newJobTable()
	s.mu.loads = newLoadTracker()
	s.mu.running = context.Background()
	s.mu.lead = leadership{leader: config.Leader, standby: s.replicated()}
	if config.Dir != "" && !s.replicated() {
		s.mu.nodes.lost = s.store.loadRoster(s.config.Limits.Takeover)
		s.recoverJobsLocked(s.load())
	}
	return s
}

// Run checks leases and deadlines and persists jobs until ctx ends. It then waits for its background tasks.
func (s *Server) Run(ctx context.Context) error {
	s.mu.Lock()
	s.mu.running = ctx
	s.mu.Unlock()
	var keeping sync.WaitGroup
	defer keeping.Wait()
	keeping.Go(func() { s.runStore(ctx.Done()) })
	defer s.stopTasks()
	if s.config.Memory != nil {
		defer s.config.Memory.Watch(&s.memory)()
	}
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
func (s *Server) shuttingDownLocked() bool { return s.mu.running.Err() != nil }

// tick expires leases, and ticks the active jobs.
func (s *Server) tick(at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.mu.clock.at(at)
	silent := func(x *session) bool { return s.leaseExpiredLocked(now, x) }
	for _, x := range s.mu.nodes.filter(silent) {
		if silent(x) { // a failover from the previous node may have changed its lease
			s.mu.nodes.expired.add(now, x.member.Node)
			s.endSessionLocked(x, param.Errorf(param.Stale, "lease expired: no heartbeat for %v", now.Sub(x.heartbeat.last).Round(10*time.Millisecond)))
		}
	}
	s.mu.nodes.findSilent(now)
	s.excuseSilentLocked(now)
	s.mu.nodes.ackDelayed(now)
	s.mu.jobs.retire()
	s.announceJoinsLocked(now)
	s.links.reviewLocked(now)
	for _, r := range s.mu.jobs.active {
		s.guardLocked(r, func() {
			r.machine.Tick(now)
			s.reviewSharingLocked(r)
			s.dispatchLocked(r)
			s.probeAbsentLocked(r)
			s.deliverLocked(now, r)
		})
	}
	s.startLocked(now)
	s.releaseLocked()
	s.archiveEndedLocked(at)
	if s.config.Memory != nil {
		s.memory.updateLocked()
	}
	if at.Sub(s.mu.swept) >= time.Minute {
		s.mu.swept = at
		s.expireJobsLocked(at)
		s.mu.nodes.expired.forget(now)
		// Persist each job again: the trainers that it may use also depend on other jobs.
		for _, r := range s.mu.jobs.active {
			s.markDirtyLocked(r)
		}
	}
}

// endSessionLocked removes a node from the cluster and its jobs, and ends its stream with the cause.
func (s *Server) endSessionLocked(x *session, cause error) {
	if !s.mu.nodes.has(x) {
		return
	}
	delete(s.mu.nodes.byNode, x.member.Node)
	s.links.leaveLocked(s.nowLocked(), x)
	x.cancel(cause)
	if s.shuttingDownLocked() {
		return
	}
	if released := x.draining && !slices.Contains(s.mu.nodes.leaving, x); released {
		s.config.Logger.Info("node left", "member", x.member.Node, "cause", "it has drained")
	} else {
		s.config.Logger.Warn("node left", "member", x.member.Node, "cause", cause)
	}
	now := s.nowLocked()
	if s.mu.clock.justResumed(now) {
		s.resumeAfterPauseLocked(now)
		return
	}
	suspects := s.suspectsLocked(x)
	if x.outOfMemory != nil {
		cause = fmt.Errorf("%w; %w", cause, x.outOfMemory)
	}
	lost := s.mu.nodes.noteLost(now, x, cause)
	for _, r := range s.mu.jobs.active {
		s.stepLocked(r, func() { r.machine.Leave(now, x.member.Node, cause.Error()) })
	}
	if x.outOfMemory != nil && !x.draining {
		s.blameLocked(x, suspects, true)
	} else {
		lost.suspects = suspects
	}
}

// runTasks runs a job's background tasks in order, without the lock: merging large dictionaries outlasts a lease.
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

// stopTasks prevents new tasks, and waits for the running ones.
func (s *Server) stopTasks() {
	s.mu.Lock()
	s.mu.stopped = true
	s.mu.Unlock()
	s.tasks.Wait()
}

// addLocked registers a submitted or recovered job.
func (s *Server) addLocked(r *jobRecord) {
	s.use.Do(func() { close(s.used) })
	s.mu.jobs.add(r)
	if !r.archived {
		s.setMachineLocked(r, r.machine)
	}
	if s.config.Observe != nil && r.spec != nil {
		s.config.Observe(JobLog{s, r, s.mu.lead.term})
	}
}

// Used is closed when the coordinator has a job for the first time.
func (s *Server) Used() <-chan struct{} { return s.used }
