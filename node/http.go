package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"syscall"
	"time"

	"parley/datashard/shardcache"
	"parley/internal/net/pki"
	"parley/internal/net/rpc"
	"parley/node/httpapi"
)

func (n *Node) listenHTTP() error {
	if err := checkAddress("http", n.config.HTTP, n.config.Insecure || n.config.Keys != nil); err != nil {
		return err
	}
	l, err := listenForHTTP(n.config.HTTP)
	if errors.Is(err, rpc.ErrInUse) && n.config.HTTP == n.members.Gossip() {
		return fmt.Errorf("listen on %s for HTTP: %w by this node itself, which uses the port after that of --bind for gossip: choose another --http, or another gossip port with --gossip", n.config.HTTP, rpc.ErrInUse)
	}
	n.http = l
	return err
}

func listenForHTTP(address string) (net.Listener, error) {
	l, err := net.Listen("tcp", address)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, fmt.Errorf("listen on %s for HTTP: %w: stop the process that uses it or choose another address",
			address, rpc.ErrInUse)
	}
	return l, err
}

// HTTP returns the address of the HTTP endpoint, empty when there is none.
func (n *Node) HTTP() string {
	if n.http == nil {
		return ""
	}
	return n.http.Addr().String()
}

func (n *Node) serveHTTP(ctx context.Context) error {
	r := n.newBackend()
	defer r.close()
	return serveEndpoint(ctx, n.http, n.config.HTTP, n.config.Keys, n.httpConfig(r), n.config.Logger)
}

func (n *Node) httpConfig(r *apiBackend) httpapi.Config {
	config := httpapi.Config{Reporter: r, Controller: r, Follower: r, Models: r, TempDir: n.config.DataDir, Node: string(n.name), Version: n.config.Version, Pprof: n.config.Pprof,
		Leads: func() bool { _, self := n.members.Coordinator(); return self }, Fallbacks: n.agent.Fallbacks}
	if _, _, err := n.disk(); !errors.Is(err, errors.ErrUnsupported) {
		config.Disk = n.disk
	}
	if c, ok := n.config.Blocks.(interface{ Stats() shardcache.Stats }); ok {
		config.Cache = c.Stats
	}
	if n.ownerOnly {
		config.CheckOwner = checkOwner
	}
	if g := n.config.Gossip; g != nil {
		config.Hosts = g.hosts()
	}
	if k := n.config.Keys; k != nil {
		config.Ends = func() time.Time { at, _ := k.Ends(); return at }
	}
	return config
}

// serveEndpoint serves on the listener of an address until ctx ends. With keys it requires tokens, and has TLS unless
// the address is loopback.
func serveEndpoint(ctx context.Context, l net.Listener, address string, keys *pki.Identity, config httpapi.Config,
	logger *slog.Logger) error {
	l = rpc.LingeringListener{Listener: l}
	if keys != nil {
		config.Holder = keys.Holder
		if !rpc.IsLoopback(address) {
			l = tls.NewListener(l, keys.HTTPS())
		}
	}
	return httpapi.Serve(ctx, l, httpapi.New(config), logger)
}

// hosts returns the host names in --join and --advertise.
func (g *Gossip) hosts() (hosts []string) {
	for _, join := range g.Join {
		if host, _, err := net.SplitHostPort(join); err == nil {
			hosts = append(hosts, host)
		}
	}
	if g.Advertise != "" {
		hosts = append(hosts, g.Advertise)
	}
	return hosts
}

var errNoCoordinator = errors.New("no node with the role coordinator is known")

// ready returns nil when the node can take part in jobs, or why it cannot.
func (n *Node) ready() error {
	if err := n.strayed(); err != nil {
		return fmt.Errorf("this node has not joined the cluster of --join: %w", err)
	}
	if bind, _ := n.members.Coordinator(); bind == "" {
		if waits := n.raft.WaitReason(); waits != "" {
			return errors.New("this coordinator waits for " + waits)
		}
		return errNoCoordinator
	}
	if h := n.raft; h != nil && !h.Joined() {
		return errors.New("this coordinator is not in the Raft group: it waits for " + cmp.Or(h.JoinWaitReason(), "the group to be bootstrapped"))
	}
	if !n.agent.InSession() {
		return errors.New("not registered with the coordinator")
	}
	if _, free, err := n.disk(); err == nil && free < minFreeBytes {
		return fmt.Errorf("the data directory %s has only %d MB free: free some disk space", n.config.DataDir, free>>20)
	}
	return nil
}

// minFreeBytes is what the data directory of a node has to have left for models, checkpoints and temporary
// files, in bytes.
const minFreeBytes = 64 << 20
