// Package agent runs the work of a node. Its main type is Agent, which registers with the coordinator,
// sends heartbeats and executes orders: it scans data, runs workers, creates, moves and replicates
// parameter ranges, and writes checkpoints and models. When the session with the coordinator ends, the work
// continues for a grace period. A restarted coordinator takes it over, and any other coordinator ends it.
//
// The files by subject:
//
//   - lease.go: the node's side of its lease, which allows for heartbeats that are stuck behind data.
//   - fit.go: fitting the features, which includes fetching the categories that other trainers have counted.
//   - partrelay.go: fetching the parts of large dictionaries, and passing them on to other trainers.
//   - peers.go: getting rows from other trainers.
//   - footprint.go: the estimate of the memory that a job needs in this process.
//   - task.go: jobs that apply a model, such as batch scoring.
//   - usermodel.go: the code and the processes of a user's own model.
//   - migrate.go: adapting the ranges in the checkpoints of earlier releases.
//
// The package wires together datashard, trainer, the models and the optimizers, which do not import each
// other. Package node creates one Agent per node. Its methods are safe for concurrent use.
package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"parley/datashard"
	"parley/datashard/connector/objectstore"
	"parley/internal/artifact"
	"parley/internal/net/protocol"
	"parley/internal/net/reach"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/internal/process/memory"
	"parley/internal/process/panics"
	"parley/internal/storage/checkpoint"
	"parley/internal/storage/permit"
	"parley/node/upload"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps/psserver"
)

// Config says who the node is and what it works with.
type Config struct {
	Node    param.NodeID
	Label   string
	Roles   []string
	Bind    string // as other nodes dial it
	Version string
	Cores   float64 // that the node may use
	GPUs    int     // likewise
	DataDir string  // for models and temporary files
	Network rpc.Network
	Hearing *rpc.Hearing   // of Network; may be nil
	Monitor *reach.Monitor // of Network; may be nil
	Ranges  *psserver.Server
	Library *DatasetCache // shared by the agents of a process
	// Embedded says that all trainers are in this process, so there is no point in sharing a scan.
	Embedded bool
	Blocks   datashard.BlockCache // keeps parsed rows on disk; may be nil
	Remote   objectstore.Remote   // opens URLs; may be nil
	Uploads  *upload.Client       // opens what clients have uploaded
	Store    func() string        // why the node waits for a store behind a URL, "" if it does not
	// StageLimit bounds the rows of stores that are kept beside those of a job, in bytes.
	StageLimit int64
	Memory     *memory.Guard
	// MemoryLimit and Predecessor are as in parleyv1.Hello.
	MemoryLimit int64
	Predecessor *parleyv1.Death
	// Resources returns the node's latest measurements without blocking, or nil if there are none.
	Resources func() *parleyv1.Resources
	// Counters reads the process's CPU and network counters, or returns nil if it cannot.
	Counters func() *parleyv1.Counters
	// Certificate returns when the node's certificate expires, and whether its renewal is overdue. It is nil in a
	// cluster without TLS.
	Certificate func() (ends time.Time, late bool)
	Exec        bool // commands of jobs may be run here
	Unattended  bool // nobody would free space on a full disk
	// Permit says which files and URLs jobs may touch, nil for all.
	Permit *permit.Policy
	// Checkpoints opens a place of checkpoints: a directory or an s3:// URL.
	Checkpoints func(to string) (checkpoint.Store, error)
	// Model returns the local directory of a model. A remote one is copied into within, and end removes the copy.
	Model func(ctx context.Context, name, within string) (dir string, end func(), err error)
	// Deliver writes the results of a job that is over to its output, if its claim is there.
	Deliver func(ctx context.Context, m *parleyv1.Deliver) (found bool, err error)
	// ModelFiles is coordserver.Server.ModelFiles of this node's coordinator. It is nil on other nodes.
	ModelFiles func(job param.JobID) (*artifact.Prepared, error)
	// Share has the other coordinators copy a model that this node has just written. It is nil without a Raft group.
	Share func(ctx context.Context, job param.JobID)
	// Coordinator returns the address of the coordinator to register with, empty
	// while there is none.
	Coordinator func() string
	// Replaced reports whether another coordinator has taken over as leader from the one at address.
	Replaced func(address string) bool
	// Superseded reports whether the silent coordinator with an address and a name seems to have a successor.
	Superseded func(address, name string) bool
	Logger     *slog.Logger
}

