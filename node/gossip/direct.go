package gossip

// This file sends a node's metadata to each member directly, for a change that cannot wait for gossip. In gossip, each
// node passes a change on to a few random others, dead ones included. That takes several rounds, and misses about one
// node in fifty, which then learns of the change only in the next exchange of the full state, seconds later.

import (
	"context"
	"encoding/json"
	"net/netip"
	"sync"

	"github.com/hashicorp/memberlist"

	"parley/internal/process/clock"
)

// directMessage is what TellAll sends, as JSON. Releases that do not know it ignore it.
type directMessage struct {
	Name string `json:"name"` // of the sender
	Meta Meta   `json:"meta"`
}

// TellAll has the node's current metadata sent to every other member over TCP, and does not wait for that. It costs a
// connection for each member, so it is not for changes that all nodes make.
func (c *Cluster) TellAll() { clock.Wake(c.tell) }

// sendDirectly serves TellAll until ctx ends. The members are called side by side, since a dead one may take seconds to
// fail.
func (c *Cluster) sendDirectly(ctx context.Context, list *memberlist.Memberlist) {
	var sending sync.WaitGroup
	defer sending.Wait() // closing the transport ends them
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.tell:
		}
		self := c.members.find(c.cfg.Name)
		for _, m := range c.Members() {
			if m.Name == self.Name {
				continue
			}
			sending.Go(func() {
				err := sendMeta(list, self, m)
				if err != nil { // gossip carries the change too
					c.cfg.Logger.Debug("cannot send this node's metadata to a member", "member", m.Name, "error", err)
				}
			})
		}
	}
}

// sendMeta sends the metadata of one member to another, with the label and the encryption of all gossip.
func sendMeta(list *memberlist.Memberlist, from, to Member) error {
	message, err := json.Marshal(directMessage{Name: from.Name, Meta: from.Meta})
	if err != nil {
		return err
	}
	address, err := netip.ParseAddrPort(to.Gossip)
	if err != nil {
		return err
	}
	node := &memberlist.Node{Name: to.Name, Addr: address.Addr().AsSlice(), Port: address.Port()}
	return list.SendReliable(node, message)
}

// NotifyMsg implements memberlist.Delegate. It receives a directMessage, and ignores anything else.
func (d *metaDelegate) NotifyMsg(message []byte) {
	var m directMessage
	if json.Unmarshal(message, &m) == nil {
		d.members.updateMeta(m.Name, m.Meta)
	}
}
