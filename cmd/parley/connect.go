package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/internal/job"
	"parley/internal/net/pki"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/node"
	"parley/node/client"
)

// tokenVariable is the environment variable that holds the default of --token.
const tokenVariable = "PARLEY_TOKEN"

// clusterFlags adds --cluster, with a default that may be empty, and --token, which storeTokenFlag passes on.
func clusterFlags(c *cobra.Command, address *string, fallback, usage string) {
	c.Flags().StringVar(address, "cluster", fallback, usage)
	completeFlag(c, "cluster", completeNodes)
	c.Flags().String("token", "", "authentication token, or preferably @FILE to read it from a file (default: $"+tokenVariable+", or the token saved by parley login)")
}

// clusterFlag is clusterFlags for a command that always needs a cluster.
func clusterFlag(c *cobra.Command, address *string) {
	clusterFlags(c, address, defaultCluster, "address of any agent of the cluster; $"+clusterVariable+" replaces the default")
}

// clusterCommand adds --cluster to c, and makes c call run with a connected client. c should validate its other flags
// in PreRunE, so that a usage error does not wait for the connection.
func clusterCommand(c *cobra.Command, run func(ctx context.Context, cl *client.Client, args []string) error) *cobra.Command {
	var address string
	clusterFlag(c, &address)
	c.RunE = func(c *cobra.Command, args []string) error {
		cl, err := checkAndConnect(c.Context(), address)
		if err != nil {
			return err
		}
		defer cl.Close()
		return run(c.Context(), cl, args)
	}
	return c
}

func checkCluster(address string) error {
	if _, _, err := net.SplitHostPort(address); err != nil || strings.Contains(address, "/") {
		return usageErrorf("--cluster %q is not host:port: give the --bind address of an agent, such as %s", address, defaultCluster)
	}
	return nil
}

func checkAndConnect(ctx context.Context, address string) (*client.Client, error) {
	if err := checkCluster(address); err != nil {
		return nil, err
	}
	return connect(ctx, address)
}

// tokenKey is the context key of the value of --token.
type tokenKey struct{}

// storeTokenFlag puts the value of --token into the command's context, where connect finds it.
func storeTokenFlag(c *cobra.Command) error {
	token, cluster := c.Flag("token"), c.Flag("cluster")
	if token == nil || cluster == nil || !token.Changed {
		return nil
	}
	if cluster.Value.String() == "" {
		return usageErrorf("--token requires --cluster: the embedded cluster needs no token")
	}
	c.SetContext(context.WithValue(c.Context(), tokenKey{}, token.Value.String()))
	return nil
}

// readToken returns the token from the flag or the environment, given literally or as @FILE.
func readToken(flag string) (t pki.Token, given bool, err error) {
	text := cmp.Or(flag, os.Getenv(tokenVariable))
	if text == "" {
		return t, false, nil
	}
	if file, is := strings.CutPrefix(text, "@"); is {
		if file, err = job.AtHome(file); err != nil {
			return t, false, usageErrorf("token: %w", err)
		}
		b, err := os.ReadFile(file)
		if err != nil {
			return t, false, usageErrorf("token: %w", err)
		}
		text = string(b)
	}
	t, err = pki.ParseToken(text)
	return t, true, err
}

// tokenAt returns the token for the cluster of the agent at an address: that of --token, of the
// environment, or of parley login.
func tokenAt(ctx context.Context, address string) (t pki.Token, given bool, err error) {
	flag, _ := ctx.Value(tokenKey{}).(string)
	if t, given, err = readToken(flag); given || err != nil {
		return t, given, err
	}
	saved, err := readLogins()
	if err != nil || len(saved) == 0 {
		return t, false, err
	}
	if t, given = saved[address]; given {
		return t, true, nil
	}
	// A token that was saved for another node of the same cluster works too.
	if _, fits := pki.Wanted(ctx, address, slices.Collect(maps.Values(saved))...); fits != nil {
		return *fits, true, nil
	}
	return t, false, nil
}

// connect connects to the cluster of the agent at an address. A token is exchanged for a client certificate, which
// is renewed until ctx is cancelled.
func connect(ctx context.Context, address string) (*client.Client, error) {
	t, given, err := tokenAt(ctx, address)
	if err != nil {
		return nil, err
	}
	if !given {
		cl, err := client.Connect(ctx, rpc.TCP{}, address)
		if !errors.Is(err, client.ErrUnreachable) {
			return cl, err
		}
		if wanted, _ := pki.Wanted(ctx, address); wanted {
			return nil, usageErrorf("the cluster at %s requires authentication: give a token with --token @FILE or %s, or save one with parley login. The first node has an admin token in the file security/%s of its --data-dir",
				address, tokenVariable, pki.TokenFile(pki.Admin))
		}
		return nil, err
	}
	member, err := pki.JoinAt(ctx, []string{address}, t, pki.Subject{}, nil)
	if err != nil {
		return nil, unreachable(err)
	}
	go member.Run(ctx)
	return client.Connect(ctx, node.Secure(member), address)
}

// unreachable wraps a retryable error in client.ErrUnreachable.
func unreachable(err error) error {
	if param.KindOf(err) == param.Retryable {
		return fmt.Errorf("%w: %w", client.ErrUnreachable, err)
	}
	return err
}

// secretFiles returns this user's files with tokens and private keys outside the data directory. Jobs must not
// read them.
func (o *agentOptions) secretFiles() (files []string) {
	if file, is := strings.CutPrefix(cmp.Or(o.token, os.Getenv(tokenVariable)), "@"); is {
		if file, err := job.AtHome(file); err == nil {
			files = append(files, file)
		}
	}
	if o.own.Key != "" {
		files = append(files, o.own.Key)
	}
	if logins, err := loginsPath(); err == nil { // else there are none
		files = append(files, logins)
	}
	return files
}

// connectRetryInterval is the retry interval of connectWithin.
const connectRetryInterval = time.Second

// connectWithin connects to a cluster, and retries while it does not respond or its name does not resolve. It also
// retries while the agent does not know the token's CA: after a rotation, Kubernetes gives a new pod the new token at
// once, but updates the credentials of running agents up to minutes later.
func connectWithin(ctx context.Context, address string, within time.Duration) (*client.Client, error) {
	began := time.Now()
	for warned := false; ; warned = true {
		cl, err := connect(ctx, address)
		transient := errors.Is(err, client.ErrUnreachable) || errors.Is(err, pki.ErrOtherCluster)
		if !transient || time.Since(began) >= within {
			return cl, err
		}
		if !warned {
			warnf("waiting up to %v for the cluster: %v", within, err)
		}
		if !clock.Sleep(ctx, connectRetryInterval) {
			return nil, ctx.Err()
		}
	}
}
