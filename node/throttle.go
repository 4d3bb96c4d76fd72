package node

// Throttle delays every computation of the node's trainer, if it has one, while the file exists.
// Call it before Run.
func (n *Node) Throttle(file string) { n.agent.Throttle(file) }

// Throttle throttles all trainers, as Node.Throttle does.
func (e *Embedded) Throttle(file string) {
	for _, n := range e.nodes {
		n.Throttle(file)
	}
}
