// Package sim is a deterministic simulation of a whole cluster in one goroutine: the coordinator's machine,
// the parameter ranges and the workers share one event queue, with a simulated network and clock. All
// delays, dropped and duplicated messages and crashes derive from a seed, so a failing run can be replayed
// step by step. Tests call Run.
//
// All protocol logic is the real code. The simulation replaces only the drivers, which have the sockets,
// streams, goroutines, clocks and files. It reads no data: a worker's contribution is a fixed function of
// the worker, the round, the parameter index and the state that it pulled. Every bit of the result
// therefore depends on which versions were read and which contributions were applied.
package sim

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/coordinator"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/testing/eventqueue"
)

// Config specifies the cluster and the faults to inject. The zero value injects none.
type Config struct {
	Trainers int
	Servers  int
	Job      *job.Job
	Manifest *plan.Manifest
	Drop     float64       // the probability that a message between nodes is lost
	Repeat   float64       // the probability that it is duplicated
	Delay    time.Duration // its maximum delay
	Kills    int           // trainers that die at random moments
	Stops    int           // trainers that are cut off from the coordinator for a while, and work on meanwhile
	Joins    int           // trainers that come at random moments
	// ServerKills is the number of servers that die at random moments; each is replaced a while later. ServerJoins is
	// the number of additional servers that join, and Drains of those that leave gracefully.
	ServerKills, ServerJoins, Drains int
	BestEpoch                        int // the epoch that validates best under run.stop, or 0
	ServerStops                      int // servers cut off from the coordinator for a while, but still serving
	// KillCopied kills one server while every range has a replica. With OfficeKills, the coordinator dies with it.
	KillCopied  bool
	Cuts        int // links that fail in one direction for a while
	Partitions  int // one-way or pairwise partitions that last until the coordinator has to leave a node out
	Stalls      int // servers that pause for a while
	Jumps       int // forward jumps of the coordinator's clock
	OfficeKills int // coordinators that die, and another one takes their place
	Takeovers   int // coordinators that are replaced, and do not know it for a while
	// Full is the probability that writing a part of a checkpoint fails, and Damage that a part is corrupt when read.
	Full, Damage float64
	Span         time.Duration // faults occur within this time
	Stagger      time.Duration // the first nodes start within it
	Outages      int           // in which all nodes of some roles are down for minutes
	// Unmounts make the output and the checkpoints disappear for a while, and StorageErrors make them unreadable.
	Unmounts, StorageErrors int
	SourceErrors            float64  // the chance that a stream cannot be read
	Storage                 *Storage // as an earlier run has left it; nil is an empty one
	Force                   bool     // a stream job starts from scratch
	Observed                bool     // the status is requested after every input of the coordinator
	// Council, if set, creates a replicated group of coordinators on the run's event queue, which elects its own
	// leader. If nil, there is one coordinator at a time, and the next one starts from the persisted state.
	Council func(*World) CoordinatorGroup
	// Uneven, unless it is 0, is the seed for the cores of the trainers, and for speeds that change during the job.
	Uneven uint64
}

// coordinatorKills returns how many coordinators die at random moments.
func (c Config) coordinatorKills() int {
	if c.KillCopied {
		return 0
	}
	return c.OfficeKills
}

// successors reports whether another coordinator may take over during the run, so that state must be persisted.
func (c Config) successors() bool { return c.OfficeKills+c.Takeovers+c.Outages > 0 || c.Council != nil }

// World is the simulated cluster of one run.
type World struct {
	*eventqueue.Queue
	config   Config
	leader   *coordinatorNode // that leads, or did last; nil before the first
	group    CoordinatorGroup // nil without Config.Council
	written  []byte           // the persisted state of the job
	nodes    []*node
	servers  map[param.NodeID]*serverNode
	trainers map[param.NodeID]*trainerNode
	names    []param.NodeID // of trainers, in order of birth
	hosts    []param.NodeID // of servers, in order of birth
	// terms is the lowest term that each range accepts from each worker.
	terms      map[param.RangeID]map[param.Worker]param.Term
	storage    *Storage      // that the nodes see
	unreadable time.Duration // until then the storage fails
	down       time.Duration // until then a role has no node
	result     []float32
	replacing  bool // another coordinator is about to lead
	planned    *plan.Plan
	manifest   *plan.Manifest         // that the coordinator has been told
	copied     time.Duration          // from then on each range has a replica that is ready for failover; horizon while one has none
	struck     bool                   // killReplicated has ended a server
	doomed     bool                   // the coordinator will die right after it orders a failover
	closed     map[link]time.Duration // the time until which each link drops messages
	ahead      time.Duration          // how far the coordinator's clock has jumped forward
	Faults     FaultCounts
}

