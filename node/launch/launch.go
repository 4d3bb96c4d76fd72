// Package launch runs a cluster for the duration of one command. Each machine runs a member: an ordinary node in a
// temporary directory, with credentials that are derived from a secret. The first member is also the coordinator.
//
// Something else starts the processes. With [Hosts] that is the system's ssh, which runs [ServeHost] on each machine.
// Or a scheduler starts the same command several times, and describes each process as a [Rank]: rank 0 then calls
// [Lead], and the others call [Follow]. See docs/adr/0053-launching.md.
//
// member.go runs the node of a member. hosts.go is the command's side of a launch by ssh, and host.go the side of each
// machine. lead.go has rank 0 of a launch by a scheduler, and follow.go the other ranks.
package launch

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"time"

	"parley/datashard"
	"parley/internal/net/pki"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/node"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

// Cluster is the cluster of one command.
type Cluster interface {
	// Connect returns a client once all members have joined. The caller closes it.
	Connect(ctx context.Context) (*client.Client, error)
	// Close ends all members.
	Close(ctx context.Context, end Ending)
}

// Ending says how a command has ended.
type Ending struct {
	Code    int    // the exit code
	Message string // of the error, if there is one
}

// Settings are the user's choices for all members.
type Settings struct {
	Within     time.Duration // how long members wait for each other
	DataDir    string        // for the cache and temporary files; empty for the user's defaults
	CacheLimit float64       // in GiB; negative if it follows the free space of the disk
	Network    string        // the subnet in which members talk to each other, such as 10.0.0.0/8; empty for any
	Ports      Ports         // on which members listen
	Program    string        // the path of Parley on hosts of another platform; empty to search for it
	Chaos      []string      // faults to inject, for tests
}

// Process is what a member needs from the command that it runs in.
type Process struct {
	Version string
	Logger  *slog.Logger
	// Cache opens the cache of parsed rows. It may return nil.
	Cache func(Settings) datashard.BlockCache
	// Inject injects Settings.Chaos into a node.
	Inject func(*node.Node, []string) error
	// Warn shows a message to the user.
	Warn func(message string)
}

const (
	// pollInterval is how often the command asks which members have joined.
	pollInterval = 20 * time.Millisecond
	// retryInterval is how often a rank tries to reach rank 0.
	retryInterval = 200 * time.Millisecond
	// patience is how long a wait lasts before the user is told of it.
	patience = 5 * time.Second
)

// adminNetwork returns the network on which the command talks to its cluster. Its certificate is renewed until ctx ends.
func adminNetwork(ctx context.Context, ca *pki.Authority) (rpc.TCP, error) {
	admin, err := ca.Admin(ctx)
	if err != nil {
		return rpc.TCP{}, err
	}
	go admin.Run(ctx)
	return node.Secure(admin), nil
}

// connectToAll connects to the first member, and waits until all members have registered with it. names returns the
// node of each member, or "" for one that has not been heard from. explain gets the numbers of the missing members,
// and returns the error for them.
func connectToAll(ctx context.Context, network rpc.Network, first string, within time.Duration, warn func(string),
	names func() []string, explain func(missing []int) error) (*client.Client, error) {
	cl, err := client.Connect(ctx, network, first)
	if err != nil {
		return nil, err
	}
	cl.Launched = true
	err = await(ctx, within, warn, func() error {
		status, err := cl.Status(ctx, "")
		var missing []int
		for i, name := range names() {
			if !slices.ContainsFunc(status.GetMembers(), func(m *parleyv1.MemberStatus) bool { return m.GetNode() == name }) {
				missing = append(missing, i)
			}
		}
		if missing == nil {
			return nil
		}
		return cmp.Or(err, explain(missing))
	})
	if err != nil {
		cl.Close()
		return nil, err
	}
	return cl, nil
}

// await polls until check succeeds, its error is Invalid, or the time is over. It shows the error during a long wait.
func await(ctx context.Context, within time.Duration, warn func(string), check func() error) error {
	for began, warned := time.Now(), false; ; clock.Sleep(ctx, pollInterval) {
		err := check()
		switch waited := time.Since(began); {
		case err == nil || param.KindOf(err) == param.Invalid:
			return err
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case waited >= within:
			return unreachable("after %v, %w", within, err)
		case waited > patience && !warned:
			warned = true
			warn("waiting up to " + within.String() + ": " + err.Error())
		}
	}
}
