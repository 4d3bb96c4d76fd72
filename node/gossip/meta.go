package gossip

import (
	"encoding/json"
	"fmt"

	"github.com/hashicorp/memberlist"
)

// MaxMeta is how many bytes a packed Meta may have: memberlist sends it with
// every announcement, in one packet.
const MaxMeta = memberlist.MetaMaxSize

// Meta is the metadata that a member publishes. It is unverified: check it with the member over gRPC.
type Meta struct {
	// Roles are the member's roles: coordinator, ps, trainer.
	Roles []string `json:"r,omitempty"`
	// Bind is the gRPC address to dial.
	Bind string `json:"b"`
	// Started is when the process started, in Unix nanoseconds. It orders members by age, and reveals restarts.
	Started int64 `json:"s"`
	// Revision counts the calls of Cluster.SetMeta, which sets it. It orders the versions of one process's metadata,
	// since a direct message may overtake gossip.
	Revision uint64 `json:"n,omitempty"`
	// Version is the build that the member runs.
	Version string `json:"v,omitempty"`
	// Keys is the version of the member's keyring, in a cluster with TLS.
	Keys int64 `json:"k,omitempty"`
	// Keeps says that the member holds the CA key, and issues certificates.
	Keeps bool `json:"a,omitempty"`
	// Council is a coordinator's state in the Raft group.
	Council RaftState `json:"c,omitzero"`
}

// RaftState is what a coordinator publishes about its part in the Raft group. A standalone coordinator sets
// only Old.
type RaftState struct {
	ID      uint64 `json:"i"`
	Size    int    `json:"n,omitempty"` // of the group that it was started for
	Belongs bool   `json:"b,omitempty"` // it is in a group
	Out     bool   `json:"x,omitempty"` // it was removed from the group, and counts for nothing
	Old     bool   `json:"o,omitempty"` // it has jobs from running standalone, which a new group must take over
	Leads   uint64 `json:"l,omitempty"` // the term in which it leads, 0 if it does not
}

// isNewerThan reports whether m is a later version of the metadata of the same process.
func (m Meta) isNewerThan(other Meta) bool {
	return m.Started == other.Started && m.Revision > other.Revision
}

// pack encodes m as JSON: readable in a packet dump, and members of different
// versions skip each other's new fields.
func (m Meta) pack() ([]byte, error) {
	b, err := json.Marshal(m)
	if err != nil {
		return nil, fmt.Errorf("encode gossip metadata: %w", err)
	}
	if len(b) > MaxMeta {
		return nil, fmt.Errorf("the node's gossip metadata (roles, addresses, version) takes %d bytes, more than the limit of %d: shorten the addresses or the version", len(b), MaxMeta)
	}
	return b, nil
}

func unpackMeta(b []byte) (Meta, error) {
	var m Meta
	if err := json.Unmarshal(b, &m); err != nil {
		return Meta{}, fmt.Errorf("decode gossip metadata: %w", err)
	}
	return m, nil
}
