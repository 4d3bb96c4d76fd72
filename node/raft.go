package node

import (
	"path/filepath"

	"parley/internal/param"
	"parley/node/raftgroup"
	"parley/node/rafthost"
)

// newRaftHost returns the node's Raft host, or nil unless it is one of several coordinators. A coordinator that has
// joined a group stays in it even if restarted without --coordinators, because only the group may change its job store.
func (n *Node) newRaftHost() (*rafthost.Host, error) {
	c := &n.config
	dir := filepath.Join(c.DataDir, CouncilDir)
	if c.Coordinators > 0 && !n.hasRole(Coordinator) {
		c.Logger.Warn("--coordinators has no effect on this node, which will not join the Raft group: add coordinator to --roles if it should")
	}
	if c.Coordinators == 0 && !raftgroup.Exists(dir) || !n.hasRole(Coordinator) {
		return nil, nil
	}
	members, ok := n.members.(*gossipMembership)
	if !ok || c.JobsDir == "" {
		return nil, param.Errorf(param.Invalid, "a Raft group of coordinators needs gossip and a data directory")
	}
	if c.Keys != nil && !c.Keys.Keeps() {
		c.Logger.Warn("this coordinator joined with a token, so clients and new nodes cannot authenticate while the first node is down: " +
			"copy the directory " + KeysDir + " from the --data-dir of that node to " + c.DataDir + ", and start this one without a token")
	}
	return rafthost.New(rafthost.Config{Dir: dir, JobsDir: c.JobsDir, Size: c.Coordinators, Address: n.address, Network: c.Network,
		Gossip: members, Logger: c.Logger.With("node", n.name)})
}
