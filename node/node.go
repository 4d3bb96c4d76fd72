// Package node assembles a running node from its parts: listener, gRPC services, gossip, coordinator,
// parameter server and agent. The main type is Node, which the command parley agent creates. Embedded is a
// cluster of several nodes in one process, on an in-memory network; parley train uses it when no cluster is
// given. All nodes run the same code.
//
// ownname.go resolves the host names in a node's own flags to the addresses at which it listens and which it
// advertises.
//
// New and NewEmbedded bind their addresses but start nothing. Run owns all goroutines, and returns after the
// last one.
package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"parley/coordinator"
	"parley/coordinator/coordserver"
	"parley/datashard"
	"parley/internal/artifact"
	"parley/internal/net/pki"
	"parley/internal/net/protocol"
	"parley/internal/net/reach"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/memory"
	"parley/internal/storage/diskspace"
	"parley/internal/storage/permit"
	"parley/internal/storage/scratch"
	"parley/method"
	"parley/node/agent"
	"parley/node/mlflow"
	"parley/node/rafthost"
	"parley/node/upload"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps/psserver"
)

// The roles of a node.
const (
	Coordinator = "coordinator"
	Server      = "ps"
	Trainer     = "trainer"
)

// Roles lists all roles.
var Roles = []string{Coordinator, Server, Trainer}

// The subdirectories of a node's data directory: for models, the coordinator's jobs, the Raft log, the credentials
// and uploads.
const (
	ModelsDir      = agent.ModelsDir
	CoordinatorDir = "coordinator"
	CouncilDir     = "council"
	KeysDir        = "security"
	UploadsDir     = "upload-store"
)

// Config says what a node is, and which roles it has.
type Config struct {
	Name    string // follows the address in the node's name, such as that of its machine; may be empty
	Network rpc.Network
	Bind    string   // host:port; port 0 picks one
	Roles   []string // at least one
	Label   string   // of the cluster: nodes of another one are rejected
	DataDir string   // for models and temporary files; made when it is missing
	// Blocks caches parsed rows on disk. It may be nil.
	Blocks datashard.BlockCache
	// StageLimit bounds the bytes of staged rows that are kept for later jobs.
	StageLimit int64
	MaxUploads int64 // bounds the bytes of uploads that a trainer keeps
	Exec       bool  // jobs may read rows from the output of commands
	// JobsDir is where a coordinator persists its jobs. If empty, it does not.
	JobsDir string
	// Coordinators is the size of the Raft group. With 0, a coordinator runs standalone unless it has joined a group before.
	Coordinators int
	Version      string
	Limits       coordinator.Limits
	Room         coordserver.QueueLimits     // how many jobs a coordinator takes; the zero value is its default
	Keep         coordserver.RetentionPolicy // how long finished jobs are kept; the zero value is the default
	Insecure     bool                        // allow all users, and addresses beyond loopback, without authentication
	// Keys is the node's identity in a cluster with TLS. If set, mutual TLS over TCP replaces Network.
	Keys  *pki.Identity
	HTTP  string // host:port of the HTTP endpoint; empty for none
	Pprof bool   // the endpoint serves profiles of the process
	// DataRoots are the directories and URLs below which jobs may read on this node, and Outputs those
	// below which they may write; nil: everywhere. Jobs that come by HTTP write below the Outputs of
	// the coordinator, or below outputs in its DataDir if they are nil.
	DataRoots, Outputs []string
	// Secrets are files with tokens and keys, beside those in DataDir. In a cluster with TLS, jobs touch
	// none of them.
	Secrets []string
	// Tracker, unless nil, logs the jobs of a coordinator to MLflow. The node runs it.
	Tracker *mlflow.Tracker
	// Gossip finds the other nodes; without it Peer is the coordinator's address.
	Gossip *Gossip
	Peer   string
	// Library caches opened datasets, and is shared by the nodes of one process. If nil, the node creates its own.
	Library *agent.DatasetCache
	// Unattended says that nobody looks after the node, so a full disk fails a job instead of making it wait. Nor is a
	// lost coordinator restarted, so its node gets a copy of each upload.
	Unattended bool
	// SpareDirs return directories for models that do not fit in DataDir. A restarted node does not find those models.
	SpareDirs []func() (string, error)
	Ranks     parleyv1.RanksServer // nil unless the node is rank 0 of a cluster that a scheduler has started
	Logger    *slog.Logger
	// Memory guards the node's memory; nil for memory.Process. Tests and experiments set one that measures otherwise.
	Memory *memory.Guard
}

