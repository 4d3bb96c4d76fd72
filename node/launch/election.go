package launch

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc"

	"parley/internal/net/pki"
	"parley/internal/net/rpc"
	"parley/internal/process/clock"
	"parley/node"
	parleyv1 "parley/proto/parley/v1"
)

// addressElection finds an address of rank 0 that all ranks reach. A node has one address for life, so this runs before
// the node, on its port. It answers Describe with all candidates and no coordinator, and each rank that calls it at an
// address votes for that one.
type addressElection struct {
	parleyv1.UnimplementedClusterServer
	rank       Rank
	candidates []string // IP addresses, the preferred ones first

	mu    sync.Mutex
	votes map[vote]bool
}

type vote struct {
	rank    int
	address string
}

// voterFormat puts a rank's number and size into DescribeRequest.Node.
const voterFormat = "rank %d of %d"

// Describe implements parleyv1.ClusterServer.
func (e *addressElection) Describe(ctx context.Context, r *parleyv1.DescribeRequest) (*parleyv1.DescribeReply, error) {
	var v vote
	var size int
	_, _ = fmt.Sscanf(r.GetNode(), voterFormat, &v.rank, &size) // on error the size is wrong
	if err := e.rank.checkPeer(v.rank, size); err != nil {
		return nil, err
	}
	v.address, _, _ = net.SplitHostPort(rpc.PeerOf(ctx).LocalAddr().String())
	e.mu.Lock()
	again := e.votes[v]
	e.votes[v] = true
	e.mu.Unlock()
	if again { // this slows down the polling of many ranks that wait for a late one
		clock.Sleep(ctx, dialTimeout/2)
	}
	return &parleyv1.DescribeReply{Group: e.candidates}, nil
}

// leading returns the first of the candidates with the most votes, and the ranks that have not voted for it.
func (e *addressElection) leading() (address string, missing []int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, candidate := range e.candidates {
		var without []int
		for rank := 1; rank < e.rank.Size; rank++ {
			if !e.votes[vote{rank, candidate}] {
				without = append(without, rank)
			}
		}
		if address == "" || len(without) < len(missing) {
			address, missing = candidate, without
		}
	}
	return address, missing
}

// electAddress returns the IP address for the node of rank 0. If there is a choice, it waits for the other ranks.
func (l *leader) electAddress(ctx context.Context, candidates, ports []string) (string, error) {
	if len(candidates) == 1 {
		return candidates[0], nil
	}
	identity, err := l.ca.Identity(ctx, pki.Subject{Node: l.rank.name(), Roles: node.Roles}, nil)
	if err != nil {
		return "", err
	}
	var listener rpc.Listener
	for _, port := range ports {
		if listener, err = node.Secure(identity).Listen(":" + port); err == nil {
			break
		}
	}
	if err != nil {
		return "", err
	}
	e := &addressElection{rank: l.rank, candidates: candidates, votes: map[vote]bool{}}
	register := func(r grpc.ServiceRegistrar) { parleyv1.RegisterClusterServer(r, e) }
	server := rpc.NewServer(rpc.ServerConfig{Listener: listener, Services: []func(grpc.ServiceRegistrar){register}})
	go server.Run(ctx)
	defer server.Kill()
	err = await(ctx, l.within, l.process.Warn, func() error {
		address, missing := e.leading()
		_, port, _ := net.SplitHostPort(listener.Addr())
		return l.explainMissing(missing, net.JoinHostPort(cmp.Or(l.rank.Host, address), port))
	})
	if address, _ := e.leading(); err == nil && address != candidates[0] {
		time.Sleep(retryInterval) // the last rank's vote for a better address may be on its way
	}
	address, _ := e.leading()
	return address, err
}
