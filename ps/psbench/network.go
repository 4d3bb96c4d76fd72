package psbench

import (
	"context"

	"parley/internal/net/pki"
	"parley/internal/net/rpc"
)

// network returns the transport over which a server or client process of the benchmark sends pulls and pushes. That is
// plain TCP if dir is empty. Otherwise it is TLS, with a certificate from the temporary certificate authority that Run
// has created in dir.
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
