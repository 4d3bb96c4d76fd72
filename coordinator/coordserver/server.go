package coordserver

// This file has the Server, its settings, and its main loop. Package node calls New and Run.
//
// A node's lease is how long it may be silent before it counts as failed. A job is active until it has ended and its
// results need no more delivery to its output. The embedded environment has the Config, the clock and "the lock", mu,
// which all parts share.

import (
	"cmp"
	"context"
	"log/slog"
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
	Node    param.NodeID // the name of the node that hosts this coordinator
	Label   string       // the cluster's label; nodes with another one are rejected
	Version string       // the version of Parley, for reports
	// Leader returns the address of the coordinator that jobs go to, and whether
	// that is this one. Others reject jobs and name it.
	Leader func() (bind string, self bool)
	// Lease is how long a trainer may be silent before it counts as failed. A short lease speeds up recovery. A false
	// alarm only moves the trainer's workers, and does not change the model.
	Lease time.Duration
	// ServerLease is the longest that a parameter server may be silent before it counts as failed. That makes its jobs
	// roll back, unless they have replicas.
	ServerLease time.Duration
	// Limits has the timeouts that every job's machine gets.
	Limits coordinator.Limits
	// Hooks returns the hooks of a job's model kind, through which the machine and the report get what is particular to
	// that kind. It may be nil.
	Hooks func(*job.Job) kind.Hooks
	// Room limits the running and queued jobs; the zero value is DefaultQueueLimits.
	Room QueueLimits
	// Resources returns the node's latest measurements, or nil, without blocking. Their disk is that of the models.
	// It may be nil.
	Resources func() *parleyv1.Resources
	// CheckSaver returns an error if the coordinator's node could never save the model of a plan, which the job's
	// machine then refuses. It must not block.
	CheckSaver func(*plan.Plan) error
	// Memory, unless it is nil, stops a job that fills the memory of the coordinator's process.
	Memory *memory.Guard
	// Keep says how long ended jobs are retained; the zero value is DefaultRetention.
	Keep RetentionPolicy
	// Outputs are the directories and URLs below which confined jobs, such as new ones that come over HTTP, may write.
	// If empty, such jobs are rejected.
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
	// Logger gets the changes of members and jobs, and errors of the store. It must not be nil.
	Logger *slog.Logger
}

// The values of Config.Lease and Config.ServerLease in a cluster, where a working node sends four heartbeats a second.
const (
	// DefaultLease lets a trainer miss a few heartbeats in a row. It is short, since all rounds wait for a dead
	// trainer.
	DefaultLease = 1500 * time.Millisecond
	// DefaultServerLease is longer, since a false alarm about a server costs the rounds since the last checkpoint.
	DefaultServerLease = 5 * time.Second
)

const (
	// tickEvery is how often leases and deadlines are checked. It is small against the shortest lease, so it adds
	// little to the time in which a failure is noticed.
	tickEvery = 100 * time.Millisecond
	// sweepEvery is the interval of the work that is not urgent, and that visits all retained jobs.
	sweepEvery = time.Minute
)

// Server is the coordinator of a cluster. Package node creates it, and registers it as the gRPC services Control, for
// agents, and Jobs, for clients. It answers their calls and runs the periodic tick, and leaves the rest to its parts.
type Server struct {
	parleyv1.UnimplementedControlServer
	parleyv1.UnimplementedJobsServer
	*environment

	// The parts share these. The lock guards them.
	jobs  *jobTable     // all jobs, whether queued, running or ended
	nodes *sessionTable // the sessions of the live nodes
	lead  *leadership   // this coordinator's role in its Raft group

	store     *jobStore     // reads and writes the files of jobs
	driver    *jobDriver    // steps the machines of jobs, and sends their orders
	retention *retention    // removes ended jobs
	members   *membership   // opens and ends sessions
	writer    *storeWriter  // persists what the other parts have changed
	memory    *memoryHolder // represents the jobs to Config.Memory

	largeOrders sendLimiter   // bounds the large orders that are being sent, over all sessions
	used        chan struct{} // closed when the first job is added
	closeUsed   sync.Once     // closes used
	sweptAt     time.Time     // the system time of the last sweep; guarded by the lock
}

