// Package reachability decides which nodes of a cluster get no work because other nodes cannot reach them.
//
// A node's session, its connection to the coordinator, proves only that it can connect outward. A firewall, a wrong
// advertised address or a wrong MTU may still keep others from connecting to it. The coordinator dials each node back,
// and nodes report the peers that they cannot reach. A Table collects these failures, and waits until one can no longer
// be explained by load (table.go): 2 s for a refused connection, 5 s for timeouts between nodes with little traffic,
// and longer between busy ones. It then leaves out enough nodes that the others all reach each other (choose.go). Of
// the two ends of a link it spares the coordinator's node and the last node of a role, and otherwise leaves out the one
// with more failing links. A node returns when its links have worked for a while.
//
// A Table is a state machine without goroutines, clocks or sockets. coordserver and the simulation drive it. It is not
// safe for concurrent use. See docs/adr/0067-unreachable-nodes.md.
package reachability