// FaultCounts counts the injected faults and their effects, so that a test can check that they occurred.
type FaultCounts struct {
	Kills, Stops, Joins int
	Servers, Drains     int
	ServerStops         int
	Promoted            int // replicas that have taken the place of ranges
	Rewinds, Moves      int // rollbacks and range moves that the coordinator has logged
	Checkpoints         int
	KeptRestored        int // ranges that were restored from the copy of the best epoch
	Unwritten           int // parts of checkpoints
	Stalls, Jumps       int
	Outages, Unmounts   int
	StorageErrors       int
	Damaged             int // parts of checkpoints
	LostHolders         int // parts that were needed when one of their holders was gone
	LostParts           int // parts that were needed when all their holders were gone
	Coordinators        int // that were replaced
	Partitions          int
	LeftOut, Readmitted int // changes of the nodes that get no work because of partitions
	Dropped, Repeated   int
	Blocked             int // messages dropped on a cut link
	Undone              int // pulls answered from a range's previous version
	Refused             int // messages that were rejected by their term
	Reshared, Partial   int // changes of the trainers' speeds; rounds that a trainer pushed for only some of its workers
	Pauses              int // for the validation curve
	Apart               int // combined pushes that were rejected, and resent by each worker
}

// clock is the virtual time as the machine is told it.
func (w *World) clock() time.Time { return w.steady().Add(w.ahead) }

// steady is the virtual time on a clock that does not jump.
func (w *World) steady() time.Time { return time.Unix(0, 0).Add(w.Now()) }

// horizon is when a run is given up: it is longer than an outage and the longest timeout together.
const horizon = 12 * time.Minute

var errHung = errors.New("hung")

// limits are coordinator.DefaultLimits with shorter timeouts.
var limits = coordinator.Limits{Start: 30 * time.Second, Trainer: 5 * time.Minute, Release: time.Second, Stall: 5 * time.Second, Tries: 4,
	Checkpoint: 5 * time.Second, Move: 5 * time.Second, Takeover: 5 * time.Second, Return: time.Second}

// Run runs a job to its end on a new event queue, and returns the weights of all keys. The error says
// how the job failed, or that it hung and for whom it waited.
func Run(a *eventqueue.Queue, config Config) ([]float32, FaultCounts, error) {
	config.Storage = cmp.Or(config.Storage, new(Storage))
	w := &World{Queue: a, config: config, copied: horizon, servers: map[param.NodeID]*serverNode{},
		trainers: map[param.NodeID]*trainerNode{}, terms: map[param.RangeID]map[param.Worker]param.Term{},
		storage: config.Storage, closed: map[link]time.Duration{}}
	if config.Council != nil {
		w.group = config.Council(w)
	} else {
		w.startCoordinator(0)
	}
	for range config.Servers {
		w.After(w.UpTo(config.Stagger), w.addServer)
	}
	for range config.Trainers {
		w.After(w.UpTo(config.Stagger), w.addTrainer)
	}
	for range config.Outages {
		w.After(config.Stagger+time.Second, func() { w.Fault(config.Span, w.outage) })
	}
	w.scheduleFaults()
	for w.Now() < horizon && w.Next() {
		if w.leader == nil {
			continue
		}
		if over, err := w.leader.machine.Ended(); over {
			// coordinatorNode.tick stops an endless job, which is no failure.
			if w.leader.machine.Phase() == coordinator.Stopped {
				err = nil
			}
			return w.result, w.Faults, err
		}
	}
	if w.leader == nil {
		return nil, w.Faults, errors.New("there was never a coordinator")
	}
	s := w.leader.machine.Status(w.clock())
	return nil, w.Faults, fmt.Errorf("%w after %v in phase %s at version %d of %d: waits for %s: %s",
		errHung, w.Now(), s.Phase, s.Version, s.Rounds, s.Owner, s.Why)
}

