// Package reachability decides which nodes of a cluster get no work because other nodes cannot reach them.
//
// A session proves only that a node can connect to the coordinator. A firewall, a wrong advertised address or a wrong
// MTU may still keep others from connecting to it. The coordinator dials each node back, and nodes report the peers
// that they cannot reach. A Table collects these failures, waits until one can no longer be explained by load
// (table.go), and then leaves out enough nodes that the others all reach each other (choose.go).
//
// A Table is a state machine without goroutines, clocks or sockets. coordserver and the simulation drive it. It is not
// safe for concurrent use. See docs/adr/0067-unreachable-nodes.md.
package reachability
