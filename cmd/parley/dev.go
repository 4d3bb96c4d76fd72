package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"parley/internal/net/pki"
	"parley/internal/net/rpc"
	"parley/internal/process/clock"
	"parley/internal/report/display"
	"parley/internal/storage/tempdir"
	"parley/node"
	"parley/node/access"
	"parley/node/client"
	"parley/node/exit"
	parleyv1 "parley/proto/parley/v1"
)

// devOptions are the flags of parley dev.
type devOptions struct {
	nodes, coordinators int
	bind, http          string
	secure, exec        bool
}

func devCommand() *cobra.Command {
	var o devOptions
	c := &cobra.Command{
		Use:   "dev",
		Short: "Run a local cluster of agent processes until Ctrl-C",
		Long: `Dev starts a cluster of agent processes on this machine, prints how to use it, and stops it on
Ctrl-C. It is meant for experiments: the agents' data is deleted on exit. The first agent serves the
web UI, on a free port or at --http.

Exit codes: 0 stopped by Ctrl-C; 1 all agents exited on their own; 2 usage error, or an agent failed
to start.`,
		Example: `  parley dev --nodes 3
  parley dev --nodes 5 --bind 127.0.0.1:0
  parley dev --http 127.0.0.1:7780
  parley dev --coordinators 3
  parley dev --secure`,
	}
	c.Flags().IntVar(&o.nodes, "nodes", 3, "number of agent processes")
	c.Flags().IntVar(&o.coordinators, "coordinators", 0, "size of the coordinators' Raft group, so that any one of them can be killed; an odd number, such as 3 (default: the first agent is the only coordinator)")
	c.Flags().StringVar(&o.bind, "bind", defaultCluster, "address of the first agent; the others use free ports")
	c.Flags().StringVar(&o.http, "http", "127.0.0.1:0", "address of the web UI and the HTTP API; port 0 picks a free one")
	c.Flags().BoolVar(&o.secure, "secure", false, "enable TLS and authentication, as on a cluster of several machines")
	c.Flags().BoolVar(&o.exec, "allow-exec", false, "allow jobs that run code: custom models, and data from exec:COMMAND. Without --secure, every user of this machine can then run any command as this user")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if o.nodes < 1 || o.nodes > 64 {
			return exit.Usagef("--nodes must be between 1 and 64")
		}
		if err := checkCoordinators(o.coordinators); err != nil {
			return exit.With(exit.Usage, err)
		}
		if o.coordinators > o.nodes {
			return exit.Usagef("%d coordinators need at least as many nodes: --nodes is %d", o.coordinators, o.nodes)
		}
		if host, _, err := net.SplitHostPort(o.bind); err == nil && !rpc.IsLoopback(host) {
			return exit.Usagef("--bind %s is not a loopback address, and parley dev runs all nodes on this machine: for a real cluster, start parley agent on each machine", o.bind)
		}
		if host, _, err := net.SplitHostPort(o.http); err != nil || !rpc.IsLoopback(host) {
			return exit.Usagef("--http %q is not a loopback address with a port, such as 127.0.0.1:7780: to serve other machines, start parley agent", o.http)
		}
		return dev(c.Context(), o)
	}
	return c
}

// agent returns the command line of an agent, by its number. join is the address of the first one.
func (o *devOptions) agent(i int, join string) []string {
	args := []string{"agent", "--bind", "127.0.0.1:0", "--join", join}
	if i == 0 {
		args = []string{"agent", "--bind", o.bind, "--http", o.http}
	}
	switch {
	case i < o.coordinators:
		args = append(args, "--coordinators", fmt.Sprint(o.coordinators))
	case o.coordinators > 0:
		args = append(args, "--roles", "ps,trainer")
	}
	if o.secure {
		args = append(args, "--secure")
	}
	if o.exec {
		args = append(args, "--allow-exec")
	}
	return args
}

const (
	// devStopTimeout is how long an agent may take to exit after SIGTERM.
	devStopTimeout = 5 * time.Second
	// devGroupTimeout is how long the coordinators may take to form a Raft group.
	devGroupTimeout = time.Minute
)

