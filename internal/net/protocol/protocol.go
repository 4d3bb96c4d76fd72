// Package protocol defines the version of the protocol between nodes, and which builds of Parley are
// compatible in one cluster.
package protocol

import (
	"cmp"
	"fmt"
	"time"

	"parley/internal/param"
)

// Version is the version of the cluster's control protocol: the messages of sessions, clients and the Raft log. The
// messages of a job's work are versioned by job.RunRules instead, since only nodes with the same rules work on one job.
//
// Builds of neighbouring versions work together, so that the nodes of a cluster can be replaced one
// after the other while jobs run. Raise it for a change that an older build would misunderstand. The
// new build must leave this change out as long as it speaks with nodes of the version before.
//
// It is a variable only so that the test of an upgrade can raise it without compiling the command again.
var Version uint32 = 3

// OrphanAge is how long nodes keep working on their jobs without a coordinator. A restart takes seconds, so a
// coordinator that is gone for longer is assumed to have abandoned them. Coordinators rely on this limit, and commands
// wait equally long for a Raft group to regain its quorum.
const OrphanAge = 2 * time.Minute

// MaxSilence is how long a session may be without a message while its node exchanges data with other nodes. Heartbeats
// and their acknowledgements can be stuck for many seconds on a saturated link.
const MaxSilence = time.Minute

// Build identifies the release and the protocol version that a node runs.
type Build struct {
	Node    string
	Release string // such as 0.2.0
	Version uint32 // 0 for releases that do not send it
}

// Own returns the build of this process.
func Own(node param.NodeID, release string) Build {
	return Build{Node: string(node), Release: release, Version: Version}
}

// Of returns the build of a message's sender.
func Of(m interface {
	GetNode() string
	GetVersion() string
	GetProtocol() uint32
}) Build {
	return Build{Node: m.GetNode(), Release: m.GetVersion(), Version: m.GetProtocol()}
}

// Check returns an error unless a node can work with all others.
func Check(node Build, others ...Build) error {
	for _, o := range others {
		if o.Version == 0 || node.Version == 0 || o.Version > node.Version+1 || node.Version > o.Version+1 {
			return param.Errorf(param.Invalid, "%v, and %v: these versions are incompatible. Install the same version on all nodes", node, o)
		}
	}
	return nil
}

// String describes the build for error messages.
func (b Build) String() string {
	return fmt.Sprintf("%s runs Parley %s (protocol %d)", cmp.Or(b.Node, "a node"), cmp.Or(b.Release, "of a version before 0.2.0"), b.Version)
}