// The intervals of a session. coordinatorAge exceeds the coordinator's lease, so that the coordinator acts first.
const (
	heartbeatEvery = 250 * time.Millisecond
	idleEvery      = 900 * time.Millisecond // between two heartbeats of a node without work
	coordinatorAge = 4 * time.Second        // without an acknowledgement the coordinator is lost
	loadedAge      = 15 * time.Second       // replaces coordinatorAge under load, when acknowledgements queue on a full link
	retryEvery     = 50 * time.Millisecond
	refusedEvery   = 5 * time.Second  // after a rejection, such as by a coordinator of another release
	drainTimeout   = 30 * time.Second // limit of Drain, not counting time in which a computation delays the moves
	quietStart     = 2 * time.Second  // no warning about a missing coordinator this soon after the start
)

// Agent registers a node with the coordinator, and executes its orders.
type Agent struct {
	throttleFile string // see Throttle

	config Config
	slow   float64 // slowdown factor (see Slow); 0 or 1 for none
	dialer *dialer
	models *ModelService
	// refusals queues the reports of workers that servers have rejected. It outlives a session, since the node of a
	// fenced worker has usually lost its session too.
	refusals   chan *parleyv1.Refused
	draining   chan struct{} // capacity 1: the coordinator is to be told that this node wants to leave
	released   chan struct{} // closed when the coordinator lets the node leave
	drained    sync.Once
	registered chan struct{} // closed with the first session
	register   sync.Once
	diskFull   atomic.Bool // the last attempt to write a model found the disk full
	delivering sync.Mutex  // held while results are written to an output
	inSession  atomic.Bool // a coordinator has welcomed this node and is there

	fallbacks    atomic.Int64                    // see Fallbacks
	drainDelayed atomic.Bool                     // as in the last parleyv1.HeartbeatAck
	absent       atomic.Pointer[parleyv1.Absent] // the last one of the current session, or nil

	ctx   context.Context  // of Run
	group panics.WaitGroup // of cleanups and deliveries
	mu    struct {
		sync.Mutex
		jobs    map[param.JobID]*jobRunner
		session *session  // the current one, or nil
		alone   time.Time // since when there is none
	}
}

// New returns an agent; Run makes it work.
func New(config Config) *Agent {
	a := &Agent{config: config, dialer: &dialer{network: config.Network, conns: map[dialTarget]rpc.Conn{}},
		models:   &ModelService{dir: modelDir(config.DataDir)},
		refusals: make(chan *parleyv1.Refused, 64), // further ones are dropped
		draining: make(chan struct{}, 1), released: make(chan struct{}), registered: make(chan struct{})}
	a.mu.jobs = map[param.JobID]*jobRunner{}
	a.group.OnPanic = func(p *panics.Panic) { _ = a.logPanic("", p) } // only logged: the job has already ended
	config.Ranges.OnPanic = a.rangePanicked
	config.Ranges.LimitMemory(config.Node, config.Memory, a.failRanges)
	return a
}

// Registered is closed when the node has a coordinator for the first time.
func (a *Agent) Registered() <-chan struct{} { return a.registered }

