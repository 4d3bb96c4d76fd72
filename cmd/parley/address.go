package main

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"parley/node"
	"parley/node/access"
	"parley/node/exit"
)

const (
	// defaultPort is the port of an address that has none.
	defaultPort = "7700"
	// defaultCluster is the default address of an agent.
	defaultCluster = "127.0.0.1:" + defaultPort
	// clusterVariable is the environment variable that replaces defaultCluster for the commands that need a cluster.
	clusterVariable = "PARLEY_CLUSTER"
)

// withPort adds defaultPort to an address that is only a host.
func withPort(address string) string {
	host := strings.TrimSuffix(strings.TrimPrefix(address, "["), "]")
	if host == "" || strings.ContainsAny(host, ":/ ") && net.ParseIP(host) == nil || strings.Trim(host, "0123456789") == "" {
		return address
	}
	return net.JoinHostPort(host, defaultPort)
}

// usualCluster returns the address of the cluster that commands use unless --cluster names another.
func usualCluster() string { return withPort(cmp.Or(os.Getenv(clusterVariable), defaultCluster)) }

// clusterOf returns the address that a command's --cluster stands for, or "" if it runs in this process.
func clusterOf(c *cobra.Command) string {
	f := c.Flag("cluster")
	if !f.Changed && f.DefValue == defaultCluster {
		return usualCluster()
	}
	return withPort(f.Value.String())
}

// completeAddresses fills in what the addresses of a node leave out. The route to a node that it joins tells at which
// address the others reach it.
func (o *memberOptions) completeAddresses(ctx context.Context, bindGiven bool, logger *slog.Logger) error {
	for i, join := range o.join {
		o.join[i] = withPort(join)
	}
	host, port, err := net.SplitHostPort(o.bind)
	if err != nil || o.advertise != "" { // node.New rejects invalid addresses
		return nil
	}
	everywhere := host == "" || net.ParseIP(host).IsUnspecified()
	// Without a token the node would have no TLS, so it never leaves loopback unasked.
	elsewhere := !bindGiven && !o.insecure && cmp.Or(o.token, os.Getenv(access.TokenVariable)) != ""
	if !everywhere && !elsewhere {
		return nil
	}
	var own netip.Addr
	err = node.AwaitName(ctx, logger, func() (err error) {
		own, err = (&node.Gossip{Join: o.join}).SourceToSeeds(ctx)
		return err
	})
	switch {
	case err != nil:
		return exit.Usagef("--join: %w", err)
	case !own.IsValid():
	case everywhere:
		o.advertise = own.String()
	default:
		o.bind = net.JoinHostPort(own.String(), port)
	}
	return nil
}