// New returns a coordinator without members. Unless it is in a Raft group, it has loaded the stored jobs.
func New(config Config) *Server {
	config.Room = cmp.Or(config.Room, DefaultQueueLimits)
	config.Keep = cmp.Or(config.Keep, DefaultRetention)
	env := &environment{config: config, running: context.Background()}
	s := &Server{
		environment: env,
		jobs:        new(newJobTable()),
		nodes:       &sessionTable{byNode: map[param.NodeID]*session{}, reach: reachability.New(config.Node)},
		lead:        &leadership{leader: config.Leader, standby: env.replicated()},
		store:       &jobStore{environment: env, dir: config.Dir, changed: make(chan struct{}, 1)},
		largeOrders: make(sendLimiter, largeSends),
		used:        make(chan struct{}),
	}
	// Each part refers only to those that are created before it.
	s.driver = &jobDriver{environment: env, jobs: s.jobs, nodes: s.nodes, store: s.store, loads: newLoadTracker()}
	s.retention = &retention{environment: env, jobs: s.jobs, nodes: s.nodes, driver: s.driver}
	s.members = &membership{
		environment: env,
		jobs:        s.jobs,
		nodes:       s.nodes,
		lead:        s.lead,
		driver:      s.driver,
		retention:   s.retention,
		links:       newLinkWatcher(env, s.jobs, s.nodes, s.driver),
		roster:      roster{wakeStore: s.store.wake},
		expired:     expiredLeases{},
		probing:     map[param.NodeID]bool{},
	}
	s.writer = &storeWriter{
		environment: env,
		jobs:        s.jobs,
		nodes:       s.nodes,
		lead:        s.lead,
		store:       s.store,
		driver:      s.driver,
		retention:   s.retention,
		members:     s.members,
	}
	s.memory = &memoryHolder{environment: env, jobs: s.jobs, driver: s.driver}
	if env.persists() && !env.replicated() { // nobody else knows s yet, so no lock is needed
		// The roster remembers the lost nodes, which the status of the cluster lists.
		s.members.roster.lost = s.store.loadRoster(config.Limits.Takeover)
		s.recoverJobsLocked(s.store.load())
	}
	return s
}

// Run checks leases and deadlines and persists jobs until ctx ends. It then waits for its background tasks.
func (s *Server) Run(ctx context.Context) error {
	s.mu.Lock()
	s.running = ctx
	s.mu.Unlock()
	var writer sync.WaitGroup
	defer writer.Wait()
	writer.Go(func() { s.writer.run(ctx.Done()) })
	defer s.stopTasks()
	if s.config.Memory != nil {
		defer s.config.Memory.Watch(s.memory)()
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

// tick expires leases, ticks the active jobs, starts queued ones, and tidies up ended ones. at is the system time,
// which retention goes by. Leases and machines go by s.clock, which leaves out the time during which this process was
// suspended.
func (s *Server) tick(at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.clock.at(at)
	s.members.expireLeasesLocked(now)
	// The other nodes are asked about those whose heartbeats are late. If they still get data from one, the timeouts of
	// its rounds are paused.
	s.nodes.findSilent(now)
	s.members.excuseSilentLocked(now)
	// Nodes whose heartbeats wait behind their own large messages are told that the coordinator is still there.
	s.nodes.ackDelayed(now)
	// retire takes the jobs that are no longer active off the list s.jobs.active.
	s.jobs.retire()
	// The jobs learn of new nodes, and of those that have become unreachable or can be reached again.
	s.members.links.announceJoinsLocked(now)
	s.members.links.reviewLocked(now)
	for _, r := range s.jobs.active {
		// guardLocked confines a panic to this job. A job that was made to run alone, as after nodes died beside it,
		// may share nodes again once it has come further than it did then. The job's orders are sent. If it waits for
		// the nodes of an earlier coordinator, their addresses are probed. If it has ended, the delivery of its results
		// advances.
		s.driver.guardLocked(r, func() {
			r.machine.Tick(now)
			s.driver.reviewSharingLocked(r)
			s.driver.dispatchLocked(r)
			s.members.probeAbsentLocked(r)
			s.driver.deliverLocked(now, r)
		})
	}
	s.driver.startQueuedLocked(now)
	// Nodes that have asked to leave may go once they have no work. Jobs that have ended a while ago are archived:
	// their events and most of their outcome are then only on disk.
	s.members.releaseDrainedLocked()
	s.driver.archiveEndedLocked(at)
	if s.config.Memory != nil {
		s.memory.updateLocked()
	}
	if at.Sub(s.sweptAt) >= sweepEvery {
		s.sweptAt = at
		s.retention.expireJobsLocked(at)
		s.members.expired.forget(now)
		// Persist each job again: the trainers that it may use also depend on other jobs.
		for _, r := range s.jobs.active {
			s.driver.markDirtyLocked(r)
		}
	}
}

// addLocked registers a submitted or recovered job, and tells Config.Observe of it.
func (s *Server) addLocked(r *jobRecord) {
	s.closeUsed.Do(func() { close(s.used) })
	s.jobs.add(r)
	if !r.archived {
		s.driver.setMachineLocked(r, r.machine)
	}
	// spec is the job as JSON, and nil if it was lost with the stored state. The term is that of the Raft leadership.
	if s.config.Observe != nil && r.spec != nil {
		s.config.Observe(JobLog{server: s, record: r, term: s.lead.term})
	}
}

// Used returns a channel that is closed when the coordinator has a job for the first time.
func (s *Server) Used() <-chan struct{} { return s.used }
