package access

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"parley/internal/net/pki"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/node"
	"parley/node/client"
	"parley/node/exit"
)

// CheckAddress rejects the address of a cluster unless it is host:port.
func CheckAddress(address string) error {
	if _, _, err := net.SplitHostPort(address); err != nil || strings.Contains(address, "/") {
		return exit.Usagef("--cluster %q is not host:port: give the --bind address of an agent, "+
			"such as 127.0.0.1:7700", address)
	}
	return nil
}

// Connect connects to the cluster of the agent at an address. A token is exchanged for a client certificate, which
// is renewed until ctx is cancelled.
func Connect(ctx context.Context, address string) (*client.Client, error) {
	if err := CheckAddress(address); err != nil {
		return nil, err
	}
	t, given, err := TokenAt(ctx, address)
	if err != nil {
		return nil, err
	}
	if !given {
		cl, err := client.Connect(ctx, rpc.TCP{}, address)
		if !errors.Is(err, client.ErrUnreachable) {
			return cl, err
		}
		if wanted, _ := pki.Wanted(ctx, address); wanted {
			return nil, exit.Usagef("the cluster at %s requires authentication: "+
				"give a token with --token @FILE or %s, or save one with parley login. "+
				"The first node has an admin token in the file security/%s of its --data-dir",
				address, TokenVariable, pki.TokenFile(pki.Admin))
		}
		return nil, err
	}
	member, err := pki.JoinAt(ctx, []string{address}, t, pki.Subject{}, nil)
	if err != nil {
		return nil, Unreachable(err)
	}
	go member.Run(ctx)
	return client.Connect(ctx, node.Secure(member), address)
}

// Unreachable wraps a retryable error in client.ErrUnreachable.
func Unreachable(err error) error {
	if param.KindOf(err) == param.Retryable {
		return fmt.Errorf("%w: %w", client.ErrUnreachable, err)
	}
	return err
}

// connectRetryInterval is the retry interval of ConnectWithin.
const connectRetryInterval = time.Second

// ConnectWithin connects to a cluster, and retries while it does not respond or its name does not resolve. It also
// retries while the agent does not know the token's CA: after a rotation, Kubernetes gives a new pod the new token at
// once, but updates the credentials of running agents up to minutes later.
func ConnectWithin(ctx context.Context, address string, within time.Duration,
	warn func(string)) (*client.Client, error) {
	began := time.Now()
	for warned := false; ; warned = true {
		cl, err := Connect(ctx, address)
		if err == nil && cl.Stray() != "" {
			warn(cl.Stray())
		}
		transient := errors.Is(err, client.ErrUnreachable) || errors.Is(err, pki.ErrOtherCluster)
		if !transient || time.Since(began) >= within {
			return cl, err
		}
		if !warned {
			warn(fmt.Sprintf("waiting up to %v for the cluster: %v", within, err))
		}
		if !clock.Sleep(ctx, connectRetryInterval) {
			return nil, ctx.Err()
		}
	}
}
