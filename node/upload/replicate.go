package upload

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/zeebo/xxh3"

	"parley/internal/param"
	"parley/internal/storage/checkpoint"
	parleyv1 "parley/proto/parley/v1"
)

// Write implements checkpoint.Store, and calls write several times. It succeeds if at least one node has stored the
// file, since that is better than no checkpoint. Repair reports a second copy that is missing.
func (s *Checkpoints) Write(ctx context.Context, name string, write func(io.Writer) error) error {
	select {
	case s.writing <- struct{}{}:
		defer func() { <-s.writing }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	nodes, err := s.listing(ctx, listingAge)
	if err != nil {
		return err
	}
	// A manifest is replaced when its job reaches a version again. The stamp rises even if the clocks differ, so a node
	// that was away cannot bring back the old one.
	stamp := max(time.Now().Unix(), latestStamp(nodes, name)+1)
	holders, err := s.replicate(ctx, nodes, name, stamp, write)
	if holders == 0 {
		return cmp.Or(err, param.Errorf(param.Full, "no node can hold checkpoints"))
	}
	return nil
}

// Repair gives the files of checkpoints their second copy if they lack it, for example because its holder was lost. The
// newest checkpoint, which is the last one, comes first.
func (s *Checkpoints) Repair(ctx context.Context, complete []checkpoint.Entry) error {
	nodes, err := s.listing(ctx, listingAge)
	seen := map[string]bool{} // incremental checkpoints share files
	for _, e := range slices.Backward(complete) {
		for _, name := range e.Files() {
			if err == nil && !seen[name] {
				seen[name] = true
				read := func(w io.Writer) error { return checkpoint.ReadFile(ctx, w, s, name) }
				_, err = s.replicate(ctx, nodes, name, latestStamp(nodes, name), read)
			}
		}
	}
	return err
}

// replicate stores a file on further nodes until two machines have it, or else two nodes of one machine. It also
// replaces outdated copies. A client sends only one copy, since its link may be slow. It returns the number of holders,
// and an error if there are too few because of a failure.
func (s *Checkpoints) replicate(ctx context.Context, nodes []*parleyv1.NodeReport, name string, stamp int64,
	write func(io.Writer) error) (int, error) {
	wanted := copies
	if s.client.Own == nil {
		wanted = 1
	}
	holders, others := holdersOf(nodes, name, stamp), s.byPreference(nodes, name)
	others = filter(others, func(n *parleyv1.NodeReport) bool { return !slices.Contains(holders, n) })
	data := &content{name: s.dir + "/" + name, stamp: stamp, write: write}
	var failure error
	for i := nextHolder(others, holders, name, wanted); i >= 0; i = nextHolder(others, holders, name, wanted) {
		if err := s.storeOn(ctx, others[i], data); err != nil {
			failure = cmp.Or(failure, fmt.Errorf("store %s on node %s: %w", name, others[i].Node, err))
		} else {
			holders = append(holders, others[i])
		}
		others = slices.Delete(others, i, i+1)
	}
	if param.IsUnavailable(failure) { // the next file should not wait for a lost node again
		_, _ = s.listing(ctx, time.Second)
	}
	if len(machinesOf(holders)) >= wanted {
		return len(holders), nil
	}
	if param.KindOf(failure) == param.Full && s.client.Own != nil {
		failure = fmt.Errorf("%w. A lower run.checkpoint.keep needs less room", failure)
	}
	return len(holders), failure
}

// nextHolder returns the index of the candidate that should get a file next, or -1 if the holders are enough.
func nextHolder(candidates, holders []*parleyv1.NodeReport, name string, wanted int) int {
	machines := machinesOf(holders)
	i := slices.IndexFunc(candidates, func(n *parleyv1.NodeReport) bool {
		return n.Files[name] != nil || len(machines) < wanted && !machines[param.MachineOf(n.Addresses[0])]
	})
	if i < 0 && len(holders) < wanted && len(candidates) > 0 {
		return 0
	}
	return i
}

func machinesOf(nodes []*parleyv1.NodeReport) map[string]bool {
	machines := map[string]bool{}
	for _, n := range nodes {
		machines[param.MachineOf(n.Addresses[0])] = true
	}
	return machines
}

// byPreference orders nodes as the holders of a file: this node, the coordinator's (see Client.AtCoordinator), the
// servers, and the trainers. Each server prefers the one whose name follows its own, so that all receive as much as they
// send. A hash would give some of them three copies, and stall the rounds on their links. It spreads all other files.
func (s *Checkpoints) byPreference(nodes []*parleyv1.NodeReport, name string) []*parleyv1.NodeReport {
	rank := func(n *parleyv1.NodeReport) int {
		switch {
		case s.client.isOwn(n):
			return 0
		case s.client.AtCoordinator && slices.Contains(n.Roles, coordinator):
			return 1
		case slices.Contains(n.Roles, server):
			return 2
		}
		return 3
	}
	ring := slices.SortedFunc(slices.Values(nodes), func(a, b *parleyv1.NodeReport) int { return cmp.Compare(a.Node, b.Node) })
	own := slices.IndexFunc(ring, s.client.isOwn)
	ring = slices.Concat(ring[own+1:], ring[:own+1])
	slices.SortStableFunc(ring, func(a, b *parleyv1.NodeReport) int {
		if rank(a) != rank(b) || own >= 0 && slices.Contains(a.Roles, server) && slices.Contains(b.Roles, server) {
			return rank(a) - rank(b)
		}
		return cmp.Compare(xxh3.HashString(name+a.Node), xxh3.HashString(name+b.Node))
	})
	return ring
}

// storeOn stores a file on one node. The first call completes data with its size and hash.
func (s *Checkpoints) storeOn(ctx context.Context, n *parleyv1.NodeReport, data *content) error {
	if data.hash == "" {
		hash, size := xxh3.New(), &meter{ctx: ctx, report: func(Size) {}}
		if err := data.write(io.MultiWriter(hash, size)); err != nil {
			return err
		}
		data.hash, data.size = sum(hash), int64(size.done)
	}
	if s.client.isOwn(n) {
		return s.client.Own.explainFull(s.storeHere(ctx, *data))
	}
	sent, err := s.client.send(ctx, s.address(ctx, n), []*parleyv1.NodeReport{n}, *data)
	if err == nil {
		sent.close()
		s.progress(Size(data.size))
	}
	return err
}

func (s *Checkpoints) storeHere(ctx context.Context, data content) error {
	header := s.client.headerOf(data)
	p, err := s.client.Own.Store.createCheckpointFile(ctx, header)
	if err != nil {
		return err
	}
	defer p.close()
	if err := cmp.Or(data.write(p.sparing()), p.Sync()); err != nil {
		return err
	}
	return p.commit(ctx, header)
}
