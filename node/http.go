package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"parley/datashard/shardcache"
	"parley/internal/net/rpc"
	"parley/node/httpapi"
)

func (n *Node) listenHTTP() error {
	if err := checkAddress("http", n.config.HTTP, n.config.Insecure || n.config.Keys != nil); err != nil {
		return err
	}
	l, err := net.Listen("tcp", n.config.HTTP)
	if errors.Is(err, syscall.EADDRINUSE) && n.config.HTTP == n.members.Gossip() {
		return fmt.Errorf("listen on %s for HTTP: %w by this node itself, which uses the port after that of --bind for gossip: choose another --http, or another gossip port with --gossip", n.config.HTTP, rpc.ErrInUse)
	}
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("listen on %s for HTTP: %w: stop the process that uses it or choose another address", n.config.HTTP, rpc.ErrInUse)
	}
	n.http = l
	return err
}

// HTTP returns the address of the HTTP endpoint, empty when there is none.
func (n *Node) HTTP() string {
	if n.http == nil {
		return ""
	}
	return n.http.Addr().String()
}

func (n *Node) serveHTTP(ctx context.Context) error {
	r := &apiBackend{node: n}
	defer r.close()
	config := httpapi.Config{Reporter: r, Controller: r, Follower: r, Models: r, TempDir: n.config.DataDir, Node: string(n.name), Version: n.config.Version, Pprof: n.config.Pprof,
		Leads: func() bool { _, self := n.members.Coordinator(); return self }}
	if _, _, err := n.disk(); !errors.Is(err, errors.ErrUnsupported) {
		config.Disk = n.disk
	}
	if c, ok := n.config.Blocks.(interface{ Stats() shardcache.Stats }); ok {
		config.Cache = c.Stats
	}
	if g := n.config.Gossip; g != nil {
		config.Hosts = g.hosts()
	}
	var l net.Listener = rpc.LingeringListener{Listener: n.http}
	if k := n.config.Keys; k != nil {
		config.Holder, config.Ends = k.Holder, func() time.Time { at, _ := k.Ends(); return at }
		if !rpc.IsLoopback(n.config.HTTP) {
			l = tls.NewListener(l, k.HTTPS())
		}
	}
	return httpapi.Serve(ctx, l, httpapi.New(config), n.config.Logger)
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