// Node is one member of a cluster, with the services of its roles.
type Node struct {
	ownerOnly bool // the node has no TLS, and other users of this machine can only view it

	hearing   *rpc.Hearing
	monitor   *reach.Monitor // of workNetwork; nil within one process
	config    Config
	permit    *permit.Policy // what jobs may touch here
	name      param.NodeID
	address   string // advertised
	members   membership
	listener  rpc.Listener
	server    *rpc.Server
	agent     *agent.Agent
	coord     *coordserver.Server // nil without the role
	raft      *rafthost.Host      // nil unless it is one of several coordinators
	http      net.Listener        // nil without the endpoint
	remote    *Remote
	uploads   *upload.Client
	resources atomic.Pointer[parleyv1.Resources] // the latest measurements
	running   runningNote                        // as last written; only measureResources uses it
}

// membership is a node's view of the other nodes.
type membership interface {
	leaderFinder
	Run(ctx context.Context) error
	Gossip() string
	Members() []*parleyv1.Member
}

// leaderFinder knows which coordinator leads a cluster.
type leaderFinder interface {
	// Coordinator returns the address of the coordinator, empty while there is
	// none, and whether it is this node.
	Coordinator() (bind string, self bool)
	// Replaced reports whether another Raft member has taken over from the leader at address.
	Replaced(address string) bool
	// Group returns the addresses of the coordinators in the Raft group, if there are such.
	Group() []string
}

// New binds the addresses and assembles the node, which Run starts. The error is rpc.ErrInUse if an address is taken.
func New(config Config) (*Node, error) {
	if err := validate(&config); err != nil {
		return nil, err
	}
	allowed, err := permitOf(&config)
	if err != nil {
		return nil, err
	}
	if config.Keys != nil {
		config.Network = Secure(config.Keys)
	}
	listener, err := config.Network.Listen(config.Bind)
	if err != nil {
		return nil, err
	}
	ownerOnly := protectsOwner(&config, listener.Addr())
	hearing := new(rpc.Hearing)
	var monitor *reach.Monitor
	if tcp, ok := config.Network.(rpc.TCP); ok {
		tcp.Hearing = hearing
		if ownerOnly {
			tcp.Callee = checkCallee
		}
		config.Network = tcp
		monitor = reach.NewMonitor(tcp, hearing, config.Logger)
	}
	n := &Node{config: config, permit: allowed, listener: listener, address: advertised(config, listener.Addr())}
	n.ownerOnly = ownerOnly
	n.hearing = hearing
	n.monitor = monitor
	hearing.SetAddress(n.address)
	n.name = nameOf(n.address, config.Name)
	if n.members, err = n.makeMembers(); err != nil {
		listener.Close()
		return nil, err
	}
	if n.raft, err = n.newRaftHost(); err != nil {
		listener.Close()
		n.closeGossip()
		return nil, err
	}
	n.connectKeys()
	n.assemble()
	if config.HTTP != "" {
		if err := n.listenHTTP(); err != nil {
			n.Close()
			return nil, err
		}
	}
	return n, nil
}

