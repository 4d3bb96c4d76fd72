package node

import "parley/internal/param"

// Throttle delays every computation of the node's trainer, if it has one, while the file exists.
// Call it before Run.
func (n *Node) Throttle(file string) { n.agent.Throttle(file) }

// Throttle throttles all trainers, as Node.Throttle does.
func (e *Embedded) Throttle(file string) {
	for _, n := range e.nodes {
		n.Throttle(file)
	}
}

// Slow slows down the node's trainer by a factor, for experiments. Call it before Run. The error is Invalid without a trainer.
func (n *Node) Slow(factor float64) error {
	if !n.hasRole(Trainer) {
		return param.Errorf(param.Invalid, "cannot slow down this node: it does not have the role %s", Trainer)
	}
	n.agent.Slow(factor)
	return nil
}