// dev starts the agents one at a time. The first is the gossip seed of all others.
func dev(ctx context.Context, o devOptions) error {
	dir, err := tempdir.Make("", "parley-dev-")
	if err != nil {
		return err
	}
	defer tempdir.Remove(dir)
	var agents []*devAgent
	var running sync.WaitGroup
	defer running.Wait()
	// The agents end when dev returns. Ctrl-C alone would also end one that is starting, which looks like a failure.
	lifetime, stopAgents := context.WithCancel(context.WithoutCancel(ctx))
	defer stopAgents()
	keysOf := func(i int) string { return filepath.Join(dir, fmt.Sprint(i), node.KeysDir) }
	token := func(k pki.Kind) string { return "@" + filepath.Join(keysOf(0), pki.TokenFile(k)) }
	ended := make(chan *devAgent, o.nodes)
	first := ""
	for i := range o.nodes {
		args := o.agent(i, first)
		switch {
		case !o.secure || i == 0:
		case i < o.coordinators: // every coordinator gets the CA, so that the first one can be killed too
			if err := os.CopyFS(keysOf(i), os.DirFS(keysOf(0))); err != nil {
				return err
			}
		default:
			args = append(args, "--token", token(pki.Join))
		}
		a, err := startAgent(lifetime, append(args, "--log", "warn", "--data-dir", filepath.Join(dir, fmt.Sprint(i))))
		if err != nil {
			return err
		}
		running.Go(func() {
			a.err = a.process.Wait()
			ended <- a
		})
		agents = append(agents, a)
		first = agents[0].bind
		display.Printf("node %s  pid %d\n", a.bind, a.process.Process.Pid)
	}
	flags, admin := "--cluster "+first, ""
	if o.secure {
		admin = token(pki.Admin)
		flags += " --token " + admin
	}
	if err := awaitGroup(ctx, first, admin, o.coordinators); ctx.Err() != nil {
		return nil
	} else if err != nil {
		return exit.Usagef("the %d coordinators failed to form a Raft group: %w", o.coordinators, err)
	}
	display.Printf("\n%d nodes; Ctrl-C stops them. In another terminal:\n  parley train JOB.yaml %s\n  parley status %s\nIn a browser:\n  http://%s/\n",
		o.nodes, flags, flags, agents[0].http)
	if o.secure {
		display.Printf("The web UI asks for the token in %s\n", strings.TrimPrefix(admin, "@"))
	}
	for range o.nodes {
		select {
		case <-ctx.Done():
			return nil
		case a := <-ended:
			display.Printf("node %s ended: %v\n", a.bind, a.err)
		}
	}
	return exit.Failuref("all nodes have exited")
}

// awaitGroup waits until the cluster's Raft group has the given size. Only then can any member be killed safely.
// token is empty for a cluster without authentication.
func awaitGroup(ctx context.Context, address, token string, size int) error {
	if size == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, devGroupTimeout)
	defer cancel()
	for {
		list, err := coordinatorsAt(ctx, address, token)
		if len(list) == size {
			return nil
		}
		if !clock.Sleep(ctx, 50*time.Millisecond) {
			return cmp.Or(err, fmt.Errorf("it has %d members", len(list)))
		}
	}
}

// coordinatorsAt lists the Raft group of a cluster that dev has started. It ignores the user's tokens for other
// clusters.
func coordinatorsAt(ctx context.Context, address, token string) (list []*parleyv1.CoordinatorStatus, err error) {
	var cl *client.Client
	if token == "" {
		cl, err = client.Connect(ctx, rpc.TCP{}, address)
	} else {
		cl, err = access.Connect(access.WithToken(ctx, token), address)
	}
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	return cl.Coordinators(ctx)
}

// devAgent is an agent process.
type devAgent struct {
	process *exec.Cmd
	bind    string
	http    string // empty for none
	err     error
}

// startAgent starts an agent and waits until it is ready. The end of ctx terminates it, and kills it if that takes
// too long.
func startAgent(ctx context.Context, args []string) (*devAgent, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	a := &devAgent{process: exec.CommandContext(ctx, self, args...)}
	a.process.Cancel = func() error { return a.process.Process.Signal(syscall.SIGTERM) }
	a.process.Stderr = os.Stderr
	a.process.WaitDelay = devStopTimeout
	// Ctrl-C reaches the terminal's whole process group, but dev stops the agents itself.
	a.process.SysProcAttr = ownGroup()
	out, err := a.process.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := a.process.Start(); err != nil {
		return nil, err
	}
	var ready struct{ Bind, HTTP string }
	if err := json.NewDecoder(out).Decode(&ready); err != nil {
		io.Copy(io.Discard, out)
		werr := a.process.Wait()
		return nil, exit.Usagef("an agent failed to start (%v): see its output above", werr)
	}
	a.bind, a.http = ready.Bind, ready.HTTP
	return a, nil
}