// scheduleFaults draws the times of all faults.
func (w *World) scheduleFaults() {
	c := w.config
	for _, fault := range []struct {
		times int
		do    func()
	}{
		{c.Kills, w.killTrainer}, {c.Stops, w.cutOff},
		{c.ServerKills, w.killServer}, {c.ServerStops, w.cutServer},
		{c.ServerJoins, func() { w.Faults.Servers++; w.Tell("a server joins"); w.addServer() }},
		{c.Drains, w.drainServer}, {c.Cuts, w.cutLink}, {c.Stalls, w.stall}, {c.Jumps, w.jumpClock},
		{c.Partitions, w.partition},
		{c.Unmounts, w.unmount}, {c.StorageErrors, w.breakStorage},
		{c.coordinatorKills(), func() { w.replaceCoordinator(true) }},
		{c.Takeovers, func() { w.replaceCoordinator(false) }},
		{c.Joins, func() { w.Faults.Joins++; w.Tell("a trainer joins"); w.addTrainer() }},
	} {
		for range fault.times {
			w.Fault(c.Span, fault.do)
		}
	}
}

// detection is how long a death stays unseen, at most.
const detection = 300 * time.Millisecond

// kill ends a node. What it has sent is still delivered. replace starts another one a while later.
func (w *World) kill(n *node, replace func()) {
	w.Tell("%s dies", n.name)
	n.alive = false
	w.lose(n, "killed")
	w.After(w.UpTo(2*time.Second), replace)
}

// cutOff separates a trainer from the coordinator, but not from the servers: it
// works on with what it believes to hold, until it hears that its lease has
// ended, and comes back.
func (w *World) cutOff() {
	t := w.pickTrainer()
	if t == nil || t.cut {
		return
	}
	w.Faults.Stops++
	w.Tell("trainer %s is cut off from the coordinator", t.name)
	t.cut = true
	w.lose(t.node, "lease ended")
	w.After(detection+w.UpTo(2*time.Second), func() {
		if t.alive {
			t.rejoin()
		}
	})
}

// pick returns a random one of the named nodes that is eligible, or nil.
func pick[T any](w *World, names []param.NodeID, nodes map[param.NodeID]*T, eligible func(*T) bool) *T {
	names = slices.DeleteFunc(slices.Clone(names), func(name param.NodeID) bool { return !eligible(nodes[name]) })
	if len(names) == 0 {
		return nil
	}
	return nodes[names[w.Random.IntN(len(names))]]
}

func (w *World) pickTrainer() *trainerNode {
	return pick(w, w.names, w.trainers, func(t *trainerNode) bool { return t.alive })
}

func (w *World) killTrainer() {
	if t := w.pickTrainer(); t != nil {
		w.Faults.Kills++
		w.kill(t.node, w.addTrainer)
	}
}

// Small returns a job of a few rounds over several ranges, with some of its keys changed, and its data.
func Small(overrides ...string) (*job.Job, *plan.Manifest, error) {
	j, err := job.Parse("job.yaml", []byte(`
name: sim
data: {train: {path: /none}}
model: {kind: linear, l2: 0.001}
optimizer: {kind: adagrad, rate: 0.1}
run: {epochs: 3, batch: 16, workers: 5, ranges: 3}
output: /none
`), overrides)
	m := &plan.Manifest{Rows: 200, Columns: 20, Files: []plan.File{{Path: "/none", Rows: 200}}, Labels: []plan.Label{{Value: 1, Rows: 200}}}
	for row := int64(0); row < m.Rows; row += plan.ShardRows(m.Rows) {
		m.Shards = append(m.Shards, plan.Shard{ID: param.ShardID(len(m.Shards)), FirstRow: row, Rows: min(plan.ShardRows(m.Rows), m.Rows-row)})
	}
	return j, m, err
}
