package launch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"

	"parley/internal/linalg/buffer"
	"parley/internal/net/pki"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/internal/report/display"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

// lateRankTimeout is how long rank 0 waits for the others if it has nothing but a failure to tell them.
const lateRankTimeout = 10 * time.Second

// leader is the Cluster of rank 0. It implements the service Ranks.
type leader struct {
	parleyv1.UnimplementedRanksServer
	rank     Rank
	process  Process
	within   time.Duration
	member   *member
	ca       *pki.Authority
	withdraw func()        // removes the file of the secret
	ended    chan struct{} // closed once end is set
	end      Ending
	awaited  bool // Connect has waited for the other ranks

	mu      sync.Mutex
	nodes   []string // of the ranks that are attending now, by number; "" for the others
	arrived map[int]bool
}

// Lead starts the member of rank 0.
func Lead(ctx context.Context, r Rank, secret Secret, p Process, s Settings) (_ Cluster, err error) {
	if err := secret.check(); err != nil {
		return nil, err
	}
	l := &leader{rank: r, process: p, within: s.Within, ended: make(chan struct{}), nodes: make([]string, r.Size), arrived: map[int]bool{}}
	preferred := sourceToward(ctx, r.Host) // only the other ranks need to resolve the name
	// Debian resolves a machine's own name to a loopback address, which other machines cannot reach.
	if rpc.IsLoopback(preferred) && !rpc.IsLoopback(r.Host) {
		preferred = ""
	}
	addresses, err := ownAddresses(s, preferred)
	if err != nil {
		return nil, fmt.Errorf("%v: %w", r, err)
	}
	ports := r.ports(s.Ports)
	at := place{name: r.name(), binds: withPorts("", ports), ranks: l}
	if rpc.IsLoopback(addresses[0]) && rpc.IsLoopback(r.Host) {
		addresses, at.binds = addresses[:1], withPorts(r.Host, ports)
	}
	var text string
	if text, l.withdraw, err = secret.publish(r, addresses); err != nil {
		return nil, fmt.Errorf("%v: %w", r, err)
	}
	if l.ca, err = pki.Derive(text, r.cluster()); err == nil {
		at.address, err = l.electAddress(ctx, addresses, ports)
	}
	if err == nil {
		l.member, err = newMember(ctx, p, s, l.ca, at)
	}
	// A file with the secret may belong to the launch that has the port, so it is not withdrawn.
	if errors.Is(err, rpc.ErrInUse) && len(ports) == 1 {
		return nil, param.Errorf(param.Invalid, "%v: port %s is in use: choose another one with MASTER_PORT", r, r.Port)
	}
	if err != nil {
		l.withdraw()
		return nil, fmt.Errorf("%v: %w", r, err)
	}
	l.nodes[0] = string(l.member.Name())
	l.member.start()
	return l, nil
}

// Attend implements parleyv1.RanksServer.
func (l *leader) Attend(r *parleyv1.AttendRequest, stream grpc.ServerStreamingServer[parleyv1.AttendReply]) error {
	number := int(r.GetRank())
	if err := l.rank.checkPeer(number, int(r.GetSize())); err != nil {
		return err
	}
	l.mu.Lock()
	other := l.nodes[number]
	l.nodes[number], l.arrived[number] = cmp.Or(other, r.GetNode()), true
	l.mu.Unlock()
	if other != "" { // a restarted rank gets in once the connection of its predecessor has timed out
		return param.Errorf(param.Retryable, "node %s has this rank already: give each process its own RANK, and each job its own MASTER_PORT", other)
	}
	defer func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.nodes[number] = ""
	}()
	if err := stream.Send(&parleyv1.AttendReply{}); err != nil {
		return err
	}
	select {
	case <-stream.Context().Done():
		return nil
	case <-l.ended:
	}
	err := stream.Send(&parleyv1.AttendReply{ExitCode: uint32(l.end.Code), Error: strings.ToValidUTF8(l.end.Message, "?")})
	<-stream.Context().Done() // the rank hangs up when it has read the code
	return err
}

// attending returns the nodes of the ranks, and how many ranks besides 0 have ever attended.
func (l *leader) attending() (nodes []string, arrived int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append(nodes, l.nodes...), len(l.arrived)
}

// Connect implements Cluster.
func (l *leader) Connect(ctx context.Context) (*client.Client, error) {
	l.awaited = true
	network, err := adminNetwork(context.WithoutCancel(ctx), l.ca)
	if err != nil {
		return nil, err
	}
	names := func() []string {
		nodes, _ := l.attending()
		return nodes
	}
	return connectToAll(ctx, network, l.member.Address(), l.within, l.process.Warn, names, func(missing []int) error {
		return l.explainMissing(missing, l.member.Address())
	})
}

// explainMissing returns the error for ranks that have not come to an address, or nil if there are none.
func (l *leader) explainMissing(missing []int, address string) error {
	if missing == nil {
		return nil
	}
	list := buffer.Map(missing, func(number int) string { return "rank " + strconv.Itoa(number) })
	return fmt.Errorf("%s of %d ranks did not join %v at %s: check that each runs, and has the same %s or shares the "+
		"output. %s", display.Abbreviate(list, namesShown), l.rank.Size, l.rank, address, SecretVariable, networkAdvice)
}

// Close implements Cluster. If the command has ended without needing the other ranks, it first waits for them, since
// they would otherwise wait for rank 0 in vain.
func (l *leader) Close(ctx context.Context, end Ending) {
	l.end = end
	close(l.ended)
	if within := l.within; !l.awaited {
		if end.Code != 0 {
			within = min(within, lateRankTimeout)
		}
		l.await(ctx, within, func(_ []string, arrived int) bool { return arrived == l.rank.Size-1 })
	}
	l.withdraw()
	l.await(context.WithoutCancel(ctx), stopTimeout, func(nodes []string, _ int) bool { return strings.Join(nodes[1:], "") == "" })
	l.member.close()
}

// await waits until a condition holds for the results of attending, or the time is over.
func (l *leader) await(ctx context.Context, within time.Duration, holds func(nodes []string, arrived int) bool) {
	for began := time.Now(); !holds(l.attending()) && time.Since(began) < within && clock.Sleep(ctx, pollInterval); {
	}
}

// namesShown is the number of hosts or ranks that a message lists.
const namesShown = 20
