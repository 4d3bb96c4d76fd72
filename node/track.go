package node

import "parley/coordinator/coordserver"

// track has a job of this coordinator logged to MLflow, if the node does that.
func (n *Node) track(log coordserver.JobLog) {
	if t := n.config.Tracker; t != nil {
		t.Add(log)
	}
}
