package main

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"

	"github.com/spf13/cobra"

	"parley/internal/net/pki"
	"parley/internal/net/rpc"
	"parley/node"
	"parley/node/exit"
)

// addMonitor adds --http to a command whose RunE is set. It is called before clusterOptions.wrap, so that only rank 0
// serves the endpoint.
func (o *trainOptions) addMonitor(c *cobra.Command) {
	address := c.Flags().String("http", "", "serve the web UI, the read-only API and /metrics at this `address` "+
		"while the job runs, such as 127.0.0.1:7780. Beyond loopback it has HTTPS and requires a token")
	completeFlag(c, "http", cobra.NoFileCompletions)
	run := c.RunE
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		if *address == "" || o.DryRun {
			return run(c, args)
		}
		if o.standing() {
			return exit.Usagef("--http is for a cluster that ends with the command: pass it to parley agent instead")
		}
		if o.monitor, err = node.NewMonitor(*address); err != nil {
			return exit.Usagef("--http: %w", err)
		}
		defer o.monitor.Close()
		// The endpoint outlasts Ctrl-C, to show the job while it writes its final checkpoint.
		ctx, cancel := context.WithCancel(context.WithoutCancel(c.Context()))
		var serving sync.WaitGroup
		defer serving.Wait()
		defer cancel()
		if err := startMonitor(ctx, &serving, o.monitor, *address); err != nil {
			return err
		}
		return run(c, args)
	}
}

// startMonitor serves the endpoint in a group's goroutines until ctx ends, and tells the user how to reach it.
func startMonitor(ctx context.Context, group *sync.WaitGroup, m *node.Monitor, address string) (err error) {
	var keys *pki.Identity
	logger, where := newLogger(slog.LevelError), "http://"+m.Address()+"/"
	if !rpc.IsLoopback(m.Address()) {
		var dir string
		if keys, dir, err = monitorKeys(ctx, address); err != nil {
			return exit.Usagef("--http %s needs credentials: %w. Use a loopback address, or a writable home or "+
				"XDG_CONFIG_HOME", address, err)
		}
		keys.Connect(pki.Hooks{Logger: logger})
		group.Go(func() { keys.Run(ctx) })
		host, port, _ := net.SplitHostPort(m.Address())
		if net.ParseIP(host).IsUnspecified() {
			host, _ = os.Hostname()
		}
		where = fmt.Sprintf("https://%s/ with the token in %s and the CA certificate %s", net.JoinHostPort(host, port),
			filepath.Join(dir, pki.TokenFile(pki.Admin)), filepath.Join(dir, "ca.crt"))
	}
	notef("watch the job at %s", where)
	group.Go(func() {
		if err := m.Run(ctx, keys, version, logger); err != nil {
			notef("--http has failed, and the job continues without it: %v", err)
		}
	})
	return nil
}

// monitorKeys returns the identity of an endpoint at an address, and the directory of its CA and token. All commands
// of a user share these, so that a browser and Prometheus are set up only once.
func monitorKeys(ctx context.Context, address string) (keys *pki.Identity, dir string, err error) {
	if dir, err = os.UserConfigDir(); err != nil {
		return nil, "", err
	}
	dir = filepath.Join(dir, "parley", "http")
	ca, err := pki.Create(dir, pki.DefaultLife)
	if _, missing := os.Stat(dir); err != nil && missing == nil { // an earlier or a concurrent command has created it
		ca, err = pki.Open(dir)
	}
	if err != nil {
		return nil, "", err
	}
	names := memberOptions{bind: address, http: address}
	keys, err = ca.Identity(ctx, pki.Subject{Node: address, Hosts: names.hosts()}, nil)
	return keys, dir, err
}
