package psbench

import (
	"context"
	"log/slog"
	"sync"

	"google.golang.org/grpc"

	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/ps/psclient"
	"parley/ps/psserver"
)

// This file makes a server process of the benchmark replicate its ranges, if Config.Replicas is 2. It does what a
// node's agent does for a job, except that it transfers no initial state.
//
// BeginReplica makes a range record its updates, and returns a frozen copy of its state. AttachReplica starts sending
// the updates, addressed to the replica's own id, id.Copy(view). This server has range o.Index of every job, and each
// client process has one job of each of the jobShapes.

// view is the view number of all replicas, which tells the successive replicas of a range apart. The benchmark never
// replaces a replica, so it is constant.
const view = 1

// replicateAll sends the updates of all ranges to their replicas until ctx ends, as with run.replicas. The replicas are
// in the process at o.CopyAt, and start in the same initial state as the ranges. fail is called if replication fails.
func replicateAll(ctx context.Context, group *sync.WaitGroup, ranges *psserver.Server, o serverSetup,
	transport rpc.TCP, fail func(error)) error {
	conn, err := transport.Dial(o.CopyAt, rpc.Data)
	if err != nil {
		return err
	}
	// A psclient takes an address for each range, but these clients send only to the replica of this server's range.
	servers := make([]string, o.Servers)
	servers[o.Index] = o.CopyAt
	id := param.RangeID(o.Index)
	clients := sync.WaitGroup{}
	defer group.Go(func() { clients.Wait(); _ = conn.Close() })
	for _, k := range jobShapes(o) {
		for c := range o.Clients {
			job := jobOf(k.name, c)
			client := psclient.New(psclient.Config{
				Job:     job,
				Servers: servers,
				Logger:  slog.New(slog.DiscardHandler),
				Dial:    func(string) (grpc.ClientConnInterface, error) { return conn, nil },
			})
			clients.Go(func() { _ = client.Run(ctx) })
			_, frozen, err := ranges.BeginReplica(ctx, job, id, psserver.ReplicaOptions{})
			if err != nil {
				return err
			}
			frozen.Drop() // the replica already has this state
			replica := psserver.NewReplicaClient(ctx, client, id.Copy(view))
			err = ranges.AttachReplica(ctx, job, id, replica, func(err error) {
				if err != nil {
					fail(err)
				}
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}
