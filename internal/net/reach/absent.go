package reach

// This file ends the waits for nodes that take no part in jobs any more. A machine that has vanished refuses nothing, so
// each request for its rows or files would run into a timeout of 10 to 30 s, one after the other. The coordinator's word
// alone does not suffice: a node that has only lost its lease may still deliver, and may hold the last copy of a file.

import (
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/internal/net/rpc"
)

// SetAbsent takes the addresses of the nodes that the coordinator has lost or left out. New ones are checked. While an
// address is absent and its last check has failed, the monitor has given up on it: calls to it fail at once.
func (m *Monitor) SetAbsent(addresses []string) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	before := m.absent
	m.absent = addresses
	for _, address := range before {
		if p := m.peers[address]; p != nil && p.vacant && !slices.Contains(addresses, address) {
			delete(m.peers, address)
		}
	}
	for _, address := range addresses {
		switch {
		case slices.Contains(before, address):
		case m.hasGivenUpLocked(address):
			m.hearing.Disconnect(address)
		default:
			m.peerLocked(address).suspected = true
		}
	}
}

// HasGivenUp reports whether an address is absent, and cannot be reached.
func (m *Monitor) HasGivenUp(address string) bool {
	if m == nil {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.hasGivenUpLocked(address)
}

func (m *Monitor) hasGivenUpLocked(address string) bool {
	p := m.peers[address]
	return p != nil && p.failure != nil && slices.Contains(m.absent, address)
}

// refusal returns the error of a call to an address on which the monitor has given up, and otherwise nil.
func (m *Monitor) refusal(address string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.hasGivenUpLocked(address) {
		return nil
	}
	return rpc.FromError(status.Errorf(codes.Unavailable, "cannot reach %s: %s", address, m.peers[address].failure.GetError()))
}
