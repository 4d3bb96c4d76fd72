package node

import (
	"context"
	"path/filepath"
	"slices"

	"parley/internal/net/rpc"
	"parley/node/upload"
	parleyv1 "parley/proto/parley/v1"
)

// newUploads returns the node's client of the cluster's uploads, which has its own service of them.
func (n *Node) newUploads() *upload.Client {
	store := upload.StoreConfig{Dir: filepath.Join(n.config.DataDir, UploadsDir), Disk: n.disk, InUse: n.uploadsInUse,
		Server: n.hasRole(Server)}
	if n.hasRole(Trainer) {
		store.Limit = n.config.MaxUploads
	}
	service := &upload.Service{Node: string(n.name), Store: upload.NewStore(store), Permit: n.permit,
		Network: n.workNetwork(), Members: n.reachableMembers}
	return &upload.Client{Network: n.workNetwork(), Own: service, AtCoordinator: n.config.Unattended, Entry: func() string { return n.address }}
}

// reachableMembers returns the other nodes that may be asked about uploads and checkpoints, and this one. Gossip takes
// seconds to drop a lost node. And one behind a wrong MTU would answer a survey, and then never receive its file.
func (n *Node) reachableMembers() []*parleyv1.Member {
	return slices.DeleteFunc(n.members.Members(), func(m *parleyv1.Member) bool {
		return m.GetNode() != string(n.name) && (n.agent.IsLeftOut(m.GetNode()) || n.monitor.HasGivenUp(m.GetBind()))
	})
}

func (n *Node) uploadsInUse(ctx context.Context) ([]string, error) {
	address, _ := n.members.Coordinator()
	conn, err := n.config.Network.Dial(address, rpc.Control)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	reply, err := parleyv1.NewJobsClient(conn).UploadsInUse(ctx, &parleyv1.UploadsInUseRequest{})
	return reply.GetNames(), err
}
