package raftgroup

import (
	"encoding/json"
)

// addressFile stores the last known addresses of the other members, since gossip forgets dead nodes. It lets a member
// name missing peers, and find them after a restart even if its seed is gone. It is only a hint, so I/O errors are
// tolerated.

const addressFile = "addresses"

// Addresses returns where the other members were seen last.
func (c *Group) Addresses() map[ID]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := map[ID]string{}
	for _, id := range c.votersLocked() {
		if address := c.mu.addresses[id]; address != "" {
			known[id] = address
		}
	}
	return known
}

func readAddresses(d fileSystem) (known map[ID]string) {
	if f, err := d.open(addressFile); err == nil {
		_ = json.NewDecoder(f).Decode(&known)
		_ = f.Close()
	}
	return known
}

// saveAddresses merges the addresses from gossip into addressFile.
func (c *Group) saveAddresses() {
	known := c.Addresses()
	for _, m := range c.config.Others() {
		if m.ID != 0 {
			known[m.ID] = m.Address
		}
	}
	c.mu.Lock()
	news := false
	for id, address := range known {
		news = news || c.mu.addresses[id] != address
	}
	if news {
		c.mu.addresses = known
	}
	c.mu.Unlock()
	if !news {
		return
	}
	f, err := replaceFile(c.wal.disk, addressFile, func(f syncFile) error { return json.NewEncoder(f).Encode(known) })
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		c.config.Logger.Debug("cannot save the addresses of the other coordinators", "error", err)
	}
}
