package psbench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"

	"google.golang.org/grpc"

	"parley/internal/net/pki"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/ps"
	"parley/ps/optim"
	"parley/ps/psserver"
)

// This file is a server process of the benchmark. It runs a real psserver.Server, with three jobs for each client. A
// job has a single worker, so every push completes a round.
//
// The parent process sends a serverSetup as JSON, and gets the server's addresses back. A key is one parameter, and a
// sparse job has 2^Space of them over all servers. Two things are called copies. With setup.Copies this process holds
// the replicas of another server, and setup.CopyAt is the address of the process that holds its own. The listener from
// listenCopy takes the raw transfer with which pulls and pushes are compared.

const (
	denseKeys = 1 << 18 // the keys in a range of a dense job: 1 MiB, so that copying values dominates a request
	smallKeys = 1 << 8  // those of a small job: 1 KiB, so that the fixed cost of a request dominates
)

// jobOf names a client's job of a kind: "dense", "small" or "sparse".
func jobOf(kind string, client int) param.JobID {
	return param.JobID(fmt.Sprintf("%s-%d", kind, client))
}

// Serve is the main function of a server process. It holds one range, or its replica, of each benchmark job, and
// returns when in or ctx ends.
func Serve(ctx context.Context, in io.Reader, out io.Writer) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	decoder := json.NewDecoder(in)
	var setup serverSetup
	if err := decoder.Decode(&setup); err != nil {
		return fmt.Errorf("read the setup message: %w", err)
	}
	ranges := psserver.New()
	if err := createAll(ranges, setup); err != nil {
		return err
	}
	// setup.Keys has nothing to do with parameters. It names the cluster's keys, for a benchmark with TLS.
	transport, err := network(ctx, setup.Keys)
	if err != nil {
		return err
	}
	listener, err := transport.Listen("127.0.0.1:0")
	if err != nil {
		return err
	}
	server := rpc.NewServer(rpc.ServerConfig{Listener: listener, Services: []func(grpc.ServiceRegistrar){
		func(r grpc.ServiceRegistrar) { psserver.Register(r, ranges) }}})
	copies, err := listenCopy(transport)
	if err != nil {
		return err
	}
	var group sync.WaitGroup
	defer group.Wait()
	defer cancel(nil)
	// serveSinks is the receiving end of the raw transfer.
	group.Go(func() { serveSinks(ctx, copies) })
	group.Go(func() { // the parent process closes in to stop this one
		_, _ = io.Copy(io.Discard, in)
		cancel(nil)
	})
	if setup.CopyAt != "" {
		if err := replicateAll(ctx, &group, ranges, setup, transport, cancel); err != nil {
			return err
		}
	}
	encoder := json.NewEncoder(out)
	if err := encoder.Encode(serverAddresses{Data: server.Addr(), Copy: copies.Addr().String()}); err != nil {
		return err
	}
	err = server.Run(ctx)
	// Any cause other than a plain cancellation is a failure of the replication, of which the parent is told.
	if cause := context.Cause(ctx); err == nil && !errors.Is(cause, context.Canceled) {
		return encoder.Encode(serverFailure{cause.Error()})
	}
	return err
}

// jobShapes returns the jobs of one client. The dense and small jobs have an L2 penalty because that makes a range
// update all its keys in every round, even if none is regularized. That suits jobs whose pushes have all keys.
func jobShapes(o serverSetup) []jobShape {
	return []jobShape{{"dense", denseKeys, 1}, {"small", smallKeys, 1}, {"sparse", 1 << o.Space / o.Servers, 0}}
}

// jobShape is the size and regularization of a benchmark job.
type jobShape struct {
	name string  // the kind of job, for jobOf
	keys int     // the number of keys in each of its ranges
	l2   float64 // the L2 strength of its update rule
}

// createAll creates this server's range of every job, or its replica. The epochs (PerTally rounds) are so long that
// none ever ends, and the era is 0.
func createAll(s *psserver.Server, o serverSetup) error {
	for _, k := range jobShapes(o) {
		rule, err := optim.New(optim.Settings{Kind: "sgd", Rate: 0.1, L2: k.l2})
		if err != nil {
			return err
		}
		lo := param.Key(o.Index * k.keys)
		spec := ps.Spec{
			ID:       param.RangeID(o.Index),
			Span:     param.Span{Lo: lo, Hi: lo + param.Key(k.keys)},
			Width:    1,
			Workers:  1,
			PerTally: 1 << 40,
			Method:   rule,
		}
		for c := range o.Clients {
			if o.Copies {
				// A view numbers the successive replicas of a range. It is constant here, since no replica is ever
				// replaced.
				err = s.AdoptReplica(jobOf(k.name, c), view, 0, ps.NewRange(spec))
			} else {
				err = s.Create(jobOf(k.name, c), 0, []*ps.Range{ps.NewRange(spec)})
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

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