func validate(c *Config) error {
	for _, r := range c.Roles {
		if !slices.Contains(Roles, r) {
			return param.Errorf(param.Invalid, "unknown role %q: the roles are %v", r, Roles)
		}
	}
	if len(c.Roles) == 0 {
		return param.Errorf(param.Invalid, "a node needs a role: %v", Roles)
	}
	if err := checkAddress("bind", c.Bind, c.Insecure || c.Keys != nil); err != nil {
		return err
	}
	if host, _, _ := net.SplitHostPort(c.Bind); c.Gossip != nil && c.Gossip.Advertise == "" && unspecified(host) {
		return param.Errorf(param.Invalid, "bind address %s means all interfaces: use --advertise to specify the host name or address at which other nodes reach this one", c.Bind)
	}
	if err := os.MkdirAll(filepath.Join(c.DataDir, ModelsDir), 0o700); err != nil {
		return param.Errorf(param.Invalid, "data directory: %w", err)
	}
	// The data directory itself may have other uses. Those with models, code and rows are for this user alone.
	for _, dir := range []string{ModelsDir, CoordinatorDir, CoordinatorDir + coordserver.BrokenSuffix} {
		_ = os.Chmod(filepath.Join(c.DataDir, dir), 0o700) // it may be missing, and some file systems have no permissions
	}
	return nil
}

func unspecified(host string) bool {
	return host == "" || net.ParseIP(host).IsUnspecified()
}

// checkAddress requires host:port, and a loopback host unless insecure is set.
func checkAddress(what, address string, insecure bool) error {
	if _, _, err := net.SplitHostPort(address); err != nil {
		return param.Errorf(param.Invalid, "%s address %q is not host:port, such as 127.0.0.1:7700", what, address)
	}
	if err := rpc.CheckBind(address, insecure); err != nil {
		return param.Errorf(param.Invalid, "%w", err)
	}
	return nil
}

// advertised is the address that others dial.
func advertised(c Config, bound string) string {
	if c.Gossip == nil || c.Gossip.Advertise == "" {
		return bound
	}
	_, port, err := net.SplitHostPort(bound)
	if err != nil {
		return bound
	}
	return net.JoinHostPort(c.Gossip.Advertise, port)
}

// nameOf makes a name that is new with every start of the process: a node that
// was restarted is another node, with none of the state of the first.
func nameOf(address, name string) param.NodeID {
	if name != "" {
		address += "-" + name
	}
	var b [2]byte
	rand.Read(b[:])
	return param.NodeID(address + "-" + hex.EncodeToString(b[:]))
}

func (n *Node) makeMembers() (membership, error) {
	if n.config.Gossip == nil {
		return staticMembership{peer: n.config.Peer, self: n}, nil
	}
	return newGossip(n)
}

func (n *Node) hasRole(role string) bool { return slices.Contains(n.config.Roles, role) }

// workNetwork is the network for the work of jobs. Peers that cannot be reached on it are reported to the coordinator.
func (n *Node) workNetwork() rpc.Network {
	if n.monitor == nil {
		return n.config.Network
	}
	return n.monitor.Network()
}

