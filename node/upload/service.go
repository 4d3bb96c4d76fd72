package upload

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"

	"parley/internal/net/pki"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/panics"
	"parley/internal/storage/claim"
	"parley/internal/storage/permit"
	parleyv1 "parley/proto/parley/v1"
)

// memberTimeout limits how long askAll waits for the nodes to respond.
const memberTimeout = 10 * time.Second

// Service implements the gRPC service Uploads. Its fields must not change while it is in use.
type Service struct {
	parleyv1.UnimplementedUploadsServer
	Node    string
	Store   *Store
	Permit  *permit.Policy
	Network rpc.Network
	Members func() []*parleyv1.Member
}

// dial connects to the cluster member with the given name. Requests carry names instead of addresses, so that a caller
// cannot make this node connect to arbitrary hosts.
func (s *Service) dial(node string) (rpc.Conn, error) {
	for _, m := range s.Members() {
		if m.GetNode() == node {
			return s.Network.Dial(m.GetBind(), rpc.Data)
		}
	}
	return nil, param.Errorf(param.Retryable, "node %s has left the cluster", node)
}

// askAll calls ask for all members at once, this node included.
func (s *Service) askAll(ctx context.Context, ask func(context.Context, *parleyv1.Member, parleyv1.UploadsClient)) {
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	var group panics.WaitGroup
	for _, m := range s.Members() {
		group.Go(func() {
			conn, err := s.Network.Dial(m.GetBind(), rpc.Control)
			if err == nil {
				defer conn.Close()
				ask(ctx, m, parleyv1.NewUploadsClient(conn))
			}
		})
	}
	group.Wait()
}

// Survey asks every node about an input, an output directory, an upload or checkpoints, and returns their reports. With
// r.Local only this node reports. Nodes that do not respond, or whose release has no uploads, are left out.
func (s *Service) Survey(ctx context.Context, r *parleyv1.SurveyRequest) (*parleyv1.SurveyReply, error) {
	if name := cmp.Or(r.GetUpload().GetName(), r.GetCheckpoints()); name != "" {
		if err := authorizeCall(ctx, name); err != nil {
			return nil, err
		}
	}
	reply := &parleyv1.SurveyReply{Namespace: namespace(pki.CallerOf(ctx))}
	if r.GetLocal() {
		reply.Nodes = append(reply.Nodes, s.report(ctx, r))
		return reply, nil
	}
	var mu sync.Mutex
	s.askAll(ctx, func(ctx context.Context, m *parleyv1.Member, c parleyv1.UploadsClient) {
		var from peer.Peer
		own, err := c.Survey(ctx, &parleyv1.SurveyRequest{Local: true, Subject: r.GetSubject()}, grpc.Peer(&from))
		// A restarted node responds at the same address under a new name.
		if err != nil || len(own.GetNodes()) != 1 || own.Nodes[0].GetNode() != m.GetNode() {
			return
		}
		n := own.Nodes[0]
		n.Roles, n.Addresses = m.GetRoles(), []string{m.GetBind()}
		// Offer the resolved IP address first: a machine that hosts containers can often reach their addresses, but
		// cannot resolve their names.
		if from.Addr != nil {
			n.Addresses = slices.Compact([]string{from.Addr.String(), m.GetBind()})
		}
		mu.Lock()
		defer mu.Unlock()
		reply.Nodes = append(reply.Nodes, n)
	})
	return reply, nil
}

func (s *Service) report(ctx context.Context, r *parleyv1.SurveyRequest) *parleyv1.NodeReport {
	n := &parleyv1.NodeReport{Node: s.Node, Limit: s.Store.config.Limit}
	switch {
	case r.GetInput() != nil:
		s.reportInput(n, r.GetInput())
	case r.GetOutput() != nil:
		n.Has = s.sharesOutput(r.GetOutput())
	case r.GetUpload() != nil:
		s.reportUpload(ctx, n, r.GetUpload())
	case isCheckpoint(r.GetCheckpoints()):
		s.Store.expireCheckpoints(ctx, r.GetCheckpoints())
		n.Has, n.Files = s.Store.holdsCheckpoints(), s.Store.filesBelow(r.GetCheckpoints())
	}
	return n
}