// Drain tells the coordinator that this node wants to leave, and returns when its
// work has gone elsewhere, when there is no coordinator any more, after drainTimeout, or with ctx.
func (a *Agent) Drain(ctx context.Context) {
	if !a.inSession.Load() {
		return
	}
	clock.Wake(a.draining)
	ticker := time.NewTicker(retryEvery)
	defer ticker.Stop()
	for left := drainTimeout; left > 0 && a.inSession.Load(); {
		select {
		case <-a.released:
			return
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if !a.drainDelayed.Load() {
			left -= retryEvery
		}
	}
}

// queueRejection keeps a rejection for the next heartbeat.
func (a *Agent) queueRejection(r *parleyv1.Refused) {
	select {
	case a.refusals <- r:
	default: // dropping it is harmless: these reports only inform users
	}
}

// InSession reports whether the node is registered with a coordinator now.
func (a *Agent) InSession() bool { return a.inSession.Load() }

// CoordinatorName returns the name of the node with which this one is registered now, or "".
func (a *Agent) CoordinatorName() string {
	a.mu.Lock()
	s := a.mu.session
	a.mu.Unlock()
	if s == nil {
		return ""
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.coordinator
}

// IsLeftOut reports whether the coordinator gives a node no work, because others cannot reach it.
func (a *Agent) IsLeftOut(node string) bool {
	return slices.Contains(a.absent.Load().GetLeftOut(), node)
}

// noteAbsent keeps the coordinator's list of absent nodes, and logs when this one is left out or returns.
func (a *Agent) noteAbsent(list *parleyv1.Absent) {
	was := a.IsLeftOut(string(a.config.Node))
	a.absent.Store(list)
	isOwn := func(address string) bool { return address == a.config.Bind }
	a.config.Monitor.SetAbsent(slices.DeleteFunc(slices.Clone(list.GetAddresses()), isOwn))
	switch is := a.IsLeftOut(string(a.config.Node)); {
	case is && !was:
		a.config.Logger.Warn("this node gets no work, because connections between it and other nodes fail: "+
			"parley status says which", "address", a.config.Bind)
	case was && !is:
		a.config.Logger.Info("this node can be reached again")
	}
}

// Handovers returns the service that takes ranges in from other servers.
func (a *Agent) Handovers() *HandoverService {
	return &HandoverService{agent: a, ranges: a.config.Ranges}
}

// Models returns the service that hands out the models that this node keeps.
func (a *Agent) Models() *ModelService { return a.models }

// Run keeps a session with the coordinator until ctx ends, and returns when all
// work for it has ended.
func (a *Agent) Run(ctx context.Context) error {
	defer a.dialer.close()
	a.ctx = ctx
	defer a.config.Memory.Watch(a)()
	defer a.dropAll("the node is shutting down")
	var last string // what was logged last, to say it once
	began := time.Now()
	for ctx.Err() == nil {
		err := errors.New("no node with the role coordinator is known")
		if address := a.config.Coordinator(); address != "" {
			err = a.session(ctx, address)
		}
		if ctx.Err() != nil {
			break
		}
		if err != nil && err.Error() != last && time.Since(began) > quietStart {
			a.config.Logger.Warn("no coordinator", "error", err)
			last = err.Error()
		}
		a.checkOrphans(time.Now())
		again := retryEvery
		if param.KindOf(err) == param.Invalid {
			again = refusedEvery
		}
		clock.Sleep(ctx, again)
	}
	return nil
}

// session registers with the coordinator at address and serves it until the
// session ends.
func (a *Agent) session(ctx context.Context, address string) error {
	conn, err := a.dialer.dial(address, rpc.Session)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stream, err := parleyv1.NewControlClient(conn).Session(ctx)
	if err != nil {
		return err
	}
	s := newSession(a, stream)
	defer func(began time.Time) {
		if time.Since(began) > coordinatorAge { // the connection may be dead, and would take a minute to find that out
			a.dialer.drop(address, rpc.Session)
		}
	}(time.Now())
	defer s.close(cancel)
	defer a.inSession.Store(false)
	s.out.Put(parleyv1.ToCoordinator(&parleyv1.Hello{
		Node: string(a.config.Node), Label: a.config.Label, Roles: a.config.Roles, Bind: a.config.Bind, Version: a.config.Version, Cores: a.config.Cores, Counters: a.config.Counters(),
		Protocol: protocol.Version, Holds: a.adoptedBy(s),
		Gpus: uint32(a.config.GPUs), MemoryLimit: a.config.MemoryLimit, Predecessor: a.config.Predecessor}))
	s.group.Go(func() { cancel(s.out.Each(ctx, s.sendOne)) })
	s.group.Go(func() { cancel(s.heartbeats(ctx, address)) })
	s.group.Go(func() { a.config.Monitor.Run(ctx) })
	return s.receive(ctx, address)
}

// sessionEndError explains the end of a session.
func sessionEndError(ctx context.Context, address string, err error) error {
	if cause := context.Cause(ctx); cause != nil && !errors.Is(cause, context.Canceled) {
		err = cause
	}
	return fmt.Errorf("session with the coordinator at %s ended: %w", address, err)
}