func (n *Node) assemble() {
	logger := n.config.Logger.With("node", n.name)
	ranges := psserver.New()
	library := cmp.Or(n.config.Library, agent.NewDatasetCache())
	busy, guard, limit := new(storeWaitTracker), memory.Process, memory.Limit()
	if n.config.Memory != nil {
		guard, limit = n.config.Memory, n.config.Memory.Measure().Limit
	}
	n.remote = NewRemote(logger, busy.recordWait)
	n.uploads = n.newUploads()
	var certificate func() (time.Time, bool)
	if n.config.Keys != nil {
		certificate = n.config.Keys.Ends
	}
	var group func() []string
	var share func(context.Context, param.JobID)
	if n.raft != nil {
		group, share = n.members.Group, n.raft.ReplicateModel
	}
	var modelFiles func(param.JobID) (*artifact.Prepared, error)
	if n.hasRole(Coordinator) {
		modelFiles = func(id param.JobID) (*artifact.Prepared, error) { return n.coord.ModelFiles(id) }
	}
	n.agent = agent.New(agent.Config{ModelFiles: modelFiles, Certificate: certificate, Share: share, Node: n.name, Label: n.config.Label, Roles: n.config.Roles, Bind: n.address, Version: n.config.Version, Cores: usableCores(), GPUs: n.usableGPUs(),
		Blocks: n.config.Blocks, StageLimit: n.config.StageLimit, Exec: n.config.Exec, Permit: n.permit, Remote: n.remote, Store: busy.reason, Memory: guard, Resources: n.resources.Load, Counters: countersOf(interfaceOf(n.listener.Addr())), Checkpoints: n.remote.Checkpoints, Model: n.remote.Model, Deliver: n.deliver, DataDir: n.config.DataDir, Network: n.workNetwork(), Ranges: ranges, Library: library, Embedded: n.config.Library != nil, Logger: logger,
		MemoryLimit: limit, Predecessor: predecessorIn(n.config.DataDir),
		Hearing: n.hearing, Monitor: n.monitor, Uploads: n.uploads, Unattended: n.config.Unattended, Replaced: n.members.Replaced, Superseded: n.superseded, Coordinator: func() string { bind, _ := n.members.Coordinator(); return bind }})
	scratch.SetDirectory(n.config.DataDir)
	n.agent.Models().Spares = n.config.SpareDirs
	if n.hasRole(Coordinator) {
		var vanished func(string) bool
		var dialBack func(context.Context, string, param.NodeID) *parleyv1.LinkFailure
		if tcp, ok := n.config.Network.(rpc.TCP); ok {
			vanished = tcp.Vanished
			dialBack = func(ctx context.Context, bind string, node param.NodeID) *parleyv1.LinkFailure {
				return reach.Check(ctx, tcp, bind, node)
			}
		}
		if n.hasRole(Trainer) || n.config.Library != nil { // the agent accounts for the same jobs
			guard = nil
		}
		n.coord = coordserver.New(coordserver.Config{Node: n.name, Label: n.config.Label, Version: n.config.Version, Leader: n.members.Coordinator,
			Hooks: method.HooksOf, CheckSaver: n.agent.CheckSaver, Memory: guard,
			Lease: coordserver.DefaultLease, ServerLease: coordserver.DefaultServerLease, Limits: n.config.Limits, Room: n.config.Room, Keep: n.config.Keep, Resources: n.resources.Load, Outputs: n.outputs(), Dir: n.config.JobsDir, Group: group, Vanished: vanished,
			DialBack: dialBack, Observe: n.track, Logger: logger})
	}
	if n.raft != nil {
		n.raft.Attach(n.coord, n.agent)
	}
	register := func(r grpc.ServiceRegistrar) { n.register(r, ranges) }
	n.server = rpc.NewServer(rpc.ServerConfig{Listener: n.listener, Services: []func(grpc.ServiceRegistrar){register}, Guard: n.guard(), Logger: logger})
}

// register adds the services that the node's roles ask for. methodRoles says who may use their methods.
func (n *Node) register(r grpc.ServiceRegistrar, ranges *psserver.Server) {
	n.registerMetrics(r)
	parleyv1.RegisterClusterServer(r, &clusterService{node: n})
	parleyv1.RegisterUploadsServer(r, n.uploads.Own)
	if n.config.Ranks != nil {
		parleyv1.RegisterRanksServer(r, n.config.Ranks)
	}
	if n.hasRole(Server) {
		psserver.Register(r, ranges)
		parleyv1.RegisterHandoverServer(r, n.agent.Handovers())
	}
	if n.hasRole(Trainer) {
		rpc.RegisterRows(r, n.agent.Rows, n.agent.ModelPart)
	}
	if n.hasRole(Server) || n.hasRole(Coordinator) {
		parleyv1.RegisterModelsServer(r, &modelRelay{node: n})
	}
	if n.hasRole(Coordinator) {
		parleyv1.RegisterControlServer(r, n.coord)
		parleyv1.RegisterJobsServer(r, jobServer{n.coord, n})
		parleyv1.RegisterCouncilServer(r, rafthost.Service(n.raft))
	}
}

// Name returns the node's name in the cluster.
func (n *Node) Name() param.NodeID { return n.name }

// Address returns the address that others dial.
func (n *Node) Address() string { return n.address }

// Registered is closed when the node has a coordinator for the first time.
func (n *Node) Registered() <-chan struct{} { return n.agent.Registered() }

