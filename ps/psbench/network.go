package psbench

import (
	"context"

	"parley/internal/net/pki"
	"parley/internal/net/rpc"
)

// network returns the transport of a process: TLS with the credentials in dir, or plain TCP if dir is empty.
func network(ctx context.Context, dir string) (rpc.TCP, error) {
	if dir == "" {
		return rpc.TCP{}, nil
	}
	a, err := pki.Open(dir)
	if err != nil {
		return rpc.TCP{}, err
	}
	i, err := a.Identity(ctx, pki.Subject{Node: "bench"}, nil)
	return rpc.TCP{Security: i}, err
}
