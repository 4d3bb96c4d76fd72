package param

import "strings"

// MachineOf returns the host in a node's address. Nodes with the same host are taken to fail together.
func MachineOf(address string) string {
	if port := strings.LastIndexByte(address, ':'); port >= 0 {
		return address[:port]
	}
	return address
}