// Close releases the addresses of a node that was never run.
func (n *Node) Close() {
	n.server.Kill()
	n.remote.Close()
	if n.http != nil {
		n.http.Close()
	}
	n.closeGossip()
}

func (n *Node) closeGossip() {
	if g, ok := n.members.(*gossipMembership); ok {
		g.cluster.Kill()
	}
}

// Gossip returns the gossip address, empty without gossip.
func (n *Node) Gossip() string { return n.members.Gossip() }

// Run works until ctx ends or a part fails, and returns when all parts have
// ended.
func (n *Node) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return n.server.Run(ctx) })
	group.Go(func() error { return n.members.Run(ctx) })
	group.Go(func() error { return n.agent.Run(ctx) })
	group.Go(func() error { n.measureResources(ctx); return nil })
	if n.http != nil {
		group.Go(func() error { return n.serveHTTP(ctx) })
	}
	if n.config.Keys != nil {
		group.Go(func() error { n.config.Keys.Run(ctx); return nil })
	}
	if n.raft != nil {
		group.Go(func() error { return n.raft.Run(ctx) })
	}
	if n.coord != nil {
		group.Go(func() error { return n.coord.Run(ctx) })
	}
	if t := n.config.Tracker; t != nil {
		group.Go(func() error { t.Run(ctx); return nil })
	}
	if n.coord != nil && n.config.JobsDir != "" {
		models := filepath.Join(n.config.DataDir, ModelsDir)
		diskspace.AddCopies(models, func(bytes int64) int64 {
			return n.agent.Models().Evict(bytes, func(id param.JobID) string { return coordserver.DeliveredTo(n.config.JobsDir, id) })
		})
		defer diskspace.RemoveCache(models)
	}
	defer n.remote.Close()
	return group.Wait()
}

// Drain gives the node's work back to the cluster. It returns when that is done,
// or with ctx.
func (n *Node) Drain(ctx context.Context) { n.agent.Drain(ctx) }

// clusterService implements the gRPC service Cluster, by which clients and joining nodes discover the cluster.
type clusterService struct {
	parleyv1.UnimplementedClusterServer
	node *Node
}

// Describe tells who the node is and where the coordinator is. A node of another
// cluster that wants to join is rejected.
func (d *clusterService) Describe(_ context.Context, r *parleyv1.DescribeRequest) (*parleyv1.DescribeReply, error) {
	n := d.node
	if l := r.GetLabel(); l != "" && l != n.config.Label {
		n.config.Logger.Warn("rejected a node of another cluster that tried to join", "its_label", l, "label", n.config.Label)
		return nil, param.Errorf(param.Invalid, "node %s belongs to cluster %q, not %q: start the agent with the same --label", n.name, n.config.Label, l)
	}
	bind, _ := n.members.Coordinator()
	return &parleyv1.DescribeReply{Node: string(n.name), Label: n.config.Label, Gossip: n.members.Gossip(), Coordinator: bind,
		Version: protocol.Own.Release, Protocol: protocol.Own.Protocol, Rules: protocol.Own.Rules,
		Members: n.members.Members(), Waits: n.waitReason(), Group: n.members.Group()}, nil
}

// Echo lets another node check that it reaches this one.
func (d *clusterService) Echo(_ context.Context, r *parleyv1.EchoRequest) (*parleyv1.EchoReply, error) {
	return reach.Answer(d.node.name, r)
}

// staticMembership is the membership of a node without gossip, which is given the coordinator's address.
type staticMembership struct {
	peer string
	self *Node
}

func (s staticMembership) Run(ctx context.Context) error { <-ctx.Done(); return nil }

func (s staticMembership) Coordinator() (string, bool) {
	if s.self.hasRole(Coordinator) {
		return s.self.address, true
	}
	return s.peer, false
}

func (s staticMembership) Replaced(string) bool { return false }

func (s staticMembership) Group() []string { return nil }

func (s staticMembership) Gossip() string { return "" }

func (s staticMembership) Members() []*parleyv1.Member {
	return []*parleyv1.Member{{Node: string(s.self.name), Bind: s.self.address, Roles: s.self.config.Roles}}
}