func (s *Service) reportInput(n *parleyv1.NodeReport, p *parleyv1.InputProbe) {
	for _, file := range p.GetFiles() {
		if s.Permit.IsForbidden(string(file)) {
			n.Fault = parleyv1.FaultOf(param.Errorf(param.Denied, "%v", s.Permit.Read(string(file))))
			return
		}
	}
	policy := s.Permit
	if p.GetModel() {
		policy = policy.ForModels()
	}
	if policy.Read(p.GetPath()) != nil {
		n.Fault = parleyv1.FaultOf(s.Permit.Read(p.GetPath())) // this policy's message lists only --data-roots
		return
	}
	own, err := fingerprint(p.GetFiles(), policy)
	n.Has = err == nil && own == p.GetFingerprint()
	n.HasPath = n.Has || hasFiles(p.GetPath())
}

// hasFiles reports whether a path is a file, a directory that is not empty, or a glob that matches.
func hasFiles(path string) bool {
	info, err := os.Stat(path)
	if err != nil {
		matches, _ := filepath.Glob(path)
		return len(matches) > 0
	}
	if !info.IsDir() {
		return true
	}
	entries, _ := os.ReadDir(path)
	return len(entries) > 0
}

func (s *Service) sharesOutput(p *parleyv1.OutputProbe) bool {
	c, dir := claim.Claim{Dir: filepath.Clean(p.GetClaimDir()), Written: true}, p.GetDir()
	if s.Permit.Write(dir) != nil { // skip a forbidden directory, or the caller could learn whether it exists
		dir = c.Dir
	}
	return c.Shared(dir, p.GetRun())
}

func (s *Service) reportUpload(ctx context.Context, n *parleyv1.NodeReport, p *parleyv1.UploadProbe) {
	info, err := os.Stat(s.Store.path(p.GetName()))
	if err == nil && !info.IsDir() {
		n.Has, n.Size = true, info.Size()
	} else if p.GetSize() > 0 {
		n.Fault = parleyv1.FaultOf(s.Store.findRoom(ctx, p.GetSize(), func([]string) {}))
	}
}

// Read returns a range of an upload.
func (s *Service) Read(ctx context.Context, r *parleyv1.ReadUploadRequest) (*parleyv1.ReadUploadReply, error) {
	if err := authorizeCall(ctx, r.GetName()); err != nil {
		return nil, err
	}
	if r.GetHolder() == s.Node {
		data := make([]byte, min(r.GetLength(), readBytes))
		return &parleyv1.ReadUploadReply{Data: data}, s.Store.readAt(data, r.GetName(), r.GetOffset())
	}
	if r.GetRelayed() {
		return nil, errRestarted
	}
	conn, err := s.dial(r.GetHolder())
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	r.Relayed = true
	return parleyv1.NewUploadsClient(conn).Read(ctx, r)
}

// errRestarted rejects a relayed request that was meant for an earlier node at this address. Relaying it again would
// loop forever.
var errRestarted = param.Errorf(param.Retryable, "the trainer has been restarted")

// Discard removes an upload from the nodes that respond. The others evict it when they need the room.
func (s *Service) Discard(ctx context.Context, r *parleyv1.DiscardRequest) (*parleyv1.DiscardReply, error) {
	if err := authorizeCall(ctx, r.GetName()); err != nil {
		return nil, err
	}
	if by := pki.CallerOf(ctx); by != nil && by.Node && !by.May(coordinator) && !isCheckpoint(r.GetName()) {
		return nil, param.Errorf(param.Denied, "permission denied for %s: a server removes only checkpoints", by.Name)
	}
	if r.GetLocal() {
		return &parleyv1.DiscardReply{}, s.Store.discard(ctx, r.GetName())
	}
	s.askAll(ctx, func(ctx context.Context, m *parleyv1.Member, c parleyv1.UploadsClient) {
		if slices.Contains(m.GetRoles(), trainer) || isCheckpoint(r.GetName()) {
			_, _ = c.Discard(ctx, &parleyv1.DiscardRequest{Local: true, Name: r.GetName()})
		}
	})
	return &parleyv1.DiscardReply{}, nil
}
