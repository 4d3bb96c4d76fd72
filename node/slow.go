package node

import "parley/internal/param"

// Slow slows down the node's trainer by a factor, for experiments. Call it before Run. The error is Invalid without a trainer.
func (n *Node) Slow(factor float64) error {
	if !n.hasRole(Trainer) {
		return param.Errorf(param.Invalid, "cannot slow down this node: it does not have the role %s", Trainer)
	}
	n.agent.Slow(factor)
	return nil
}
