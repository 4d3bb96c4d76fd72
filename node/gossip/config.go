package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/hashicorp/memberlist"
)

// Config says who a node is and how it finds the others. New copies it.
type Config struct {
	// Name is the node's name, unique in the cluster. A second live node of the
	// same name is rejected by the others; a dead one's name may be taken over.
	Name string
	// Label is the cluster's name. Nodes of another label are rejected, so that
	// two clusters on one network cannot grow together. It is no secret.
	// At most 255 bytes; empty is a label too.
	Label string

	// Keys are the AES-256 keys of gossip, 32 bytes each, primary first. Nodes without a matching key are rejected.
	// Without keys, gossip is plain text. Cluster.SetKeys changes them.
	Keys [][]byte

	// BindAddr is the IP address to gossip on, TCP and UDP; the default is
	// 127.0.0.1.
	BindAddr string
	// BindPort is the port to gossip on; 0 picks one.
	BindPort int
	// AdvertiseAddr is the IP address under which the others reach this node. The default is BindAddr.
	AdvertiseAddr string

	// Meta is the node's metadata; Cluster.SetMeta changes it.
	Meta Meta

	// Seeds returns running nodes to join, and why it has not found others. It is asked at the start and every
	// RejoinEvery, and those that are no members are joined: this is how a cluster heals after a partition or a
	// restart. It may take its time until ctx ends. nil means to wait for others.
	Seeds func(ctx context.Context) ([]Seed, error)
	// RejoinEvery is the interval at which the seeds are contacted. A shorter one heals faster, at a connection per
	// seed. Default 5 s.
	RejoinEvery time.Duration

	// Logger also receives memberlist's log. The default discards.
	Logger *slog.Logger
}

// Seed is a node to join.
type Seed struct {
	Gossip string // the IP address and port that it announces for gossip
	Bind   string // as in its Meta; may be empty
}

const keyBytes = 32

func (c *Config) setDefaults() {
	c.BindAddr = cmp.Or(c.BindAddr, "127.0.0.1")
	c.AdvertiseAddr = cmp.Or(c.AdvertiseAddr, c.BindAddr)
	c.RejoinEvery = cmp.Or(c.RejoinEvery, 5*time.Second)
	if c.Seeds == nil {
		c.Seeds = func(context.Context) ([]Seed, error) { return nil, nil }
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
}

// validate reports all faults at once.
func (c *Config) validate() error {
	var faults []error
	if c.Name == "" {
		faults = append(faults, errors.New("the node has no name"))
	}
	if len(c.Label) > memberlist.LabelMaxSize {
		faults = append(faults, fmt.Errorf("the cluster label has %d bytes; the maximum is %d", len(c.Label), memberlist.LabelMaxSize))
	}
	if c.BindPort < 0 || c.BindPort > 65535 {
		faults = append(faults, fmt.Errorf("invalid port %d", c.BindPort))
	}
	for _, k := range c.Keys {
		if len(k) != keyBytes {
			faults = append(faults, fmt.Errorf("a gossip encryption key has %d bytes instead of %d", len(k), keyBytes))
		}
	}
	if c.RejoinEvery < 0 {
		faults = append(faults, fmt.Errorf("RejoinEvery is %v", c.RejoinEvery))
	}
	if _, err := c.Meta.pack(); err != nil {
		faults = append(faults, err)
	}
	return errors.Join(faults...)
}

// tuned returns memberlist settings that detect a failure in about 3 s, where its LAN defaults take 7 s. Still faster
// detection is not worth its cost, since failover depends on the coordinator's sessions, not on gossip.
func (c *Config) tuned() *memberlist.Config {
	mc := memberlist.DefaultLANConfig()
	mc.Name, mc.Label = c.Name, c.Label
	mc.ProbeInterval = 500 * time.Millisecond
	mc.ProbeTimeout = 250 * time.Millisecond
	mc.SuspicionMult = 4
	mc.SuspicionMaxTimeoutMult = 1
	mc.AwarenessMaxMultiplier = 4
	mc.GossipInterval = 200 * time.Millisecond
	mc.GossipNodes = 4
	// A full state exchange with one random member repairs what gossip has missed, such as a node that changed its
	// address while it was suspect. It costs one small TCP exchange per node.
	mc.PushPullInterval = 5 * time.Second
	mc.TCPTimeout = 2 * time.Second
	// A dead node's name can be taken over, from another address too, at once.
	mc.DeadNodeReclaimTime = time.Millisecond
	mc.EnableCompression = false // packets are small
	return mc
}
