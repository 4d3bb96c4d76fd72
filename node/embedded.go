package node

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/sync/errgroup"

	"parley/coordinator"
	"parley/datashard"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/storage/diskspace"
	"parley/internal/storage/tempdir"
	"parley/node/agent"
)

// DefaultStageLimit is the default of Config.StageLimit.
const DefaultStageLimit = 100 << 30

// Embedded is a cluster within this process: a coordinator, servers and trainers
// over an in-memory network.
type Embedded struct {
	Network rpc.Network
	Address string // of the coordinator
	dir     string
	spare   string // the directory of SaveNear, once it is needed
	nodes   []*Node
}

// NewEmbedded assembles a cluster of so many servers and trainers. Its models and
// temporary files live in a temporary directory that Run removes; blocks, which may
// be nil, keeps parsed rows.
func NewEmbedded(servers, trainers int, version string, blocks datashard.BlockCache, logger *slog.Logger) (*Embedded, error) {
	dir, err := tempdir.Make("", "parley-")
	if err != nil {
		return nil, err
	}
	limits := coordinator.DefaultLimits
	limits.Local = true
	e := &Embedded{Network: rpc.NewInProcess(), dir: dir}
	library := agent.NewDatasetCache()
	add := func(name string, role string) error {
		n, err := New(Config{Network: e.Network, Bind: "127.0.0.1:0", Roles: []string{role}, DataDir: filepath.Join(dir, name),
			Version: version, Limits: limits, StageLimit: DefaultStageLimit, Exec: true, Peer: e.Address, Library: library, Blocks: blocks, Logger: logger})
		if err == nil {
			e.nodes = append(e.nodes, n)
		}
		return err
	}
	err = add("coordinator", Coordinator)
	if err == nil {
		e.Address = e.nodes[0].Address()
	}
	for i := 0; i < servers && err == nil; i++ {
		err = add(fmt.Sprintf("ps-%d", i), Server)
	}
	for i := 0; i < trainers && err == nil; i++ {
		err = add(fmt.Sprintf("trainer-%d", i), Trainer)
	}
	if err != nil {
		tempdir.Remove(dir)
		return nil, err
	}
	return e, nil
}

// Slow slows down a trainer (trainer-0 and so on) by a factor, for experiments. Call it before Run.
func (e *Embedded) Slow(name string, factor float64) error {
	trainers := 0
	for _, n := range e.nodes {
		if !n.hasRole(Trainer) {
			continue
		}
		if name == fmt.Sprintf("trainer-%d", trainers) {
			return n.Slow(factor)
		}
		trainers++
	}
	return param.Errorf(param.Invalid, "cannot slow down unknown node %q: the trainers are trainer-0 to trainer-%d", name, trainers-1)
}

// SaveNear has models that do not fit on the cluster's own disk written below dir, if its disk has more room. They
// stay in a temporary directory there until Run ends. Call it before Run.
func (e *Embedded) SaveNear(dir string) {
	if !diskspace.IsRoomier(dir, e.dir) {
		return
	}
	spare := sync.OnceValues(func() (_ string, err error) {
		if err = os.MkdirAll(dir, 0o755); err == nil {
			e.spare, err = tempdir.Make(dir, ".parley-saving-")
		}
		return e.spare, err
	})
	for _, n := range e.nodes {
		n.agent.Models().Spares = []func() (string, error){spare}
	}
}

// Model returns the directory in which the node at an address keeps the model of a job.
func (e *Embedded) Model(address, job string) (string, error) {
	for _, n := range e.nodes {
		if n.Address() == address {
			return n.agent.Models().Of(job)
		}
	}
	return "", param.Errorf(param.Invalid, "no node of this process is at %q", address)
}

// AwaitNodes waits until Run has registered all nodes, or ctx ends. A job that is submitted earlier learns
// of the other nodes only at the coordinator's next tick, which is as long as a small job takes.
func (e *Embedded) AwaitNodes(ctx context.Context) {
	for _, n := range e.nodes {
		select {
		case <-n.Registered():
		case <-ctx.Done():
			return
		}
	}
}

// Close ends a cluster that was not run.
func (e *Embedded) Close() {
	for _, n := range e.nodes {
		n.Close()
	}
	tempdir.Remove(e.dir)
}

// Run works until ctx ends.
func (e *Embedded) Run(ctx context.Context) error {
	defer tempdir.Remove(e.dir)
	defer func() { tempdir.Remove(e.spare) }()
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return e.nodes[0].Run(ctx) })
	// Register the coordinator's node first. Otherwise a short job could end before that node is a member, and a server
	// would write the model instead.
	select {
	case <-e.nodes[0].Registered():
	case <-ctx.Done():
	}
	for _, n := range e.nodes[1:] {
		group.Go(func() error { return n.Run(ctx) })
	}
	return group.Wait()
}
